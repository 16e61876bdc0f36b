using System.ComponentModel;
using System.Text.Json.Serialization;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>The data of a call that takes dry_run, and then says what it would change.</summary>
internal abstract record ResponseWithChanges : ResponseWithWarnings
{
    [Description("True for the dry run of a create, an update or a delete.")]
    public bool DryRun { get; init; }

    [Description("Only for such a dry run: what would change.")]
    public IReadOnlyList<ApplyChange>? Changes { get; init; }

    [Description("For the dry run of a create or an update: the next due times of the task, at most five. They have no "
        + "jitter, and ignore a pause.")]
    public IReadOnlyList<Moment>? NextRuns { get; init; }
}

/// <summary>The data of createTask.</summary>
internal sealed record CreateResponse : ResponseWithChanges
{
    [Description("The task's id, a decimal number of up to 19 digits. Empty in the dry run of a new task.")]
    public required string TaskId { get; init; }

    [Description("True if the same task already existed under this name.")]
    public bool Existing { get; init; }

    [Description(ResponseTexts.ExistingState)]
    [OneOf(ValueSet.TaskState)]
    public string? State { get; init; }

    [Description(ResponseTexts.Replaced)]
    public bool Replaced { get; init; }
}

/// <summary>The data of createTasks.</summary>
internal sealed record CreateManyResponse : ResponseWithWarnings
{
    [Description("One for each task of the request, in its order.")]
    public required IEnumerable<CreateResult> Results { get; init; }
}

internal sealed record CreateResult : ResponseWithWarnings
{
    [Description("0 if the task was created, otherwise an error code.")]
    public required int Code { get; init; }

    [Description(ResponseTexts.Reason)]
    [OneOf(ValueSet.ErrorReason)]
    public string? Reason { get; init; }

    [Description("What is wrong with the task.")]
    public Wording? Message { get; init; }

    [Description(ResponseTexts.Field)]
    public string? Field { get; init; }

    [Description("The task's id.")]
    public string? TaskId { get; init; }

    [Description("True if the same task already existed.")]
    public bool Existing { get; init; }

    [Description(ResponseTexts.ExistingState)]
    [OneOf(ValueSet.TaskState)]
    public string? State { get; init; }

    [Description(ResponseTexts.Replaced)]
    public bool Replaced { get; init; }
}

/// <summary>The data of the calls that change a task. It tells whether the call came too late for a run.</summary>
internal sealed record ChangeResponse : ResponseWithChanges
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("Whether a run of the task is in progress.")]
    public required bool Running { get; init; }

    [Description("For updateTask, deleteTask, pauseTask or resumeTask: the last run that started, if there is one. "
        + "For runTask, retryRun or cancelRun: the requested run, or otherwise the last one that started.")]
    public string? RunId { get; init; }

    [Description("For runTask or retryRun: true if the requested run already existed. "
        + "For cancelRun: true if the run had already ended as cancelled.")]
    public bool Existing { get; init; }

    [Description("For resumeTask: how many due times of the pause get no run.")]
    public long Missed { get; init; }

    [Description("For resumeTask: the scheduled time of the run that starts at once.")]
    public Moment? RunsNow { get; init; }

    [Description("For retryRun, and the dry run of runTask: the exact scheduled time. With all: the first one that "
        + "had no room.")]
    public Moment? ScheduledTime { get; init; }

    [Description("For retryRun: it is retry or make_up if it sends the time, otherwise wait or none.")]
    [OneOf(ValueSet.RunRepair)]
    public string? Repair { get; init; }

    [Description("For retryRun: true if the time is known to need a success.")]
    public bool Owed { get; init; }

    [Description("For retryRun: true if the time needed no success, for example because it was dismissed. It is "
        + "also true whenever forgotten is true.")]
    public bool Settled { get; init; }

    [Description("For retryRun: true if it is unknown whether the time is done, because the task has forgotten it.")]
    public bool Forgotten { get; init; }

    [Description("For retryRun: true if the time was dismissed.")]
    public bool Dismissed { get; init; }

    [Description("For retryRun: with all, how many runs it has opened.")]
    public int? Started { get; init; }

    [Description("With all: how many had no room. Call again later, with the scheduled_time of this response.")]
    public int? Remaining { get; init; }

    [Description("With all: how many runs it has not retried, because of their caution.")]
    public int? LeftOut { get; init; }

    [Description(PlanPreview.OfPlan)]
    public string? Plan { get; init; }

    [Description(PlanPreview.OfPreview)]
    public PlanPreview? Preview { get; init; }
}

/// <summary>The data of queryTask.</summary>
[Schema("Task")]
internal sealed record TaskResponse
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("When it was created.")]
    public required Moment CreateTime { get; init; }

    [Description("1: periodic. 2: runs once.")]
    public required int Type { get; init; }

    [Description("The expression or time, as given.")]
    public required string Format { get; init; }

    [Description("The schedule in words, in the language of Accept-Language.")]
    public required string Description { get; init; }

    [Description("One of scheduled, waiting, running, paused, completed, failed, expired.")]
    [OneOf(ValueSet.TaskState)]
    public required string State { get; init; }

    [Description("How many runs have ended.")]
    public required long RunCount { get; init; }

    [Description("How many of them failed.")]
    public required long FailCount { get; init; }

    [Description("When it runs next; null if nothing is planned.")]
    public required Moment? NextRunTime { get; init; }

    [Description("Until a one-time task has started: the time that it was given, without jitter. Also in a pause.")]
    public Moment? DueTime { get; init; }

    [Description("If a run waits for another attempt: when that begins at the earliest.")]
    public Moment? NextAttemptTime { get; init; }

    [Description("In queryTask, for the role write: the value for if_revision. It changes with each edit, and when a "
        + "one-time task starts.")]
    public string? Revision { get; init; }

    /// <summary>The callback and the options by their names. In JSON, each is a field of the task itself.</summary>
    [JsonIgnore]
    public Dictionary<string, RawJson> Options { get; } = [];

    [Description("True while the task is paused.")]
    public bool Paused { get; init; }

    [Description("Who paused it: the label of a key, an address, restore or http_410. Missing for a pause before 0.4.")]
    public string? PausedBy { get; init; }

    [Description("When it was paused.")]
    public Moment? PauseTime { get; init; }

    [Description("The header X-Xcron-User of the request that paused it.")]
    public string? PauseUser { get; init; }

    [Description("The note of that request.")]
    public string? PauseNote { get; init; }

    [Description("When xcron resumes it.")]
    public Moment? PausedUntil { get; init; }

    [Description("True while its queue is paused, so that no run is sent.")]
    public bool QueuePaused { get; init; }

    [Description("The backfill of which it is a step, or else the last one that began at this task.")]
    public BackfillProgress? Backfill { get; init; }

    [Description("The last run that has ended.")]
    public required RunResponse? LastRun { get; init; }

    [Description("Only while the task is failing: the failed run after which none for the same or a later time has "
        + "succeeded.")]
    public RunResponse? OpenFailure { get; init; }

    [Description("The latest failed run that needs a repair. With in_order: the run that holds back all others.")]
    public TaskTime? NextRepair { get; init; }

    [Description("With in_order or needs: what holds back its oldest waiting time.")]
    public TaskTime? WaitsFor { get; init; }

    [Description("True if the task has done_within, or inherits it from its chain.")]
    public bool Watched { get; init; }

    [Description("How many of its due times are outstanding.")]
    public long Outstanding { get; init; }

    [Description("The due times up to this future time are dismissed.")]
    public Moment? DismissedUntil { get; init; }

    [Description("The long job that a worker has now.")]
    public RunResponse? CurrentRun { get; init; }

    [Description("The id of the task after which this one runs.")]
    public string? Predecessor { get; init; }

    [Description("True if the task does not run, because the task that it follows is missing.")]
    public bool PredecessorMissing { get; init; }

    [Description("The ids of the tasks that run after this one.")]
    public IEnumerable<string>? Followers { get; init; }

    [Description("The outcomes of the last 20 runs: ok, failed, skipped or cancelled.")]
    public required IEnumerable<string> Recent { get; init; }

    [Description("Only if its latest success took at least half as long again as usual, and a second more.")]
    public SlowdownResponse? Slowdown { get; init; }

    [Description("The address of the node that will run it.")]
    public required string? Owner { get; init; }
}

/// <summary>The data of listTasks.</summary>
internal sealed record TaskListResponse
{
    [Description("A page of tasks.")]
    public required IEnumerable<TaskResponse> Tasks { get; init; }

    [Description(ResponseTexts.NextCursor)]
    public required string? NextCursor { get; init; }

    [Description("False if the time was too short to look at all tasks.")]
    public bool? Complete { get; init; }
}

/// <summary>The data of previewSchedule.</summary>
internal sealed record PreviewResponse : ResponseWithWarnings
{
    [Description("The next due times.")]
    public required IEnumerable<Moment> Times { get; init; }

    [Description("The same times in the local time of the time zone.")]
    public required IEnumerable<string> LocalTimes { get; init; }

    [Description("The IANA time zone.")]
    public required string Timezone { get; init; }

    [Description("The expression in words.")]
    public required string Description { get; init; }

    [Description("The meanings of an ambiguous expression. If it is refused, the error has them too, without times.")]
    public IEnumerable<ReadingResponse>? Readings { get; init; }

    [Description("With calendar: the first 100 days off on which the expression is due, up to the last time.")]
    public IEnumerable<DayOffResponse>? DaysOff { get; init; }
}

/// <summary>One meaning of an ambiguous expression.</summary>
internal sealed record ReadingResponse
{
    [Description("Who reads it so: xcron, quartz, spring or aws.")]
    public required string Dialect { get; init; }

    [Description("The expression to write for this meaning.")]
    public required string Format { get; init; }

    [Description("The meaning in words.")]
    public required string Description { get; init; }
}

internal sealed record SlowdownResponse
{
    [Description("How long the last attempt of the latest success took, in seconds.")]
    public required double Duration { get; init; }

    [Description("The median of the other successes among the last 20 runs, in seconds.")]
    public required double Usual { get; init; }
}
