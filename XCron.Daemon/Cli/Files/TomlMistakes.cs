using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli.Files;

/// <summary>Makes the errors of the TOML parser safe to show, because the file can contain secrets.</summary>
internal static partial class TomlMistakes
{
    /// <summary>A message of the parser, without what it quotes from the file.</summary>
    public static string Sentence(string message) =>
        Quoted().Replace(message, "…").TrimEnd('.').Replace("␤", "end of line");

    /// <summary>Strings, words and numbers that the parser quotes from the file. Each can be a secret.</summary>
    [GeneratedRegex(
        """(?<=["']).+(?=["'])|(?<=(Unexpected token|found|parse [^`]+) `)[^`]*\w[^`]*""", RegexOptions.Singleline)]
    private static partial Regex Quoted();
}
