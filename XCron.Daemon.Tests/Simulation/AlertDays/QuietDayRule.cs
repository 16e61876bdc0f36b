namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>
/// A day on which all work ends in time, with no trouble longer than half of late_after, sends nothing. A paused queue
/// and the warning at half of a run's time are excepted.
/// </summary>
internal sealed class QuietDayRule(DayRecord day)
{
    private const long MaxTroubleMs = DayPlan.LateAfterMs / 2;

    /// <summary>What happened decides this, and not what the seed has meant to draw.</summary>
    public bool Applies => day.Plan.Groups.TrueForAll(IsQuiet)
        && day.Plan.Restarts.TrueForAll(static restart => restart.ToMs - restart.FromMs <= MaxTroubleMs);

    /// <summary>A kind of alert about one subject counts once a day, however many addresses get it.</summary>
    public IEnumerable<string> FindViolations() => !Applies ? [] :
        from alert in day.Alerts
        where !IsExcepted(alert)
        group alert by (alert.Kind, day.GroupOf(alert)) into same
        select $"at {same.First().AtMs / 1000} s, {same.First()}";

    /// <summary>A counted retry is also sent after the deadline. Its run is not lost then, but it is late.</summary>
    private static bool EndsInTime(DayRun run) => !run.IsLost && run.DoneMs < DayPlan.LengthMs
        && (run.Group.DeadlineMs == 0 || run.Calls[^1].StartMs <= run.DueMs + run.Group.DeadlineMs);

    /// <summary>A task in order that is paused without an end is in trouble: nobody knows that it will go on.</summary>
    private bool IsQuiet(TaskGroup group) =>
        day.Runs[group].All(EndsInTime)
        && day.TroublesOf(group).TrueForAll(static trouble => trouble.ToMs - trouble.FromMs <= MaxTroubleMs)
        && (group.DoneWithinMs == 0 || day.PausesOf(group).All(static pause => pause.HasEnd));

    private bool IsExcepted(ReceivedNotification alert)
    {
        if (day.GroupOf(alert) is not { } group)
            return false;

        var seenMs = alert.AtMs - DayRecord.GatherMs;
        Pause[] pauses = [.. day.PausesOf(group).Where(pause => pause.FromMs <= alert.AtMs && pause.ToMs >= seenMs)];

        // A team that does not own the queue hears of its pause as runs_paused.
        if (alert.Kind is "queue_paused" or "runs_paused" && pauses.Any(static pause => pause.IsOfQueue))
            return true;
        return alert.Kind is "runs_retrying" or "runs_paused" && day.Runs[group].Any(run =>
            run.DoneMs >= seenMs
            && (alert.Kind == "runs_paused" ? pauses.Length > 0 : run.HasFailedBy(alert.AtMs))
            && IsHalfOver(run, Math.Min(alert.AtMs, run.DoneMs), pauses));
    }

    /// <summary>In a queue only the forecast speaks of deadlines, unless a pause may outlast them.</summary>
    private static bool IsHalfOver(DayRun run, long atMs, Pause[] pauses)
    {
        var group = run.Group;
        var retriesFromMs = run.RetriesFromMs <= atMs ? run.RetriesFromMs : run.DueMs;
        if (group.RetryForMs > 0 && atMs - retriesFromMs >= group.RetryForMs / 2)
            return true;

        var mayWarn = pauses.Length == 0
            ? group.Queue is null
            : pauses.Any(pause => !pause.HasEnd || pause.ToMs >= run.DueMs + group.DeadlineMs);
        return mayWarn && group.DeadlineMs > 0 && atMs - run.DueMs >= group.DeadlineMs / 2;
    }
}
