using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>What in_order and needs ask of one task. <c>OrderCheck</c> has the rules about several tasks.</summary>
internal static class OrderOptions
{
    public static ApiError? Check(in TaskDraft task) => FindMistake(in task) is { } mistake
        ? ApiError.BadRequest(mistake)
        : null;

    private static Wording? FindMistake(in TaskDraft task)
    {
        var isInOrder = task.IsSet(TaskFields.InOrder);
        var hasNeeds = task.IsSet(TaskFields.Needs);
        if (!isInOrder && !hasNeeds)
            return null;
        if (task.IsOneShot)
            return TaskRefusals.OrderOfOneTime(hasNeeds ? "needs" : "in_order");

        if (!isInOrder)
            return TaskRefusals.NeedsWithoutOrder;
        if (hasNeeds && task.Text(TaskFields.Needs).Split(' ').Contains(task.Text(TaskFields.Name)))
            return TaskRefusals.NeedsItself;
        return (FindUnwatched(in task) ?? FindConflict(in task)) is { } why ? TaskRefusals.NoOrder(why) : null;
    }

    /// <summary>A task in order needs done_within, unless it follows the successes of another task.</summary>
    private static Wording? FindUnwatched(in TaskDraft task)
    {
        var format = task.Text(TaskFields.Format);
        if (ScheduleParser.ReadAfter(format) is { } after)
        {
            return after.When == AfterWhen.Succeeds ? null : TaskRefusals.OrderAfterFailure(after.Name);
        }

        if (ScheduleParser.ReadDelayMs(format) != 0)
            return TaskRefusals.DelayHasNoTimes;
        return task.IsSet(TaskFields.DoneWithin) ? null : TaskRefusals.OrderUnwatched;
    }

    private static Wording? FindConflict(in TaskDraft task) =>
        task.Number(TaskFields.Misfire) == (long)Misfire.Skip ? TaskRefusals.OrderWithMisfire
        : task.IsSet(TaskFields.Overlap) ? TaskRefusals.OrderWithOverlap
        : task.IsSet(TaskFields.Deadline) ? TaskRefusals.OrderWithDeadline
        : task.IsSet(TaskFields.OnlyLatest) ? TaskRefusals.OrderWithOnlyLatest
        : null;
}
