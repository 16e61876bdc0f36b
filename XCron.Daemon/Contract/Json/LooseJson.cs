using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// Finds the fields of an object that is not quite JSON, as scripts write it: with NaN, with line breaks in strings,
/// with a comma too many, or cut off. It never looks for fields inside a string or a nested value.
/// </summary>
internal static partial class LooseJson
{
    /// <summary>The fields in their order, each with its value as it was written.</summary>
    /// <param name="text">The document.</param>
    /// <param name="isWhole">False if something after these fields could not be read.</param>
    public static List<(string Name, string Value)> FieldsOf(string text, out bool isWhole)
    {
        List<(string Name, string Value)> fields = [];
        var rest = text.AsSpan().Trim();
        var isOpen = TryPass(ref rest, '{');
        while (isOpen && rest is ['"', ..])
        {
            var nameLength = StringLength(rest);
            if (nameLength < 0)
                break;

            var name = Unescape(rest[..nameLength].ToString());
            rest = rest[nameLength..].TrimStart();
            if (!TryPass(ref rest, ':'))
                break;

            var valueLength = ValueLength(rest);
            if (valueLength < 0)
                break;
            fields.Add((name, rest[..valueLength].TrimEnd().ToString()));
            rest = rest[valueLength..].TrimStart();
            isOpen = TryPass(ref rest, ',');
        }

        isWhole = rest is ['}'];
        return fields;
    }

    /// <summary>The text of a string in its quotes. What is not an escape of JSON stays as it is.</summary>
    public static string Unescape(string quoted) => Escape().Replace(quoted[1..^1], CharacterOf);

    private static string CharacterOf(Match found) => found.Value[1] switch
    {
        'u' => $"{(char)ushort.Parse(found.ValueSpan[2..], NumberStyles.HexNumber, CultureInfo.InvariantCulture)}",
        'b' => "\b",
        'f' => "\f",
        'n' => "\n",
        'r' => "\r",
        't' => "\t",
        _ => found.Value[1..],
    };

    private static bool TryPass(ref ReadOnlySpan<char> rest, char sign)
    {
        if (!rest.StartsWith(sign))
            return false;
        rest = rest[1..].TrimStart();
        return true;
    }

    /// <summary>With both quotes. -1 if the string has no end.</summary>
    private static int StringLength(ReadOnlySpan<char> text)
    {
        for (var index = 1; index < text.Length; index += text[index] == '\\' ? 2 : 1)
        {
            if (text[index] == '"')
                return index + 1;
        }

        return -1;
    }

    /// <summary>Except for a string, a value ends at the object's next comma or brace. -1 if it has no end.</summary>
    private static int ValueLength(ReadOnlySpan<char> text)
    {
        if (text is ['"', ..])
            return StringLength(text);
        var depth = 0;
        for (var index = 0; index < text.Length;)
        {
            var sign = text[index];
            if (depth <= 0 && sign is ',' or '}')
                return index;
            depth += sign switch { '{' or '[' => 1, '}' or ']' => -1, _ => 0 };
            var length = sign == '"' ? StringLength(text[index..]) : 1;
            if (length < 0)
                break;
            index += length;
        }

        return -1;
    }

    [GeneratedRegex("""\\(u[0-9A-Fa-f]{4}|["\\/bfnrt])""")]
    private static partial Regex Escape();
}
