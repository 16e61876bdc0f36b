using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>
/// No trouble is silent. A service that fails most calls for twice late_after has an alert by then, and a run that
/// fails for good or misses its deadline is in status.
/// </summary>
internal sealed class SilenceRule(DayRecord day)
{
    private const long WindowMs = 2 * DayPlan.LateAfterMs;
    private const long QuarterMs = DayPlan.LateAfterMs / 4;

    private static readonly string[] KindsOfFailure =
        ["runs_retrying", "task_failing", "runs_outstanding", "times_waiting"];

    private static readonly string[] KindsOfLoss = ["tasks_failing", "runs_expired"];

    /// <summary>How many endpoints have failed for long enough to be judged.</summary>
    public int FailingServices => day.Plan.Groups.Count(group => FindFailingWindows(group).Any());

    public IEnumerable<string> FindViolations() =>
        day.Plan.Groups.SelectMany(group => FindMissedAlerts(group).Concat(FindHiddenLosses(group).Take(1)));

    private static bool FailsMostCalls(ServiceCall[] calls, long quarterFromMs) => calls
        .Where(call => call.StartMs < quarterFromMs + QuarterMs && call.EndMs >= quarterFromMs)
        .Sum(static call => call.IsOk ? -1 : 1) > 0;

    /// <summary>All problems count. Of the notices only runs_expired does, which is one without retry.for.</summary>
    private static IEnumerable<JsonElement> ItemsOf(JsonElement status) =>
    [
        .. status.GetProperty("problems").EnumerateArray(),
        .. status.GetProperty("notices").EnumerateArray()
            .Where(static notice => notice.GetProperty("kind").ValueEquals("runs_expired")),
    ];

    private static bool IsAbout(JsonElement problem, TaskGroup group)
    {
        JsonElement[] named = problem.TryGetProperty("tasks", out var tasks)
            ? [problem, .. tasks.EnumerateArray()]
            : [problem];
        return named.Any(one => one.TryGetProperty("name", out var name) && group.HasName($"{name}"));
    }

    /// <summary>Both the address for everything and that of the team must have an alert about this endpoint.</summary>
    private IEnumerable<string> FindMissedAlerts(TaskGroup group)
    {
        long[] windows = [.. FindFailingWindows(group)];
        foreach (var team in new[] { "", group.Team })
        {
            var alerts = day.Alerts
                .Where(alert => alert.Team == team && KindsOfFailure.Contains(alert.Kind))
                .Where(alert => day.GroupOf(alert) == group)
                .Select(alert => (alert.AtMs, EndMs: EndOf(alert, group))).ToList();
            var missed = windows.Where(fromMs =>
                !alerts.Exists(alert => alert.AtMs <= fromMs + WindowMs + DayRecord.GatherMs && alert.EndMs > fromMs));
            foreach (var fromMs in missed.Take(1))
            {
                yield return $"{group.Prefix} fails most calls from {fromMs / 1000} s on, and '{team}' has no alert; "
                    + $"a run has been retrying for up to {LongestRetryingMs(group, fromMs + WindowMs) / 1000} s";
            }
        }
    }

    private long LongestRetryingMs(TaskGroup group, long byMs) => day.Runs[group].Where(run => run.HasFailedBy(byMs))
        .Max(run => Math.Min(Math.Min(run.DoneMs, run.LostMs), byMs) - run.RetriesFromMs);

    /// <summary>The alert about a failed order never ends. It does not stand for a trouble that begins later.</summary>
    private long EndOf(ReceivedNotification alert, TaskGroup group) =>
        alert.Kind == "task_failing" && !group.IsPeriodic ? alert.AtMs + WindowMs : day.EndOf(alert);

    /// <summary>
    /// A window begins at the end of a failed call, because xcron cannot know of it earlier. In each quarter of
    /// late_after in it, most of the calls that were in progress have failed.
    /// </summary>
    private IEnumerable<long> FindFailingWindows(TaskGroup group)
    {
        ServiceCall[] calls = [.. day.CallsOf(group)];
        return calls.Where(static call => !call.IsOk).Select(static call => call.EndMs).Order()
            .DistinctBy(static fromMs => fromMs / 1000)
            .Where(fromMs => CanWatch(group, fromMs) && Enumerable.Range(0, (int)(WindowMs / QuarterMs))
                .All(quarter => FailsMostCalls(calls, fromMs + (quarter * QuarterMs))));
    }

    /// <summary>After a resume or a start, a node watches for late_after. The window must leave it that time.</summary>
    private bool CanWatch(TaskGroup group, long windowFromMs)
    {
        var fromMs = windowFromMs + WindowMs - DayPlan.LateAfterMs;
        var toMs = windowFromMs + WindowMs + DayRecord.GatherMs;
        return toMs < DayPlan.LengthMs
            && !day.Plan.Restarts.Exists(restart => restart.FromMs < toMs && restart.ToMs > fromMs)
            && !day.PausesOf(group).Any(pause => pause.FromMs < toMs && pause.ToMs > fromMs);
    }

    /// <summary>
    /// Each response of status must have an item about a group with lost runs. At the end of the day, it must also
    /// count each lost one-time run, unless a pause still holds them.
    /// </summary>
    private IEnumerable<string> FindHiddenLosses(TaskGroup group)
    {
        DayRun[] lostRuns = [.. day.Runs[group].Where(static run => run.IsLost)];
        foreach (var (atMs, status) in day.Statuses.Where(status => !IsRestarting(status.AtMs)))
        {
            var lost = lostRuns.Count(run => run.LostMs + DayRecord.GatherMs <= atMs && !IsSettled(run, atMs));
            var problems = ItemsOf(status).Where(one => IsAbout(one, group)).ToList();
            var counted = problems.Where(static one => KindsOfLoss.Contains($"{one.GetProperty("kind")}"))
                .Sum(static one => one.TryGetProperty("count", out var count) ? count.GetInt32() : 1);
            var mustCountAll = atMs == day.Statuses[^1].AtMs && !group.IsPeriodic
                && !day.PausesOf(group).Any(pause => pause.Covers(atMs, atMs));
            if (lost > 0 && problems.Count == 0)
                yield return $"{lost} runs of {group.Prefix} are lost at {atMs / 1000} s, and status does not say so";
            else if (mustCountAll && counted < lost)
                yield return $"{lost} runs of {group.Prefix} are lost, and status counts {counted}";
        }
    }

    /// <summary>Without done_within, a later success ends the failure of a periodic task.</summary>
    private bool IsSettled(DayRun run, long atMs) => run.Group is { IsPeriodic: true, DoneWithinMs: 0 }
        ? day.Runs[run.Group].Any(later => later.DueMs > run.DueMs && later.DoneMs <= atMs)
        : run.DoneMs <= atMs;

    private bool IsRestarting(long atMs) =>
        day.Plan.Restarts.Exists(restart => restart.FromMs <= atMs && atMs <= restart.ToMs + DayRecord.GatherMs);
}
