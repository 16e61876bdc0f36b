using XCron.Raft.Storage;

namespace XCron.Raft.Testing;

/// <summary>
/// One state machine of a test, with a record of what it has applied. Its node uses it until <see cref="EndAsync"/>,
/// and <see cref="ReplicaCheck{TState}"/> afterwards.
/// </summary>
internal class Replica<TState> : IVersionedStateMachine
    where TState : IStateMachine
{
    private readonly Func<TState, string?> _describe;

    // For each step: the memory that the state machine got and returned, which must stay as it was.
    private readonly List<(ReadOnlyMemory<byte> Payload, ReadOnlyMemory<byte> Result, Step Step)> _shared = [];

    private Replica(string name, TState state, Func<TState, string?> describe) =>
        (Name, State, _describe) = (name, state, describe);

    public string Name { get; }

    public TState State { get; }

    public List<Step> Steps { get; } = [];

    /// <summary>The last command in the state. Null before the first one, and after a restore.</summary>
    public LogIndex? Position { get; private set; }

    public bool HasRestored { get; private set; }

    /// <summary>Empty if its node never ran. A node that loses its disk can form a new cluster.</summary>
    public Guid ClusterId { get; private set; }

    /// <summary>Whether its node has stopped without a failure, and the test has not disposed the state.</summary>
    public bool IsIntact { get; private set; }

    /// <summary>The state when its node stopped. Null if it is not intact, or could not be captured.</summary>
    public CapturedState? Last { get; private set; }

    public uint NewestVersion => (State as IVersionedStateMachine)?.NewestVersion ?? 0;

    public uint Version => (State as IVersionedStateMachine)?.Version ?? 0;

    public static Replica<TState> Of(string name, TState state, Func<TState, string?> describe) =>
        state is IPersistentStateMachine
            ? new Persistent(name, state, describe)
            : new Replica<TState>(name, state, describe);

    public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
    {
        // The nodes of a test share their entries. A state machine that changes a payload must not change the others.
        var copies = new LogEntry[batch.Length];
        for (var i = 0; i < batch.Length; i++)
            copies[i] = batch[i] with { Payload = batch[i].Payload.ToArray() };

        State.Apply(copies, results);
        for (var i = 0; i < batch.Length; i++)
        {
            Steps.Add(new Step(batch[i], results[i].Code, results[i].Data.ToArray(), Name));
            _shared.Add((copies[i].Payload, results[i].Data, Steps[^1]));
        }

        Position = batch[^1].Index;
    }

    public void ApplyVersion(uint version, LogIndex index)
    {
        ((IVersionedStateMachine)State).ApplyVersion(version, index);
        Steps.Add(new Step(new LogEntry(index, default, default), 0, [], Name) { Version = version });
        Position = index;
    }

    public ISnapshotView Capture() => State.Capture();

    public void SnapshotBegins(LogIndex index, Term term) => State.SnapshotBegins(index, term);

    public void SnapshotRestored(LogIndex index, Term term) => State.SnapshotRestored(index, term);

    public ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        (Position, HasRestored) = (null, true);
        return State.RestoreAsync(snapshot, cancellationToken);
    }

    /// <summary>Call this when the node has stopped. The test may then delete the state's database.</summary>
    public async Task EndAsync(ClusterNode node)
    {
        ClusterId = node.Node?.Status.Membership.ClusterId ?? Guid.Empty;
        if (node.Node is null || !node.Completion.IsCompletedSuccessfully)
            return;

        try
        {
            (IsIntact, Last) = (true, await CaptureAsync().ConfigureAwait(false));
        }
        catch (InvalidOperationException failure)
        {
            // The check captures a state itself, and reports the failure then.
            IsIntact = failure.InnerException is not ObjectDisposedException;
        }
    }

    /// <summary>Applies what other replicas have applied.</summary>
    public void Replay(IEnumerable<Step> steps)
    {
        var batch = new List<LogEntry>();
        try
        {
            foreach (var step in steps)
            {
                if (step.Version is not { } version)
                {
                    batch.Add(step.Command);
                    continue;
                }

                Flush();
                ApplyVersion(version, step.Command.Index);
            }

            Flush();
        }
        catch (Exception failure)
        {
            throw Failed("Apply", "for commands that the nodes had applied", failure);
        }

        void Flush()
        {
            if (batch.Count > 0)
                Apply([.. batch], new ApplyResult[batch.Count]);
            batch.Clear();
        }
    }

    public async Task<CapturedState> CaptureAsync()
    {
        try
        {
            using var content = new MemoryStream();
            using (var view = Capture())
                await view.WriteAsync(new BorrowedStream(content), CancellationToken.None).ConfigureAwait(false);
            return new CapturedState(content.ToArray(), Version, _describe(State))
            {
                Digest = (State as IDigestStateMachine)?.ComputeDigest(),
            };
        }
        catch (Exception failure)
        {
            throw Failed("Capture", "when the test cluster took a snapshot", failure);
        }
    }

    public async Task RestoreAsync(CapturedState state)
    {
        try
        {
            using var content = new MemoryStream(state.Snapshot, writable: false);
            await RestoreAsync(new BorrowedStream(content), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            throw Failed("RestoreAsync", "for a snapshot that Capture wrote", failure);
        }
    }

    public void ThrowIfMemoryChanged()
    {
        foreach (var (payload, result, step) in _shared)
        {
            if (!payload.Span.SequenceEqual(step.Command.Payload.Span))
            {
                throw new InvalidOperationException(
                    $"The state machine of {Name} has changed the payload of command {step.Command.Index}. The node "
                    + "sends this memory to other nodes, so change only a copy.");
            }

            if (!result.Span.SequenceEqual(step.Data))
            {
                throw new InvalidOperationException(
                    $"The state machine of {Name} has changed the Data of its result for command {step.Command.Index} "
                    + "after it returned it. The proposer reads this memory later, so give each result its own.");
            }
        }
    }

    private InvalidOperationException Failed(string method, string when, Exception failure) => new(
        $"{State.GetType().Name}.{method} threw {failure.GetType().Name} {when}. This would stop a real node. "
        + failure.Message,
        failure);

    private sealed class Persistent(string name, TState state, Func<TState, string?> describe)
        : Replica<TState>(name, state, describe), IPersistentStateMachine
    {
        public LogIndex Applied => ((IPersistentStateMachine)State).Applied;
    }
}

/// <summary>A command, and the result that one replica returned for it.</summary>
internal sealed record Step(LogEntry Command, long Code, byte[] Data, string Replica)
{
    /// <summary>Not null if this step raised the version. The command then has only its index.</summary>
    public uint? Version { get; init; }
}
