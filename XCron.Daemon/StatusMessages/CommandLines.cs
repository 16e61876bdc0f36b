using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.StatusMessages;

/// <summary>The commands that messages advise. Each works when it is pasted into a shell as it is.</summary>
internal static partial class CommandLines
{
    public const string ResumeRestored = "xcron resume --paused-by restore --type periodic";
    public const string ResumeAllRestored = "xcron resume --paused-by restore";
    public const string DismissRestored = "xcron dismiss --paused-by restore --type periodic";
    public const string ListRestored = "xcron list --paused-by restore";

    /// <summary>Returns the name, or the id if the command line, a shell or a chat could misread the name.</summary>
    public static string TargetOf(string? name, string taskId) => PlainName().IsMatch(name ?? "") ? name! : taskId;

    public static string Show(string target) => $"xcron get {target}";

    public static string Retry(string runId) => $"xcron retry {runId}";

    public static string MakeUp(string target, long timeMs, Zone zone) =>
        $"xcron retry {target} --at {Exact(timeMs, zone)}";

    public static string Dismiss(string target, long timeMs, Zone zone, bool skips) =>
        $"xcron dismiss {target} --at {Exact(timeMs, zone)}{(skips ? " --skip" : "")}";

    /// <param name="target">The first step.</param>
    /// <param name="sinceMs">The beginning of the range.</param>
    /// <param name="untilMs">Its end, which is not included.</param>
    /// <param name="again">Whether the runs get new ids.</param>
    /// <param name="zone">The zone of the chain, in which the command reads a date.</param>
    public static string Backfill(string target, long sinceMs, long untilMs, bool again, Zone zone)
    {
        var first = zone.DateOf(sinceMs);
        var last = zone.DateOf(untilMs - 1);

        // --to includes its time. A limit at the edge of a day is written as a date, such as 2026-03-02.
        var from = zone.StartOf(first) == sinceMs ? $"{first:O}" : Exact(sinceMs, zone);
        var to = zone.EndOf(last) == untilMs - 1 ? $"{last:O}" : Exact(untilMs - 1, zone);
        return $"xcron backfill {target} --from {from} --to {to}" + (again ? " --again" : "");
    }

    /// <summary>
    /// Returns a dry run that repeats the whole days from one run to another, with all their steps. The dry run prints
    /// the real command with --plan. A plan is sent only once, so that command is safe to type twice.
    /// </summary>
    public static string RepeatDays(string target, long firstMs, long lastMs, Zone zone) =>
        Backfill(target, zone.StartOf(zone.DateOf(firstMs)), zone.EndOf(zone.DateOf(lastMs)) + 1, again: true, zone)
        + " --dry-run";

    public static string ResumeQueue(string name) => $"xcron queue resume {(name.StartsWith('-') ? "-- " : "")}{name}";

    /// <summary>A command for all tasks that one call has paused.</summary>
    public static string ForPause(string verb, long pauseMs, Zone zone) =>
        $"xcron {verb} --pause-time {Exact(pauseMs, zone)}";

    public static string Rewind(IEnumerable<FoundTask> tasks) => $"{ForTasks("update", tasks)} --rewind";

    /// <summary>The clients declare their tasks again by themselves, so the names are usually taken.</summary>
    public static string Restore(string path) => $"xcron restore {Quoted(path)} --paused --replace";

    /// <param name="verb">Such as retry.</param>
    /// <param name="tasks">Has a family or a pattern. Its LastRun is "failed" or null.</param>
    /// <param name="team">The prefix of one team, or null for all teams. Teams such as shop/1/ and shop/2/ share a
    /// family, so the command may need --prefix.</param>
    public static string ForFamily(string verb, ActionFilter tasks, string? team = null)
    {
        var name = (tasks.Match ?? tasks.Family)!;
        return $"xcron {verb} {Option(tasks.Match is null ? "family" : "match", name)}"
            + (team is null || name.StartsWith(team, StringComparison.Ordinal) ? "" : $" {Option("prefix", team)}")
            + (tasks.Type == 0 ? "" : " --type periodic")
            + (tasks.State is null ? "" : $" --state {tasks.State}")
            + (tasks.LastRun is null ? "" : " --failing")
            + (tasks.IncludeUnknown ? " --include-unknown" : "");
    }

    /// <summary>A command for the family of a finding, or for the one task that it is about.</summary>
    /// <param name="verb">Such as "runs --status retrying".</param>
    public static string ForFinding(string verb, Finding found)
    {
        if (found.IsOfMany && !found.Rest)
            return ForFamily(verb, new() { Family = found.Family, Match = found.Match, Type = found.Type ?? 0 });
        return found is { Rest: false, Tasks: { } tasks } && tasks.Count() == 1
            ? ForTasks(verb, tasks)
            : $"xcron {verb}";
    }

    public static string ForTasks(string verb, IEnumerable<FoundTask> tasks) =>
        $"xcron {verb} {string.Join(' ', tasks.Select(static task => TargetOf(task.Name, task.TaskId)))}";

    private static string Option(string name, string value) =>
        $"--{name}{(value.StartsWith('-') ? '=' : ' ')}{Quoted(value)}";

    private static string Quoted(string text) => PlainPath().IsMatch(text) ? text : $"'{text.Replace("'", "'\\''")}'";

    private static string Exact(long timeMs, Zone zone) =>
        zone.ToLocal(timeMs).ToString("yyyy-MM-ddTHH:mm:ss.FFFzzz", CultureInfo.InvariantCulture);

    /// <summary>A chat reads an underscore at the edge of a word as markup, and links what begins with www.</summary>
    [GeneratedRegex(
        @"^(?!.*(://|\bwww\.))[a-z]([a-z0-9./:-]|(?<=[a-z0-9])_(?=[a-z0-9]))*$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex PlainName();

    [GeneratedRegex(@"^[\w.:/-]+$")]
    private static partial Regex PlainPath();
}
