using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// What to do about a scheduled time: retry its run, make up for a run that it never had, wait, or do nothing. None
/// of these gives the work another run id, so the service can still recognise a duplicate. A repetition with a new id
/// is never the answer here.
/// </summary>
internal abstract record Repair
{
    private Repair()
    {
    }

    /// <summary>The answer for lists, alerts and calls about many runs. It never sends a settled time.</summary>
    public static Repair For(TimeView time) => time.IsUnsettled ? ForNamed(time) : new Nothing(time.Status);

    /// <summary>
    /// The answer for a person who names the time. That person can also send a dismissed time, but not a time that has
    /// succeeded or whose body is forgotten. The first line that fits decides.
    /// </summary>
    public static Repair ForNamed(TimeView time) => time switch
    {
        { Status: TimeStatus.Succeeded } => new Nothing(time.Status),
        { Status: TimeStatus.Coming } or { Latest.IsOpen: true } or { IsDueAgain: true } => new Wait(time.Status),
        { IsBodyForgotten: true } => new Nothing(time.Status),
        { Latest.Ended: { } run } => new Retry(run),
        _ => new MakeUp(time.ScheduledMs),
    };

    /// <summary>
    /// Whether calls about many runs leave the time out, because its work may be done. A task with max_attempts 1 would
    /// rather have no callback than two, so it is left out even if its work is only unknown. For other tasks, the
    /// service can recognise a duplicate by its run id. They are left out only if the run would get a new id, that is,
    /// without <paramref name="keepsId"/>.
    /// </summary>
    public static bool IsInDoubt(TaskRecord task, TimeView time, bool keepsId)
    {
        var work = WorkOf(time);
        if (!task.Definition.IsSentAtMostOnce)
            return work == Work.InDoubt && !keepsId;

        // A follower may have had an earlier run for this time, which it has forgotten or lost in a restore. The latest
        // run does not show that, but the work of the whole time does.
        var mayHaveFollowed = task.IsFollower && time.Work >= Work.Unknown;
        return work >= Work.Unknown || mayHaveFollowed;
    }

    /// <summary>The work of the latest run if that run has ended. Otherwise the work of all attempts.</summary>
    private static Work WorkOf(TimeView time)
    {
        if (time.Latest?.Ended is not { } run)
            return time.Work;

        if (run.Work != Work.None)
            return run.Work;

        // A run of 0.3 has stored no work, so its error must show it.
        var error = StoredErrors.CauseOf(run.Error)?.Entry;
        var isInDoubt = error == RunErrors.MayHaveBeenSent || error == RunErrors.MayHaveBeenSentCut
            || error == RunErrors.JobSilent || error == RunErrors.JobTimeout;
        return isInDoubt ? Work.InDoubt : Work.None;
    }

    /// <summary>Open this run again.</summary>
    public sealed record Retry(FinishedRun Run) : Repair;

    /// <summary>Start a run with the id of the time.</summary>
    public sealed record MakeUp(long ScheduledMs) : Repair;

    /// <summary>xcron has not given up yet.</summary>
    public sealed record Wait(TimeStatus Why) : Repair;

    /// <summary>The time needs no run, or cannot be sent any more.</summary>
    public sealed record Nothing(TimeStatus Why) : Repair;
}
