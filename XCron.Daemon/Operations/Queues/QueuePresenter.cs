using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Text;

namespace XCron.Daemon.Operations.Queues;

/// <summary>Shows a queue.</summary>
internal static class QueuePresenter
{
    public static QueueResponse Of(TaskQueue queue)
    {
        var limits = queue.Limits;
        return new QueueResponse
        {
            Name = queue.Name,
            MaxConcurrent = ResponseValue.OrNull(limits.MaxConcurrent),
            MaxPerSecond = limits.MaxPerSecond == 0 ? null : limits.MaxPerSecond,
            Paused = limits.IsPaused,
            Tasks = queue.Tasks,
            Waiting = queue.Waiting,
            Running = queue.Running,
            Failed = queue.Failed,
        };
    }

    /// <summary>Finds a queue with the counts that the key may see.</summary>
    public static TaskQueue? Find(ApiServices services, string name) => services.Guard is { } guard
        ? guard.CountQueues().FirstOrDefault(queue => queue.Name == name)
        : services.Tasks.Queues.Find(name);

    public static ApiError NotFound(string name) =>
        new(ApiCode.NoSuchTask, $"there is no queue named {Shown.Text(name)}", ApiReason.QueueNotFound);

    /// <summary>The error for a task whose queue does not exist.</summary>
    public static ApiError Missing(ReadOnlySpan<byte> definition) => ApiError.BadRequest(
        $"queue is {Shown.Text(Encoding.UTF8.GetString(EncodedDefinition.QueueOf(definition)))}, which does not exist; "
        + "create it with setQueue, or leave the field out");
}
