using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>A day for a person to read: its tasks, and then its events, calls, problems and messages by time.</summary>
internal static class DayStory
{
    private const long CallsPerLineMs = 30_000;

    public static IEnumerable<string> Of(DayRecord day)
    {
        IEnumerable<(long AtMs, string Text)> events =
        [
            .. day.Plan.Faults.Select(static fault => (fault.FromMs, $"{fault}")),
            .. day.Pauses.Select(static pause => (pause.FromMs, $"{pause}")),
            .. day.Plan.Restarts.Select(static restart => (restart.FromMs, $"{restart}")),
            .. CallsOf(day),
            .. ChangesOfStatus(day),
            .. from notification in day.Notifications
               group notification by (notification.AtMs, notification.Team, notification.Kind, notification.IsOver,
                   day.GroupOf(notification)) into same
               select (same.Key.AtMs, $"MESSAGE {same.First()}" + (same.Count() > 1 ? $" ({same.Count()} such)" : "")),
        ];
        return
        [
            $"seed {day.Plan.Seed}, {day.Plan.Nodes} nodes",
            .. day.Plan.Groups.Select(group => $"{group}; {day.Runs[group].Count(static run => run.IsLost)} lost"),
            .. events.OrderBy(static one => one.AtMs).Select(static one => $"{one.AtMs / 1000,4} s  {one.Text}"),
        ];
    }

    private static IEnumerable<(long, string)> CallsOf(DayRecord day) =>
        from call in day.Calls
        group call by ((call.StartMs / CallsPerLineMs) + 1) * CallsPerLineMs into period
        let counts = period.GroupBy(static call => call.Group.Prefix).Select(static calls =>
            $"{calls.Key} {calls.Count(static call => call.IsOk)}/{calls.Count()}")
        select (period.Key, $"  successful calls in the last 30 s: {string.Join(", ", counts)}");

    private static IEnumerable<(long, string)> ChangesOfStatus(DayRecord day)
    {
        var former = "";
        foreach (var (atMs, status) in day.Statuses)
        {
            var problems = string.Join(", ", status.GetProperty("problems").EnumerateArray().Select(Describe));
            if (problems != former)
                yield return (atMs, $"  status: {(problems == "" ? "ok" : problems)}");
            former = problems;
        }
    }

    private static string Describe(JsonElement problem) =>
        $"{problem.GetProperty("kind")} {(problem.TryGetProperty("name", out var name) ? name : "")}";
}
