using System.Globalization;
using System.Text;

namespace XCron.Daemon.Definitions.Files;

/// <summary>A value of a JSON or TOML file, with the line in which it begins.</summary>
internal abstract class FileValue
{
    /// <summary>Deeper than any request that a node accepts, and safe for recursion.</summary>
    public const int MaxDepth = 100;

    private FileValue(int line) => Line = line;

    /// <summary>How the [header] or [[header]] of a TOML table has its name.</summary>
    internal enum Header
    {
        /// <summary>The table is inline, or comes from a dotted name.</summary>
        None,
        Bare,
        Quoted,
    }

    public int Line { get; }

    /// <summary>Writes a string in quotes, with escapes that JSON and TOML share.</summary>
    public static string Quote(string text)
    {
        var quoted = new StringBuilder(text.Length + 2).Append('"');
        foreach (var character in text)
        {
            if ("\"\\\n\r\t".IndexOf(character, StringComparison.Ordinal) is >= 0 and var index)
                quoted.Append('\\').Append("\"\\nrt"[index]);
            else if (character < ' ')
                quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}");
            else
                quoted.Append(character);
        }

        return quoted.Append('"').ToString();
    }

    internal sealed class Table(int line) : FileValue(line)
    {
        public OrderedDictionary<string, FileValue> Fields { get; } = [];

        public Header Heading { get; set; }

        public FileValue? this[string name] => Fields.GetValueOrDefault(name);
    }

    internal sealed class Array(int line) : FileValue(line)
    {
        public List<FileValue> Items { get; } = [];
    }

    internal sealed class Text(int line, string value) : FileValue(line)
    {
        public string Value => value;
    }

    /// <summary>A number with its own digits, true, false or null.</summary>
    internal sealed class Literal(int line, string json) : FileValue(line)
    {
        public string Json => json;
    }
}
