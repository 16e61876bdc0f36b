using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The data of setQueue.</summary>
[Schema("Queue")]
internal sealed record QueueResponse : ResponseWithWarnings
{
    [Description("The queue's name.")]
    public required string Name { get; init; }

    [Description("Limit of callbacks at the same time; null: no limit.")]
    public required int? MaxConcurrent { get; init; }

    [Description("Limit of callbacks per second; null: no limit.")]
    public required double? MaxPerSecond { get; init; }

    [Description("Whether the queue is paused. Due runs then wait.")]
    public required bool Paused { get; init; }

    [Description("The number of tasks in it, including finished ones.")]
    public required long Tasks { get; init; }

    [Description("The number of due runs that wait for their turn.")]
    public required long Waiting { get; init; }

    [Description("In listQueues: when those that wait will have had their turn, at the recent rate.")]
    public Moment? ExpectedEnd { get; init; }

    [Description("The number of callbacks in progress.")]
    public required long Running { get; init; }

    [Description("In listQueues: the number of runs that wait for another attempt. "
        + "Those that are due can count as waiting too.")]
    public long? Retrying { get; init; }

    [Description("The number of tasks whose last run failed.")]
    public required long Failed { get; init; }
}

/// <summary>The data of listQueues.</summary>
internal sealed record QueueListResponse
{
    [Description("All queues, the default one first.")]
    public required IEnumerable<QueueResponse> Queues { get; init; }
}

internal sealed record DeleteQueueResponse
{
    [Description("The queue's name.")]
    public required string Name { get; init; }
}
