using System.ComponentModel;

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

    [Description("How many of the created tasks send a callback at once. With paused, none does.")]
    public required long Overdue { get; init; }

    [Description("The first 20 of them.")]
    public required IReadOnlyList<OverdueTask> OverdueTasks { get; init; }

    [Description("How many of the created tasks are unfinished one-time tasks. They may have been deleted since.")]
    public required long OneTime { get; init; }

    [Description("What a backup had besides tasks. Left out if there was nothing.")]
    public IEnumerable<ImportedKind>? Others { get; init; }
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
    public string? Reason { get; init; }

    [Description("What is wrong with it.")]
    public required string Message { get; init; }
}
