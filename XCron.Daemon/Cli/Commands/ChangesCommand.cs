using System.CommandLine;
using System.Globalization;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>xcron changes [TASK]: the journal.</summary>
internal static class ChangesCommand
{
    private const int TerminalRows = 20;

    private static readonly Argument<string> Task =
        TaskLookup.Argument("A task, also a deleted one, a queue, calendar or node. Default: all", isOptional: true);

    private static readonly Option<string> By = Options.Text("--by", "WHO", "Only changes by this key or address");
    private static readonly Option<string> Since = Options.Text("--since", "TIME", "Only changes from this time on");
    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Only changes before this time. A date includes its day");

    private static readonly Option<int?> Limit =
        Options.Count("--limit", $"At most this many. Default: {TerminalRows} on a terminal, otherwise all");

    public static readonly CliCommand Command = new("changes", "Show who has changed what, newest first", RunAsync)
    {
        Takes = [Task, TaskFilters.Prefix, By, Since, Until, Limit],
        Remarks = "The journal has periodic tasks, queues, calendars and nodes. It has one-time tasks only if many "
            + "were changed with one call.",
        Examples = ["xcron changes pay/settle", "xcron changes --prefix pay/ --since 2d"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var limit = cli.Get(Limit) ?? (cli.Terminal.Width is not null && !cli.IsJson ? TerminalRows : int.MaxValue);
        var dates = await TaskDates.OfNameAsync(cli, cli.Get(Task), Since, Until);
        var since = dates.GetTime(Since);
        var until = dates.GetEnd(Until);
        var request = ApiRequest.Get(
            "listChanges",
            await KeyOfAsync(cli, cli.Get(Task)),
            ("name_prefix", cli.Get(TaskFilters.Prefix)),
            ("by", cli.Get(By)),
            ("since", since.ToApi()),
            ("until", until.ToApi()));
        var changes = new Listing<JournalChange>(cli.Api, request, "changes", limit);
        if (cli.IsJson)
        {
            await changes.WriteJsonAsync(cli.Terminal);
            return ExitCode.Ok;
        }

        dates.ShowInZone();
        var table = new Table(
            Column.OfTimes("TIME"), "ACTION", new("WHAT", MinCells: Words.NameCells), new("BY", MinCells: 12),
            new("DETAIL", MinCells: 20))
        {
            Zone = cli.Times.ZoneOfTable,
        };
        var zones = new TaskZones(cli.Api);
        await foreach (var (change, _) in changes.ReadAsync())
        {
            // The journal has the zone only if it has changed too.
            var lacksZone = change is { Kind: "task", Fields: { } fields } && fields.Contains("format")
                && !fields.Contains("timezone");
            var zone = lacksZone ? await zones.FindAsync("task_id", change.TaskId) : null;
            table.Add(
                cli.Cell(change.Time), change.Action, SubjectOf(change), Words.Who(change.By, change.User),
                Words.Join("; ", DetailOf(cli, change), zone is null ? null : $"current zone: {zone}"));
        }

        table.WriteTo(cli.Terminal);
        if (table.IsEmpty)
            cli.Terminal.Note("No change matches. For one-time tasks, xcron history says who has deleted them.");
        if (changes.HasMore && cli.Get(Limit) is null)
            cli.Terminal.Note(Styled.Dim($"These are the latest {limit}. Use --limit for more."));
        if (!changes.HasMore && !changes.IsComplete)
            cli.Terminal.Note(Styled.Dim("There may have been older changes that the journal does not have."));
        return ExitCode.Ok;
    }

    /// <summary>The task may be deleted, so a number counts as an id unless a task has it as its name.</summary>
    private static async Task<(string, string?)> KeyOfAsync(Invocation cli, string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _)
        && !(await cli.Api.NamesAsync("name_prefix", text)).Contains(text)
            ? ("task_id", text)
            : ("name", text);

    private static string SubjectOf(JournalChange change) => change switch
    {
        { Count: { } count } =>
            Words.Join(" ", Words.Count(count, "task"), change.NamePrefix is { } prefix ? $"({prefix}…)" : null),
        { Kind: "task" } => change.Name ?? change.TaskId ?? "",
        _ => $"{change.Kind} {change.Name}",
    };

    private static string DetailOf(Invocation cli, JournalChange change) => Words.Join(
        "; ",
        [
            change.Note is { } note ? $"\"{note}\"" : null,
            change.ScheduledTime is { } time ? $"for {cli.Times.WithOffset(time)}" : null,
            change.Until is { } until ? $"until {cli.Times.WithOffset(until)}" : null,
            change.Debts > 0 ? $"no longer waits for {Words.Count(change.Debts, "run")}" : null,
            .. ValuesOf(cli, change),
        ]);

    /// <summary>The body of a run replaces nothing, so it has no old value.</summary>
    private static IEnumerable<string> ValuesOf(Invocation cli, JournalChange change) =>
        change is { Action: "run", After: { } after }
            ? after.Keys.Select(field => $"{field}: {ValueOf(cli, after, field)}")
            : (change.Fields ?? []).Select(
                field => $"{field}: {ValueOf(cli, change.Before, field)} -> {ValueOf(cli, change.After, field)}");

    private static string ValueOf(Invocation cli, IReadOnlyDictionary<string, RawJson>? values, string field) =>
        values?.GetValueOrDefault(field)?.Parse() is { } value
            ? Lengths.OfField(field, value) ?? cli.TimeOfField(field, value) ?? value.GetRawText()
            : "none";
}
