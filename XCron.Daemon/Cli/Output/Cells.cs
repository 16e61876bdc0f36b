using System.Globalization;
using System.Text;
using Wcwidth;

namespace XCron.Daemon.Cli.Output;

/// <summary>Measures and cuts text in the cells of a terminal, where Chinese characters and emoji take two.</summary>
internal static class Cells
{
    public static int Count(string text) => Ascii.IsValid(text) ? text.Length : Graphemes(text).Sum(CountOne);

    /// <summary>Cuts off the end of a text that is too wide, and marks the cut.</summary>
    public static string Fit(string text, int cells) =>
        Count(text) <= cells ? text : $"{text[..LengthOfFirst(cells - 1, text)]}…";

    /// <summary>Breaks a text into at least one line, at spaces where it can.</summary>
    public static IEnumerable<string> Wrap(string text, int cells)
    {
        var rest = text.TrimEnd();
        while (LengthOfFirst(Math.Max(cells, 2), rest) is > 0 and var length && length < rest.Length)
        {
            // Break at the last space, unless that would leave the line less than a third full.
            var space = rest.LastIndexOf(' ', length);
            var end = space > length / 3 ? space : length;
            yield return rest[..end].TrimEnd();
            rest = rest[end..].TrimStart();
        }

        yield return rest;
    }

    /// <summary>How many chars of a text fit into these cells.</summary>
    private static int LengthOfFirst(int cells, string text) =>
        Graphemes(text).TakeWhile(grapheme => (cells -= CountOne(grapheme)) >= 0).Sum(grapheme => grapheme.Length);

    /// <summary>A flag or an emoji of several code points is as wide as one emoji.</summary>
    private static int CountOne(string grapheme) => Math.Clamp(UnicodeCalculator.GetWidth(grapheme), 0, 2);

    private static IEnumerable<string> Graphemes(string text)
    {
        for (var graphemes = StringInfo.GetTextElementEnumerator(text); graphemes.MoveNext();)
            yield return graphemes.GetTextElement();
    }
}
