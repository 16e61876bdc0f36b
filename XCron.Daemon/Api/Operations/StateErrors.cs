using System.Text;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Text;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations;

/// <summary>Turns each <see cref="ResultCode"/> of the state into an error of the API.</summary>
internal static class StateErrors
{
    /// <summary>Stands for the tasks outside the prefix of a key.</summary>
    public const string UnseenTasks = "tasks that this key does not see";

    private const int MaxNamed = 10;

    /// <summary>The task changed every time before the command was applied.</summary>
    public static ApiError Restless { get; } = new(
        ApiCode.Conflict,
        "the task kept changing during this call; nothing was written, try again",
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
        ResultCode.Changed => Restless,
        ResultCode.NoOwner => new ApiError(
            ApiCode.NoLeader,
            "no running node owns the task at the moment; nothing was written, try again",
            ApiReason.NotWritten),
        ResultCode.NameTaken => Conflict(
            $"name belongs to task {ChangeResult.Decode(about.Result.Span).Id}; choose another name",
            ApiReason.NameTaken),
        ResultCode.TimeIsOver => TimeIsOver(ChangeResult.Decode(about.Result.Span)),
        ResultCode.NothingToPause => Conflict("the task has no future run, so it cannot be paused"),
        ResultCode.NotPaused => Conflict("the task is not paused", ApiReason.NotPaused),
        ResultCode.NotWatched => Conflict(
            "the task has no done_within, follows no task that has it, and has no failed run for this time, so there "
            + "is nothing to dismiss. Times that such a task has skipped together end together: use until",
            ApiReason.NotWatched),
        ResultCode.EarlierTimeOpen => Conflict(
            "the task is in order, and an earlier run is not done; wait for it, or retry or dismiss the "
            + "next_repair of queryTask",
            ApiReason.EarlierTimeOpen),
        ResultCode.Settled => Conflict(
            "this run is done, was dismissed or is no longer needed; nothing was sent", ApiReason.TimeSettled),
        ResultCode.BodyForgotten => Conflict(
            "this run had a body of its own, and the task has forgotten the run or its body, or has the method GET "
            + "now; nothing was sent. To do its work, call runTask with that body",
            ApiReason.BodyForgotten),
        ResultCode.TakesNoBody => ApiError.BadRequest(
            "body or text is given, but the task is a one-time task or has the method GET; leave it out, or create a "
            + "task for this work"),
        ResultCode.RunGoingOn => Conflict(
            "a run of the task is in progress; wait until it has ended",
            ApiReason.RunInProgress),
        ResultCode.StillRetrying => Conflict(
            "xcron is still trying to send the run of this task (retry.for), so another run could do its work twice; "
            + "to send the next attempt now, call retryRun",
            ApiReason.RunInProgress),
        ResultCode.WaitsForService => Conflict(
            "the run of this task is due, and xcron sends it as soon as its service and its queue take it; another "
            + "run would do its work twice",
            ApiReason.RunInProgress),
        ResultCode.StillDue => Conflict(
            "the schedule has yet to send this run, as set by misfire or in_order; if the task is paused, this "
            + "happens after you resume it"),
        ResultCode.RunIsOver => Conflict(
            "this run has already ended, so it cannot be cancelled; listRuns shows its result", ApiReason.RunEnded),
        ResultCode.NothingToRetry => new ApiError(
            ApiCode.NoSuchTask,
            "the task has no run with this id, has skipped it, or has forgotten it (keep_runs); nothing was changed. "
            + "To send it again, call retryRun with name and scheduled_time",
            ApiReason.RunNotFound),
        ResultCode.UnknownRun when about.IsOneRun => new ApiError(
            ApiCode.NoSuchTask,
            "the task has no run with this id, or has forgotten it; nothing was changed",
            ApiReason.RunNotFound),
        ResultCode.UnknownRun => Conflict(
            "only runs that the task remembers (keep_runs) can be repeated, and this is none of them. It may already "
            + "have been repeated; only if you know that it was not, call runTask with its scheduled_time"),
        ResultCode.TooManyRuns => Conflict(
            $"the task has {OpenRuns.Most} runs in progress, which is the limit", ApiReason.LimitReached),
        ResultCode.HasFollowers => Conflict(
            $"other tasks run after this one, so it cannot be deleted or renamed: {FollowersOf(state, about)}; "
            + "delete them or change their format first",
            ApiReason.HasFollowers),
        ResultCode.BreaksOrder =>
            OrderFaults.Refuse(state, about.Task.FindIn(state.Tasks), about.Definition.Span) ?? Restless,
        ResultCode.JobAtWork => Conflict(
            $"a worker has {RunOf(state, about)} or may have it, so the task cannot be deleted; wait for its report "
            + "or call cancelRun. A second cancelRun ends the run without waiting for the worker",
            ApiReason.RunInProgress),
        ResultCode.NoSuchQueue when about.Name is { } name => new ApiError(
            ApiCode.NoSuchTask, $"there is no queue named {Shown.Text(name)}", ApiReason.QueueNotFound),
        ResultCode.QueueInUse => Conflict(
            state.FindQueue(about.Name!) is { Tasks: > 0 and var tasks }
                ? $"the queue \"{about.Name}\" still has {tasks} tasks, including finished ones; move them to another "
                    + "queue or delete them first"
                : $"the queue \"{about.Name}\" is still used by {UnseenTasks}",
            ApiReason.InUse),
        ResultCode.NoSuchCalendar when about.Name is { } name => new ApiError(
            ApiCode.NoSuchTask, $"there is no calendar named {Shown.Text(name)}", ApiReason.CalendarNotFound),
        ResultCode.CalendarInUse => Conflict(
            $"the calendar \"{about.Name}\" still has {state.Tasks.Calendars.CountTasks(about.Name!)} tasks, including "
            + $"finished ones; change or delete them first, see listTasks?calendar={about.Name}",
            ApiReason.InUse),
        _ => OfDefinition(code, about.Definition.Span)
            ?? throw new InvalidDataException($"The state machine answered a change with code {code}."),
    };

    /// <summary>The rows that need no state. Null for other codes.</summary>
    /// <param name="code">The result.</param>
    /// <param name="definition">The encoded definition that was refused, or empty for a queue or a calendar.</param>
    public static ApiError? OfDefinition(long code, EncodedDefinition definition) => code switch
    {
        ResultCode.NoSuchQueue => ApiError.BadRequest(
            $"queue is {Shown.Text(Encoding.UTF8.GetString(definition.Queue))}, which does not "
            + "exist; create it with setQueue, or leave the field out"),
        ResultCode.NoSuchCalendar => MissingCalendar(definition.Calendar!.Value.Name),
        ResultCode.MayHaveRun => new ApiError(
            ApiCode.PastTimestamp,
            "format is past, and finished tasks of that time were removed before completed_retention was over, for "
            + "example because memory was low, so this one may have run; if it has not, create it with \"+0s\""),
        ResultCode.NoPredecessor => new ApiError(
            ApiCode.BadExpression,
            $"format follows {PredecessorOf(definition)}, but no task has this name; create that task first"),
        ResultCode.Cycle => new ApiError(
            ApiCode.BadExpression,
            $"format follows {PredecessorOf(definition)}, which is this task or runs after it; a chain must have "
            + "no cycle"),
        ResultCode.TooManyFollowers => new ApiError(
            ApiCode.Conflict,
            $"{PredecessorOf(definition)} already has {ChainLinks.MaxFollowers} followers, which is the limit",
            ApiReason.LimitReached),
        ResultCode.SettledTimeToCome => Conflict(
            "in_order cannot be switched on yet, because the task has yet to send a run that is dismissed or from "
            + "before done_within; set it after that run. If the task is paused, resume it first"),
        ResultCode.BodyStillNeeded => Conflict(
            "callback.method cannot become GET while a run with a body of its own is open; wait until that run has "
            + "ended, or cancel it",
            ApiReason.RunInProgress),
        ResultCode.InBackfill => Conflict(
            "a backfill of this chain has not ended; wait for it, or end it with \"cancel\": true. queryTask shows it",
            ApiReason.BackfillInProgress),
        ResultCode.TooManyQueues => Conflict(
            $"there are already {QueueTable.Most} queues, which is the limit; delete one first",
            ApiReason.LimitReached),
        ResultCode.TooManyCalendars => Conflict(
            $"there are already {CalendarTable.MaxCalendars} calendars, which is the limit; delete one first",
            ApiReason.LimitReached),
        _ => null,
    };

    public static ApiError MissingCalendar(string name) => ApiError.BadRequest(
        $"calendar is {Shown.Text(name)}, which does not exist; create it with setCalendar first");

    /// <summary>The time of a one-time task can no longer change. Clients can start another run with runTask.</summary>
    private static ApiError TimeIsOver(ChangeResult task)
    {
        var why = task.RunSequence == 0
            ? "has passed without a run"
            : $"has come: run {RunId.Format(task.Id, task.RunSequence)} {(task.Running ? "has started" : "has ended")}";
        return Conflict(
            $"you can no longer change the time of this one-time task, because it {why}; nothing was changed. To run "
            + "it again, call runTask");
    }

    private static string PredecessorOf(EncodedDefinition definition) =>
        Shown.Text(definition.After!.Name);

    private static string FollowersOf(StateAccess state, Subject about)
    {
        TaskRecord[] followers =
            [.. (about.Task.FindIn(state.Tasks)?.Followers ?? []).Select(state.Tasks.Find).OfType<TaskRecord>()];
        if (followers.Length == 0)
            return UnseenTasks;
        var names = followers.Take(MaxNamed).Select(static task =>
            task.Definition.Name is not "" and var name ? name : $"task {task.Id}");
        var more = followers.Length - MaxNamed;
        return string.Join(", ", names) + (more > 0 ? $" and {more} more" : "");
    }

    private static string RunOf(StateAccess state, Subject about) =>
        about.Task.FindIn(state.Tasks) is { } task && task.FindJobAtWork(state.Tasks.Version) is { } run
            ? $"run {RunId.Format(task.Id, run.Sequence)}"
            : "a run";

    private static ApiError Conflict(string message, string? reason = null) => new(ApiCode.Conflict, message, reason);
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
