using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Turns the <see cref="ResultCode"/> with which the state has refused a command into an error of the API. The
/// operations call it after a proposal.
/// </summary>
internal static class StateErrors
{
    private const int MaxNamed = 10;

    /// <summary>The error if the task has changed, on every attempt, before the command was applied.</summary>
    public static ApiError KeptChanging { get; } = new(
        ApiCode.Conflict,
        ActionRefusals.KeptChanging,
        ApiReason.ConcurrentChange);

    /// <summary>The error of a proposal, or null if it has succeeded.</summary>
    public static ApiError? ErrorOf(this StateAccess state, ProposeOutcome outcome, Subject about) =>
        outcome is ProposeOutcome.Applied { Result: var result }
            ? state.ErrorOf(result.Code, about with { Result = result.Data })
            : WriteOutcome.Of(outcome);

    /// <summary>Null for <see cref="ResultCode.Ok"/>.</summary>
    /// <exception cref="InvalidDataException">The code is not possible for a valid command.</exception>
    public static ApiError? ErrorOf(this StateAccess state, long code, Subject about) => code switch
    {
        ResultCode.Ok => null,
        ResultCode.UnknownTask => about.Task.NotFound(),
        ResultCode.Changed => KeptChanging,
        ResultCode.NoOwner => new ApiError(ApiCode.NoLeader, ActionRefusals.NoOwner, ApiReason.NotWritten),
        ResultCode.NameTaken => Conflict(
            TaskRefusals.NameTaken(ChangeResult.Decode(about.Result.Span).Id),
            ApiReason.NameTaken),
        ResultCode.TimeIsOver => TimeIsOver(ChangeResult.Decode(about.Result.Span)),
        ResultCode.NothingToPause => Conflict(ActionRefusals.NothingToPause),
        ResultCode.NotPaused => Conflict(ActionRefusals.NotPaused, ApiReason.NotPaused),
        ResultCode.NotWatched => Conflict(ActionRefusals.NothingToDismiss, ApiReason.NotWatched),
        ResultCode.EarlierTimeOpen => Conflict(ActionRefusals.EarlierRunOpen, ApiReason.EarlierTimeOpen),
        ResultCode.Settled => Conflict(ActionRefusals.Settled, ApiReason.TimeSettled),
        ResultCode.BodyForgotten => Conflict(ActionRefusals.BodyForgotten, ApiReason.BodyForgotten),
        ResultCode.TakesNoBody => ApiError.BadRequest(ActionRefusals.TakesNoBody),
        ResultCode.RunGoingOn => Conflict(ActionRefusals.RunInProgress, ApiReason.RunInProgress),
        ResultCode.StillRetrying =>
            Conflict(ActionRefusals.StillRetrying(RetryOf(state, about)), ApiReason.RunInProgress),
        ResultCode.RetryWaits => Conflict(ActionRefusals.RetryWaits(RetryOf(state, about)), ApiReason.RunInProgress),
        ResultCode.PlanForgotten => Conflict(ActionRefusals.PlanIsOutdated, ApiReason.ConcurrentChange),
        ResultCode.WaitsForService => Conflict(ActionRefusals.WaitsForService, ApiReason.RunInProgress),
        ResultCode.StillDue => Conflict(ActionRefusals.StillDue),
        ResultCode.RunIsOver => Conflict(ActionRefusals.RunIsOver, ApiReason.RunEnded),
        ResultCode.NothingToRetry => new ApiError(
            ApiCode.NoSuchTask,
            ActionRefusals.NothingToRetry,
            ApiReason.RunNotFound),
        ResultCode.UnknownRun when about.IsOneRun => new ApiError(
            ApiCode.NoSuchTask,
            ActionRefusals.NoSuchRun,
            ApiReason.RunNotFound),
        ResultCode.UnknownRun => Conflict(ActionRefusals.RunNotKept),
        ResultCode.TooManyRuns => Conflict(ActionRefusals.TooManyRuns(OpenRuns.MaxCount), ApiReason.LimitReached),
        ResultCode.HasFollowers => Conflict(
            ActionRefusals.HasFollowers(FollowersOf(state, about)),
            ApiReason.HasFollowers),

        // The code does not say which rule of in_order or needs is broken, so the check is repeated here. If it finds
        // no fault now, the state has changed again since the command was applied.
        ResultCode.BreaksOrder =>
            OrderFaults.Refuse(state, about.Task.FindIn(state.Tasks), about.Definition.Span) ?? KeptChanging,
        ResultCode.JobAtWork => Conflict(ActionRefusals.JobAtWork(RunOf(state, about)), ApiReason.RunInProgress),
        ResultCode.NoSuchQueue when about.Name is { } name => new ApiError(
            ApiCode.NoSuchTask, ActionRefusals.NoSuchQueue(Shown.Text(name)), ApiReason.QueueNotFound),
        ResultCode.QueueInUse => Conflict(UsersOfQueue(state, about.Name!), ApiReason.InUse),
        ResultCode.NoSuchCalendar when about.Name is { } name => new ApiError(
            ApiCode.NoSuchTask, ActionRefusals.NoSuchCalendar(Shown.Text(name)), ApiReason.CalendarNotFound),
        ResultCode.CalendarInUse => Conflict(
            ActionRefusals.CalendarInUse(about.Name, state.Tasks.Calendars.CountTasks(about.Name!)),
            ApiReason.InUse),
        _ => ErrorWithoutState(code, about.Definition.Span)
            ?? throw new InvalidDataException($"The state machine answered a change with code {code}."),
    };

    /// <summary>The errors that can be worded without reading the state. Null for all other codes.</summary>
    /// <param name="definition">The encoded definition that was refused, or empty for a queue or a calendar.</param>
    public static ApiError? ErrorWithoutState(long code, EncodedDefinition definition) => code switch
    {
        ResultCode.NoSuchQueue => ApiError.BadRequest(
            TaskRefusals.UnknownQueue(Shown.Text(Encoding.UTF8.GetString(definition.Queue)))),
        ResultCode.NoSuchCalendar => MissingCalendar(definition.Calendar!.Value.Name),
        ResultCode.MayHaveRun => new ApiError(ApiCode.PastTimestamp, TaskRefusals.MayHaveRun),
        ResultCode.NoPredecessor => new ApiError(
            ApiCode.BadExpression,
            TaskRefusals.NoPredecessor(PredecessorOf(definition))),
        ResultCode.Cycle => new ApiError(ApiCode.BadExpression, TaskRefusals.Cycle(PredecessorOf(definition))),
        ResultCode.TooManyFollowers => new ApiError(
            ApiCode.Conflict,
            TaskRefusals.TooManyFollowers(PredecessorOf(definition), ChainLinks.MaxFollowers),
            ApiReason.LimitReached),
        ResultCode.SettledTimeToCome => Conflict(TaskRefusals.OrderTooEarly),
        ResultCode.BodyStillNeeded => Conflict(TaskRefusals.BodyStillNeeded, ApiReason.RunInProgress),
        ResultCode.InBackfill => Conflict(ActionRefusals.InBackfill, ApiReason.BackfillInProgress),
        ResultCode.TooManyQueues =>
            Conflict(ActionRefusals.TooManyQueues(QueueTable.MaxQueues), ApiReason.LimitReached),
        ResultCode.TooManyCalendars => Conflict(
            ActionRefusals.TooManyCalendars(CalendarTable.MaxCalendars),
            ApiReason.LimitReached),
        _ => null,
    };

    public static ApiError MissingCalendar(string name) => ApiError.BadRequest(
        TaskRefusals.UnknownCalendar(Shown.Text(name)));

    /// <summary>The run that waits for its retry, as "xcron retry" takes it. It may have ended since.</summary>
    private static string RetryOf(StateAccess state, Subject about) => about.Task.FindIn(state.Tasks) switch
    {
        { } task when ManualRunCheck.FindRetrying(task) is { } run => RunId.Format(task.Id, run.Sequence),
        var task => task?.Id.ToString() ?? "TASK",
    };

    /// <summary>The time of a one-time task can no longer change.</summary>
    private static ApiError TimeIsOver(ChangeResult task)
    {
        var why = task.RunSequence == 0
            ? TaskRefusals.PassedWithoutRun
            : TaskRefusals.HasCome(RunId.Format(task.Id, task.RunSequence), task.Running);
        return Conflict(task.Running ? TaskRefusals.TimeIsOverInRun(why) : TaskRefusals.TimeIsOver(why));
    }

    private static string PredecessorOf(EncodedDefinition definition) =>
        Shown.Text(definition.After!.Name);

    /// <summary>A key with a prefix may see none of the tasks that use the queue.</summary>
    private static Wording UsersOfQueue(StateAccess state, string name)
    {
        var visibleTasks = state.FindQueue(name)?.Tasks ?? 0;
        return visibleTasks > 0
            ? ActionRefusals.QueueInUse(name, visibleTasks)
            : ActionRefusals.QueueUsedBy(name, ActionRefusals.UnseenTasks);
    }

    private static string NameOf(TaskRecord task)
    {
        var name = task.Definition.Name;
        return name.Length > 0 ? name : $"task {task.Id}";
    }

    private static Wording FollowersOf(StateAccess state, Subject about)
    {
        TaskRecord[] followers =
            [.. (about.Task.FindIn(state.Tasks)?.Followers ?? []).Select(state.Tasks.Find).OfType<TaskRecord>()];
        if (followers.Length == 0)
            return ActionRefusals.UnseenTasks;
        var names = followers.Take(MaxNamed).Select(NameOf);
        var more = followers.Length - MaxNamed;
        return Wording.Concat(
            Wording.Same(string.Join(", ", names)), more > 0 ? ActionRefusals.AndMore(more) : Wording.None);
    }

    private static Wording RunOf(StateAccess state, Subject about) =>
        about.Task.FindIn(state.Tasks) is { } task && task.FindJobAtWork(state.Tasks.Version) is { } run
            ? ActionRefusals.Run(RunId.Format(task.Id, run.Sequence))
            : ActionRefusals.ARun;

    private static ApiError Conflict(Wording message, string? reason = null) => new(ApiCode.Conflict, message, reason);
}

/// <summary>What a command was about, for the words of its error.</summary>
internal readonly record struct Subject
{
    public TaskKey Task { get; init; }

    /// <summary>Whether the request names a run and nothing else.</summary>
    public bool IsOneRun { get; init; }

    /// <summary>The encoded definition that the task was to get, or empty.</summary>
    public ReadOnlyMemory<byte> Definition { get; init; }

    /// <summary>The queue or the calendar that was to be deleted, or null.</summary>
    public string? Name { get; init; }

    /// <summary>The data of the state's result.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    public static implicit operator Subject(TaskKey task) => new() { Task = task };
}
