using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>Refuses options about due times for a follower: a task with @after, which has no due times.</summary>
internal static class FollowerOptions
{
    /// <summary>Returns the first such option that is set. Null if there is none, or the task is no follower.</summary>
    public static TaskField? FindIgnored(in TaskDraft task)
    {
        var option = task.IsSet(TaskFields.Jitter) ? TaskFields.Jitter
            : task.IsSet(TaskFields.Misfire) ? TaskFields.Misfire
            : task.Number(TaskFields.Overlap) == (long)Overlap.Skip ? (TaskField)TaskFields.Overlap
            : null;
        return option is not null && ScheduleParser.ReadAfter(task.Text(TaskFields.Format)) is not null ? option : null;
    }

    public static ApiError? Check(in TaskDraft task) => FindIgnored(in task) is { } ignored
        ? ApiError.BadRequest(TaskRefusals.NotForFollower(ignored.Path))
        : null;
}
