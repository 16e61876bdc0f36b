namespace XCron.Raft.Testing;

/// <summary>Creates the state machines of a test cluster, and keeps them for the check at its end.</summary>
/// <param name="create">The test's factory.</param>
/// <param name="describe">Returns what to compare instead of a snapshot, or null.</param>
internal sealed class Replicas<TState>(Func<int, TState> create, Func<TState, string?> describe)
    where TState : IStateMachine
{
    private readonly List<Machine> _machines = [];

    /// <summary>
    /// Creates the first state machine of a node, and captures it while it is empty. Call it for each node in order.
    /// </summary>
    public async Task AddAsync(string address)
    {
        var first = Replica<TState>.Of(address, create(_machines.Count), describe);
        var empty = first.CaptureAsync();
        await ((Task)empty).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _machines.Add(new Machine(_machines.Count, first, empty));
    }

    /// <summary>The state machine for the next start of a node.</summary>
    public Replica<TState> Next(int index)
    {
        var (_, first, _) = _machines[index];
        var started = _machines[index].Started;
        started.Add(started.Count == 0 ? first : Replica<TState>.Of(first.Name, create(index), describe));
        return started[^1];
    }

    /// <summary>Call this when all nodes have stopped.</summary>
    /// <param name="wasRunning">For each node, whether it ran until the end of the test.</param>
    /// <exception cref="InvalidOperationException">A state machine has a fault.</exception>
    public async Task CheckAsync(bool[] wasRunning)
    {
        Replica<TState>[] all = [.. _machines.SelectMany(static machine => machine.Started)];
        foreach (var replica in all)
            replica.ThrowIfMemoryChanged();

        // In the middle of a rolling deployment, only the newest program may understand everything.
        var chosen = _machines.Where(static machine => machine.Started is [.., { IsIntact: true }]).MaxBy(machine =>
            (machine.Started[^1].NewestVersion, wasRunning[machine.Index], machine.Started[^1].Position?.Value ?? 0));
        if (chosen is null)
            return;

        var last = chosen.Started[^1];
        var spares = new SpareReplicas<TState>(
            () => create(chosen.Index), describe, all, last, (chosen.First, await chosen.Empty.ConfigureAwait(false)))
        {
            WasRunning = wasRunning[chosen.Index],
        };
        await using (spares.ConfigureAwait(false))
        {
            Replica<TState>[] ofCluster = [.. all.Where(replica => replica.ClusterId == last.ClusterId)];
            await new ReplicaCheck<TState>(ofCluster, spares).RunAsync().ConfigureAwait(false);
            await spares.PutBackAsync().ConfigureAwait(false);
        }
    }

    private sealed record Machine(int Index, Replica<TState> First, Task<CapturedState> Empty)
    {
        public List<Replica<TState>> Started { get; } = [];
    }
}
