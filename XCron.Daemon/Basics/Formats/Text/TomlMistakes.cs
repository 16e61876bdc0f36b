using System.Text.RegularExpressions;

namespace XCron.Daemon.Basics.Formats.Text;

internal static partial class TomlMistakes
{
    /// <summary>A message of the parser, without what it quotes from the file.</summary>
    public static string Sentence(string message) =>
        Quoted().Replace(message, "…").TrimEnd('.').Replace("␤", "end of line") + ".";

    /// <summary>Strings and long words that the parser quotes from the file. They can be secrets.</summary>
    [GeneratedRegex("""(?<=["']).+(?=["'])|(?<=token `)[^`]{12,}""", RegexOptions.Singleline)]
    private static partial Regex Quoted();
}
