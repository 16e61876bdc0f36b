using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Overview;

/// <summary>Names a task in a finding, which is a problem or a notice of status.</summary>
internal static class FoundTasks
{
    public static FoundTask Of(TaskId id, EncodedDefinition task) => new()
    {
        TaskId = id.ToString(),
        Name = ResponseValue.OrNull(task.Name),
        Title = ResponseValue.OrNull(task.Title),
    };

    public static TaskId IdOf(FoundTask task) => new(long.Parse(task.TaskId, CultureInfo.InvariantCulture));
}
