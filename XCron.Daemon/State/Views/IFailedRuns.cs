using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Views;

/// <summary>
/// The cluster's log of failures, as <see cref="TaskRunsView"/> reads it. That log keeps a failed run even after the
/// history of its task has dropped the run. <c>FailureLog</c> implements this interface.
/// </summary>
internal interface IFailedRuns
{
    /// <summary>A log without any failure.</summary>
    static IFailedRuns None { get; } = new Empty();

    FinishedRun? Find(TaskId task, long sequence);

    /// <summary>The runs of a task from one scheduled time up to and including another, oldest first.</summary>
    List<(long ScheduledMs, long Sequence)> Between(TaskId task, long firstMs, long lastMs);

    /// <summary>Whether it is certain that no run for the same time has succeeded or failed since this one.</summary>
    bool IsUnrepeated(long task, long scheduledMs, long sequence);

    /// <summary>When a time that had failed last succeeded, if that is remembered, or 0.</summary>
    long RepairedMs(TaskId task, long scheduledMs);

    private sealed class Empty : IFailedRuns
    {
        public FinishedRun? Find(TaskId task, long sequence) => null;

        public List<(long ScheduledMs, long Sequence)> Between(TaskId task, long firstMs, long lastMs) => [];

        public bool IsUnrepeated(long task, long scheduledMs, long sequence) => false;

        public long RepairedMs(TaskId task, long scheduledMs) => 0;
    }
}
