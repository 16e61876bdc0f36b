using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Queues;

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
}
