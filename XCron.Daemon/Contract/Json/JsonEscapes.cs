using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Contract.Json;

/// <summary>Many programs write 日 as \u65E5. An error must show what the person has typed.</summary>
internal static partial class JsonEscapes
{
    private const int EscapeBytes = 6;

    /// <summary>
    /// Unescapes the beginning of a JSON string, at least the given number of characters. Quotes, backslashes and
    /// invisible characters stay escaped.
    /// </summary>
    public static byte[] Readable(ReadOnlySpan<byte> written, int characters)
    {
        var text = Encoding.UTF8.GetString(written[..Math.Min(written.Length, characters * EscapeBytes)]);
        return Encoding.UTF8.GetBytes(Escape().Replace(text, Unescape));
    }

    private static string Unescape(Match escape)
    {
        if (escape.Length != EscapeBytes)
            return escape.Value;

        var sign = (char)Convert.ToInt32(escape.Value[2..], 16);
        return IsPlain(sign) ? $"{sign}" : escape.Value;
    }

    private static bool IsPlain(char sign) =>
        sign is not ('"' or '\\') && (char.IsLetterOrDigit(sign) || char.IsPunctuation(sign) || char.IsSymbol(sign));

    [GeneratedRegex(@"\\(u[0-9A-Fa-f]{4}|.)")]
    private static partial Regex Escape();
}
