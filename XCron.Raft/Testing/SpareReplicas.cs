namespace XCron.Raft.Testing;

/// <summary>
/// Provides empty state machines for <see cref="ReplicaCheck{TState}"/>. They come from the test's factory, as for a
/// restart of one node. A persistent state exists only once, so it is emptied with a snapshot and used again.
/// </summary>
/// <param name="create">The test's factory for that node.</param>
/// <param name="describe">Returns what to compare instead of a snapshot, or null.</param>
/// <param name="started">The replicas that nodes have used. They belong to the test.</param>
/// <param name="last">The last replica of that node.</param>
/// <param name="empty">The first replica of that node, and its state before the first command.</param>
internal sealed class SpareReplicas<TState>(
    Func<TState> create, Func<TState, string?> describe, Replica<TState>[] started, Replica<TState> last,
    (Replica<TState> Replica, CapturedState State) empty) : IAsyncDisposable
    where TState : IStateMachine
{
    private readonly List<TState> _created = [];
    private Replica<TState>? _previous;

    /// <summary>Whether the node ran until the end of the test. If not, its database may be closed.</summary>
    public required bool WasRunning { get; init; }

    /// <summary>Whether all replicas from here have one and the same state.</summary>
    public bool IsShared { get; private set; }

    /// <summary>What <see cref="EmptyAsync"/> must give. Null if another release has written it.</summary>
    public CapturedState? ExpectedEmpty =>
        _previous?.State.GetType() == empty.Replica.State.GetType()
        && _previous.NewestVersion == empty.Replica.NewestVersion
            ? empty.State
            : null;

    /// <param name="name">What messages call it.</param>
    public async Task<Replica<TState>> EmptyAsync(string name)
    {
        var replica = _previous = Replica<TState>.Of(name, IsShared ? _previous!.State : Create(), describe);
        if (!(await replica.CaptureAsync().ConfigureAwait(false)).IsLike(empty.State))
            await replica.RestoreAsync(empty.State).ConfigureAwait(false);
        return replica;
    }

    /// <summary>Leaves a shared state as its node left it, because the test may still look at it.</summary>
    public Task PutBackAsync() =>
        IsShared && last.Last is { } state ? _previous!.RestoreAsync(state) : Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var state in _created)
        {
            if (state is IAsyncDisposable asynchronous)
                await asynchronous.DisposeAsync().ConfigureAwait(false);
            else
                (state as IDisposable)?.Dispose();
        }
    }

    private TState Create()
    {
        var state = last.State is IPersistentStateMachine && WasRunning ? last.State : CreateOrReuse();
        var isNew = !started.Any(replica => ReferenceEquals(replica.State, state));
        if (isNew)
            _created.Add(state);
        IsShared = !isNew || state is IPersistentStateMachine;
        return state;
    }

    private TState CreateOrReuse()
    {
        try
        {
            return create();
        }
        catch (Exception)
        {
            // A test that restarts no node may have a factory that works only once for each.
            return last.State;
        }
    }
}
