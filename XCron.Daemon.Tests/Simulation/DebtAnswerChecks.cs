using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether right requests work, and no service gets a time under two ids unless somebody asked.</summary>
internal sealed class DebtAnswerChecks(History history, DebtVerdict verdict)
{
    public void Check()
    {
        foreach (var operation in history.Operations)
        {
            // An outage can delay a create until after its end_at.
            if (operation.Call == "createTask" && $"{operation}".Contains("which has passed", StringComparison.Ordinal))
                continue;
            if (operation is { Code: ApiCode.Defect }
                or { Call: "createTask" or "import" or "import?paused=true" or "runFailed", Code: ApiCode.BadRequest })
                verdict.Wrongs.Add($"a right request has failed: {operation}");
            else if (operation is { Call: "retryRun", IsAcknowledged: true, IsExisting: false }
                && operation.Has("run_id")
                && !operation.Body.Contains($"\"{operation.RunId}\"", StringComparison.Ordinal))
                verdict.Wrongs.Add($"the retry {operation.Body} has changed the id to {operation.RunId}");
        }

        var opened = history.Steps.SelectMany(static step => step.Tasks)
            .SelectMany(static task => task.Open.Select(run => (task.Id, run.Sequence, run.ScheduledMs))).ToHashSet();
        foreach (var call in history.Calls.Where(call => !opened.Contains((call.Task, call.Run, call.ScheduledMs))))
            verdict.Wrongs.Add($"a service saw an id that no run of this time has: {call}");
        CheckSecondIds();
    }

    public static long MsOf(JsonElement row, string field) =>
        (long)(decimal.Parse(row.GetProperty(field).ToString(), CultureInfo.InvariantCulture) * 1000);

    private static bool Repeats(ClientOperation asked, long timeMs, List<string> runIds) =>
        (asked.Has("again") || (asked.Call == "runFailed" && !asked.Has("same_id")))
        && (runIds.Exists(asked.Body.Contains) || (asked.Has("since") && JsonElement.Parse(asked.Body) is var body
            && MsOf(body, "since") <= timeMs && timeMs <= MsOf(body, "until")));

    /// <summary>A follower of failures or ends gets a run for each of them.</summary>
    private void CheckSecondIds()
    {
        var tasks = history.Steps.SelectMany(static step => step.Tasks)
            .Where(static task => task.Definition.Format.Split(' ') is not ["@after", _, _])
            .Select(static task => task.Id).ToHashSet();
        foreach (var calls in history.Calls.Where(call => tasks.Contains(call.Task))
            .GroupBy(static call => (call.Task, call.ScheduledMs)))
        {
            var (task, timeMs) = calls.Key;
            if (calls.DistinctBy(static call => call.Run).ElementAtOrDefault(1) is not { } second)
                continue;
            var ids = calls.Select(static call => call.Run).Append(timeMs).Select(run => $"\"{task}-{run}\"").ToList();
            if (!history.Operations.Exists(asked => asked.InvokedMs <= second.StartMs && Repeats(asked, timeMs, ids)))
                verdict.Wrongs.Add($"a service saw a second id, which nobody has asked for: {second}");
            verdict.Count("second ids");
        }
    }
}
