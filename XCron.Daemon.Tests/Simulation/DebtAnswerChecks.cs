using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether clients and services were told what the log says about debts and retries.</summary>
internal sealed class DebtAnswerChecks(History history, DebtVerdict verdict)
{
    public const string ListOutstanding = "listRuns?status=outstanding&limit=1000&name=";

    private const int MaxRows = 1000;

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
            else if (operation.IsAcknowledged && operation.Call.StartsWith(ListOutstanding, StringComparison.Ordinal))
                CheckList(operation, operation.Call[ListOutstanding.Length..]);
            else if (operation is { Call: "retryRun", IsAcknowledged: true, IsExisting: false }
                && operation.Has("run_id")
                && !operation.Body.Contains($"\"{operation.RunId}\"", StringComparison.Ordinal))
                verdict.Wrongs.Add($"the retry {operation.Body} has changed the id to {operation.RunId}");
            else if (operation.Code == ApiCode.Conflict && operation.Text.Contains("0.4", StringComparison.Ordinal))
                verdict.Count("refused before 0.4");
        }

        var opened = history.Steps.SelectMany(static step => step.Tasks)
            .SelectMany(static task => task.Open.Select(run => (task.Id, run.Sequence, run.ScheduledMs))).ToHashSet();
        foreach (var call in history.Calls.Where(call => !opened.Contains((call.Task, call.Run, call.ScheduledMs))))
            verdict.Wrongs.Add($"a service saw an id that no run of this time has: {call}");
    }

    public static long MsOf(JsonElement row, string field) =>
        (long)(decimal.Parse(row.GetProperty(field).ToString(), CultureInfo.InvariantCulture) * 1000);

    private void CheckList(ClientOperation operation, string name)
    {
        var listed = operation.Data.GetProperty("runs").EnumerateArray()
            .Select(static row => (MsOf(row, "scheduled_time"), MsOf(row, "outstanding_since"))).ToList();
        var views = history.Steps.TakeWhile(step => step.AtMs <= operation.EndedMs)
            .SelectMany(step => step.Tasks.Where(task => task.Name == name).Select(task => (step.AtMs, Task: task)))
            .ToList();
        var first = Math.Max(0, views.FindLastIndex(view => view.AtMs < operation.InvokedMs));

        // With only_latest, which a follower inherits, the incident counts one time and the list shows the oldest.
        if (!views.Skip(first).Any(view => listed.SequenceEqual(view.Task.Outstanding
            .Take((int)Math.Min(view.Task.Incident ?? 0, MaxRows))
            .Select(static debt => (debt.ScheduledMs, debt.DeadlineMs)))))
            verdict.Wrongs.Add($"{name} never had the outstanding times [{string.Join(' ', listed)}]: {operation}");
        verdict.Count("listed", listed.Count);
    }
}
