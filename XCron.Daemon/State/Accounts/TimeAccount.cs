using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Accounts;

/// <summary>All that the state knows about one scheduled time of a task. A one-time task has only one.</summary>
internal sealed record TimeAccount(long ScheduledMs)
{
    public Standing Standing { get; init; }

    /// <summary>Its open run, or else the latest one. Null if no run is known.</summary>
    public RunAccount? Latest { get; init; }

    /// <summary>The row of skipped times that it is in, if it has no run.</summary>
    public FinishedRun? Skip { get; init; }

    /// <summary>Its deadline, if the ledger lists it as owed.</summary>
    public Debt? Debt { get; init; }

    /// <summary>What the service may have done in all attempts that have ended.</summary>
    public Work Work { get; init; }

    /// <summary>Whether a run of it has failed, whatever has happened since.</summary>
    public bool HasFailed { get; init; }

    /// <summary>Whether it is the time of an extra run with a body of its own, and no work of the schedule.</summary>
    public bool HasOwnBody { get; init; }

    /// <summary>Whether the task can no longer send that body. Nothing may then be sent for this time.</summary>
    public bool IsBodyForgotten { get; init; }

    /// <summary>
    /// Whether the task was restored to a state from before this time's run, so that the schedule will use the time
    /// again. It would do that even after a successful retry.
    /// </summary>
    public bool IsDueAgain { get; init; }

    /// <summary>Whether it may have had a run, or have been dismissed, which the task no longer knows.</summary>
    public bool IsForgotten { get; init; }

    /// <summary>Whether the task has no run, no debt and no dismissal for this time.</summary>
    public bool IsUnheard =>
        this is { Latest: null, Debt: null, Standing: not (Standing.Dismissed or Standing.Succeeded) };

    public bool IsSettled => Standing is Standing.Succeeded or Standing.Dismissed or Standing.NotOwed;

    public bool IsUnsettled => !IsSettled && Standing != Standing.Unknown;

    /// <summary>The last result: of an attempt if a run is open, otherwise of the run or the skip.</summary>
    public FinishedRun? Result => Latest is null ? Skip : Latest.Ended ?? Latest.Open!.LastAttempt;
}

internal enum Standing
{
    /// <summary>The state has nothing about the time. It may have forgotten a success or a dismissal.</summary>
    Unknown,
    Succeeded,
    Dismissed,

    /// <summary>
    /// The task does not owe the time, and has not stored why. 0.4 has dismissed it, it came before done_within, its
    /// success is forgotten, a later one counts for it (only_latest), or the predecessor has had no run.
    /// </summary>
    NotOwed,

    /// <summary>The schedule has yet to use the time.</summary>
    Coming,
    Open,
    Failed,
    Cancelled,
    Skipped,
}

/// <summary>A run that is either open or has ended.</summary>
internal sealed record RunAccount(OpenRun? Open, FinishedRun? Ended)
{
    /// <summary>Whether only the log of failures has it.</summary>
    public bool IsOnlyListed { get; init; }

    public bool IsOpen => Open is not null;

    public long Sequence => Open?.Sequence ?? Ended!.Sequence;

    public long ScheduledMs => Open?.ScheduledMs ?? Ended!.ScheduledMs;

    public int Attempt => Open?.Attempt ?? Ended!.Attempt;

    public string AfterRun => Open?.AfterRun ?? Ended!.AfterRun;

    public RunMarks Marks => Open?.Marks ?? Ended!.Marks;

    public bool HasOwnBody => Marks.HasFlag(RunMarks.OwnBody);

    public Work Work => Open?.Work ?? Ended!.Work;

    public bool HasFailed => Ended?.IsFailure ?? Marks.HasFlag(RunMarks.HadFailed);
}
