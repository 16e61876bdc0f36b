using System.Text.RegularExpressions;

namespace XCron.Daemon.Tests.Manual;

/// <summary>A page of the reference while it is written.</summary>
internal sealed partial class MarkdownPage
{
    private readonly List<string> _blocks = [];

    /// <summary>Makes code of each word that is a name, or that Markdown would take for markup.</summary>
    public static string Plain(string text) => CodeWord().Replace(text, "`$0`");

    public void Block(string markdown) => _blocks.Add(markdown);

    /// <summary>Writes nothing without rows.</summary>
    public void Table(string[] heads, IEnumerable<string[]> rows)
    {
        string[] lines = [.. rows.Select(Line)];
        if (lines.Length > 0)
            Block(string.Join('\n', [Line(heads), Line([.. heads.Select(static _ => "---")]), .. lines]));

        static string Line(string[] cells) =>
            $"| {string.Join(" | ", cells.Select(static cell => cell.Replace("|", @"\|")))} |";
    }

    public override string ToString() => string.Join("\n\n", _blocks) + "\n";

    [GeneratedRegex(@"\[[^\]]*\](?![\w:.]\w)|(?=[^\s""]*([_*<\[{@]|://|--))[^\s""(]*[^\s"".,;:)]")]
    private static partial Regex CodeWord();
}
