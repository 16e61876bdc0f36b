using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>What may be done about one time of a task. <see cref="RepairCheck"/> decides it.</summary>
internal sealed record RepairVerdict(RepairOutcome Outcome)
{
    /// <summary>The command to propose. Null if nothing is to be done.</summary>
    public TaskCommand? Command { get; init; }

    /// <summary>How many times the command is about. Only a dismissal can have several.</summary>
    public long Runs { get; init; } = 1;

    /// <summary>For a dismissal: those of its times that the task lists one by one.</summary>
    public IReadOnlyList<TimeView>? Times { get; init; }

    /// <summary>What a person should know before the command is sent.</summary>
    public IReadOnlyList<Wording> Warnings { get; init; } = [];

    /// <summary>
    /// Why the time is refused, or null. A refusal that the log would give too has only a <see cref="Code"/>, from
    /// which the API makes the error.
    /// </summary>
    public ApiError? Error { get; init; }

    /// <summary>The <see cref="ResultCode"/> with which the log would refuse the time, or 0.</summary>
    public long Code { get; init; }
}

/// <summary>
/// What a repair does to a time. The values before <see cref="Known"/> have a command, and those after it are refusals.
/// </summary>
internal enum RepairOutcome
{
    /// <summary>The time gets an open run.</summary>
    Opens,

    /// <summary>Its open run gets the next attempt now.</summary>
    Hastens,

    /// <summary>The time is dismissed, and needs no success any more.</summary>
    Dismisses,

    /// <summary>For a call in bulk: the whole task is paused, resumed or deleted.</summary>
    ChangesTask,

    /// <summary>Nothing changes, because the time has succeeded or has a run that the caller has not seen.</summary>
    Known,

    /// <summary>The time has succeeded, was dismissed or is not owed, or the task has forgotten which.</summary>
    Settled,

    /// <summary>Its day has succeeded at another hour.</summary>
    DayIsDone,

    /// <summary>A run at another hour stands for its day, and has not succeeded yet.</summary>
    DayHasOtherRun,

    /// <summary>A run of another schedule may be for the same period.</summary>
    RunIsNearby,

    /// <summary>The service may have done the work already.</summary>
    InDoubt,

    PastDeadline,

    // A person has acted, and may have done the work or made it needless.
    PausedByPerson,
    RunByHand,
    DayIsDismissed,
    PredecessorRepaired,

    /// <summary>A backfill is in charge of the time.</summary>
    LeftToBackfill,

    /// <summary>The task has too many open runs.</summary>
    NoRoom,

    NoMemory,

    /// <summary>The call has the plan of a dry run, which has not counted the time.</summary>
    NotPlanned,

    /// <summary>Any other refusal. The verdict has the error or the code.</summary>
    Refused,
}

/// <summary>The options of a request for a repair: who asks, and which risks the caller accepts.</summary>
internal sealed record RepairRequest(RepairRequester Asker)
{
    public static RepairRequest Advice { get; } = new(RepairRequester.Advice) { UnlessSettled = true };

    public static RepairRequest InBulk { get; } = new(RepairRequester.Bulk) { UnlessSettled = true };

    public static RepairRequest Repetition { get; } =
        new(RepairRequester.Bulk) { KeepsIds = false, RepeatsSuccess = true };

    public static RepairRequest AllOfTask { get; } = InBulk with { NamesTask = true };

    /// <summary>Whether a person has named the task, although not its runs.</summary>
    public bool NamesTask { get; init; }

    /// <summary>
    /// Whether to refuse a time that is settled or forgotten. The log checks again whether it is settled, because
    /// Monday may succeed between this check and the command.
    /// </summary>
    public bool UnlessSettled { get; init; }

    /// <summary>Whether the person knows that the work of the runs may be done, and wants them anyway.</summary>
    public bool AcceptsInDoubt { get; init; }

    /// <summary>Whether a person has asked for expired runs, and so accepts that they are late.</summary>
    public bool AcceptsLate { get; init; }

    /// <summary>Whether a run that has succeeded is repeated too. That needs a new id.</summary>
    public bool RepeatsSuccess { get; init; }

    /// <summary>False to repeat failed runs under new ids.</summary>
    public bool KeepsIds { get; init; } = true;
}

/// <summary>
/// Who asks for a repair. That decides the effect of an objection, such as a deadline that has passed.
/// </summary>
internal enum RepairRequester
{
    /// <summary>A person has named the run or its time. An objection is only a warning.</summary>
    ByName,

    /// <summary>A filter has found the run. Most objections leave the run out.</summary>
    Bulk,

    /// <summary>xcron asks what it can advise. Any objection is a refusal.</summary>
    Advice,
}
