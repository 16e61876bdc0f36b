using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Keeps what users, workers and services wrote from becoming a mention, a link or markup in a chat. The products have
/// no common escaping, so such characters are replaced by similar ones, or are followed by a space without width.
/// </summary>
internal static partial class ChatText
{
    /// <summary>For products that read tags and entities, such as &lt;at&gt; and &amp;#64;.</summary>
    public static string Of(string text) =>
        Entity().Replace(WithoutMarkup(text), "&\u200B").Replace('<', '(').Replace('>', ')');

    /// <summary>For Slack's own format, in which angle brackets can be escaped.</summary>
    public static string OfSlack(string text) => EscapeForSlack(WithoutMarkup(text));

    /// <summary>A card reads two braces as the beginning of a date.</summary>
    public static string OfTeams(string text) => Of(text).Replace("{", "{\u200B");

    public static string EscapeForSlack(string text) =>
        text.Replace("&", "&amp;").Replace("<", "&lt;").Replace(">", "&gt;");

    private static string WithoutMarkup(string text)
    {
        text = PlainText.Of(text)
            .Replace('*', '∗').Replace('~', '∼').Replace('`', '\'').Replace('[', '(').Replace(']', ')');
        return Trigger().Replace(Emphasis().Replace(text, "＿"), "$0\u200B");
    }

    /// <summary>An underscore within a word, as in many names, is not markup.</summary>
    [GeneratedRegex(@"(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])")]
    private static partial Regex Emphasis();

    /// <summary>The beginning of a mention, or of an address that a chat turns into a link.</summary>
    [GeneratedRegex(@"@|:(?=//)|\bwww(?=\.)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Trigger();

    [GeneratedRegex(@"&(?=#|\w+;)")]
    private static partial Regex Entity();
}
