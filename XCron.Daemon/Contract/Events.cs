using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The event task: a task was created, changed or deleted.</summary>
internal sealed record TaskEvent
{
    [Description("The task's id.")]
    public required string TaskId { get; init; }

    [Description("The task's name.")]
    public string? Name { get; init; }

    [Description("Its state; null if it was deleted.")]
    [OneOf(ValueSet.TaskState)]
    public required string? State { get; init; }

    [Description("When it runs next.")]
    public required Moment? NextRunTime { get; init; }
}

/// <summary>The event reset: the reader has missed events, and must load its data again.</summary>
internal sealed record ResetEvent
{
    [Description("How long to wait between two loads, in seconds.")]
    public int Wait { get; init; }
}
