namespace XCron.Raft.Tests.Simulation;

/// <summary>The clock of one process: its machine's, and timers that die with it.</summary>
internal sealed class ProcessClock(MachineClock machine) : TimeProvider
{
    // No timestamp is 0, which some take for none.
    private const long FirstTimestamp = 1_000_000;

    private readonly ProcessTimers _timers = new(() => machine.MonotonicMs);

    public override long TimestampFrequency => 1000;

    /// <summary>When the next timer is due, in true time; long.MaxValue for none.</summary>
    public long NextDueMs => _timers.NextDueMs is { } dueMs ? machine.TrueMsOf(dueMs) : long.MaxValue;

    public override long GetTimestamp() => FirstTimestamp + machine.MonotonicMs;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds(machine.WallMs);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _timers.Create(callback, state, dueTime, period);

    /// <inheritdoc cref="ProcessTimers.FireDue"/>
    public bool FireDue() => _timers.FireDue();
}
