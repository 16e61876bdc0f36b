using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Converts a queue to and from its message, for snapshots, restores and the journal. The numbers of its tasks in each
/// state are not stored, because they are counted again when the tasks are read.
/// </summary>
internal static class QueueFormat
{
    public static QueueMessage MessageOf(TaskQueue queue) => new()
    {
        Name = queue.Name,
        MaxConcurrent = queue.Limits.MaxConcurrent,
        MaxPerSecond = queue.Limits.MaxPerSecond,
        Paused = queue.Limits.IsPaused,
        Waiting = queue.Waiting,
        RetriesFromMs = queue.RetriesFromMs,
    };

    public static QueueLimits LimitsOf(QueueMessage message) => new()
    {
        MaxConcurrent = message.MaxConcurrent,
        MaxPerSecond = message.MaxPerSecond,
        IsPaused = message.Paused,
    };

    /// <exception cref="InvalidDataException">The limits are invalid.</exception>
    public static void Load(QueueTable queues, QueueMessage message)
    {
        var limits = LimitsOf(message);
        if (!limits.AreValid)
            throw new InvalidDataException($"Queue {message.Name} of the snapshot has invalid limits.");
        var queue = queues.Add(message.Name, limits);
        queue.Waiting = message.Waiting;
        queue.RetriesFromMs = message.RetriesFromMs;
    }
}
