using System.CommandLine;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Commands;

internal static class GetCommand
{
    private const int ShownRuns = 5;
    private const int MaxLogLines = 20;
    private const int MaxNamedFollowers = 10;
    private const int MaxValueCells = 400;

    /// <summary>The options that have a fixed line further up, so the list of options leaves them out.</summary>
    private static readonly string[] ShownAbove = ["name", "title", "timezone", "callback.url", "callback.method"];

    private static readonly Argument<string> Task = TaskLookup.Argument("A name or an id, or the id of a run");

    public static readonly CliCommand Command = new("get", "Show a task with its options and last runs", RunAsync)
    {
        Takes = [Task],
        Remarks = "The values of headers are shown only with --json. If the task is gone, its history is shown.",
        Examples = ["xcron get pay/settle", "xcron get pay/settle --json | jq .callback"],
    };

    /// <summary>Scripts ask whether a task exists, so one that is only in the history is still an error.</summary>
    private static async Task<int> RunAsync(Invocation cli)
    {
        try
        {
            return await ShowAsync(cli);
        }
        catch (NotFoundException gone) when (gone.Rows.Length > 0 && !cli.IsJson)
        {
            HistoryCommand.Show(cli, gone.Rows);

            // The argument was the id of a run, and the history has shown that run.
            if (gone.Rows[0].RunId == cli.Get(Task))
                return ExitCode.Ok;
            throw;
        }
    }

    private static async Task<int> ShowAsync(Invocation cli)
    {
        var (task, run) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        (await TaskDates.OfAsync(cli, task.Data)).ShowInZone();
        if (cli.IsJson)
        {
            cli.Terminal.Json(run?.Json ?? task.Json);
        }
        else if (run is not null)
        {
            ShowRun(cli, run.Data);
            RunLog.Show(cli.Terminal, run.Data);
        }
        else
        {
            await ShowTaskAsync(cli, task.Data);
        }

        return ExitCode.Ok;
    }

    private static async Task ShowTaskAsync(Invocation cli, TaskResponse task)
    {
        var callback = task.Options["callback"].Parse();
        var method = callback.TryGetProperty("method", out var given) ? given.GetString() : "POST";
        var failed = task.OpenFailure ?? (task.LastRun is { Status: "failed", Dismissed: false } last ? last : null);

        // A follower has the zone of its chain.
        var zone = task.Predecessor is not null && cli.Times.IsOfTask ? cli.Times.ZoneName : task.Text("timezone");

        // The node's message about a run has its cautions.
        var isExplained = task.NextRepair is { Message: not null } repair && repair.TaskId == task.TaskId
            && repair.ScheduledTime == failed?.ScheduledTime;

        // The answer, the worker and the log are those of this run.
        var detailedRun = failed ?? task.CurrentRun ?? task.LastRun;

        // Only the list has a run that is retrying. Its failure is the latest.
        RunResponse? retrying = null;
        var runs = await RunsCommand.TableOfAsync(
            cli, cli.Api.ListRuns([("task_id", task.TaskId)], ShownRuns), showsTask: false,
            run => retrying ??= run is { IsOpen: true, Error: not null } ? run : null);
        var lastFailure = retrying ?? failed;
        Show(
            cli,
            [
                ("name", Styled.Bold(task.Text("name"))),
                ("title", task.Text("title")),
                ("id", task.TaskId),
                ("state", Words.Status(task.StateWord).With(task is { Paused: true, State: not "paused" }
                    ? $"{task.StateWord}, paused"
                    : task.StateWord)),
                ("paused by", Words.Who(task.PausedBy, task.PauseUser)),
                ("paused at", Full(cli, task.PauseTime)),
                ("paused until", Full(cli, task.PausedUntil)),
                ("pause note", task.PauseNote),
                ("schedule", Words.Join("  ", task.IsPeriodic ? task.Format : "once", zone)),
                ("", Styled.Dim(task.IsPeriodic ? task.Description : null)),
                ("next run", Full(cli, task.NextRunTime)),
                ("next attempt", cli.NextAttempt(task.NextAttemptTime, cli.Times.Full)),
                ("runs", $"{Words.Number(task.RunCount)}, of which {Words.Number(task.FailCount)} failed"),
                ("outstanding", Styled.Red(task.Outstanding == 0
                    ? null
                    : $"{Words.Count(task.Outstanding, "run")}; see xcron runs {task.Label} --status outstanding")),
                ("dismissed until", Full(cli, task.DismissedUntil)),
                ("backfill", BackfillOf(cli, task)),
                ("blocked", Styled.Yellow(RootBlocker.Of(task)?.Describe(task.TaskId))),
                ("next repair", NextRepairOf(cli, task)),
                ("caution", Styled.Yellow(failed is null || isExplained ? null : CautionMessages.Of(failed))),
                ("work", WorkOf(failed)),
                ("last error", Styled.Red(lastFailure?.At is { } at
                    ? $"{lastFailure.Error} {at}"
                    : lastFailure?.Error)),
                ("last answer", (retrying ?? detailedRun)?.Answer),
                ("worker", detailedRun?.Worker),
                ("predecessor", Styled.Red(task.PredecessorMissing ? "missing, so this task does not run" : null)),
                ("followers", await FollowersAsync(cli.Api, [.. task.Followers ?? []])),
                ("callback", $"{method} {callback.GetProperty("url").GetString()}"),
                .. from option in task.Options
                   from line in LinesOf(cli, option.Key, option.Value.Parse())
                   where !ShownAbove.Contains(line.Path, StringComparer.Ordinal)
                   select ((Styled)line.Path, (Styled)Shorten(cli, line.Value)),
                ("created", Full(cli, task.CreateTime)),
            ]);
        if (!runs.IsEmpty)
            cli.Terminal.Line();
        runs.WriteTo(cli.Terminal);
        RunLog.Show(cli.Terminal, detailedRun, MaxLogLines);
    }

    private static string? BackfillOf(Invocation cli, TaskResponse task) => task.Backfill switch
    {
        null => null,
        { Message: not null } backfill => Explanations.OnOneLine(backfill),
        var backfill => BackfillCommand.Describe(cli, backfill),
    };

    /// <summary>A repair with a cause blocks other runs, and is shown in the line "blocked" instead.</summary>
    private static string? NextRepairOf(Invocation cli, TaskResponse task) => task.NextRepair switch
    {
        null or { Cause: not null } => null,

        // The person is already looking at this task.
        { Message: not null } next =>
            Explanations.OnOneLine(next, showsCommand: !Explanations.AdvisesToShow(next, task.TaskId)),
        { Repair: RepairWords.Wait } next => $"{Full(cli, next.ScheduledTime)}; in progress",
        var next => $"{Full(cli, next.ScheduledTime)}; xcron retry {task.Label}",
    };

    private static void ShowRun(Invocation cli, TaskRunResponse run) => Show(
        cli,
        [
            ("run", Styled.Bold(run.RunId)),
            ("task", Words.Join("  ", run.Name ?? run.TaskId, run.Title)),
            ("status", run.Outcome),
            ("repair", run.NeedsRepair ? $"xcron retry {run.RunId}" : null),
            ("caution", Styled.Yellow(CautionMessages.Of(run))),
            ("waits for", run.WaitsFor is { } wait ? cli.NameOf(wait) : null),
            ("work", WorkOf(run)),
            ("detail", run.Detail),
            ("answer", run.Answer),
            ("worker", run.Worker),
            ("body", run.OwnBody ? $"its own; see xcron changes {run.Name ?? run.TaskId}" : null),
            ("scheduled", Full(cli, run.ScheduledTime)),
            ("started", Full(cli, run.StartTime)),
            ("next attempt", cli.NextAttempt(run.NextAttemptTime, cli.Times.Full)),
            ("last report", Full(cli, run.HeartbeatTime)),
            ("took", run.Took),
            ("url", run.UrlChanged ? Words.Join(" ", run.Url, "(the task has another URL now)") : run.Url),
            ("xcron node", run.Node),
            ("after run", run.AfterRunId),
            .. AttemptsOf([.. run.EarlierAttempts ?? []]),
        ]);

    /// <summary>
    /// The attempts are newest first. Those in a row with the same error and worker are one line, such as "attempts
    /// 2-4".
    /// </summary>
    private static IEnumerable<(Styled, Styled)> AttemptsOf(RunResponse[] attempts)
    {
        var groupStart = 0;
        for (var index = 0; index < attempts.Length; index++)
        {
            var number = attempts[index].Attempt;
            var error = attempts[index].Error;
            var worker = attempts[index].Worker;
            if (attempts.ElementAtOrDefault(index + 1) is { } next
                && (next.Attempt, next.Error, next.Worker) == (number - 1, error, worker))
                continue;
            var label = index == groupStart ? $"attempt {number}" : $"attempts {number}-{attempts[groupStart].Attempt}";
            yield return (label, worker is null ? error : $"{error} (worker {worker})");
            groupStart = index + 1;
        }
    }

    private static void Show(Invocation cli, IEnumerable<(Styled Label, Styled Value)> pairs) => cli.Terminal.Pairs(
        [.. pairs.Where(pair => pair.Value.Text.Length > 0).Select(pair => (Styled.Dim(pair.Label.Text), pair.Value))]);

    /// <summary>The work is shown above the error, because the error describes only the last attempt.</summary>
    private static string WorkOf(RunResponse? run) => Words.Join("; ", run?.Work, run?.WorkDetail);

    private static string? Full(Invocation cli, Moment? moment) => moment is { } time ? cli.Times.Full(time) : null;

    private static string Shorten(Invocation cli, string value) =>
        cli.Terminal.Width is null ? value : Cells.Fit(value, MaxValueCells);

    private static async Task<string> FollowersAsync(ApiClient api, string[] ids)
    {
        var labels = new List<string>();
        foreach (var id in ids.Take(MaxNamedFollowers))
            labels.Add((await api.FindByIdAsync(id))?.Data.Label ?? id);
        return Words.Join(", ", [.. labels, ids.Length > labels.Count ? $"and {ids.Length - labels.Count} more" : ""]);
    }

    /// <summary>Every option is shown by its name in the API, so a new one needs no change here.</summary>
    private static IEnumerable<(string Path, string Value)> LinesOf(
        Invocation cli, string path, JsonElement value) => path switch
    {
        "callback" => value.EnumerateObject().SelectMany(field => LinesOf(cli, $"{path}.{field.Name}", field.Value)),
        "callback.headers" => [(path, Words.Join(", ", value.EnumerateObject().Select(field => $"{field.Name}: ***")))],
        "callback.body" => [(path, value.GetRawText() is var body and not "{}" ? body : "")],
        "tags" => [(path, Words.Join(", ", value.EnumerateObject().Select(field => $"{field.Name}:{field.Value}")))],
        "needs" => [(path, string.Join(", ", value.EnumerateArray()))],
        _ when (Lengths.OfField(path, value) ?? cli.TimeOfField(path, value)) is { } readable => [(path, readable)],
        _ => [(path, value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText())],
    };
}
