namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>One run, and what the records of its service say about it.</summary>
/// <param name="Calls">Its attempts, in their order.</param>
internal sealed record DayRun(TaskGroup Group, string Name, long DueMs, IReadOnlyList<ServiceCall> Calls)
{
    private const long Never = long.MaxValue;

    /// <summary>Only the last call counts: xcron repeats a success that a killed node has not recorded.</summary>
    public long DoneMs => Calls is [.., { IsOk: true } last] ? last.EndMs : Never;

    /// <summary>Since when its retry.for counts. That of a paused run counts although it is not sent.</summary>
    public long RetriesFromMs => Calls.Count > 0 ? Calls[0].StartMs : DueMs;

    /// <summary>When it fails for good, or misses its deadline or done_within; long.MaxValue for never.</summary>
    public long LostMs
    {
        get
        {
            if (Group.DoneWithinMs > 0)
                return DoneMs > DueMs + Group.DoneWithinMs ? DueMs + Group.DoneWithinMs : Never;
            if (Calls.Any(static call => call.IsOk))
                return Never;

            var deadlineMs = Group.DeadlineMs > 0 ? DueMs + Group.DeadlineMs : Never;
            if (Calls.Count == 0)
                return deadlineMs;

            // A worker may have a long job whose request got no response. The run fails when its heartbeat has passed.
            var mayBeAtWork = Group.JobMs > 0 && Calls[^1].Status == 0;
            var failedMs = Calls[^1].EndMs + (mayBeAtWork ? DayPlan.HeartbeatMs : 0);
            if (Group.RetryForMs > 0)
                return Math.Max(failedMs, Math.Min(deadlineMs, RetriesFromMs + Group.RetryForMs));

            // The retries of a periodic task also end when its next run is due.
            var nextRunMs = Group.IsPeriodic ? Math.Max(Calls[^1].EndMs, DueMs + TaskGroup.PeriodMs) : Never;
            return Calls.Count >= Group.MaxAttempts ? failedMs : nextRunMs;
        }
    }

    public bool IsLost => LostMs < DayPlan.LengthMs;

    /// <summary>A periodic task without done_within owes no run, so it has only those that were sent.</summary>
    public static IEnumerable<DayRun> AllOf(TaskGroup group, IEnumerable<ServiceCall> calls)
    {
        if (!group.IsPeriodic)
        {
            var byItem = calls.ToLookup(static call => call.Item);
            return group.DueMs.Select((dueMs, item) => new DayRun(group, group.NameOf(item), dueMs, [.. byItem[item]]));
        }

        var byTime = calls.ToLookup(static call => call.DueMs);
        return Enumerable.Range(1, (int)(DayPlan.LengthMs / TaskGroup.PeriodMs) - 1)
            .Select(static minute => minute * TaskGroup.PeriodMs)
            .Where(dueMs => group.DoneWithinMs > 0 || byTime.Contains(dueMs))
            .Select(dueMs => new DayRun(group, group.Prefix, dueMs, [.. byTime[dueMs]]));
    }

    /// <summary>Whether it is due, has not been accepted by its service, and still has time.</summary>
    public bool IsWaitingAt(long atMs) =>
        DueMs <= atMs && atMs < LostMs && !Calls.Any(call => call.IsOk && call.StartMs <= atMs);

    public bool HasFailedBy(long atMs) => Calls.Any(call => !call.IsOk && call.EndMs <= atMs);
}
