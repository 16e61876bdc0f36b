using System.ComponentModel;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>The data of import, also if lines were rejected.</summary>
internal sealed record ImportResponse : ResponseWithWarnings
{
    [Description("Whether the lines were only checked.")]
    public required bool DryRun { get; init; }

    [Description("The number of lines in the request.")]
    public required long Lines { get; init; }

    [Description("The number of tasks that were created.")]
    public required long Created { get; init; }

    [Description("The number of tasks that already existed.")]
    public required long Unchanged { get; init; }

    [Description("The number of finished tasks, which are skipped.")]
    public required long Finished { get; init; }

    [Description("The number of lines that were rejected.")]
    public required long Failed { get; init; }

    [Description("The first lines that were rejected.")]
    public required IEnumerable<RejectedLine> Errors { get; init; }

    [Description("Only if the import stopped early, or the file is cut off: the line at which it ended, and why.")]
    public RejectedLine? Stop { get; init; }

    [Description("How many of the created tasks send a callback at once. Only with paused=false.")]
    public required long Overdue { get; init; }

    [Description("The first 20 of them.")]
    public required IReadOnlyList<OverdueTask> OverdueTasks { get; init; }

    [Description("How many of the created tasks send a callback as soon as you resume them. Not with paused=false.")]
    public long? OverdueAtResume { get; init; }

    [Description("The first 20 of them.")]
    public IReadOnlyList<OverdueTask>? OverdueTasksAtResume { get; init; }

    [Description("How many of the created tasks are unfinished one-time tasks. They may have been deleted since.")]
    public required long OneTime { get; init; }

    [Description("How many of the created tasks have replaced a task with the same name.")]
    public long Replaced { get; init; }

    [Description("The first 100 of them.")]
    public IReadOnlyList<ReplacedTask>? ReplacedTasks { get; init; }

    [Description("What a backup had besides tasks. Left out if there was nothing.")]
    public IEnumerable<ImportedKind>? Others { get; init; }
}

internal sealed record ReplacedTask
{
    [Description("The name of both tasks.")]
    public required string Name { get; init; }

    [Description("The id of the restored task.")]
    public required string TaskId { get; init; }

    [Description("The id of the task that is gone.")]
    public required string ReplacedTaskId { get; init; }

    [Description("Whether their definitions differ. That of the file is in force.")]
    public bool Differs { get; init; }

    [Description("How many runs the replaced task has had. The schedule does not send their times again.")]
    public required long Runs { get; init; }

    [Description("The latest 20 of these times that have succeeded or were dismissed.")]
    public required IReadOnlyList<Moment> Settled { get; init; }

    [Description("The latest 20 that wait for a retry or a dismissal by hand.")]
    public required IReadOnlyList<Moment> Failed { get; init; }
}

internal sealed record OverdueTask
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The time of the run that is sent.")]
    public required Moment ScheduledTime { get; init; }
}

internal sealed record ImportedKind
{
    [Description("The name in the last line of the backup, such as queues.")]
    public required string Kind { get; init; }

    [Description("How many were created.")]
    public required long Created { get; init; }

    [Description("How many already existed.")]
    public required long Unchanged { get; init; }
}

internal sealed record RejectedLine
{
    [Description("The number of the line, starting at 1.")]
    public required long Line { get; init; }

    [Description("Why it was refused.")]
    public required int Code { get; init; }

    [Description(ResponseTexts.Reason)]
    [OneOf(ValueSet.ErrorReason)]
    public string? Reason { get; init; }

    [Description("What is wrong with it.")]
    public required Wording Message { get; init; }

    [Description("The path of the line's field that is wrong, such as callback.url, if there is one.")]
    public string? Field { get; init; }

    [Description("Whether its name belongs to a periodic task, which replace=true would replace.")]
    public bool Replaceable { get; init; }

    [Description("How many runs of its task still need a success. The cluster does not learn of them.")]
    public long Unsettled { get; init; }
}
