using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether a repair sends a settled time only if its request names it, and keeps the id of the work.</summary>
internal sealed class RepairChecks(History history, DebtVerdict verdict)
{
    /// <summary>Returns the model of each task after each of its changes, in the order of the log.</summary>
    public List<RepairModel> Check()
    {
        var requests = history.Operations.Where(static one => one.Note != "").ToDictionary(static one => one.Note);
        var (all, latest) = (new List<RepairModel>(), new Dictionary<TaskId, RepairModel>());
        foreach (var (step, task) in history.Steps.SelectMany(static step => step.Tasks.Select(task => (step, task))))
        {
            var before = latest.GetValueOrDefault(task.Id);
            if (before is not { Task.IsGone: false })
                before = new(new DebtView(task.Id, task.Definition), step.AtMs) { Runs = before?.Runs ?? [] };
            if (requests.GetValueOrDefault(step.Command.Author?.Note ?? "") is { } request)
            {
                foreach (var run in before.OpenedIn(task))
                {
                    if ((WhyNotToSend(before, run, request) ?? WhyAnotherId(before, run, request)) is { } why)
                        verdict.Wrong(task, $"{why}: run {run.Sequence} by {request.Call} {request.Body}", step.AtMs);
                    verdict.Count($"sent by {request.Call}");
                    verdict.Count("settled and named", before.Settled.ContainsKey(run.ScheduledMs) ? 1 : 0);
                }
            }

            all.Add(latest[task.Id] = before.After(task, step));
        }

        return all;
    }

    private static string? WhyAnotherId(RepairModel before, OpenRun run, ClientOperation request)
    {
        if (request.Call == "runFailed" && !request.Has("same_id"))
            return null;
        var timeMs = run.ScheduledMs;
        if ((run.Sequence != timeMs && before.Runs.GetValueOrDefault(run.Sequence) != timeMs)
            || before.RowsAt(timeMs).Any(row => row.Sequence > run.Sequence))
            return "has changed an id in a repair";
        if (!request.Has("scheduled_time"))
            return null;

        // The operator only names times that a list has shown, some of them in whole seconds.
        var askedMs = DebtAnswerChecks.MsOf(JsonElement.Parse(request.Body), "scheduled_time");
        var isKnown = before.Runs.ContainsValue(timeMs) || before.Task.Owed.Contains(timeMs)
            || Array.Exists(before.Task.Rows, row => row.Touches(timeMs, timeMs));
        return (askedMs != timeMs && askedMs != timeMs - (timeMs % 1000))
            || (!isKnown && Array.Exists(before.Task.Rows, row => row.ScheduledMs / 1000 == timeMs / 1000))
            ? "has repaired another time"
            : null;
    }

    private static string? WhyNotToSend(RepairModel before, OpenRun run, ClientOperation request)
    {
        var isBulk = request.Call == "runFailed" && !request.Has("run_ids");
        var rows = before.RowsAt(run.ScheduledMs).ToList();

        // Without a ledger, a task cannot know that a forgotten time is settled. It must warn then.
        var isForgotten = before.Task.Watch.WithinMs == 0 && rows.Count == 0 && request.Call == "retryRun"
            && (!request.IsAcknowledged || $"{request.Data}".Contains("has forgotten", StringComparison.Ordinal));

        if (before.Settled.GetValueOrDefault(run.ScheduledMs) is { } settled && !isForgotten
            && settled.AtMs < request.InvokedMs && (isBulk || request.Has("unless_settled")))
            return $"has sent a settled time ({settled}) that nobody named";
        return isBulk && before.Task.Definition.MaxAttempts == 1
            && rows.MaxBy(static row => row.Sequence) is { Work: >= Work.Unknown } last
            && last.EndMs < request.InvokedMs
            ? "has sent work that may be done"
            : null;
    }
}
