using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Every problem that lasts is told to each address that may see it, and told again when it gets much worse. It judges
/// by the JSON that the addresses got.
/// </summary>
/// <param name="workload">Has what status said.</param>
/// <param name="hook">Has the messages.</param>
/// <param name="quietSinceMs">From then on, the cluster had no faults of its own.</param>
internal sealed class NeglectChecker(NeglectWorkload workload, AlertHook hook, long quietSinceMs)
{
    /// <summary>A problem waits a minute for its incident, and a message waits for further notifications.</summary>
    public const long LastsMs = 180_000;

    public SimulationReport Judge()
    {
        var lasting = FindLasting().ToList();
        return new()
        {
            Wrongs =
            [
                .. from one in lasting
                   let told = Told(one.Team, one.Found, one.AtMs)
                   where told is null || Findings.IsMuchWorse(one.Least, told.Value)
                   group one by (one.Team, KeyOf(one.Found)) into same
                   select $"\"{same.Key.Team}\" was not told of {same.First().Least} of {same.Key.Item2} "
                       + $"by {same.First().AtMs}",
                .. from message in hook.Messages
                   let others = message.Team == "" ? [] : NeglectWorkload.Teams.Except([message.Team])
                   from secret in others.Append(NeglectWorkload.Quiet)
                   where $"{message.Body}".Contains(secret, StringComparison.Ordinal)
                   select $"\"{message.Team}\" was told of {secret}: {message.Body}",
            ],
            Sent = hook.Messages.Count,
            Debts = lasting.DistinctBy(static one => (one.Team, KeyOf(one.Found)))
                .CountBy(static one => one.Found.Kind).ToDictionary(),
        };
    }

    private static string KeyOf(Finding found) => $"{found.Kind} {found.Name ?? found.WaitsFor?.Name}";

    private static string TextOf(JsonElement incident, string field) =>
        incident.TryGetProperty(field, out var value) ? $"{value}" : "";

    private static bool IsAbout(JsonElement incident, Finding found)
    {
        var (kind, name) = (TextOf(incident, "kind"), TextOf(incident, "name"));
        return found.Kind switch
        {
            "tasks_failing" => kind == "task_failing" && name == found.Tasks!.First().Name,
            "times_waiting" =>
                kind == found.Kind || TextOf(incident, "task_id") == found.WaitsFor!.TaskId,
            "runs_expired" => kind == found.Kind && Family.Of(name, "") == Family.Of(found.Name!, ""),
            _ => kind == found.Kind && name == (found.Name ?? ""),
        };
    }

    /// <summary>
    /// Each problem that every sample of the last minutes has had, with its lowest count in them. It is taken from the
    /// oldest sample, because a later one can name a task that has only just failed.
    /// </summary>
    private IEnumerable<(long AtMs, string Team, Finding Found, long Least)> FindLasting() =>
        from sample in workload.Samples
        where sample.AtMs - LastsMs >= quietSinceMs
        let window = workload.Samples.FindAll(
            other => other.Team == sample.Team && other.AtMs <= sample.AtMs && other.AtMs >= sample.AtMs - LastsMs)
        from found in sample.Problems
        where found.CausedBy is null && !KeyOf(found).Contains(NeglectWorkload.Quiet, StringComparison.Ordinal)
        let same = window.ConvertAll(
            other => Array.Find(other.Problems, one => one.CausedBy is null && KeyOf(one) == KeyOf(found)))
        where window.Count > LastsMs / NeglectWorkload.SampleMs && !same.Contains(null)
        select (sample.AtMs, sample.Team, same[0]!, same.Min(static one => one!.Count));

    /// <summary>The count that the address has last heard. Null if it takes the problem for absent.</summary>
    private long? Told(string team, Finding found, long atMs)
    {
        var open = hook.Messages.Where(message => message.Team == team && message.AtMs <= atMs)
            .SelectMany(static message => message.Body.GetProperty("incidents").EnumerateArray())
            .Where(incident => IsAbout(incident, found))
            .GroupBy(static incident => TextOf(incident, "kind"), static (_, same) => same.Last())
            .Where(static incident => !incident.GetProperty("over").GetBoolean()).ToList();

        // Each failed task has an incident of its own.
        return open is not [var last, ..] ? null
            : last.TryGetProperty("count", out var count) || last.TryGetProperty("outstanding", out count)
                ? count.GetInt64()
            : found.Count;
    }
}
