namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>
/// Each all-clear is true when it is sent. Its words are what a person relies on, so they decide what is checked. What
/// has begun too recently for xcron to tell does not refute them.
/// </summary>
internal sealed class AllClearRule(DayRecord day)
{
    /// <summary>A problem must be gone for ten seconds before it ends, and its message then gathers.</summary>
    private const long NoticeMs = 10_000 + DayRecord.GatherMs;

    public int Judged =>
        day.Notifications.Count(notification => notification.IsOver && CheckOf(notification) is not null);

    /// <summary>The all-clears whose words this rule does not know.</summary>
    public IEnumerable<ReceivedNotification> Unknown =>
        day.Notifications.Where(notification => notification.IsOver && CheckOf(notification) is null);

    /// <summary>A kind of all-clear about one subject counts once a day, however many addresses get it.</summary>
    public IEnumerable<string> FindViolations() =>
        from notification in day.Notifications
        where notification.IsOver
        let fact = CheckOf(notification)?.Invoke()
        where fact is not null
        group $"at {notification.AtMs / 1000} s, {fact}, but: {notification}" by (notification.Kind,
            day.GroupOf(notification)) into same
        select same.First();

    private static string? Count(IEnumerable<DayRun> runs, string state) =>
        runs.Count() is > 0 and var count ? $"{count} runs {state}" : null;

    /// <summary>A check returns the fact that refutes the words, or null.</summary>
    private Func<string?>? CheckOf(ReceivedNotification notification)
    {
        var atMs = notification.AtMs;
        if (day.GroupOf(notification) is not { } group)
        {
            if (notification.Says("is on time again"))
                return () => Count(day.Plan.Groups.SelectMany(one => Late(one, atMs)), "are late");
            return notification.Says(" is back") ? () => RefuteReturn(notification) : null;
        }

        (string Words, Func<string?> Check)[] claims =
        [
            ("no longer retrying", () => Count(Retrying(group, atMs), "wait for a retry")),
            ("No further runs are expected to miss", () => RefuteForecast(group, notification)),
            ("no longer wait in a pause", () => Count(Paused(group, notification), "wait in a pause")),
            ("is no longer paused", () => IsQueuePaused(group, notification) ? "the queue is paused" : null),
            ($"This has ended: {group.Prefix} is paused", () => Count(Paused(group, notification), "wait in a pause")),
            ($"This has ended: {group.Prefix} is retrying", () => Count(Retrying(group, atMs), "wait for a retry")),
            ("succeeds again", () => HasSucceeded(group, notification) ? null : "no call has succeeded"),
            ("has caught up", () => Count(Outstanding(group, atMs), "are outstanding")),
            ("no longer outstanding", () => Count(Outstanding(group, atMs), "are outstanding")),
            ("are no longer late", () => Count(Late(group, atMs), "are late")),
            ("were dismissed, sent or removed", static () => "nobody has touched the expired runs"),
        ];
        return claims.FirstOrDefault(claim => notification.Says(claim.Words)).Check;
    }

    /// <summary>
    /// The runs that have been retrying for late_after. A later call shows that one was still waiting. So does a pause,
    /// if the run has much of its time left.
    /// </summary>
    private IEnumerable<DayRun> Retrying(TaskGroup group, long atMs)
    {
        var isPaused = day.PausesOf(group).Any(pause => pause.Covers(atMs, atMs));
        return day.Runs[group]
            .Where(run => run.IsWaitingAt(atMs) && run.HasFailedBy(atMs - DayPlan.LateAfterMs - NoticeMs))
            .Where(run => run.Calls[^1].StartMs > atMs || (isPaused && run.IsWaitingAt(atMs + DayPlan.LateAfterMs)));
    }

    private IEnumerable<DayRun> Paused(TaskGroup group, ReceivedNotification notification) =>
        day.PausesOf(group).Any(pause => pause.Covers(notification.AtMs - NoticeMs, notification.AtMs))
            ? day.Runs[group].Where(
                run => run.DueMs <= notification.AtMs - NoticeMs && run.IsWaitingAt(notification.AtMs))
            : [];

    private IEnumerable<DayRun> Outstanding(TaskGroup group, long atMs) =>
        day.Runs[group].Where(run => run.LostMs <= atMs - NoticeMs && run.DoneMs > atMs);

    /// <summary>Waiting for a pause, a queue or an earlier run does not make a run late.</summary>
    private IEnumerable<DayRun> Late(TaskGroup group, long atMs)
    {
        var sinceMs = atMs - DayPlan.LateAfterMs - NoticeMs;
        var wasPaused = day.PausesOf(group).Any(pause => pause.FromMs <= atMs && pause.ToMs >= sinceMs);
        return group.IsPeriodic || group.Queue is not null || wasPaused
            ? []
            : day.Runs[group].Where(run => run.DueMs <= sinceMs && run.Calls.Count > 0 && run.RetriesFromMs > atMs);
    }

    private bool IsQueuePaused(TaskGroup group, ReceivedNotification notification) =>
        day.PausesOf(group).Any(pause => pause.IsOfQueue && pause.Covers(notification.UntilMs, notification.AtMs));

    private bool HasSucceeded(TaskGroup group, ReceivedNotification notification) => day.Runs[group]
        .Where(run => run.Name == notification.Name).SelectMany(static run => run.Calls)
        .Any(call => call.IsOk && call.EndMs >= notification.SinceMs && call.EndMs <= notification.AtMs);

    /// <summary>
    /// A pause gives no reason for this hope. A forecast may be a little off, and cannot know the future. So without a
    /// pause it is untrue if over a tenth of the waiting runs miss their deadline before anything new goes wrong.
    /// </summary>
    private string? RefuteForecast(TaskGroup group, ReceivedNotification notification)
    {
        DayRun[] waiting = [.. day.Runs[group].Where(run => run.IsWaitingAt(notification.AtMs))];
        DayRun[] missing = [.. waiting.Where(run => run.LostMs == run.DueMs + group.DeadlineMs)];
        if (day.PausesOf(group).Any(pause => pause.Covers(notification.UntilMs, notification.UntilMs)))
            return Count(missing, "are paused and will miss their deadline");

        var surpriseMs = day.TroublesOf(group).Select(static trouble => trouble.FromMs)
            .Concat(day.PausesOf(group).Select(static pause => pause.FromMs))
            .Concat(day.Plan.Restarts.Select(static restart => restart.FromMs))
            .Where(fromMs => fromMs > notification.AtMs - NoticeMs).DefaultIfEmpty(DayPlan.LengthMs).Min();
        var foreseeable = missing.Count(run => run.LostMs < surpriseMs);
        return foreseeable * 10 > waiting.Length ? $"{foreseeable} of {waiting.Length} runs will miss it" : null;
    }

    private string? RefuteReturn(ReceivedNotification notification) => day.Plan.Restarts.Exists(restart =>
        notification.Name.StartsWith($"node{restart.Node}", StringComparison.Ordinal)
        && restart.FromMs <= notification.AtMs - NoticeMs && restart.ToMs > notification.AtMs)
        ? "the node is down"
        : null;
}
