using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>Reads a queue as setQueue and apply give it.</summary>
internal static class QueueJson
{
    private static readonly ObjectReader<SetQueue> Reader = new ObjectReader<SetQueue>()
        .Name(
            new("name", TextKind.Name) { IsRequired = true, TakesNumber = true },
            static (queue, name) => queue.Name = name)
        .Integer(
            new("max_concurrent", FieldType.Integer, FieldRefusals.Count(QueueLimits.MaxConcurrentLimit))
            {
                Doc = "Limit of callbacks at the same time, for the whole cluster.",
                IsNullable = true,
            },
            1, QueueLimits.MaxConcurrentLimit, static (queue, value) => queue.MaxConcurrent = value)
        .Number(
            new(
                "max_per_second",
                FieldType.Number,
                FieldRefusals.Number(QueueLimits.MinPerSecondLimit, QueueLimits.MaxPerSecondLimit))
            {
                Doc = "Limit of callbacks that start per second, for the whole cluster.",
                IsNullable = true,
            },
            QueueLimits.MinPerSecondLimit, QueueLimits.MaxPerSecondLimit,
            static (queue, value) => queue.MaxPerSecond = value)
        .Flag(
            "paused", "While a queue is paused, no callbacks start, and due runs wait.",
            static (queue, value) => queue.Paused = value);

    private static readonly ApiError NotDefault = ApiError.BadRequest(FieldRefusals.DefaultQueue(TaskQueue.Default));

    public static FieldTable Fields => Reader.Fields;

    /// <summary>Sets the fields that the body has. Returns the error, or null.</summary>
    public static ApiError? ReadInto(ReadOnlyMemory<byte> body, SetQueue queue) =>
        Reader.ReadDocument(body, queue) ?? (queue.Name == TaskQueue.Default ? NotDefault : null);
}
