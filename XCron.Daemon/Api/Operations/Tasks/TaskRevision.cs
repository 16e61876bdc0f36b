using XCron.Daemon.Contract;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// The revision that queryTask gives and if_revision checks. It is a hash of the task's id and definition, so all nodes
/// agree on it. <see cref="TaskRecord.Revision"/> would not do, because it rises with every run.
/// </summary>
internal static class TaskRevision
{
    private static readonly ApiError Changed =
        new(ApiCode.Conflict, TaskRefusals.OtherRevision, ApiReason.ConcurrentChange);

    public static string Of(TaskRecord task)
    {
        // A second "+30m" moves a one-time task and leaves its definition as it is.
        var dueMs = task.Definition.Type == TaskType.OneShot ? task.NextDueMs : 0;

        // The letter keeps clients from taking it for a number.
        return $"r{Expectations.OfTask("", task).Hash ^ dueMs:x}";
    }

    /// <summary>Returns null if the request expects no revision, or the one that the task has.</summary>
    public static ApiError? Refuse(string? expected, TaskRecord task) =>
        expected is null || expected == Of(task) ? null : Changed;
}
