using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The effects that the option in_order has on a task. Most members return the same flag, but each has its own name, so
/// that a caller shows which effect it depends on. Use <see cref="TaskRecord.IsInOrder"/> only to ask about the option
/// itself. <c>Order</c> says what a time waits for, and <c>OrderRules</c> how the record changes.
/// </summary>
internal readonly struct Ordering(TaskRecord task)
{
    /// <summary>Tuesday starts only when Monday is settled. So a late time is no sign of an outage.</summary>
    public bool WaitsForEarlierTimes => task.IsInOrder;

    /// <summary>
    /// No time is skipped for being late: not by misfire, deadline, overlap or end_at, and not after a pause. The next
    /// due time stays where it is until it is sent.
    /// </summary>
    public bool SendsEveryTime => task.IsInOrder;

    /// <summary>
    /// Monday's retries go on when Tuesday becomes due. Without in_order, the next due time ends them.
    /// </summary>
    public bool RetriesPastNextTime => task.IsInOrder;

    /// <summary>
    /// A run is retried after max_attempts, until it succeeds or is dismissed. <see cref="RetriesUntilDone"/> says
    /// which runs. Such retries never end by themselves, so a pause holds them back.
    /// </summary>
    public bool HasEndlessRetries => task.IsInOrder;

    /// <summary>
    /// A dismissed time is not sent: its open run ends, and a time that is still to come gets no run. Without in_order,
    /// a dismissal only ends the debt.
    /// </summary>
    public bool DismissalStopsSending => task.IsInOrder;

    /// <summary>The ledger lists the oldest times that wait, and only counts the later ones.</summary>
    public bool ListsOldestDebts => task.IsInOrder;

    /// <summary>
    /// Whether this run has endless retries. Its time must be a debt. Runs of a backfill, and runs with a body of their
    /// own, never have them.
    /// </summary>
    public bool RetriesUntilDone(OpenRun run) =>
        HasEndlessRetries && run is { HasOwnBody: false, IsOfBackfill: false } && task.Ledger!.Owes(run.ScheduledMs);
}
