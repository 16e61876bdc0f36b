using System.Text.Json;

namespace XCron.Client;

/// <summary>A run as the server has it, or due times that got no run.</summary>
public sealed record XCronStoredRun
{
    /// <summary>Null for a time that was skipped, or that has no run yet.</summary>
    public string? Id { get; init; }

    /// <summary>Null if its task has no name.</summary>
    public string? TaskName { get; init; }

    /// <summary>When it was due.</summary>
    public DateTimeOffset ScheduledTime { get; init; }

    /// <summary>When its last attempt started.</summary>
    public DateTimeOffset? StartTime { get; init; }

    /// <summary>Null until it has ended.</summary>
    public DateTimeOffset? EndTime { get; init; }

    /// <summary>The number of its last attempt.</summary>
    public int Attempt { get; init; }

    /// <summary>Whether and how it has ended.</summary>
    public XCronRunStatus Status { get; init; }

    /// <summary>If it waits for another attempt: when that begins at the earliest.</summary>
    public DateTimeOffset? NextAttemptTime { get; init; }

    /// <summary>What your service may have done in all attempts. Null until the run has ended.</summary>
    public XCronWork? Work { get; init; }

    /// <summary>Why its last attempt failed, or why it was skipped.</summary>
    public string? Error { get; init; }

    /// <summary>The last progress of a long job, from 0 to 1.</summary>
    public double? Progress { get; init; }

    /// <summary>The last message of a long job.</summary>
    public string? Message { get; init; }

    /// <summary>The instance of your application that has reported the long job.</summary>
    public string? Worker { get; init; }

    /// <summary>The beginning of your service's response, for the latest failure and the latest success.</summary>
    public string? Answer { get; init; }

    /// <summary>The last lines of a long job, and its stack trace. Only in calls about one task.</summary>
    public string? Log { get; init; }

    /// <summary>A link to your own logs of the run, if the servers have a <c>log_url</c>.</summary>
    public string? LogUrl { get; init; }

    /// <summary>Whether it was started with a body of its own.</summary>
    public bool HasOwnBody { get; init; }

    /// <summary>For missed times: how many this row stands for, from <see cref="ScheduledTime"/> on.</summary>
    public long Missed { get; init; }

    /// <summary>The last of the missed times.</summary>
    public DateTimeOffset? MissedUntil { get; init; }

    /// <summary>In a list of outstanding times: the deadline that this one has missed.</summary>
    public DateTimeOffset? OutstandingSince { get; init; }

    /// <summary>With <see cref="XCronTaskOptions.InOrder"/>: the time that holds this one back.</summary>
    public XCronTaskTime? WaitsFor { get; init; }

    /// <summary>In the history: the key or the address that has deleted, dismissed, cancelled or started it.</summary>
    public string? By { get; init; }

    /// <summary>In the history: the note of that call.</summary>
    public string? Note { get; init; }

    /// <summary>The whole row of <c>listRuns</c> or <c>listHistory</c>.</summary>
    public JsonElement Json { get; init; }

    internal static XCronStoredRun Read(JsonElement run) => new()
    {
        Id = run.Text("run_id"),
        TaskName = run.Text("name"),
        ScheduledTime = run.Time("scheduled_time") ?? default,
        StartTime = run.Time("start_time"),
        EndTime = run.Time("end_time"),
        Attempt = (int)run.Count("attempt"),
        Status = run.Word<XCronRunStatus>("status") ?? default,
        NextAttemptTime = run.Time("next_attempt_time"),
        Work = run.Word<XCronWork>("work"),
        Error = run.Text("error"),
        Progress = run.Find("progress")?.GetDouble(),
        Message = run.Text("message"),
        Worker = run.Text("worker"),
        Answer = run.Text("answer"),
        Log = run.Text("log"),
        LogUrl = run.Text("log_url"),
        HasOwnBody = run.Is("own_body"),
        Missed = run.Count("missed"),
        MissedUntil = run.Time("missed_until"),
        OutstandingSince = run.Time("outstanding_since"),
        WaitsFor = XCronTaskTime.Read(run.Find("waits_for")),
        By = run.Text("by"),
        Note = run.Text("note"),
        Json = run,
    };
}

/// <summary>Whether and how a run has ended.</summary>
public enum XCronRunStatus
{
    /// <summary>A status of a later version of xcron.</summary>
    Unknown,

    /// <summary>It has not begun. A list of these has no end unless its filter has <c>Until</c>.</summary>
    Due,

    /// <summary>It waits for its queue, for an earlier run, or for a task that it needs.</summary>
    Waiting,

    /// <summary>It is in progress, or waits for its retry.</summary>
    Running,

    /// <summary>It has succeeded.</summary>
    Ok,

    /// <summary>It has failed, and gets no further attempt.</summary>
    Failed,

    /// <summary>It was never sent.</summary>
    Skipped,

    /// <summary>Somebody has cancelled it.</summary>
    Cancelled,

    /// <summary>Only for filters: the times that have missed their <see cref="XCronTaskOptions.DoneWithin"/>.</summary>
    Outstanding,

    /// <summary>Only for filters: the runs that wait for another attempt.</summary>
    Retrying,

    /// <summary>Only in the history: its task was deleted before the run had ended.</summary>
    Deleted,

    /// <summary>Only in the history: somebody has said that its time needs no success.</summary>
    Dismissed,
}

/// <summary>What a service may have done in all attempts of a run.</summary>
public enum XCronWork
{
    /// <summary>An attempt has no verdict, for example after a timeout. The work may be done.</summary>
    Unknown,

    /// <summary>The run has succeeded.</summary>
    Done,

    /// <summary>The service answered each attempt that reached it with a failure. It may have done some work.</summary>
    Failed,

    /// <summary>No attempt can have reached the service.</summary>
    NotStarted,
}
