using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Chooses the number in the id of a new run. Receivers recognise a run by its id, and a task forgets runs, also
/// through the restore of a backup. So a periodic task does not count its runs: the number is the scheduled time. Pure
/// functions.
/// </summary>
internal static class RunSequences
{
    /// <summary>
    /// Repetitions have numbers above this. No due time is so large, and JavaScript reads them exactly.
    /// </summary>
    public const long FirstRepetition = 1_000_000_000_000_000;

    public static long Next(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version)
    {
        var next = record.RunSequence + 1;
        if (record.Definition.Type != TaskType.Periodic)
            return next > FirstRepetition ? AfterRunsByHand(new RecordAccount(record)) ?? next : next;

        // In 0.2, the numbers of a task always rise.
        return version.Has(Rule.IdsOfTimes) || scheduledMs >= next ? scheduledMs : Math.Max(next, nowMs);
    }

    /// <summary>A restored one-time task uses earlier numbers again, so its runs by hand do not count.</summary>
    public static long OfRunByHand(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version) =>
        record.Definition.Type != TaskType.Periodic && version.Has(Rule.UniqueRunsByHand)
            ? AboveAll(record, nowMs)
            : Next(record, scheduledMs, nowMs, version);

    /// <summary>For another run of a time that has had one. Its number is higher than all earlier ones.</summary>
    public static long OfRepetition(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version) =>
        version.Has(Rule.IdsOfTimes) && record.Definition.Type == TaskType.Periodic
            ? AboveAll(record, nowMs)
            : OfRunByHand(record, scheduledMs, nowMs, version);

    /// <summary>
    /// The number that the run has without them, and so after a restore. Null if a forgotten run may have had it.
    /// </summary>
    private static long? AfterRunsByHand(RecordAccount account) => account.ForgottenUntilMs != 0
        ? null
        : account.Runs.Select(static run => run.Sequence).Concat(account.Rows.Select(static row => row.Sequence))
            .Where(static number => number < FirstRepetition).DefaultIfEmpty().Max() + 1;

    private static long AboveAll(TaskRecord record, long nowMs) =>
        Math.Max(FirstRepetition + nowMs, record.RunSequence + 1);
}
