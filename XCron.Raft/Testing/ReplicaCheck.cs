namespace XCron.Raft.Testing;

/// <summary>
/// Finds faults of a state machine that a short test does not show by itself. It applies the test's commands to a new
/// state machine, and compares each replica with that one at the command where the replica stopped. So it waits for no
/// node, and works with killed and partitioned nodes, and with a single one. It also restores snapshots.
/// </summary>
/// <param name="replicas">All state machines that the nodes of the cluster have had.</param>
/// <param name="spares">Provides new state machines.</param>
internal sealed class ReplicaCheck<TState>(Replica<TState>[] replicas, SpareReplicas<TState> spares)
    where TState : IStateMachine
{
    private const string Deterministic =
        "Apply must not use a clock or random numbers, or depend on its node or on where a batch ends.";

    private const string Complete = "Capture must write the whole state, and RestoreAsync must restore all of it.";

    private const string Replaces = "RestoreAsync must replace the whole state, and not add to it.";

    // The first result for each command.
    private readonly SortedDictionary<LogIndex, Step> _steps = [];

    // A replica that no longer changes, and its state then.
    private (Replica<TState> Replica, CapturedState State)? _resting;

    /// <exception cref="InvalidOperationException">The state machine has a fault.</exception>
    public async Task RunAsync()
    {
        foreach (var replica in replicas)
            CompareResults(replica, replicas.Any(static one => one.HasRestored) ? $"{Deterministic} {Complete}" : null);

        var reference = await EmptyAsync("a new state machine").ConfigureAwait(false);
        if (_steps.Values.Any(step => step.Version > reference.NewestVersion))
            return; // the test ends with an old program, which no node could run

        var last = _steps.Keys.LastOrDefault();
        var middle = _steps.Keys.Take((_steps.Count + 1) / 2).LastOrDefault();
        var expected = await ReplayAsync(reference, middle, last).ConfigureAwait(false);
        _resting = spares.IsShared ? null : (reference, expected[last]);

        var restored = await EmptyAsync("a restored state machine").ConfigureAwait(false);
        await RestoreAsync(restored, expected[last], $"A restored state differs from the captured one. {Complete}")
            .ConfigureAwait(false);
        foreach (var replica in replicas)
        {
            if (replica is { Position: { } position, Last: { } state } && !state.IsLike(expected[position]))
                await CompareAsync(replica, state, expected[position]).ConfigureAwait(false);
        }

        if (middle < last)
            await ContinueAsync(middle, expected[middle], expected[last]).ConfigureAwait(false);
    }

    private static string CannotCompare(CapturedState state) => state.Description is null
        ? "The replicas cannot be compared: a state that has not changed wrote two different snapshots, for example "
            + "with a time in them. Set Describe of the cluster to return a text that is equal for equal states."
        : "The replicas cannot be compared: Describe returned two different texts for a state that has not changed. "
            + "It must return a text that is equal for equal states.";

    private static string OtherDigest(Replica<TState> replica, CapturedState expected, CapturedState actual) =>
        $"Equal states have different digests: {replica.Name} has {actual.Digest:x16} instead of "
        + $"{expected.Digest:x16}. A real node would stop as diverged. ComputeDigest must depend only on the state. If "
        + "you keep the digest up to date in Apply, RestoreAsync must rebuild it.";

    private async Task<Replica<TState>> EmptyAsync(string name)
    {
        var replica = await spares.EmptyAsync(name).ConfigureAwait(false);

        // The empty state was captured before the test could set Describe.
        if (spares is { IsShared: true, ExpectedEmpty: { } empty }
            && await replica.CaptureAsync().ConfigureAwait(false) is { Description: null })
        {
            await RequireAsync(replica, empty, $"A state is not empty after it restored an empty snapshot. {Replaces}")
                .ConfigureAwait(false);
        }

        return replica;
    }

    /// <returns>The state in the middle, at the end, and wherever a replica stopped.</returns>
    private async Task<Dictionary<LogIndex, CapturedState>> ReplayAsync(
        Replica<TState> reference, LogIndex middle, LogIndex last)
    {
        SortedSet<LogIndex> stops = [middle, last, .. replicas.Select(replica => replica.Position ?? last)];
        var states = new Dictionary<LogIndex, CapturedState>();
        var done = LogIndex.Zero;
        foreach (var stop in stops)
        {
            reference.Replay(StepsAfter(done).TakeWhile(step => step.Command.Index <= stop));
            states[done = stop] = await reference.CaptureAsync().ConfigureAwait(false);
        }

        CompareResults(reference);
        return states;
    }

    /// <summary>An older release may write the same state differently, so the newest one writes it again.</summary>
    private async Task CompareAsync(Replica<TState> replica, CapturedState actual, CapturedState expected)
    {
        // The copy would not show this, because it computes its own digest.
        if (actual.HasContentOf(expected))
            throw new InvalidOperationException(OtherDigest(replica, expected, actual));

        var copy = await EmptyAsync(replica.Name).ConfigureAwait(false);
        await copy.RestoreAsync(actual).ConfigureAwait(false);
        var fault = $"The replicas differ: after command {replica.Position}, the state of {replica.Name} is not that "
            + $"of a new state machine that applied the same commands. {Deterministic}";
        await RequireAsync(copy, expected, replica.HasRestored ? $"{fault} {Complete}" : fault).ConfigureAwait(false);
    }

    /// <summary>Does what a node does after a restart, and then what one does that is far behind.</summary>
    private async Task ContinueAsync(LogIndex middle, CapturedState atMiddle, CapturedState atEnd)
    {
        var replica = await EmptyAsync("a state machine that restored a snapshot").ConfigureAwait(false);
        await RestoreAsync(replica, atMiddle, $"A restored state differs from the captured one. {Complete}")
            .ConfigureAwait(false);
        replica.Replay(StepsAfter(middle));
        CompareResults(replica, Complete);
        var fault = $"The replicas differ if one restores a snapshot at command {middle} and applies the rest.";
        await RequireAsync(replica, atEnd, $"{fault} {Complete}").ConfigureAwait(false);

        await replica.RestoreAsync(atMiddle).ConfigureAwait(false);
        await RestoreAsync(replica, atEnd, $"A restored state keeps a part of the state before it. {Replaces}")
            .ConfigureAwait(false);
    }

    private IEnumerable<Step> StepsAfter(LogIndex index) => _steps.Values.Where(step => step.Command.Index > index);

    private void CompareResults(Replica<TState> replica, string? advice = null)
    {
        foreach (var step in replica.Steps)
        {
            if (_steps.TryAdd(step.Command.Index, step) || _steps[step.Command.Index] is not { } first
                || (first.Code == step.Code && Content.AreAlike(first.Data, step.Data)))
                continue;

            throw new InvalidOperationException(
                $"The replicas differ: {step.Replica} returned another result for command {step.Command.Index} than "
                + $"{first.Replica}. {advice ?? Deterministic}{Content.Contrast(TextOf(first), TextOf(step))}");
        }

        static string TextOf(Step step) => $"code {step.Code} {Content.TextOf(step.Data)}";
    }

    private async Task RestoreAsync(Replica<TState> replica, CapturedState state, string fault)
    {
        await replica.RestoreAsync(state).ConfigureAwait(false);
        await RequireAsync(replica, state, fault).ConfigureAwait(false);
    }

    private async Task RequireAsync(Replica<TState> replica, CapturedState expected, string fault)
    {
        var actual = await replica.CaptureAsync().ConfigureAwait(false);
        if (actual.IsLike(expected))
            return;
        if (actual.HasContentOf(expected))
            throw new InvalidOperationException(OtherDigest(replica, expected, actual));

        // Snapshots say nothing if they differ for a state that has not changed, as with a time or a nonce in them.
        var (resting, before) = _resting ?? (replica, actual);
        var again = await resting.CaptureAsync().ConfigureAwait(false);
        if (!again.HasContentOf(before))
            throw new InvalidOperationException(CannotCompare(again) + before.Contrast(again));

        throw new InvalidOperationException(fault + expected.Contrast(actual) + (actual.Description is null
            ? "\nIf equal states write snapshots that differ in more than their order, set Describe of the cluster."
            : ""));
    }
}
