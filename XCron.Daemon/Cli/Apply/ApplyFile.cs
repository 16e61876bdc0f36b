using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Definitions.Holidays;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Apply;

/// <summary>The file of <c>apply</c>: the request that it stands for, and the line of each part.</summary>
internal sealed partial class ApplyFile
{
    /// <summary>Twice the largest request, which leaves room for comments and indentation.</summary>
    public const int MaxBytes = 8 * 1024 * 1024;

    private const int MaxJsonValues = 400_000;

    /// <summary>For all uses of variables together. No request can have more.</summary>
    private const int MaxVariableCharacters = ApiLimits.MaxApplyBytes;

    /// <summary>Of a name in a message.</summary>
    private const int MaxShownCharacters = 256;

    private static readonly string[] Kinds = ["task", "queue", "calendar"];

    private readonly bool _isJson;
    private readonly FileValue.Table _root;
    private readonly Func<string, string?> _environment;
    private readonly HashSet<string> _emptyVariables = [];
    private OrderedDictionary<string, string> _fields = [];

    // The item that is being converted to JSON, such as "task pay/settle". Messages name it.
    private string? _item;
    private long _variableCharacters;

    /// <param name="name">The file's name. Its extension tells the format, and otherwise the text does.</param>
    /// <param name="text">The content, see <see cref="TextFile"/>.</param>
    /// <param name="environment">Returns the value of a variable, or null.</param>
    public ApplyFile(string name, string text, Func<string, string?> environment)
    {
        _environment = environment;
        _isJson = name.EndsWith(".json", StringComparison.OrdinalIgnoreCase) || text.TrimStart() is ['{' or '/', ..];
        List<FileProblem> mistakes = [];
        _root = Read(text, mistakes);
        if (mistakes.Count > 0)
        {
            var items = Kinds.SelectMany(kind => ItemsOf(kind).Select((item, index) => (item.Line, kind, index)))
                .OrderBy(static item => item.Line).ToArray();
            Errors.AddRange(mistakes.Select(mistake => mistake with { Item = ItemAt(items, mistake.Line) }));
            return;
        }

        foreach (var (field, value) in _root.Fields)
            _fields[field] = JsonOf(field, value);
        IsReadable = !HasGivenUp;
    }

    /// <summary>Whether there is a request. It may have errors, but a node can look for more.</summary>
    public bool IsReadable { get; }

    public List<FileProblem> Errors { get; } = [];

    public List<FileProblem> Warnings { get; } = [];

    private bool HasGivenUp => Errors.Count >= FileProblem.MaxShown || _variableCharacters > MaxVariableCharacters;

    private string PlaceOfTasks => _isJson ? "in an element of \"tasks\"" : "below [[tasks]]";

    /// <summary>A field of the request as JSON, or null.</summary>
    public string? this[string field]
    {
        get => _fields.GetValueOrDefault(field);
        set => _fields[field] = value ?? "null";
    }

    /// <summary>Whether a field of a task holds JSON of the user.</summary>
    public static bool IsBody(string path) => path is "callback.body" or "callback.expect";

    /// <summary>Whether a string in such a field is JSON. Any other string in expect is the expected text.</summary>
    public static bool IsEmbeddedJson(string path, string value) =>
        path is "callback.body" || (path is "callback.expect" && value.TrimStart() is ['{' or '"', ..]);

    /// <summary>Reports and removes unknown fields. A node would stop at the first, and check no item.</summary>
    public void KeepOnly(FieldTable known)
    {
        foreach (var field in _fields.Keys.Except(known.Names).Take(FileProblem.MaxShown))
        {
            // A field of a task is at the top if [[tasks]] was forgotten.
            var isOfTask = TaskJson.ItemFields.Names.Contains(field) && !Kinds.Contains(field);
            var message = isOfTask
                ? $"unknown field \"{field}\"; it belongs to a task, so write it {PlaceOfTasks}"
                : known.Unknown(Encoding.UTF8.GetBytes(field)).Message;
            Errors.Add(new(_root[field]!.Line, InOwnSyntax(message)));
        }

        _fields = new(_fields.Where(field => known.Names.Contains(field.Key)));
    }

    /// <summary>Reports a missing set. The dry run gets a stand-in, so that the node checks the items too.</summary>
    public void RequireSet()
    {
        if (this["set"] is not null)
            return;
        var form = _isJson ? "\"set\": \"shop\"" : "set = \"shop\"";
        Errors.Add(new(0, $"field \"set\" is missing; write a name for these tasks at the top, such as {form}"));
        this["set"] = FileValue.Quote("unnamed");
    }

    public byte[] ToRequest() => Encoding.UTF8.GetBytes(
        $"{{{string.Join(',', _fields.Select(static field => $"{FileValue.Quote(field.Key)}:{field.Value}"))}}}");

    /// <summary>Turns a node's error about a field of the request itself into a problem at its line.</summary>
    public FileProblem Locate(string? field, string message) => new(LineOf(_root, field), InOwnSyntax(message));

    /// <summary>Turns a node's error about an item into a problem at the line of its field.</summary>
    public FileProblem Locate(ApplyError error)
    {
        // An error without an index is about a task that prune would delete, so the file has no item for it.
        var items = ItemsOf(error.Kind);
        if (error.Index is not { } index || index >= items.Count)
            return Locate("prune", error.Message.English) with { Item = $"{error.Kind} {error.Name}" };

        // A node names another item by its index, and a person needs its line.
        var message = error.DuplicateOf is { } other
            ? $"name is also that of the {error.Kind} in line {items[other].Line}"
            : InOwnSyntax(error.Message.English);
        return new(LineOf(items[index], error.Field), message, Name(error.Kind, index));
    }

    /// <summary>The line of a field such as callback.url, or of the nearest table around it.</summary>
    private static int LineOf(FileValue value, string? field)
    {
        foreach (var name in field?.Split('.') ?? [])
        {
            if ((value as FileValue.Table)?[name] is not { } inner)
                break;
            value = inner;
        }

        return value.Line;
    }

    private static string Cut(string name) => Shown.Cut(name, MaxShownCharacters);

    private static FileProblem? FindCrontabLine(string text)
    {
        const string Advice = "is a line of a crontab, and xcron runs no commands. Write a [[tasks]] table with a "
            + "name, the schedule as format, and the URL to call as callback.url";
        var found = CrontabLine().Match(text);
        return found.Success ? new(text.AsSpan(0, found.Index).Count('\n') + 1, Advice) : null;
    }

    [GeneratedRegex(@"^[ \t]*(@[a-z]+|[0-9*][-0-9*/,]*([ \t]+[-\w*/,?]+){4})[ \t]+\S", RegexOptions.Multiline)]
    private static partial Regex CrontabLine();

    /// <summary>Matches advice such as: write "callback": {"url": "http://a"}. The value is never an object.</summary>
    [GeneratedRegex(
        """write ("(?<object>\w+)": \{)?"(?<name>\w+)": (?<value>"(\\.|[^"\\])*"|[\w…]+)(?(object)\})""")]
    private static partial Regex AdvisedField();

    /// <summary>A node writes its advice as JSON. This rewrites it for a TOML file.</summary>
    private string InOwnSyntax(string message) => _isJson ? message : AdvisedField().Replace(message, static advice =>
    {
        var parent = advice.Groups["object"] is { Success: true } outer ? $"{outer}." : "";
        var key = parent + advice.Groups["name"];
        return key == "tasks" ? "write [[tasks]]" : $"write {key} = {advice.Groups["value"]}";
    });

    private FileValue.Table Read(string text, List<FileProblem> mistakes)
    {
        if (Encoding.UTF8.GetByteCount(text) > MaxBytes)
        {
            mistakes.Add(new(0, $"is too large; must have at most {MaxBytes >> 20} MiB"));
            return new(0);
        }

        if (_isJson)
            return JsonFile.Read(text, mistakes, MaxJsonValues);
        var root = TomlFile.Read(text, mistakes);
        if (mistakes.Count > 0 && !text.Contains("[[tasks]]", StringComparison.Ordinal)
            && FindCrontabLine(text) is { } crontab)
        {
            mistakes.Clear();
            mistakes.Add(crontab);
        }

        return root;
    }

    /// <summary>The last item that begins before the line. Null if several begin in one line.</summary>
    private string? ItemAt((int Line, string Kind, int Index)[] items, int line)
    {
        var last = Array.FindLastIndex(items, item => item.Line <= line);
        var isUnclear = last < 0 || (last > 0 && items[last - 1].Line == items[last].Line);
        return isUnclear ? null : Name(items[last].Kind, items[last].Index);
    }

    private List<FileValue> ItemsOf(string kind) => (_root[$"{kind}s"] as FileValue.Array)?.Items ?? [];

    /// <summary>
    /// Such as "task pay/settle", or "task #3" without a name. A variable that is not set stays as it is written.
    /// </summary>
    private string Name(string kind, int index) => (ItemsOf(kind)[index] as FileValue.Table)?["name"] switch
    {
        FileValue.Text { Value.Length: > 0 } name => $"{kind} {Cut(Variables.Replace(Cut(name.Value), AsShown))}",
        _ => $"{kind} #{index + 1}",
    };

    /// <summary>Like <see cref="ValueOf"/>, but reports nothing, and leaves what has no value as written.</summary>
    private string AsShown(string? use) => Cut((use is null ? "${" : _environment(use)) ?? $"${{{use}}}");

    /// <summary>
    /// Converts a top-level field. The lists of tasks, queues and calendars are converted item by item, so that each
    /// message can name its item.
    /// </summary>
    private string JsonOf(string field, FileValue value)
    {
        var json = new StringBuilder();
        if (Array.Find(Kinds, kind => field == $"{kind}s") is not { } kind || value is FileValue.Literal)
        {
            Write(json, value, field, depth: 0);
            return json.ToString();
        }

        if (value is not FileValue.Array)
            Errors.Add(new(value.Line, $"{field} must be a list; in TOML, begin each {kind} with [[{field}]]"));
        foreach (var (index, item) in ItemsOf(kind).Index())
        {
            _item = Name(kind, index);
            if (kind == "calendar" && item is FileValue.Table calendar)
                WarnOfCalendar(calendar);
            Write(json.Append(index == 0 ? "" : ","), item, "", depth: 0);
        }

        _item = null;
        return $"[{json}]";
    }

    private void WarnOfCalendar(FileValue.Table calendar)
    {
        foreach (var year in (calendar["holiday_cn"] as FileValue.Array)?.Items ?? [])
        {
            foreach (var warning in IgnoredColumns.WarningsOfYear(year))
                Warnings.Add(new(year.Line, warning, _item));
        }
    }

    /// <summary>
    /// Writes no white space, so that the layout of the file does not change the bodies of callbacks.
    /// </summary>
    private void Write(StringBuilder json, FileValue value, string path, int depth)
    {
        switch (value)
        {
            case not null when HasGivenUp:
                break;
            case FileValue.Table table:
                json.Append('{');
                foreach (var (index, (name, inner)) in table.Fields.Index())
                {
                    json.Append(index == 0 ? "" : ",").Append(FileValue.Quote(name)).Append(':');
                    Write(json, inner, Cut(path.Length == 0 ? name : $"{path}.{name}"), depth + 1);
                }

                json.Append('}');
                break;
            case FileValue.Array array:
                json.Append('[');
                foreach (var (index, item) in array.Items.Index())
                    Write(json.Append(index == 0 ? "" : ","), item, path, depth + 1);
                json.Append(']');
                break;
            case FileValue.Text when path == TaskFields.Headers.Path:
                // A node would quote the string, with its secret.
                Errors.Add(new(value.Line, $"{path} is a string; must be a table of names and values", _item));
                json.Append("{}");
                break;
            case FileValue.Text text:
                var warnings = ShellSyntax.WarningsOf(text.Value, _environment);
                foreach (var warning in warnings.Take(FileProblem.MaxShown - Warnings.Count))
                    Warnings.Add(new(text.Line, $"{path} {warning}", _item));
                var isFieldOfCallback = depth == 2;
                json.Append(isFieldOfCallback && IsEmbeddedJson(path, text.Value)
                    ? EmbeddedJson(text, path)
                    : FileValue.Quote(Variables.Replace(text.Value, name => ValueOf(name, text, path))));
                break;
            case FileValue.Literal literal:
                json.Append(literal.Json);
                break;
            default:
                throw new UnreachableException("every kind of value is written");
        }
    }

    /// <summary>
    /// A string in place of an object is JSON that is sent as it is. It is checked before variables are replaced, so
    /// they can only be inside of its strings.
    /// </summary>
    private string EmbeddedJson(FileValue.Text text, string path)
    {
        var reason = path is "callback.expect" || text.Value.TrimStart() is ['{' or '[', ..]
            ? JsonFile.Check(text.Value)?.Message
            : "has no JSON object; must be a table, or JSON in a string. For other content, use callback.text";
        if (reason is null)
            return Variables.Replace(text.Value, name => FileValue.Quote(ValueOf(name, text, path))[1..^1]);
        Errors.Add(new(text.Line, $"the string in {path} {reason}", _item));
        return "{}";
    }

    /// <summary>
    /// The value of a variable. The name is null for a ${ that begins no ${NAME}. After an error, the result is only a
    /// placeholder.
    /// </summary>
    private string ValueOf(string? name, FileValue.Text text, string path)
    {
        if (HasGivenUp)
            return "";
        var value = name is null ? null : _environment(name);
        _variableCharacters += value?.Length ?? 0;
        if (_variableCharacters > MaxVariableCharacters)
        {
            var message = $"with ${{{name}}} in {path}, the variables of the file give too much text; must be at most";
            Errors.Add(new(text.Line, $"{message} {MaxVariableCharacters >> 20} MiB together", _item));
            return "";
        }

        if (name is null)
            Errors.Add(new(text.Line, $"{path} has a ${{ that is no ${{NAME}}; write $${{ for a plain ${{", _item));
        else if (value is null)
            Errors.Add(new(text.Line, $"{path} uses ${{{name}}}, which is not set in the environment", _item));

        // CI systems give an empty text for a secret that does not exist.
        if (value is "" && _emptyVariables.Add(name!))
            Warnings.Add(new(text.Line, $"{path} uses ${{{name}}}, which is empty", _item));
        return value ?? name ?? "";
    }
}
