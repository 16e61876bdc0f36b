using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of listHistory.</summary>
internal sealed record HistoryResponse : ResponseWithWarnings
{
    [Description("A page of rows, newest first.")]
    public required IEnumerable<PastRunResponse> Runs { get; init; }

    [Description("False if rows that match may be missing. Without since, the span is the life of the tasks.")]
    public required bool Complete { get; init; }

    [Description("From this time on, the history has no gap. Null if it lacks the newest rows.")]
    public required Moment? CompleteSince { get; init; }

    [Description("Whether the search has stopped at its time limit. next_cursor goes on with it.")]
    public bool Unfinished { get; init; }

    [Description(ResponseTexts.NextCursor)]
    public required string? NextCursor { get; init; }
}

/// <summary>A row of the history. The fields that a run has too mean the same there.</summary>
[Schema("PastRun")]
internal sealed record PastRunResponse
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The name that the task had then.")]
    public string? Name { get; init; }

    [Description("The task's type, 1 or 2.")]
    public required int Type { get; init; }

    [Description("Null if the time has had no run.")]
    public required string? RunId { get; init; }

    [Description("One of ok, failed, skipped, cancelled, deleted, dismissed and attempt_failed.")]
    [OneOf(ValueSet.PastRunStatus)]
    public required string Status { get; init; }

    [Description("The time for which the run was scheduled.")]
    public required Moment ScheduledTime { get; init; }

    [Description(ResponseTexts.Repaired)]
    public bool Repaired { get; init; }

    [Description("For a failed run: true if it was dismissed. xcron knows that of the last 10,000 failures.")]
    public bool Dismissed { get; init; }

    [Description("When its last attempt started.")]
    public required Moment? StartTime { get; init; }

    [Description("When its last attempt ended, or when it was skipped, cancelled, deleted or dismissed.")]
    public required Moment? EndTime { get; init; }

    [Description("The number of its last attempt; 0 if it has had none.")]
    public required int Attempt { get; init; }

    [Description("The last HTTP status of the service.")]
    public required int? HttpStatus { get; init; }

    [Description("Why the last attempt failed, or why the run was skipped.")]
    public required string? Error { get; init; }

    [Description(ResponseTexts.ErrorKind)]
    public string? ErrorKind { get; init; }

    [Description(ResponseTexts.ErrorText)]
    public string? ErrorText { get; init; }

    [Description("What the service may have done in all attempts: done, failed, unknown or not_started.")]
    [OneOf(ValueSet.RunWork)]
    public string? Work { get; init; }

    [Description("The last message of the worker.")]
    public string? Message { get; init; }

    [Description("The instance that had the long job.")]
    public string? Worker { get; init; }

    [Description("What was called, without the query. Empty if the task got another URL during the run.")]
    public required string Url { get; init; }

    [Description("The task's queue, unless that is the default one.")]
    public string? Queue { get; init; }

    [Description("The address of the xcron node that sent it.")]
    public string? Node { get; init; }

    [Description("How many skipped times the row stands for, from scheduled_time on.")]
    public long Missed { get; init; }

    [Description("The last of these times.")]
    public Moment? MissedUntil { get; init; }

    [Description("If a dismissal was for all times up to this one.")]
    public Moment? DismissedUntil { get; init; }

    [Description("Who has deleted, dismissed, cancelled, started or retried it: \"user NAME\", the label of an API "
        + "key, or the address of the client.")]
    public string? By { get; init; }

    [Description("The login name that the client has claimed.")]
    public string? User { get; init; }

    [Description("The note of that call.")]
    public string? Note { get; init; }
}
