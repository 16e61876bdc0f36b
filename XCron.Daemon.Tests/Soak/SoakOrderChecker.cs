namespace XCron.Daemon.Tests.Soak;

/// <summary>The tasks in order. A check follows each day, and a month needs the check.</summary>
internal enum OrderedTask
{
    Day,
    Check,
    Month,
}

/// <summary>A request of a task in order, and whether the service answered it with a success.</summary>
internal sealed record OrderedCall(OrderedTask Task, string RunId, long ScheduledMs, bool IsOk);

/// <summary>
/// Checks from the service's side that every due time between two bounds succeeds, and that none starts too soon. An
/// old time may arrive again, because a node can stop before it records a success. Pure.
/// </summary>
internal sealed class SoakOrderChecker(long startMs, long endMs)
{
    public const long DayMs = 2000;
    public const long MonthMs = 10_000;

    /// <summary>A sentence for each broken promise.</summary>
    /// <param name="calls">In the order of their arrival.</param>
    public IEnumerable<string> Check(IReadOnlyCollection<OrderedCall> calls)
    {
        var open = Enum.GetValues<OrderedTask>().ToDictionary(static task => task, DueTimes);
        foreach (var call in calls)
        {
            if (!IsDue(call.Task, call.ScheduledMs))
                yield return $"{call.Task}: {call.ScheduledMs} was sent, and is no due time";
            foreach (var (task, untilMs) in AwaitedBy(call))
            {
                if (open[task].Count > 0 && open[task].Min <= untilMs)
                    yield return $"{call.Task}: {call.ScheduledMs} started before {task} {open[task].Min} succeeded";
            }

            if (call.IsOk)
                open[call.Task].Remove(call.ScheduledMs);
        }

        foreach (var (task, times) in open.Where(static task => task.Value.Count > 0))
            yield return $"{task}: {times.Count} times never succeeded, the first is {times.Min}";
        var ids = calls.DistinctBy(static call => (call.Task, call.ScheduledMs, call.RunId))
            .CountBy(static call => (call.Task, call.ScheduledMs));
        foreach (var ((task, timeMs), count) in ids.Where(static time => time.Value > 1))
            yield return $"{task}: {timeMs} has {count} run ids";
    }

    /// <summary>The tasks whose due times must have succeeded before this call, and up to which time.</summary>
    private static (OrderedTask Task, long UntilMs)[] AwaitedBy(OrderedCall call)
    {
        var (timeMs, earlierMs) = (call.ScheduledMs, call.ScheduledMs - 1);
        return call.Task switch
        {
            OrderedTask.Day => [(OrderedTask.Day, earlierMs), (OrderedTask.Check, earlierMs)],
            OrderedTask.Check => [(OrderedTask.Day, timeMs), (OrderedTask.Check, earlierMs)],
            _ => [(OrderedTask.Day, timeMs), (OrderedTask.Check, timeMs), (OrderedTask.Month, earlierMs)],
        };
    }

    private static long EveryMs(OrderedTask task) => task == OrderedTask.Month ? MonthMs : DayMs;

    private bool IsDue(OrderedTask task, long timeMs) =>
        timeMs > startMs && timeMs < endMs && timeMs % EveryMs(task) == 0;

    private SortedSet<long> DueTimes(OrderedTask task)
    {
        SortedSet<long> times = [];
        for (var timeMs = ((startMs / EveryMs(task)) + 1) * EveryMs(task); timeMs < endMs; timeMs += EveryMs(task))
            times.Add(timeMs);
        return times;
    }
}
