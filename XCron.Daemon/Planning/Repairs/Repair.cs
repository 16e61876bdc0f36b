using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>What to do about a scheduled time. No repair gives the work another id.</summary>
internal abstract record Repair
{
    private Repair()
    {
    }

    /// <summary>The answer for lists, alerts and calls about many runs. It never sends a settled time.</summary>
    public static Repair For(TimeAccount time) => time.IsUnsettled ? ForNamed(time) : new Nothing(time.Standing);

    /// <summary>The answer for a person who names the time. A known success or a lost body stops it.</summary>
    public static Repair ForNamed(TimeAccount time) => time switch
    {
        { Standing: Standing.Succeeded } => new Nothing(time.Standing),
        { Standing: Standing.Coming } or { Latest.IsOpen: true } or { IsDueAgain: true } => new Wait(time.Standing),
        { IsBodyForgotten: true } => new Nothing(time.Standing),
        { Latest.Ended: { } run } => new Retry(run),
        _ => new MakeUp(time.ScheduledMs),
    };

    /// <summary>
    /// Whether calls about many runs leave the time out, because its work may be done. With max_attempts 1, the task
    /// would rather have no callback than two. Otherwise the id of the run protects the service, if it is kept.
    /// </summary>
    public static bool IsInDoubt(TaskRecord task, TimeAccount time, bool keepsId)
    {
        var work = time.Latest?.Ended is not { } run ? time.Work
            : run.Work == Work.None && ErrorsOf03.IsInDoubt(run.Error) ? Work.InDoubt
            : run.Work;

        // A follower's run does not store the work of an earlier one that was forgotten, or lost in a restore.
        var mayHaveFollowed = task.IsFollower && time.Work >= Work.Unknown;
        return task.Definition.IsSentAtMostOnce
            ? work >= Work.Unknown || mayHaveFollowed
            : work == Work.InDoubt && !keepsId;
    }

    /// <summary>Open this run again.</summary>
    public sealed record Retry(FinishedRun Run) : Repair;

    /// <summary>Start a run with the id of the time.</summary>
    public sealed record MakeUp(long ScheduledMs) : Repair;

    /// <summary>xcron has not given up yet.</summary>
    public sealed record Wait(Standing Why) : Repair;

    public sealed record Nothing(Standing Why) : Repair;
}
