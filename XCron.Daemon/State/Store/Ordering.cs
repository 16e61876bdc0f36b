using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Everything that in_order decides for a task, each under its own name. <c>Order</c> says what a time waits for, and
/// <c>OrderRules</c> how the record changes. Ask <see cref="TaskRecord.IsInOrder"/> only about the option itself.
/// </summary>
internal readonly struct Ordering(TaskRecord task)
{
    /// <summary>A time starts only when those before it are settled. So being late is no sign of an outage.</summary>
    public bool WaitsForEarlierTimes => task.IsInOrder;

    /// <summary>
    /// No time is skipped for being late: not by misfire, deadline, overlap or end_at, and not after a pause. The next
    /// due time stays where it is until it is sent.
    /// </summary>
    public bool SendsEveryTime => task.IsInOrder;

    /// <summary>The retries of a run go on when the next time comes. Otherwise, that time ends them.</summary>
    public bool RetriesPastNextTime => task.IsInOrder;

    /// <summary>
    /// A run is retried after max_attempts, until it succeeds or is dismissed. <see cref="RetriesUntilDone"/> says
    /// which runs. Since they never end by themselves, a pause holds them.
    /// </summary>
    public bool HasEndlessRetries => task.IsInOrder;

    /// <summary>
    /// A dismissed time is not sent: its open run ends, and a time that is still to come gets none. Otherwise, a
    /// dismissal only ends the debt.
    /// </summary>
    public bool DismissalStopsSending => task.IsInOrder;

    /// <summary>The ledger lists the oldest times that wait, and only counts the later ones.</summary>
    public bool ListsOldestDebts => task.IsInOrder;

    /// <summary>
    /// True if the run is for a time that the task owes, and is not of a backfill or a body of its own.
    /// </summary>
    public bool RetriesUntilDone(OpenRun run) =>
        HasEndlessRetries && run is { HasOwnBody: false, IsOfBackfill: false } && task.Ledger!.Owes(run.ScheduledMs);
}
