using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Views;

/// <summary>
/// All that the state knows about one scheduled time of a task, such as Monday 06:00. <see cref="TaskRunsView.At"/>
/// computes it. A one-time task has only one such time.
/// </summary>
internal sealed record TimeView(long ScheduledMs)
{
    public TimeStatus Status { get; init; }

    /// <summary>The open run of this time, or else its latest run. Null if no run is known.</summary>
    public RunView? Latest { get; init; }

    /// <summary>The row in the history that lists this time as skipped. Null if the time has a run.</summary>
    public FinishedRun? Skip { get; init; }

    /// <summary>The debt with its deadline, if the ledger lists this time as owed.</summary>
    public Debt? Debt { get; init; }

    /// <summary>The entry of this time among the task's <see cref="UnresolvedTimes"/>, also if dismissed.</summary>
    public UnresolvedTime? Unresolved { get; init; }

    /// <summary>What the service may have done in all attempts that have ended.</summary>
    public Work Work { get; init; }

    /// <summary>Whether a run for this time has failed, whatever has happened since.</summary>
    public bool HasFailed { get; init; }

    /// <summary>Whether the time belongs to a manual run with its own request body, and not to the schedule.</summary>
    public bool HasOwnBody { get; init; }

    /// <summary>Whether the task can no longer send that body. Nothing may then be sent for this time.</summary>
    public bool IsBodyForgotten { get; init; }

    /// <summary>
    /// Whether the task was restored to a state from before this time's run, so that the schedule will use the time
    /// again. It would do that even after a successful retry.
    /// </summary>
    public bool IsDueAgain { get; init; }

    /// <summary>Whether the time may have had a run or a dismissal that the task has forgotten.</summary>
    public bool IsForgotten { get; init; }

    /// <summary>Whether the task has no run, no debt and no dismissal for this time.</summary>
    public bool HasNoTrace =>
        this is { Latest: null, Debt: null, Status: not (TimeStatus.Dismissed or TimeStatus.Succeeded) };

    public bool IsSettled => Status is TimeStatus.Succeeded or TimeStatus.Dismissed or TimeStatus.NotOwed;

    /// <summary>Whether the time still needs a success. An unknown time is neither settled nor unsettled.</summary>
    public bool IsUnsettled => !IsSettled && Status != TimeStatus.Unknown;

    /// <summary>The last result: of an attempt if a run is open, otherwise of the run or the skip.</summary>
    public FinishedRun? Result => Latest is null ? Skip : Latest.Ended ?? Latest.Open!.LastAttempt;
}

/// <summary>The verdict on a scheduled time.</summary>
internal enum TimeStatus
{
    /// <summary>The state has nothing about the time. It may have forgotten a success or a dismissal.</summary>
    Unknown,
    Succeeded,
    Dismissed,

    /// <summary>
    /// The task does not owe the time, and has not stored why. Possible reasons: release 0.4 dismissed the time, the
    /// time came before the task got done_within, its success is forgotten, a later success counts for it
    /// (only_latest), or the predecessor had no run for it.
    /// </summary>
    NotOwed,

    /// <summary>The schedule has yet to use the time.</summary>
    Coming,
    Open,
    Failed,
    Cancelled,
    Skipped,
}

/// <summary>One view of a run, whether it is open or has ended. Exactly one of the two arguments is not null.</summary>
internal sealed record RunView(OpenRun? Open, FinishedRun? Ended)
{
    /// <summary>Whether only the cluster's log of failures has the run, and the record of its task does not.</summary>
    public bool IsOnlyInFailureLog { get; init; }

    public bool IsOpen => Open is not null;

    public long Sequence => Open?.Sequence ?? Ended!.Sequence;

    public long ScheduledMs => Open?.ScheduledMs ?? Ended!.ScheduledMs;

    public int Attempt => Open?.Attempt ?? Ended!.Attempt;

    public string AfterRun => Open?.AfterRun ?? Ended!.AfterRun;

    public RunFlags Flags => Open?.Flags ?? Ended!.Flags;

    public bool HasOwnBody => Flags.HasFlag(RunFlags.OwnBody);

    public Work Work => Open?.Work ?? Ended!.Work;

    public bool HasFailed => Ended?.IsFailure ?? Flags.HasFlag(RunFlags.HadFailed);
}
