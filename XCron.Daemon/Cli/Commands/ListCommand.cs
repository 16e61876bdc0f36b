using System.CommandLine;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Output;

namespace XCron.Daemon.Cli.Commands;

internal static class ListCommand
{
    private const int TerminalRows = 100;
    private const int FamilyRows = 20;

    private static readonly Option<string> Order =
        Options.OneOf("--order", "ORDER", "Sort by", "name", "next_run", "last_failure", "slowdown", "id");

    private static readonly Option<int?> Limit =
        Options.Count("--limit", $"At most this many. Default: {TerminalRows} on a terminal, otherwise all");

    private static readonly Option<bool> Toml = Options.Switch("--toml", "Write periodic tasks as a file for apply");

    private static readonly Option<bool> Secrets =
        Options.Switch("--secrets", "With --toml: write the values of headers, not variables");

    public static readonly CliCommand Command = new("list", "List tasks", RunAsync)
    {
        Takes = [.. TaskFilters.All, Order, Limit, Toml, Secrets, OutputFile.Option],
        Remarks = "On a terminal, it shows the periodic tasks and then one row for each family of one-time tasks. With "
            + "--family, --search, --type, --order or --limit, it lists the tasks themselves.",
        Examples =
        [
            "xcron list --prefix pay/",
            "xcron list --failing",
            "xcron list --match 'order/*/cancel' --failing",
            "xcron list --order next_run -n 10",
            "xcron list --state paused --json | jq -r '.tasks[].name'",
            "xcron list --prefix pay/ --toml --output pay.toml",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var filters = TaskFilters.Query(cli);
        if (cli.Get(Toml))
        {
            if (cli.IsJson || cli.Get(Limit) is not null || cli.Get(Order) is not null)
                throw CommandException.Usage("--toml writes all matching tasks; leave out --json, --limit and --order");
            using var writer = new TaskFileWriter(cli, cli.Get(Secrets));
            await writer.WriteAsync(filters);
            return ExitCode.Ok;
        }

        var limit = cli.Get(Limit) ?? (cli.Terminal.Width is null || cli.IsJson ? int.MaxValue : TerminalRows);

        // The overview is for a terminal. It lists only the periodic tasks (type 1), and then the families. If no
        // family has several tasks, families is null, and the plain list is shown.
        var isLimitedByTerminal = limit == TerminalRows && cli.Get(Limit) is null;
        var isOverview = isLimitedByTerminal && cli.Get(Order) is null
            && !filters.Exists(static filter => filter.Name is "family" or "match" or "q" or "type");
        var families = isOverview ? await FamilyTable.ReadAsync(cli.Api, [.. filters]) : null;
        if (families is not null)
            filters.Add(("type", "1"));
        var tasks = cli.Api.ListTasks([.. filters, ("order", cli.Get(Order) ?? "name")], limit);
        if (cli.IsJson)
        {
            await tasks.WriteJsonAsync(cli.Terminal);
            return ExitCode.Ok;
        }

        var table = new Table(
            new("NAME", MinCells: Words.NameCells), "STATE", Column.OfTimes("NEXT RUN"), "LAST", "TOOK",
            new("SCHEDULE", MinCells: 11, IsOptional: true), new("ZONE", IsOptional: true) { IsPartOfPrevious = true },
            new("TITLE", MinCells: 10, IsOptional: true))
        {
            Zone = cli.Times.ZoneOfTable,
        };
        await foreach (var (task, _) in tasks.ReadAsync())
        {
            // The column TOOK is filled only with --order slowdown.
            table.Add(
                task.Label,
                Words.Status(task.StateWord),
                cli.Cell(task.NextRunTime ?? task.NextAttemptTime),
                task.LastRun?.Outcome ?? Words.Nothing,
                cli.Get(Order) != "slowdown" ? null
                    : task.Slowdown is { } slow
                        ? $"{Lengths.Of((decimal)slow.Duration)}, usually {Lengths.Of((decimal)slow.Usual)}"
                    : "as usual",
                task.IsPeriodic ? task.Format : "once",
                task is { IsPeriodic: true, IsManual: false, Predecessor: null } ? task.Text("timezone") : null,
                task.Text("title"));
        }

        table.WriteTo(cli.Terminal);
        if (table.IsEmpty && families is null)
            cli.Terminal.Note(filters.Count > 0 ? "No task matches." : "There are no tasks.");
        if (tasks.HasMore && cli.Get(Limit) is null)
            cli.Terminal.Note(Styled.Dim($"These are the first {limit}. Use a filter, --limit or a pipe."));
        if (families is null)
            return ExitCode.Ok;
        if (!table.IsEmpty)
            cli.Terminal.Line();
        FamilyTable.Show(cli, families, FamilyRows);
        return ExitCode.Ok;
    }
}
