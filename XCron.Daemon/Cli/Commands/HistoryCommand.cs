using System.CommandLine;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class HistoryCommand
{
    private const int TerminalRows = 20;

    private static readonly Argument<string> Task = TaskLookup.Argument(
        "A name or an id, also of a task that is gone, or the id of a run. Default: all", isOptional: true);

    private static readonly Option<string> Status =
        Options.Status("ok", "failed", "skipped", "cancelled", "deleted", "dismissed", "attempt_failed");

    private static readonly Option<string> Since =
        Options.Text("--since", "TIME", "Only runs scheduled, deleted or dismissed at this time or later");

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Only those before this time. A date includes its day");

    private static readonly Option<string> EndedSince =
        Options.Text("--ended-since", "TIME", "Only runs that ended at this time or later");

    private static readonly Option<string> EndedUntil =
        Options.Text("--ended-until", "TIME", "Only runs that ended before this time. A date includes its day");

    private static readonly Option<int?> Limit =
        Options.Count("--limit", $"At most this many. Default: {TerminalRows} on a terminal, otherwise all");

    private static readonly Option<bool> Attempts =
        Options.Switch("--attempts", "Also show the failed attempts before the end of a run. CSV always has them");

    private static readonly (string, Func<PastRunResponse, object?>)[] CsvColumns =
    [
        ("name", static row => row.Name),
        ("task_id", static row => row.TaskId),
        ("run_id", static row => row.RunId),
        ("status", static row => row.Status),
        ("scheduled_time", static row => row.ScheduledTime),
        ("start_time", static row => row.StartTime),
        ("end_time", static row => row.EndTime),
        ("attempt", static row => row.Attempt),
        ("http_status", static row => row.HttpStatus),
        ("work", static row => row.Work),
        ("error", static row => row.Error),
        ("message", static row => row.Message),
        ("worker", static row => row.Worker),
        ("url", static row => row.Url),
        ("queue", static row => row.Queue),
        ("node", static row => row.Node),
        ("missed", static row => row.Missed == 0 ? null : row.Missed),
        ("until", static row => row.MissedUntil ?? row.DismissedUntil),
        ("by", static row => row.By),
        ("user", static row => row.User),
        ("note", static row => row.Note),
    ];

    public static readonly CliCommand Command = new("history", "List past runs, deletes and dismissals", RunAsync)
    {
        Takes =
        [
            Task, TaskFilters.NamePart, Status, Since, Until, EndedSince, EndedUntil, TaskFilters.Prefix,
            TaskFilters.Type, TaskFilters.Match, TaskFilters.Family, TaskFilters.Queue, TaskFilters.UrlPrefix, Limit,
            Attempts, CsvExport.AsCsv, CsvExport.ForExcel, OutputFile.Option,
        ],
        Remarks = "The nodes keep these rows for 30 days by default, also after their task is gone.",
        Examples =
        [
            "xcron history order/1001/cancel",
            "xcron history --search 1001",
            "xcron history --status failed --since 7d",
            "xcron history --prefix pay/ --ended-since 7d --excel --output pay.csv",
        ],
    };

    /// <summary>The latest rows, as xcron get shows them.</summary>
    public static void Show(Invocation cli, IEnumerable<PastRunResponse> rows)
    {
        var table = NewTable(cli);
        foreach (var row in rows)
            table.Add(CellsOf(cli, row, showsTask: true));
        table.WriteTo(cli.Terminal);
    }

    private static Table NewTable(Invocation cli) => new(
        Column.OfTimes("ENDED"), new("TASK", MinCells: Words.NameCells), "STATUS",
        new("SCHEDULED", IsOptional: true) { HasTimes = true }, new("RUN ID", IsOptional: true),
        new("DETAIL", MinCells: 24))
    {
        Zone = cli.Times.ZoneOfTable,
    };

    private static Styled[] CellsOf(Invocation cli, PastRunResponse row, bool showsTask) =>
    [
        cli.Cell(row.EndTime),
        showsTask ? row.Name ?? row.TaskId : null,
        Words.Status(Words.OfStatus(row.Status)),
        cli.Cell(row.ScheduledTime),
        row.RunId is null ? Words.Nothing : Styled.Dim(row.RunId),
        Words.Join(
            "; ",
            row.Error,
            (row.By ?? row.User) is null ? null : $"by {Words.Who(row.By, row.User)}",
            row.Note,
            row.Missed > 1 ? $"{Words.Count(row.Missed, "run")} until {cli.Cell(row.MissedUntil).Text}" : null,
            row.DismissedUntil is null ? null : "and all earlier times",
            row.Message is { } said && row.Error?.Contains(said, StringComparison.Ordinal) != true ? said : null,
            row.Attempt > 1 ? $"attempt {row.Attempt}" : null),
    ];

    private static async Task<int> RunAsync(Invocation cli)
    {
        var dates = await TaskDates.OfNameAsync(cli, cli.Get(Task), Since, Until, EndedSince, EndedUntil);
        var since = dates.GetTime(Since);
        var until = dates.GetEnd(Until);
        var endedSince = dates.GetTime(EndedSince);
        var isCsv = CsvExport.IsAsked(cli);
        var isTable = !cli.IsJson && !isCsv;
        var isForPeople = cli.Terminal.Width is not null && isTable;
        var limit = cli.Get(Limit) ?? (isForPeople ? TerminalRows : int.MaxValue);
        var (key, text) = await FindKeyAsync(cli, mayGuess: isTable);
        var rows = cli.Api.ListHistory(
            [
                (key, text),
                ("q", cli.Get(TaskFilters.NamePart)),
                ("status", cli.Get(Status)),
                ("attempts", isCsv || cli.Get(Attempts) ? "true" : null),
                ("since", since.ToApi()),
                ("until", until.ToApi()),
                ("ended_since", endedSince.ToApi()),
                ("ended_until", dates.GetEnd(EndedUntil).ToApi()),
                ("name_prefix", cli.Get(TaskFilters.Prefix)),
                ("type", TaskFilters.TypeOf(cli)),
                ("family", cli.Get(TaskFilters.Family)),
                ("match", cli.Get(TaskFilters.Match)),
                ("queue", cli.Get(TaskFilters.Queue)),
                ("url_prefix", cli.Get(TaskFilters.UrlPrefix)),
            ],
            limit);
        if (cli.IsJson)
        {
            await rows.WriteJsonAsync(cli.Terminal);
            return ExitCode.Ok;
        }

        // The column with the task is needed if no task was named, or if its name was guessed.
        var showsTask = text is null || text != cli.Get(Task);
        if (isTable)
            dates.ShowInZone();
        await (isCsv ? CsvExport.WriteAsync(cli, rows, CsvColumns) : WriteTableAsync(cli, rows, showsTask));
        if (rows.HasMore && cli.Get(Limit) is null)
            cli.Terminal.Note(Styled.Dim($"These are the latest {limit}. Use --limit for more."));
        foreach (var warning in rows.Warnings)
            cli.Terminal.Warn(warning);
        if (!rows.IsComplete && rows.Warnings.Count == 0 && !(rows.HasMore && isForPeople))
        {
            cli.Terminal.Warn(rows.CompleteSince is { } from
                ? $"The history is complete only from {cli.Times.WithOffset(from)} on."
                : "The history lacks the newest rows. See xcron status.");
        }

        return ExitCode.Ok;
    }

    /// <summary>
    /// The filter for the argument. If no task had that name and mayGuess is set, it looks for names with that word:
    /// "1001" finds order/1001/cancel, but never order/10012. JSON and CSV never guess.
    /// </summary>
    private static async Task<(string Key, string? Value)> FindKeyAsync(Invocation cli, bool mayGuess)
    {
        if (cli.Get(Task) is not { } text)
            return ("name", null);

        var key = await cli.Api.FindHistoryKeyAsync(text);
        var isKnown = key != "name" || await cli.Api.ListHistory([(key, text)], limit: 1).ReadAsync().AnyAsync()
            || await cli.Api.FindIfAnyAsync(text) is not null;
        switch (isKnown || !mayGuess ? [] : await cli.Api.FindPastNamesAsync(text))
        {
            case [var only]:
                cli.Terminal.Note($"No task was called \"{text}\". This is the history of {only}.");
                return (key, only);
            case [_, _, ..] names:
                cli.Terminal.Note($"No task was called \"{text}\". Did you mean {string.Join(", or ", names)}?");
                break;
        }

        return (key, text);
    }

    /// <summary>A history can have millions of rows, so a long table is written in parts.</summary>
    private static async Task WriteTableAsync(Invocation cli, Listing<PastRunResponse> rows, bool showsTask)
    {
        const int MaxRows = 10_000;
        var table = NewTable(cli);
        var count = 0L;
        await foreach (var (row, _) in rows.ReadAsync())
        {
            table.Add(CellsOf(cli, row, showsTask));
            if (++count % MaxRows != 0)
                continue;
            table.WriteTo(cli.Terminal);
            table = NewTable(cli);
            table.HasHeadings = false;
        }

        table.WriteTo(cli.Terminal);
        if (count == 0)
        {
            cli.Terminal.Note(
                "The history has nothing that matches." + (showsTask ? "" : " --search finds any part of a name."));
        }
    }
}
