using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation.Crowds;

/// <summary>
/// Compares status and alerts with a plain count over all tasks. No problem may be missing, no count may be wrong, and
/// no all-clear may come while its subject is in trouble. It calls no product code.
/// </summary>
internal sealed class CrowdJudge
{
    /// <summary>Retries become a problem after a minute. A node that starts watches them for another minute.</summary>
    private const long NoticedMs = 5 * CrowdPlan.MinuteMs;

    /// <summary>A node checks done_within once in each of its turns.</summary>
    private const long TurnMs = 30_000;

    private static readonly string[] Kinds = ["runs_retrying", "tasks_failing", "runs_outstanding", "runs_unresolved"];

    private readonly Dictionary<(string What, string Kind), string> _wrongs = [];

    // What a reader of the webhook takes for open. The name of the rest is empty.
    private readonly HashSet<(string Kind, string Name)> _open = [];

    public IEnumerable<string> Wrongs => _wrongs.Values;

    /// <param name="status">The problems and the notices.</param>
    public void JudgeStatus(Finding[] status, List<TaskTrouble> troubles, long nowMs)
    {
        foreach (var kind in Kinds)
        {
            var items = Array.FindAll(status, found => found.Kind == kind);
            var all = troubles.FindAll(one => one.Kind == kind);
            foreach (var found in items.Where(static found => !found.Rest))
                JudgeCount("status", kind, found.Name!, found.Count, found.More, all, nowMs);

            var counted = items.Sum(static found => found.Count);
            var least = all.Count(one => IsCertain(one, nowMs) && (kind != "runs_retrying" || IsOld(one, nowMs)));
            if (counted < least || counted > all.Count)
                Note("status has a wrong total", kind, $"{counted} of {all.Count}", nowMs);

            var untold = all.Find(one => IsOld(one, nowMs)
                && !_open.Any(open => open.Kind == kind && (open.Name == "" || Covers(open.Name, one.Name))));
            if (untold is not null)
                Note("no alert is open", kind, untold.Name, nowMs);
        }
    }

    /// <param name="justEnded">The tasks that were retrying some seconds ago.</param>
    public void JudgeMessage(JsonElement message, List<TaskTrouble> troubles, List<string> justEnded, long nowMs)
    {
        foreach (var incident in message.GetProperty("incidents").EnumerateArray())
        {
            var kind = $"{incident.GetProperty("kind")}".Replace("task_failing", "tasks_failing");
            var name = $"{incident.GetProperty("name")}";
            var all = troubles.FindAll(one => one.Kind == kind);
            if (!incident.GetProperty("over").GetBoolean())
            {
                _open.Add((kind, name));

                // If all its runs have ended before its message, an alert has the count of its beginning.
                if (kind == "runs_retrying" && !all.Exists(one => Covers(name, one.Name)))
                    all = justEnded.ConvertAll(one => new TaskTrouble(kind, one, nowMs));
                var saysAtLeast = $"{incident.GetProperty("message")}".StartsWith("At least", StringComparison.Ordinal);
                if (Kinds.Contains(kind) && name != "" && incident.TryGetProperty("count", out var count))
                    JudgeCount("an alert", kind, name, count.GetInt64(), saysAtLeast, all, nowMs);
                continue;
            }

            _open.Remove((kind, name));
            if (all.Find(one => name != "" && Covers(name, one.Name) && nowMs - one.SinceMs > 4 * TurnMs) is { } still)
                Note("a false all-clear", kind, $"{name}, although {still.Name} is in trouble", nowMs);
        }

        // The reader knows that the list was cut.
        if (message.GetProperty("more").GetInt32() > 0)
            _open.UnionWith(from one in troubles where one.Kind != "runs_retrying" select (one.Kind, one.Name));
    }

    private static bool Covers(string pattern, string name) =>
        pattern == name || (pattern.Contains('*') && Regex.IsMatch(name, $"^{pattern.Replace("*", "[^/]*")}$"));

    private static bool IsOld(TaskTrouble trouble, long nowMs) => nowMs - trouble.SinceMs >= NoticedMs;

    private static bool IsCertain(TaskTrouble trouble, long nowMs) =>
        trouble.Kind != "runs_outstanding" || nowMs - trouble.SinceMs >= TurnMs;

    private void JudgeCount(
        string where, string kind, string name, long count, bool saysAtLeast, List<TaskTrouble> all, long nowMs)
    {
        var covered = all.FindAll(one => Covers(name, one.Name));
        var least = saysAtLeast ? 1 : covered.Count(one => IsCertain(one, nowMs));
        if (count < least || count > covered.Count)
            Note($"{where} has a wrong count", kind, $"{count} of {name}, which has {covered.Count}", nowMs);
    }

    private void Note(string what, string kind, string detail, long nowMs) =>
        _wrongs.TryAdd((what, kind), $"{what} for {kind} after {nowMs / 1000} s: {detail}");
}
