using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Text;

/// <summary>Makes text that others wrote safe to show in one line of a log or a terminal.</summary>
internal static partial class PlainText
{
    /// <summary>Replaces line breaks with spaces, and other control characters with escapes such as \u001B.</summary>
    public static string Of(string text) => Escape(text.ReplaceLineEndings(" "));

    /// <summary>
    /// The same value in one line. In valid JSON, tabs and line breaks stand only between tokens, and other control
    /// characters only in strings, where an escape means the same.
    /// </summary>
    public static string OfJson(string json) => Escape(string.Concat(json.Split(['\t', '\r', '\n'])));

    /// <summary>The same in UTF-8.</summary>
    public static ReadOnlySpan<byte> OfJson(ReadOnlySpan<byte> json) =>
        json.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.UTF8.GetBytes(OfJson(Encoding.UTF8.GetString(json)))
            : json;

    private static string Escape(string text) =>
        Control().Replace(text, static found => $@"\u{(int)found.ValueSpan[0]:X4}");

    /// <summary>Includes the characters that reverse the direction of what follows.</summary>
    [GeneratedRegex(@"[\p{Cc}\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069]")]
    private static partial Regex Control();
}
