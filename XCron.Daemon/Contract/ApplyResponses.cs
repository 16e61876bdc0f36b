using System.ComponentModel;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>The data of apply, also if it was refused.</summary>
internal sealed record ApplyResponse : ResponseWithWarnings
{
    [Description("Whether the changes were only computed.")]
    public required bool DryRun { get; init; }

    [Description("The changes: calendars, queues, then tasks, each by name. Empty if the call was refused.")]
    public required IReadOnlyList<ApplyChange> Changes { get; init; }

    [Description("The number of items that already are as the request says.")]
    public required int Unchanged { get; init; }

    [Description("Only for a dry run with changes. Send it with the same request, to make only these changes.")]
    public string? Plan { get; init; }

    [Description("True for a dry run without the role write. It does not compare the values of headers.")]
    public bool HeadersIgnored { get; init; }

    [Description("Only if the call was refused: the first 100 errors of its items.")]
    public IReadOnlyList<ApplyError>? Errors { get; init; }
}

internal sealed record ApplyChange
{
    [Description("One of task, queue and calendar.")]
    public required string Kind { get; init; }

    [Description("The name of the task, queue or calendar.")]
    public required string Name { get; init; }

    [Description("One of create, update and delete.")]
    [OneOf(ValueSet.ApplyAction)]
    public required string Action { get; init; }

    [Description("The fields that an update changes, such as format or callback.headers.Authorization.")]
    public required IReadOnlyList<string> Fields { get; init; }

    [Description("The old values by field. A field without a value is left out. The value of a header is hidden.")]
    public IReadOnlyDictionary<string, RawJson>? Before { get; init; }

    [Description("The new values, in the same form. For a create, those that are not the default.")]
    public IReadOnlyDictionary<string, RawJson>? After { get; init; }

    [Description("The next run so far, if the task is deleted or its schedule changes.")]
    public Moment? NextRunBefore { get; init; }

    [Description("The next run from now on, if the task is new or its schedule changes.")]
    public Moment? NextRunAfter { get; init; }

    [Description("For the update of a calendar: what it does to the tasks whose schedules the request keeps.")]
    public CalendarEffect? Effect { get; init; }
}

internal sealed record ApplyError
{
    [Description("One of task, queue and calendar.")]
    public required string Kind { get; init; }

    [Description("The position of the item in its array, from 0. Null for a task that prune would delete.")]
    public required int? Index { get; init; }

    [Description("The name of the item, if it has a valid one.")]
    public required string? Name { get; init; }

    [Description("The field that is wrong, such as callback.url. Null if the error is about the whole item.")]
    public required string? Field { get; init; }

    [Description("The error code.")]
    public required int Code { get; init; }

    [Description(ResponseTexts.Reason)]
    [OneOf(ValueSet.ErrorReason)]
    public string? Reason { get; init; }

    [Description("What is wrong.")]
    public required Wording Message { get; init; }

    [Description("If an earlier item of the same array has this name: the position of that item.")]
    public int? DuplicateOf { get; init; }
}

/// <summary>The data of changeTasks, also if it stopped before the end.</summary>
internal sealed record ChangeTasksResponse : ResponseWithWarnings
{
    [Description("Whether the tasks were only counted.")]
    public required bool DryRun { get; init; }

    [Description("The number of tasks that were changed; with dry_run, that would be.")]
    public required long Changed { get; init; }

    [Description("The number of matching tasks that needed no change, such as those that were already paused.")]
    public required long Unchanged { get; init; }

    [Description("The number of matching tasks that cannot be changed now.")]
    public required long Refused { get; init; }

    [Description("For a resume: how many of the tasks start a run at once.")]
    public long RunsNow { get; init; }

    [Description("For a resume: the pauses that it ends, the one with the most tasks first.")]
    public IReadOnlyList<EndedPause>? Pauses { get; init; }

    [Description("For retry, dismiss and repeat: how many runs that were.")]
    public long? Runs { get; init; }

    [Description("For retry: how many of these runs the service may have done already.")]
    public long Unknown { get; init; }

    [Description("What it has left out. The warnings say how to reach it.")]
    public IReadOnlyList<LeftOutRuns>? LeftOut { get; init; }

    [Description("The first 20 of the changed tasks.")]
    public required IReadOnlyList<MatchedTask> Tasks { get; init; }

    [Description("The first 20 of the refused tasks, each with its message.")]
    public required IReadOnlyList<MatchedTask> Errors { get; init; }

    [Description("With list_ids: all tasks that would change, to be sent as task_ids in this order.")]
    public IEnumerable<string>? TaskIds { get; init; }

    [Description(PlanPreview.OfPlan)]
    public string? Plan { get; init; }

    [Description(PlanPreview.OfPreview)]
    public PlanPreview? Preview { get; init; }
}

internal sealed record EndedPause
{
    [Description("Who paused the tasks. Beyond 20 pauses, the others are counted together, without this field.")]
    public string? PausedBy { get; init; }

    [Description("The header X-Xcron-User of the request that paused it.")]
    public string? PauseUser { get; init; }

    [Description("The note of that request.")]
    public string? PauseNote { get; init; }

    [Description("When the pause would have ended by itself.")]
    public Moment? PausedUntil { get; init; }

    [Description("How many of the tasks have this pause.")]
    public long Count { get; init; }

    [Description("When they were paused, if one call has paused them all.")]
    public Moment? PauseTime { get; init; }

    [Description("In a dry run that finds several pauses: the plan that ends only this one. Send it without a filter.")]
    public string? Plan { get; init; }
}

internal sealed record LeftOutRuns
{
    public const string Dismissed = "dismissed";
    public const string Paused = "paused";
    public const string Retrying = "retrying";
    public const string Periodic = "periodic";
    public const string Expired = "expired";
    public const string Forgotten = "forgotten";
    public const string NotShown = "not_shown";
    public const string NoRoom = "no_room";

    [Description(
        $"{Dismissed}, {Paused}, {Retrying}, {Periodic}, {Expired}, {Forgotten}, {NotShown}, {NoRoom}, or a "
        + "caution.")]
    public required string Reason { get; init; }

    [Description("How many runs. With periodic or forgotten, and for a pause, a resume or a delete: how many tasks.")]
    public required long Count { get; init; }
}

internal sealed record MatchedTask
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description(ResponseTexts.Reason)]
    [OneOf(ValueSet.ErrorReason)]
    public string? Reason { get; init; }

    [Description("Why it was refused.")]
    public Wording? Message { get; init; }

    [Description("For retry and dismiss: the last error of its run.")]
    public string? Error { get; init; }

    [Description("For a resume: how many due times of the pause get no run.")]
    public long Missed { get; init; }

    [Description("For a resume: the scheduled time of the run that starts at once.")]
    public Moment? RunsNow { get; init; }
}
