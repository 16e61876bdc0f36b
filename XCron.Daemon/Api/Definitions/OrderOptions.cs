using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Schedules;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Definitions;

/// <summary>What in_order and needs ask of one task. <c>OrderCheck</c> has the rules about several tasks.</summary>
internal static class OrderOptions
{
    public static ApiError? Check(in TaskDraft task) => FindMistake(in task) is { } mistake
        ? ApiError.BadRequest(mistake)
        : null;

    private static string? FindMistake(in TaskDraft task)
    {
        var (isInOrder, hasNeeds) = (task.IsSet(TaskFields.InOrder), task.IsSet(TaskFields.Needs));
        if (!isInOrder && !hasNeeds)
            return null;
        if (task.IsOneShot)
        {
            return $"{(hasNeeds ? "needs" : "in_order")} is set, but a one-time task has only one run; "
                + "remove it, or use type 1 with a cron expression, done_within, in_order and max_runs 1";
        }

        if (!isInOrder)
            return "needs is set, but in_order is not; set in_order to true, or remove needs";
        if (hasNeeds && task.Text(TaskFields.Needs).Split(' ').Contains(task.Text(TaskFields.Name)))
            return "needs has the task's own name; remove it, because in_order already waits for its earlier times";
        return (FindUnwatched(in task) ?? FindConflict(in task)) is { } why ? $"in_order is set, but {why}" : null;
    }

    private static string? FindUnwatched(in TaskDraft task)
    {
        var format = task.Text(TaskFields.Format);
        if (ScheduleParser.ReadAfter(format) is { } after)
        {
            return after.When == AfterWhen.Succeeds
                ? null
                : $"only a follower of successes can be in order; remove it, or use the format \"@after {after.Name}\"";
        }

        return ScheduleParser.ReadDelayMs(format) != 0
                ? "a task with @delay has no fixed times; remove it, or use @every"
            : task.IsSet(TaskFields.DoneWithin) ? null
            : "done_within is not, so nobody would hear that the task is stuck; set done_within, such as \"5h\"";
    }

    private static string? FindConflict(in TaskDraft task) =>
        task.Number(TaskFields.Misfire) == (long)Misfire.Skip ? "misfire \"skip\" drops missed times; remove misfire"
        : task.IsSet(TaskFields.Overlap) ? "overlap is not \"queue\"; remove overlap, or set it to \"queue\""
        : task.IsSet(TaskFields.Deadline) ? "deadline drops late times; remove deadline"
        : task.IsSet(TaskFields.OnlyLatest) ? "only_latest gives up earlier times; remove only_latest"
        : null;
}
