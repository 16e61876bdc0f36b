using System.CommandLine;
using System.Globalization;
using System.Text;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>The options --csv and --excel of a list.</summary>
internal static class CsvExport
{
    public static readonly Option<bool> AsCsv = Options.Switch("--csv", "Write all rows as CSV, in UTF-8");

    public static readonly Option<bool> ForExcel =
        Options.Switch("--excel", "Like --csv, in a form in which Excel keeps Chinese text and long ids");

    private const int MaxBufferedCharacters = 16 * 1024;

    public static bool IsAsked(Invocation cli)
    {
        var isAsked = cli.Get(AsCsv) || cli.Get(ForExcel);
        return isAsked && cli.IsJson
            ? throw CommandException.Usage("--csv and --json are both given; use only one of them")
            : isAsked;
    }

    /// <summary>Nothing is written before the first page has come, so that an error leaves the output empty.</summary>
    /// <param name="columns">The heading of each column, and its value: a text, a number, a time or null.</param>
    public static async Task WriteAsync<TRow>(
        Invocation cli, Listing<TRow> rows, (string Heading, Func<TRow, object?> ValueOf)[] columns)
    {
        var isForExcel = cli.Get(ForExcel);
        var lines = new StringBuilder(isForExcel ? "\uFEFF" : "");
        string?[] cells = [.. columns.Select(static column => column.Heading)];
        lines.AppendCsv(cells, isForExcel: false);
        await foreach (var (row, _) in rows.ReadAsync())
        {
            for (var column = 0; column < columns.Length; column++)
                cells[column] = TextOf(columns[column].ValueOf(row));
            lines.AppendCsv(cells, isForExcel);
            if (lines.Length >= MaxBufferedCharacters)
                Flush();
        }

        Flush();

        void Flush()
        {
            cli.Terminal.WriteRaw(Encoding.UTF8.GetBytes(lines.ToString()));
            lines.Clear();
        }

        string? TextOf(object? value) =>
            value is Moment time ? cli.Times.WithOffset(time) : Convert.ToString(value, CultureInfo.InvariantCulture);
    }
}
