using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Output;

/// <summary>Lines by RFC 4180, in which no cell is a formula for a spreadsheet or a command for a terminal.</summary>
internal static class Csv
{
    /// <summary>Spreadsheets in East Asia also take the wide forms.</summary>
    private const string FormulaStarts = "=+-@＝＋－＠";

    public static string LineOf(IEnumerable<string?> cells) => $"{string.Join(',', cells.Select(CellOf))}\r\n";

    /// <summary>Some spreadsheets split at semicolons, and would begin a new cell there.</summary>
    private static string CellOf(string? value)
    {
        var text = string.Join(';', PlainText.Of(value ?? "").Split(';').Select(Defuse));
        return text.AsSpan().ContainsAny(",;\"") ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : text;
    }

    private static string Defuse(string text) =>
        FormulaStarts.Contains(text.FirstOrDefault(static one => one != '"' && !char.IsWhiteSpace(one)))
            ? $"'{text}"
            : text;
}
