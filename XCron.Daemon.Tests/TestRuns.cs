using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Raft;

namespace XCron.Daemon.Tests;

/// <summary>Open runs for tests that need one without a log.</summary>
internal static class TestRuns
{
    public static OpenRun Claimed(long sequence, long scheduledMs, int attempt, OwnerSession? session = null) => new()
    {
        State = RunState.Claimed,
        Sequence = sequence,
        ScheduledMs = scheduledMs,
        Attempt = attempt,
        ClaimedBy = session ?? new OwnerSession(new NodeId(1), 1),
    };

    public static OpenRun AwaitingRetry(long sequence, long scheduledMs, int attempt, long retryAtMs) => new()
    {
        State = RunState.AwaitingRetry,
        Sequence = sequence,
        ScheduledMs = scheduledMs,
        Attempt = attempt,
        RetryAtMs = retryAtMs,
    };

    /// <summary>Task 7, without a definition.</summary>
    public static TaskRecord TaskWith(OpenRun run) => new()
    {
        Id = new TaskId(7), CreateTimeMs = 1, DefinitionBytes = [], Revision = 1, Phase = TaskPhase.Scheduled,
        Run = run,
    };
}
