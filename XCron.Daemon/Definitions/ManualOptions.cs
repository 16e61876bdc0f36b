using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>Refuses options about due times for a task with @manual, which has no due times.</summary>
internal static class ManualOptions
{
    private static readonly TaskField[] AboutDueTimes =
    [
        TaskFields.Misfire, TaskFields.Jitter, TaskFields.StartAt, TaskFields.EndAt, TaskFields.MaxRuns,
        TaskFields.InOrder, TaskFields.Needs, TaskFields.DoneWithin, TaskFields.OnlyLatest,
    ];

    public static ApiError? Check(in TaskDraft task)
    {
        if (task.IsOneShot || !task.Bytes(TaskFields.Format).Contains((byte)'@')
            || !ScheduleParser.IsManual(task.Text(TaskFields.Format)))
            return null;
        foreach (var field in AboutDueTimes)
        {
            if (task.IsSet(field))
                return Refuse(TaskRefusals.IsSet(field.Path));
        }

        return task.Number(TaskFields.Overlap) == (long)Overlap.Skip ? Refuse(TaskRefusals.OverlapSkips) : null;
    }

    private static ApiError Refuse(Wording what) => ApiError.BadRequest(TaskRefusals.NotForManual(what));
}
