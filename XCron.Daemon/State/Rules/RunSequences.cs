using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Chooses the sequence of a new run, which is the number in its id. Receivers recognise a run by its id, and a task
/// forgets runs, also through the restore of a backup. So a periodic task does not count its runs: Monday's run has
/// Monday's scheduled time as its number. If a person repeats Monday, that run gets a number above
/// <see cref="FirstRepetition"/>. A one-time task counts 1, 2, 3, except for its manual runs
/// (<see cref="OfRunByHand"/>). Pure functions.
/// </summary>
internal static class RunSequences
{
    /// <summary>
    /// Repetitions have numbers above this. No due time is so large, and JavaScript reads them exactly.
    /// </summary>
    public const long FirstRepetition = 1_000_000_000_000_000;

    /// <summary>The number for the run of a due time.</summary>
    public static long Next(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version)
    {
        var next = record.RunSequence + 1;
        if (record.Definition.Type != TaskType.Periodic)
        {
            // RunSequence is the highest number so far, and only a manual run lifts it above FirstRepetition.
            var hasHadManualRun = next > FirstRepetition;
            if (!hasHadManualRun)
                return next;
            return NextIgnoringManualRuns(new RecordRunsView(record)) ?? next;
        }

        if (version.Has(Rule.IdsOfTimes))
            return scheduledMs;

        // In release 0.2, the numbers of a task always rise. So a time below the highest number gets the current time.
        return scheduledMs >= next ? scheduledMs : Math.Max(next, nowMs);
    }

    /// <summary>
    /// The number for a manual run. In a one-time task, it is a number that counting never reaches. Suppose a manual
    /// run got the number 1, and the task was then restored from an earlier backup. The run of its due time would get 1
    /// too, and the receiver would drop it as a duplicate.
    /// </summary>
    public static long OfRunByHand(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version) =>
        record.Definition.Type != TaskType.Periodic && version.Has(Rule.UniqueRunsByHand)
            ? AboveAll(record, nowMs)
            : Next(record, scheduledMs, nowMs, version);

    /// <summary>
    /// The number for another run of a time that has already had a run. It is above all earlier numbers.
    /// </summary>
    public static long OfRepetition(TaskRecord record, long scheduledMs, long nowMs, ClusterVersion version) =>
        version.Has(Rule.IdsOfTimes) && record.Definition.Type == TaskType.Periodic
            ? AboveAll(record, nowMs)
            : OfRunByHand(record, scheduledMs, nowMs, version);

    /// <summary>
    /// The next number of a one-time task, counted without its manual runs. A task that is restored from a backup
    /// before those runs gives its due time the same number, so the receiver recognises the run. Null if a forgotten
    /// run may have had that number.
    /// </summary>
    private static long? NextIgnoringManualRuns(RecordRunsView view)
    {
        if (view.ForgottenUntilMs != 0)
            return null;

        var counted = view.Runs.Select(static run => run.Sequence)
            .Concat(view.Rows.Select(static row => row.Sequence))
            .Where(static number => number < FirstRepetition);
        return counted.DefaultIfEmpty().Max() + 1;
    }

    private static long AboveAll(TaskRecord record, long nowMs) =>
        Math.Max(FirstRepetition + nowMs, record.RunSequence + 1);
}
