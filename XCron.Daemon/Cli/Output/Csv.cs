using System.Text;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Output;

/// <summary>Lines by RFC 4180, in which no value is a formula for a spreadsheet or a command for a terminal.</summary>
internal static class Csv
{
    /// <summary>Spreadsheets in East Asia also take the wide forms.</summary>
    private const string FormulaStarts = "=+-@＝＋－＠";

    /// <summary>Excel shows a longer number as 1.23E+11, and keeps only 15 of its digits.</summary>
    private const int MaxExcelDigits = 11;

    public static StringBuilder AppendCsv(this StringBuilder lines, ReadOnlySpan<string?> cells, bool isForExcel)
    {
        for (var index = 0; index < cells.Length; index++)
            lines.Append(index == 0 ? "" : ",").Append(isForExcel ? ExcelCellOf(cells[index]) : CellOf(cells[index]));
        return lines.Append("\r\n");
    }

    /// <summary>Writes digits that Excel would change as ="007", which it shows as that text.</summary>
    private static string ExcelCellOf(string? value) =>
        value is { Length: > MaxExcelDigits } or ['0', _, ..] && value.All(char.IsAsciiDigit)
            ? $"\"=\"\"{value}\"\"\""
            : CellOf(value);

    /// <summary>Some spreadsheets split at semicolons, and would begin a new cell there.</summary>
    private static string CellOf(string? value)
    {
        if (string.IsNullOrEmpty(value) || IsPlain(value))
            return value ?? "";
        var text = string.Join(';', PlainText.Of(value).Split(';').Select(Defuse));
        return text.AsSpan().ContainsAny(",;\"") ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : text;
    }

    /// <summary>Most cells are names, numbers and times, which need no change.</summary>
    private static bool IsPlain(ReadOnlySpan<char> value) =>
        value is [var first, ..] && char.IsAsciiLetterOrDigit(first)
        && !value.ContainsAnyExceptInRange(' ', '~') && !value.ContainsAny(",;\"");

    private static string Defuse(string text) =>
        FormulaStarts.Contains(text.FirstOrDefault(static one => one != '"' && !char.IsWhiteSpace(one)))
            ? $"'{text}"
            : text;
}
