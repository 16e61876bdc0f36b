using System.Text.RegularExpressions;

namespace XCron.Daemon.WebConsole;

/// <summary>
/// Removes comments and needless spaces from the console's scripts and styles. Lines keep their numbers. It is no
/// parser, so the text of a string must end in the line in which it begins.
/// </summary>
internal static partial class Minifier
{
    public static string Minify(string name, string text) => Path.GetExtension(name) switch
    {
        ".js" => ScriptSpace().Replace(WithoutComments(text), "$1"),
        ".css" => StyleSpace().Replace(WithoutComments(text), "$1"),
        _ => text,
    };

    private static string WithoutComments(string text) =>
        CommentOrIndent().Replace(text, static part => new string('\n', part.ValueSpan.Count('\n')));

    [GeneratedRegex(@"^ *(?://[^\n]*|/\*(?>[\s\S]*?\*/))\r?$|^ +", RegexOptions.Multiline)]
    private static partial Regex CommentOrIndent();

    /// <summary>The group is kept: a string, or the rest of a line where a template or a pattern may begin.</summary>
    [GeneratedRegex("""//.*|/\*\*.*?\*/|('(?:\\.|[^'\\\n])*'|["`/].*)| (?:(?<=[,;:{}()=?&|>] )|(?=[:{}(=?&|]))""")]
    private static partial Regex ScriptSpace();

    [GeneratedRegex("""/\*.*?\*/|(["'].*)| (?:(?<=[,;:{}] )|(?=[{}]))""")]
    private static partial Regex StyleSpace();
}
