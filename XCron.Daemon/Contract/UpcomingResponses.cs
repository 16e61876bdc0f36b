using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of listUpcoming.</summary>
internal sealed record UpcomingResponse
{
    [Description("Periodic tasks by their first run, the frequent ones last. The steps of a chain follow its first.")]
    public required IEnumerable<UpcomingRow> Tasks { get; init; }

    [Description("Families of one-time tasks, the largest first.")]
    public required IEnumerable<UpcomingRow> Families { get; init; }

    [Description("Whether there are more tasks or more families than limit.")]
    public required bool More { get; init; }
}

[Schema("UpcomingRow")]
internal sealed record UpcomingRow
{
    [Description("The task's id. A family has it only if one of its tasks is due.")]
    public string? TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("The task's title.")]
    public string? Title { get; init; }

    [Description("The family, such as order/*/cancel.")]
    public string? Family { get; init; }

    [Description("With merge, for a row of several families: the value for the filter match.")]
    public string? Match { get; init; }

    [Description("The schedule in words.")]
    public string? Description { get; init; }

    [Description("The IANA time zone of that schedule. A follower has none.")]
    public string? Timezone { get; init; }

    [Description("The id of the task that it follows. It has the times of that task, and starts after it.")]
    public string? Predecessor { get; init; }

    [Description("Whether it or an earlier step is paused. These runs are then sent only after a resume.")]
    public bool Paused { get; init; }

    [Description("When that pause ends by itself.")]
    public Moment? PausedUntil { get; init; }

    [Description("For a task in order: the run that blocks it. These runs are sent only after that one.")]
    public TaskTime? WaitsFor { get; init; }

    [Description("Whether its queue, or that of an earlier step, is paused.")]
    public bool QueuePaused { get; init; }

    [Description("Whether it has more than four runs for each day of the span.")]
    public bool Frequent { get; init; }

    [Description("The steps of time that have runs.")]
    public required IReadOnlyList<UpcomingStep> Steps { get; init; }
}

internal sealed record UpcomingStep
{
    [Description("The first scheduled time in this step.")]
    public required Moment Time { get; init; }

    [Description("The number of runs in this step.")]
    public required long Runs { get; init; }
}
