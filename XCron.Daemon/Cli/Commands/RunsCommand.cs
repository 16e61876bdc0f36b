using System.CommandLine;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class RunsCommand
{
    private const int TerminalRows = 20;

    private static readonly Argument<string> Task =
        TaskLookup.Argument("A name or an id. Default: all", isOptional: true);

    private static readonly Option<string> Status = Options.Status(
        "ok", "failed", "skipped", "cancelled", "dismissed", "running", "retrying", "waiting", "due", "outstanding",
        "unsettled");

    private static readonly Option<string> Since =
        Options.Text("--since", "TIME", "Only runs scheduled for this time or later");

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Only runs scheduled before this. A date includes its day");

    private static readonly Option<int?> Limit =
        Options.Count("--limit", $"At most this many. Default: {TerminalRows} on a terminal, otherwise all");

    private static readonly (string, Func<TaskRunResponse, object?>)[] CsvColumns =
    [
        ("name", static run => run.Name),
        ("task_id", static run => run.TaskId),
        ("run_id", static run => run.RunId),
        ("status", static run => run.Status),
        ("scheduled_time", static run => run.ScheduledTime),
        ("start_time", static run => run.StartTime),
        ("end_time", static run => run.EndTime),
        ("attempt", static run => run.Attempt),
        ("http_status", static run => run.HttpStatus),
        ("work", static run => run.Work),
        ("error", static run => run.Error),
        ("message", static run => run.Message),
        ("worker", static run => run.Worker),

        // The history has no query either, because it can have a secret.
        ("url", static run => run.Url.Split('?')[0]),
        ("queue", static run => run.Queue),
        ("node", static run => run.Node),
        ("missed", static run => run.Missed == 0 ? null : run.Missed),
        ("until", static run => run.MissedUntil),
        ("dismissed", static run => run.Dismissed ? "true" : null),
    ];

    public static readonly CliCommand Command = new("runs", "List the latest runs, of one task or of all", RunAsync)
    {
        Takes =
        [
            Task, Status, Since, Until, TaskFilters.Prefix, TaskFilters.Type, TaskFilters.Match, TaskFilters.Family,
            TaskFilters.Queue, TaskFilters.UrlPrefix, TaskFilters.NamePart, Limit, CsvExport.AsCsv, CsvExport.ForExcel,
            OutputFile.Option,
        ],
        Remarks = "A run is unresolved until it has succeeded or was dismissed; that status needs a task. The ids of "
            + "runs are shown if there is room, and always in a pipe.",
        Examples =
        [
            "xcron runs pay/settle",
            "xcron runs --status failed --since 2h",
            "xcron runs --type periodic --status failed --since 3d",
            "xcron runs --status outstanding --prefix pay/",
            "xcron runs pay/settle --since 2026-12-24 --until 2026-12-25",
            "xcron runs pay/settle --since 2026-01-01 --csv --output settle.csv",
        ],
    };

    /// <summary>Reads the runs into a table. It shows their task if they can be of different tasks.</summary>
    public static async Task<Table> TableOfAsync(
        Invocation cli, Listing<TaskRunResponse> runs, bool showsTask, Action<TaskRunResponse>? onRow = null)
    {
        var table = new Table(
            Column.OfTimes("SCHEDULED"), new("TASK", MinCells: Words.NameCells), "STATUS", "TOOK",
            new("RUN ID", IsOptional: true), new("WORKER", MinCells: 12), new("DETAIL", MinCells: showsTask ? 12 : 30))
        {
            Zone = cli.Times.ZoneOfTable,
        };
        await foreach (var (run, _) in runs.ReadAsync())
        {
            onRow?.Invoke(run);
            table.Add(
                cli.Cell(run.ScheduledTime),
                showsTask ? run.Name ?? run.TaskId : null,
                run.Outcome,
                run.Took ?? Words.Nothing,
                run.RunId is null ? Words.Nothing : Styled.Dim(run.RunId),
                run.Worker,
                Words.Join(
                    "; ",
                    run.OwnBody ? "own body" : null,
                    run.Why,
                    run.Missed > 1 ? SpanOf(cli, run) : null,
                    run.Detail,
                    run.Status == "ok" && run.Answer != run.Message ? run.Answer : null,
                    NextAttemptOf(cli, run)));
        }

        return table;
    }

    private static string? NextAttemptOf(Invocation cli, TaskRunResponse run) =>
        cli.NextAttempt(run.NextAttemptTime, time => cli.Cell(time).Text) is { } next ? $"next attempt {next}" : null;

    /// <summary>For a row that stands for several missed times.</summary>
    private static string SpanOf(Invocation cli, RunResponse run) =>
        $"{Words.Count(run.Missed, "run")} until {cli.Cell(run.MissedUntil).Text}";

    private static async Task<int> RunAsync(Invocation cli)
    {
        var dates = await TaskDates.OfNameAsync(cli, cli.Get(Task), Since, Until);
        var since = dates.GetTime(Since);
        var until = dates.GetEnd(Until);
        var task = cli.Get(Task) is { } text ? (await cli.Api.FindTaskAsync(text)).Data : null;

        // The list of due runs never ends without --until, so it gets a limit even in a pipe.
        var isCsv = CsvExport.IsAsked(cli);
        var isForPeople = cli.Terminal.Width is not null && !cli.IsJson && !isCsv;
        var limit = cli.Get(Limit)
            ?? (isForPeople || (cli.Get(Status) == "due" && until is null) ? TerminalRows : int.MaxValue);
        var runs = cli.Api.ListRuns(
            [
                ("task_id", task?.TaskId),
                ("status", cli.Get(Status)),
                ("since", since.ToApi()),
                ("until", until.ToApi()),
                ("name_prefix", cli.Get(TaskFilters.Prefix)),
                ("q", cli.Get(TaskFilters.NamePart)),
                ("type", TaskFilters.TypeOf(cli)),
                ("family", cli.Get(TaskFilters.Family)),
                ("match", cli.Get(TaskFilters.Match)),
                ("queue", cli.Get(TaskFilters.Queue)),
                ("url_prefix", cli.Get(TaskFilters.UrlPrefix)),
            ],
            limit);
        if (cli.IsJson)
        {
            await runs.WriteJsonAsync(cli.Terminal);
            return ExitCode.Ok;
        }

        if (!isCsv)
            dates.ShowInZone();
        await (isCsv ? CsvExport.WriteAsync(cli, runs, CsvColumns) : WriteTableAsync(cli, runs, task, isForPeople));
        if (runs.HasMore && cli.Get(Limit) is null)
            cli.Terminal.Note(Styled.Dim($"These are the first {limit}. Use --limit for more."));
        if (!runs.HasMore && !runs.IsComplete)
        {
            cli.Terminal.Warn(
                "xcron has forgotten older runs. A run that is not listed may have taken place: see xcron history.");
        }

        return ExitCode.Ok;
    }

    private static async Task WriteTableAsync(
        Invocation cli, Listing<TaskRunResponse> runs, TaskResponse? task, bool isForPeople)
    {
        // While the table is filled, note the runs of periodic tasks (type 1) that may be blocked or block others, and
        // the first run that has a log. Both get a note below the table.
        var maybeBlocked = new List<TaskRunResponse>();
        string? runIdWithLog = null;
        var table = await TableOfAsync(cli, runs, showsTask: task is null, run =>
        {
            runIdWithLog ??= run is { Log: not null } or { Status: "failed", LogUrl: not null } ? run.RunId : null;
            if (task is null && run.Type == 1
                && (run.WaitsFor is not null || run.NeedsRepair || run is { IsOpen: true, Error: not null }))
                maybeBlocked.Add(run);
        });
        table.WriteTo(cli.Terminal);

        // A single task shows its own root blocker. In a list of all tasks, the root blockers are looked up for the
        // noted runs.
        foreach (var rootBlocker in RootBlocker.Of(task) is { } own ? [own] : await RootBlocker.FindAsync(
            cli.Api, maybeBlocked))
            cli.Terminal.Note(Styled.Yellow(rootBlocker.Describe(task?.TaskId)));
        if (runIdWithLog is not null && isForPeople)
            cli.Terminal.Note(Styled.Dim($"For the log of a run: xcron get {runIdWithLog}"));
        if (table.IsEmpty)
            cli.Terminal.Note("No run matches.");
    }
}
