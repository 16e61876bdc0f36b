using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>A run by itself. A run that is only due has no attempt.</summary>
internal record RunResponse
{
    [Description("The same for every attempt of a run; null if a due time was skipped.")]
    public required string? RunId { get; init; }

    [Description("The time for which the run was scheduled.")]
    public required Moment ScheduledTime { get; init; }

    [Description("When its last attempt started.")]
    [WrittenWith("attempt")]
    public Moment? StartTime { get; init; }

    [Description("When its last attempt ended, or when it was skipped or cancelled. null while it is in progress.")]
    [WrittenWith("attempt")]
    public Moment? EndTime { get; init; }

    [Description("The number of its last attempt.")]
    public int? Attempt { get; init; }

    [Description("One of ok, failed, skipped, cancelled, running, waiting and due.")]
    [OneOf(ValueSet.RunStatus)]
    public required string Status { get; init; }

    [Description("For a run that waits for another attempt: when that begins at the earliest.")]
    public Moment? NextAttemptTime { get; init; }

    [Description("In listRuns, what the row needs: retry, make_up, wait or none. retryRun does the first two.")]
    [OneOf(ValueSet.RunRepair)]
    public string? Repair { get; init; }

    [Description("With in_order or needs: the time that holds this one back.")]
    public TaskTime? WaitsFor { get; init; }

    [Description("True if its scheduled time was dismissed.")]
    public bool Dismissed { get; init; }

    [Description("True if its work may be done, so that calls about many runs leave it out. Repair it only by itself.")]
    public bool InDoubt { get; init; }

    [Description(Cautions.Description)]
    public string? Caution { get; init; }

    [Description("What the service may have done in all attempts: done, failed, unknown or not_started.")]
    [OneOf(ValueSet.RunWork)]
    public string? Work { get; init; }

    [Description("The earlier attempt that work is due to, in words.")]
    public string? WorkDetail { get; init; }

    [Description("How many due times the row stands for, from scheduled_time on.")]
    public long Missed { get; init; }

    [Description("The last of these times.")]
    public Moment? MissedUntil { get; init; }

    [Description("With status=outstanding: the deadline that the time has missed.")]
    public Moment? OutstandingSince { get; init; }

    [Description("With status=outstanding: paused, queue, earlier_run, running, retrying, failed, skipped, "
        + "cancelled, needs or late.")]
    [OneOf(ValueSet.RunCause)]
    public string? Cause { get; init; }

    [Description("True if the task has got another URL since this run.")]
    public bool UrlChanged { get; init; }

    [Description("The last HTTP status of the service.")]
    [WrittenWith("attempt")]
    public int? HttpStatus { get; init; }

    [Description("Why the last attempt failed.")]
    [WrittenWith("attempt")]
    public string? Error { get; init; }

    [Description(ResponseTexts.ErrorKind)]
    public string? ErrorKind { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("The IP address that the last failed attempt went to. Missing behind a proxy.")]
    public string? Address { get; init; }

    [Description("The beginning of the response, if it is text: of the latest failed run and the latest success."
        + " The success of a one-time task keeps 128 bytes.")]
    public string? Answer { get; init; }

    [Description("Says that xcron hung up, because the response was still open at the timeout.")]
    public Wording? Warning { get; init; }

    [Description("The address of the xcron node that sent it.")]
    [WrittenWith("attempt")]
    public string? Node { get; init; }

    [Description("When the service accepted the long job; only while a worker has it.")]
    public Moment? AcceptTime { get; init; }

    [Description("When the worker of the long job last reported.")]
    public Moment? HeartbeatTime { get; init; }

    [Description("The progress that the worker last reported, from 0 to 1.")]
    public double? Progress { get; init; }

    [Description("The last message of the worker. Older runs keep it only if the task has done_within.")]
    public string? Message { get; init; }

    [Description("The instance that has or had the long job, as its reports name it.")]
    public string? Worker { get; init; }

    [Description("The last log of the worker, for open runs, the latest run and the open failure. Only in calls about "
        + "one task.")]
    public string? Log { get; init; }

    [Description("The setting log_url, filled in for this run.")]
    public string? LogUrl { get; init; }

    [Description("True if runTask has given the run a body of its own.")]
    public bool OwnBody { get; init; }

    [Description("The id of the run that this one follows.")]
    public string? AfterRunId { get; init; }
}

/// <summary>A run with the fields of its task: an element of listRuns, and the event run.</summary>
[Schema("Run")]
internal sealed record TaskRunResponse : RunResponse
{
    public TaskRunResponse()
    {
    }

    /// <summary>Copies the fields of the run.</summary>
    [SetsRequiredMembers]
    public TaskRunResponse(RunResponse run, string taskId, int type, string url)
        : base(run)
    {
        TaskId = taskId;
        Type = type;
        Url = url;
    }

    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The task's title.")]
    public string? Title { get; init; }

    [Description("For a run of a one-time task that has an error: its family, such as order/*/cancel.")]
    public string? Family { get; init; }

    [Description(ResponseTexts.Repaired)]
    public bool Repaired { get; init; }

    [Description("The task's type, 1 or 2.")]
    public required int Type { get; init; }

    [Description("What is called. With url_changed, the former URL, or empty if xcron has forgotten it.")]
    public required string Url { get; init; }

    [Description("The task's queue, unless that is the default one.")]
    public string? Queue { get; init; }

    [Description("In the runs of one task: recent failed attempts, newest first.")]
    [JsonPropertyOrder(1)]
    public IEnumerable<RunResponse>? EarlierAttempts { get; init; }
}

/// <summary>A scheduled time of a task.</summary>
[Schema("TaskTime")]
internal sealed record TaskTime : IExplained
{
    [Description("The task's id, unless the task is missing or the key does not see it.")]
    public string? TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The scheduled time.")]
    public required Moment ScheduledTime { get; init; }

    [Description("What the time needs: retry, make_up, wait or none. retryRun does the first two.")]
    [OneOf(ValueSet.RunRepair)]
    public string? Repair { get; init; }

    [Description("Why the time is not done: paused, queue, earlier_run, running, retrying, failed, skipped, "
        + "cancelled, needs, late or missing. In next_repair, only a task in order has it.")]
    [OneOf(ValueSet.RunCause)]
    public string? Cause { get; init; }

    [Description("With cause: how many due times wait behind it.")]
    public long Waiting { get; init; }

    [Description("With cause: true if nothing more happens until a person acts.")]
    public bool NeedsPerson { get; init; }

    [Description("Whether later runs wait for this one, now or when they are due.")]
    public bool Blocks { get; init; }

    [Description("Whether it has not succeeded within its done_within.")]
    public bool Outstanding { get; init; }

    [Description("The id of the run, once it has one.")]
    public string? RunId { get; init; }

    [Description("The zone of the times in message.")]
    public string? Timezone { get; init; }

    [Description("How many attempts have failed.")]
    public int Failures { get; init; }

    [Description("Why the last attempt failed, or why the run was skipped.")]
    public string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("The host that the failed attempt has called.")]
    public string? Host { get; init; }

    [Description("What the service may have done in all attempts: done, failed, unknown or not_started.")]
    [OneOf(ValueSet.RunWork)]
    public string? Work { get; init; }

    [Description("The attempt that work follows from.")]
    public string? WorkDetail { get; init; }

    [Description("The beginning of the service's explanation.")]
    public string? Answer { get; init; }

    [Description("Whether the run has a body of its own.")]
    public bool OwnBody { get; init; }

    [Description("Whether its attempts still send the body from before an update. retryRun gives it the current one.")]
    public bool FormerBody { get; init; }

    [Description(Cautions.Description)]
    public string? Caution { get; init; }

    [Description("Who has paused the task, if a person has.")]
    public string? PausedBy { get; init; }

    [Description("The note of that pause.")]
    public string? PauseNote { get; init; }

    [Description("When that pause began, if it also holds other tasks.")]
    public Moment? SharedPauseTime { get; init; }

    [Description("When xcron ends that pause, if it has an end.")]
    public Moment? PausedUntil { get; init; }

    [Description("The queue of the task.")]
    public string? Queue { get; init; }

    [Description("When the next attempt is due.")]
    public Moment? RetryTime { get; init; }

    [Description("When the worker of a long job was last heard.")]
    public Moment? HeardTime { get; init; }

    [Description("When xcron stops waiting for that worker.")]
    public Moment? GiveUpTime { get; init; }

    [Description("In next_repair and status: what happened, what it blocks and what to do, each on a line.")]
    public string? Message { get; init; }

    [Description(MessageParts.Description)]
    public MessageParts? Parts { get; init; }

    [Description("With message: what to do.")]
    public NextStep? Next { get; init; }

    [Description(OtherActions.Description)]
    public IReadOnlyList<NextStep>? Actions { get; init; }
}

/// <summary>The values of the field cause.</summary>
internal static class RunCauses
{
    public const string Missing = "missing";
    public const string Paused = "paused";
    public const string Queue = "queue";
    public const string EarlierRun = "earlier_run";
    public const string Needs = "needs";
    public const string Running = "running";
    public const string Retrying = "retrying";
    public const string Failed = "failed";
    public const string Skipped = "skipped";
    public const string Cancelled = "cancelled";
}

/// <summary>The values of the field caution.</summary>
internal static class Cautions
{
    public const string DayIsDone = "day_is_done";
    public const string DayHasOtherRun = "day_has_other_run";
    public const string RunIsNearby = "run_is_nearby";
    public const string InDoubt = "in_doubt";
    public const string PastDeadline = "past_deadline";
    public const string BodyForgotten = "body_forgotten";

    // A person has acted.
    public const string PausedByPerson = "paused_by_person";
    public const string RunByHand = "run_by_hand";
    public const string DayIsDismissed = "day_is_dismissed";
    public const string PredecessorRepaired = "predecessor_repaired";

    public const string Description = "Why xcron does not advise a retry: "
        + $"{DayIsDone}, {DayHasOtherRun}, {RunIsNearby}, {InDoubt}, {PastDeadline}, {BodyForgotten}, "
        + $"{PausedByPerson}, {RunByHand}, {DayIsDismissed} or {PredecessorRepaired}.";
}

/// <summary>The values of the field repair.</summary>
internal static class RepairWords
{
    public const string Retry = "retry";
    public const string MakeUp = "make_up";
    public const string Wait = "wait";
    public const string None = "none";
}

/// <summary>The data of listRuns.</summary>
internal sealed record RunListResponse
{
    [Description("A page of runs, newest first.")]
    public required IEnumerable<TaskRunResponse> Runs { get; init; }

    [Description("False if xcron may have forgotten runs that match. A missing run may then have taken place.")]
    public required bool Complete { get; init; }

    [Description(ResponseTexts.NextCursor)]
    public required string? NextCursor { get; init; }
}

/// <summary>The data of runFailed.</summary>
internal sealed record RunFailedResponse : ResponseWithWarnings
{
    [Description("The number of runs that are repeated now.")]
    public required int Started { get; init; }

    [Description("The number of runs that had already been repeated.")]
    public required int Existing { get; init; }

    [Description("The number of runs that were left out, because they were dismissed or need no success.")]
    public int Settled { get; init; }

    [Description("The number of runs that cannot be repeated.")]
    public required int Refused { get; init; }

    [Description("False if xcron has forgotten failed runs that may match too.")]
    public required bool Complete { get; init; }

    [Description("The first ten runs that cannot be repeated.")]
    public required IEnumerable<RefusedRun> Errors { get; init; }

    [Description(PlanPreview.OfPlan)]
    public string? Plan { get; init; }

    [Description(PlanPreview.OfPreview)]
    public PlanPreview? Preview { get; init; }
}

internal sealed record RefusedRun
{
    [Description("The failed run.")]
    public required string RunId { get; init; }

    [Description(ResponseTexts.Reason)]
    [OneOf(ValueSet.ErrorReason)]
    public string? Reason { get; init; }

    [Description("Why it was refused.")]
    public required Wording Message { get; init; }
}

/// <summary>The data of dismissRun.</summary>
internal sealed record DismissResponse : ResponseWithWarnings
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("How many scheduled times this call has dismissed.")]
    public required long Dismissed { get; init; }

    [Description("How many due times of the task are still outstanding.")]
    public required long Outstanding { get; init; }

    [Description("With followers dismiss: the task and the later steps. dismissed is then their sum.")]
    public IReadOnlyList<DismissedStep>? Steps { get; init; }

    [Description(PlanPreview.OfPlan)]
    public string? Plan { get; init; }

    [Description(PlanPreview.OfPreview)]
    public PlanPreview? Preview { get; init; }
}

internal sealed record DismissedStep
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("How many of its scheduled times this call has dismissed.")]
    public required long Dismissed { get; init; }

    [Description("How many of its due times are still outstanding.")]
    public required long Outstanding { get; init; }
}

/// <summary>The data of testCallback.</summary>
internal record CallbackTestResponse
{
    [Description("Either ok or failed.")]
    [OneOf(ValueSet.AttemptStatus)]
    public required string Status { get; init; }

    [Description("The HTTP status of the response.")]
    public required int? HttpStatus { get; init; }

    [Description("Why it failed.")]
    public required string? Error { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("The duration in seconds.")]
    public required double Duration { get; init; }

    [Description("The beginning of the response body, if it is text.")]
    public required string? Answer { get; init; }

    [Description("Only if xcron hung up, because the response was still open at the timeout.")]
    public Wording? Warning { get; init; }
}

internal sealed record ClusterTestResponse : CallbackTestResponse
{
    public ClusterTestResponse()
    {
    }

    [SetsRequiredMembers]
    public ClusterTestResponse(CallbackTestResponse test)
        : base(test)
    {
    }

    [Description("With all_nodes: the result of each node. The other fields are then those of the first failure.")]
    public IReadOnlyList<NodeTest>? Nodes { get; init; }
}

internal sealed record NodeTest : CallbackTestResponse
{
    public NodeTest()
    {
    }

    [SetsRequiredMembers]
    public NodeTest(CallbackTestResponse test, string host)
        : base(test) => Host = host;

    [Description("The node that has sent it.")]
    public required string Host { get; init; }
}

internal sealed record ReportResponse : ResponseWithWarnings
{
    [Description("True if the worker should stop: its run was cancelled or has ended, or its attempt has failed.")]
    public required bool Stop { get; init; }
}
