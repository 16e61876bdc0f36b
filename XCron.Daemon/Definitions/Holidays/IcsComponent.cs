using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>A property of an ICS file, with its name in capitals and the line in which it begins.</summary>
internal sealed partial record IcsProperty(int Line, string Name, string Parameters, string Value)
{
    /// <summary>The value without the escapes of RFC 5545 §3.3.11, and in plain signs.</summary>
    public string Text => WrittenDates.Plain(
        Escape().Replace(Value, static escape => escape.Value is @"\n" or @"\N" ? "\n" : escape.Value[1..]));

    public bool Is(string word) => Value.Equals(word, StringComparison.OrdinalIgnoreCase);

    public string? Parameter(string name) => Array.Find(
        Parameters.Split(';'),
        one => one.StartsWith($"{name}=", StringComparison.OrdinalIgnoreCase))?[(name.Length + 1)..].Trim('"');

    public FileProblem Refuse(string expected) => new(Line, $"{Name} is {Shown.Text(Value)}; {expected}");

    [GeneratedRegex(@"\\.")]
    private static partial Regex Escape();
}

/// <summary>What stands between BEGIN and END in an ICS file (RFC 5545 §3.1 and §3.6).</summary>
internal sealed partial class IcsComponent(int line, string name)
{
    private const int MaxDepth = 10;

    private readonly List<IcsProperty> _properties = [];

    public int Line => line;

    public string Name => name;

    public List<IcsComponent> Children { get; } = [];

    public IReadOnlyList<IcsProperty> Properties => _properties;

    public IcsProperty? this[string property] => All(property).FirstOrDefault();

    public static bool Begins(string text) =>
        text.AsSpan().TrimStart().StartsWith("BEGIN:V", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Some programs fold a line in the middle of a UTF-8 character. This moves such a fold behind the character, so
    /// that the file can be decoded and keeps its line numbers.
    /// </summary>
    public static void MendFolds(Span<byte> file)
    {
        if (file.IndexOf("BEGIN:VCALENDAR"u8) < 0)
            return;
        for (var index = 3; index < file.Length; index++)
        {
            // 0x80 to 0xBF continue a character, and a fold is a line break with a space or a tab. Such a byte right
            // after a fold changes places with it.
            var next = file[index];
            if (next is < 0x80 or > 0xBF || file[..index] is not [.., (byte)'\n', (byte)' ' or (byte)'\t'])
                continue;

            // The fold begins 3 bytes back with "\r\n ", and 2 bytes back with "\n ".
            var fold = index - (file[index - 3] == '\r' ? 3 : 2);
            file[fold..index].CopyTo(file[(fold + 1)..]);
            file[fold] = next;
        }
    }

    /// <summary>Returns the first mistake of syntax, or null.</summary>
    /// <param name="root">Has the calendars as its children.</param>
    public static FileProblem? Read(string text, out IcsComponent root)
    {
        var open = new Stack<IcsComponent>([root = new(0, "")]);
        foreach (var (number, content) in Unfold(text))
        {
            if (ContentLine().Match(content) is not { Success: true } parts)
                return new(number, $"{Shown.Text(content)} is no line of an ICS file; must be NAME:VALUE");
            var property = new IcsProperty(
                number, parts.Groups[1].Value.ToUpperInvariant(), parts.Groups[2].Value, parts.Groups[3].Value.Trim());
            var inner = open.Peek();
            if (inner == root && !(property.Name == "BEGIN" && property.Is("VCALENDAR")))
                return new(number, "must stand between BEGIN:VCALENDAR and END:VCALENDAR");
            if (property.Name == "BEGIN")
            {
                if (open.Count > MaxDepth || (property.Is("VEVENT") && inner.Name != "VCALENDAR"))
                    return inner.NotClosed();
                open.Push(new(number, property.Value.ToUpperInvariant()));
                inner.Children.Add(open.Peek());
            }
            else if (property.Name != "END")
            {
                inner._properties.Add(property);
            }
            else if (!property.Is(open.Pop().Name))
            {
                return property.Refuse($"must be {inner.Name}, which begins in line {inner.Line}");
            }
        }

        return open.Count > 1 ? open.Peek().NotClosed() : null;
    }

    public IEnumerable<IcsProperty> All(string property) => _properties.Where(one => one.Name == property);

    /// <summary>
    /// Joins folded lines: a line that begins with a space or a tab continues the one before it, without that
    /// character. Empty lines are left out.
    /// </summary>
    private static IEnumerable<(int Line, string Content)> Unfold(string text)
    {
        var lines = text.Split('\n');
        for (var index = 0; index < lines.Length; index++)
        {
            var number = index + 1;
            var content = new StringBuilder(lines[index]);
            while (index + 1 < lines.Length && lines[index + 1] is [] or [' ' or '\t', ..])
                content.Append(lines[++index] is [_, .. var rest] ? rest : "");
            if (content.ToString().Trim(' ', '\t', '\uFEFF') is not "" and var whole)
                yield return (number, whole);
        }
    }

    /// <summary>
    /// The groups are the name, the parameters and the value. In "DTSTART;VALUE=DATE:20261001", they are "DTSTART",
    /// ";VALUE=DATE" and "20261001". A colon within quotes does not end the parameters.
    /// </summary>
    [GeneratedRegex("""^([A-Za-z0-9_-]+)((?:;(?>[^":]+|"[^"]*")*)?):(.*)$""")]
    private static partial Regex ContentLine();

    private FileProblem NotClosed() => new(Line, $"BEGIN:{Name} has no END:{Name}; is the file cut off?");
}
