using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>The settings of a TOML file with their line numbers.</summary>
internal sealed partial class TomlSettings
{
    /// <summary>For all uses of variables together.</summary>
    private const int MaxVariableCharacters = 1024 * 1024;

    /// <summary>
    /// The settings whose values may contain "${" as plain text. In them, a variable is replaced only if it is the
    /// whole value: "${SECRET}" is replaced, and "a${b}c" stays.
    /// </summary>
    private static readonly string[] Verbatim = ["peer.shared_secret", "client_secret", "log_url"];

    private readonly string _fileName;
    private readonly IReadOnlyDictionary<string, string> _variables;
    private readonly List<Setting> _settings = [];
    private readonly List<string> _errors = [];
    private long _variableCharacters;

    private TomlSettings(string fileName, IReadOnlyDictionary<string, string> variables)
    {
        _fileName = fileName;
        _variables = variables;
    }

    public IReadOnlyList<Setting> Settings => _settings;

    /// <summary>Each [[callback.credentials]]. The paths of its settings are their bare names.</summary>
    public List<(string Where, List<Setting> Settings)> Credentials { get; } = [];

    public IReadOnlyList<string> Errors => _errors;

    /// <param name="fileName">The name of the file in messages.</param>
    /// <param name="text">The content of the file.</param>
    /// <param name="variables">The environment, for ${NAME} in strings.</param>
    public static TomlSettings Read(string fileName, string text, IReadOnlyDictionary<string, string> variables)
    {
        const string OfBackslash = "within double quotes, a backslash begins an escape. Write a path in single "
            + @"quotes, such as 'C:\xcron\data'";

        // The parser would name an escape, or silently read the \t of "C:\temp" as a tab.
        var mistakes = text.Split('\n').Index().Where(static line => WindowsPath().IsMatch(line.Item))
            .Select(static line => new FileProblem(line.Index + 1, OfBackslash)).ToList();
        var root = mistakes.Count == 0 ? TomlFile.Read(text, mistakes) : null;
        var read = new TomlSettings(fileName, variables);
        if (mistakes.Count == 0)
            read.AddFields("", root!);
        read._errors.AddRange(mistakes.Select(mistake => $"{mistake.In(fileName)}."));
        return read;
    }

    /// <summary>A value in double quotes that begins like C:\x or \\nas\x, with a single backslash.</summary>
    [GeneratedRegex("""^\s*[\w.]+\s*=\s*"([A-Za-z]:|\\\\[\w.$-]+)\\(?!\\)""")]
    private static partial Regex WindowsPath();

    private static bool HasHeader(FileValue value) => value is FileValue.Table { Heading: not FileValue.Header.None };

    /// <summary>A whole number can also be written as 1e9 or 8000.0.</summary>
    private static string PlainNumber(string json) => json.AsSpan().ContainsAny(".eE")
        ? double.Parse(json, CultureInfo.InvariantCulture).ToString("R", CultureInfo.InvariantCulture)
        : json;

    private void AddFields(string prefix, FileValue.Table table)
    {
        foreach (var (name, value) in table.Fields)
        {
            // No key is that long, and all settings of a table repeat its path.
            const int MaxPathCharacters = 200;
            var path = Shown.Cut(prefix + name, MaxPathCharacters);
            if (value is FileValue.Array { Items: [.., var last] } list && HasHeader(last))
                AddRepeatedSection(path, list);
            else if (value is not FileValue.Table inner)
                _settings.Add(SettingOf(path, value));
            else if (!HasHeader(inner) || IsSection(path, inner))
                AddFields($"{path}.", inner);
        }
    }

    /// <summary>The tables that [[path]] has begun.</summary>
    private void AddRepeatedSection(string path, FileValue.Array list)
    {
        var last = (FileValue.Table)list.Items[^1];
        if (path == Configuration.Settings.OidcRoles.Path)
        {
            _settings.Add(SettingOf(path, list));
        }
        else if (path == CredentialsRules.Table && list.Items.TrueForAll(HasHeader))
        {
            foreach (var entry in list.Items.Cast<FileValue.Table>())
                Credentials.Add((At(entry), [.. entry.Fields.Select(field => SettingOf(field.Key, field.Value))]));
        }
        else if (IsSection(path, last))
        {
            _errors.Add($"{At(list)}: [[{path}]] must be written [{path}].");
            AddFields($"{path}.", last);
        }
    }

    /// <summary>Adds an error if it is not.</summary>
    private bool IsSection(string path, FileValue.Table table)
    {
        var sections = Configuration.Settings.Sections;
        if (sections.Contains(path))
            return true;
        var meant = NearMiss.Find(path, sections) is { } section ? $"did you mean [{section}]?"
            : path.Contains("credential", StringComparison.Ordinal) ? $"did you mean [[{CredentialsRules.Table}]]?"
            : $"there are [{string.Join("], [", sections)}].";

        // A list of one secret that has lost its key looks like a section with a name in quotes.
        var shown = table.Heading == FileValue.Header.Quoted ? "\"…\"" : path;
        _errors.Add(path == CredentialsRules.Table
            ? $"{At(table)}: [{path}] must be written [[{path}]]."
            : $"{At(table)}: [{shown}] is not a section; {meant}");
        return false;
    }

    private string At(FileValue value) => $"{_fileName}:{value.Line}";

    private Setting SettingOf(string path, FileValue value) =>
        new(path, ValueOf(value, path), SettingOrigin.File, At(value));

    private RawValue ValueOf(FileValue value, string path) => value switch
    {
        FileValue.Text text when Variables.IsOne(text.Value) => RawValue.OfVariable(Expand(text, path)),
        FileValue.Text text => RawValue.OfText(Expand(text, path)),
        FileValue.Literal { Json: "true" or "false" } flag => RawValue.OfOther(flag.Json),
        FileValue.Literal number => RawValue.OfNumber(PlainNumber(number.Json)),
        FileValue.Array list => RawValue.OfList(list.Items.ConvertAll(item => ValueOf(item, path))),
        FileValue.Table table =>
            RawValue.OfTable(table.Fields.ToDictionary(static field => field.Key, field => ValueOf(field.Value, path))),
        _ => throw new UnreachableException("every kind of value is read"),
    };

    /// <summary>A "${" that no name and "}" follow stays as it is.</summary>
    private string Expand(FileValue.Text text, string path) => Verbatim.Contains(path) && !Variables.IsOne(text.Value)
        ? text.Value
        : Variables.Replace(text.Value, name => name is null ? "${" : VariableOf(name, text));

    private string VariableOf(string name, FileValue.Text text)
    {
        if (_variableCharacters > MaxVariableCharacters)
            return "";
        var value = _variables.GetValueOrDefault(name, "");
        if (string.IsNullOrWhiteSpace(value))
            _errors.Add($"{At(text)}: the variable {name} is empty. Set it, or write $${{ for a plain ${{.");
        _variableCharacters += value.Length;
        if (_variableCharacters > MaxVariableCharacters)
        {
            _errors.Add($"{At(text)}: with {name}, the variables of the file give too much text; must be at most "
                + $"{MaxVariableCharacters >> 20} MiB together.");
        }

        return value;
    }
}
