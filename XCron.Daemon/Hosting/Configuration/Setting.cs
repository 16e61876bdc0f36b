using System.Globalization;
using System.Text.RegularExpressions;
using Tomlyn;
using Tomlyn.Parsing;
using Tomlyn.Syntax;
using XCron.Daemon.Cli;
using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>A key and a value as they were written.</summary>
/// <param name="Path">The name, such as "http_port" or "peer.self". It may not be a valid key.</param>
/// <param name="Value">The value as it was written.</param>
/// <param name="Origin">The source of the setting.</param>
/// <param name="Where">The source for messages, such as "xcron.toml:12", "environment XCRON_HTTP_PORT" or "option
/// --http_port".</param>
internal sealed record Setting(string Path, RawValue Value, SettingOrigin Origin, string Where)
{
    /// <summary>Returns how to write the key in the source of this setting.</summary>
    public string Spell(ConfigurationKey key) => Origin switch
    {
        SettingOrigin.Environment => key.Variable,
        SettingOrigin.CommandLine => key.Option,

        // The key belongs to no section, but this setting was written in one.
        _ when key.Section.Length == 0 && Path.Contains('.') => $"{key.Name}, above the first [section]",
        _ => key.Label,
    };

    /// <summary>Whether this stands in a table under the key, as x does in <c>api_keys = { x = 1 }</c>.</summary>
    public bool IsWithin(ConfigurationKey key) => Path.StartsWith($"{key.Path}.", StringComparison.Ordinal);

    /// <summary>The name in messages, such as "http_prot" or "[peer] slef".</summary>
    public string Label =>
        Path.LastIndexOf('.') is var dot and > 0 ? $"[{Path[..dot]}] {Path[(dot + 1)..]}" : Path;
}

/// <summary>The sources of settings. Later ones override earlier ones.</summary>
internal enum SettingOrigin
{
    File = 0,
    Environment = 1,
    CommandLine = 2,
}

/// <summary>
/// A value as it was written, before it is read as the type of its key. Values in a file have a type, but "8000"
/// can be a number too. Values of the environment and the command line are text that can also be a number, or a
/// list separated by commas.
/// </summary>
internal sealed class RawValue
{
    private readonly string? _text;
    private readonly string? _number;
    private readonly IReadOnlyList<RawValue>? _items;
    private readonly string _shown;

    private RawValue(string shown, string? text = null, string? number = null, IReadOnlyList<RawValue>? items = null)
    {
        _shown = shown;
        _text = text;
        _number = number;
        _items = items;
    }

    /// <summary>The text, or null if this value cannot be text.</summary>
    public string? Text => _text;

    /// <summary>What to parse as a number, which may be in quotes. Null if this value cannot be one.</summary>
    public string? Number => _number ?? _text;

    /// <summary>The items of the list; null if this value cannot be a list.</summary>
    public IReadOnlyList<RawValue>? Items => _items;

    /// <summary>The fields of a table; null if this value is no table.</summary>
    public IReadOnlyDictionary<string, RawValue>? Fields { get; private init; }

    public static RawValue Untyped(string text) =>
        new(Quote(text), text.Trim(), text.Trim(), [.. Split(text).Select(item => OfText(item.Trim()))]);

    public static RawValue OfText(string text) => new(Quote(text), text: text);

    /// <summary>TOML has a variable only within a string, also where it stands for a number.</summary>
    public static RawValue OfVariable(string text) => new(Quote(text), text, number: text.Trim());

    public static RawValue OfNumber(string number) => new(number, number: number);

    public static RawValue OfList(IReadOnlyList<RawValue> items) => new($"[{string.Join(", ", items)}]", items: items);

    public static RawValue OfTable(IReadOnlyDictionary<string, RawValue> fields) =>
        new($"{{{string.Join(", ", fields.Select(static one => $"{one.Key} = {one.Value}"))}}}") { Fields = fields };

    /// <summary>A value of another type, such as true, as text.</summary>
    public static RawValue OfOther(string shown) => new(shown);

    /// <summary>Returns the value as messages show it.</summary>
    public override string ToString() => _shown;

    private static string[] Split(string text) => string.IsNullOrWhiteSpace(text) ? [] : text.Split(',');

    private static string Quote(string text) => $"\"{text}\"";
}

/// <summary>The settings of a TOML file with their line numbers.</summary>
internal sealed partial class TomlSettings
{
    private const int MaxErrors = 20;

    /// <summary>
    /// The settings whose values may contain "${" as plain text. In them, a variable is replaced only if it is the
    /// whole value: "${SECRET}" is replaced, and "a${b}c" stays.
    /// </summary>
    private static readonly string[] Verbatim = ["peer.shared_secret", "client_secret", "log_url"];

    private readonly string _fileName;
    private readonly IReadOnlyDictionary<string, string> _variables;
    private readonly List<Setting> _settings = [];
    private readonly List<string> _errors = [];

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
        var read = new TomlSettings(fileName, variables);

        // The parser would name an escape, or silently read the \t of "C:\temp" as a tab.
        foreach (var (index, _) in text.Split('\n').Index().Where(static one => WindowsPath().IsMatch(one.Item)))
        {
            read._errors.Add(
                $"{fileName}:{index + 1}: within double quotes, a backslash begins an escape. Write a path in single "
                + @"quotes, such as 'C:\xcron\data'.");
        }

        if (read._errors.Count > 0)
            return read;

        DocumentSyntax document;
        try
        {
            document = SyntaxParser.Parse(text, fileName, validate: true);
        }
        catch (TomlException)
        {
            // The parser reports all other mistakes in the document.
            read._errors.Add($"{fileName}: lists or tables are nested too deeply; look for a missing ] or }}.");
            return read;
        }

        if (document.HasErrors)
        {
            // One mistake often causes more errors in the same line, so report only the first per line.
            foreach (var mistake in document.Diagnostics.DistinctBy(mistake => mistake.Span.Start.Line).Take(MaxErrors))
                read._errors.Add($"{read.At(mistake.Span)}: {TomlMistakes.Sentence(mistake.Message)}");
            return read;
        }

        foreach (var pair in document.KeyValues)
            read.Add("", pair);
        foreach (var table in document.Tables)
            read.Add(table);
        return read;
    }

    /// <summary>A value in double quotes that begins like C:\x or \\nas\x, with a single backslash.</summary>
    [GeneratedRegex("""^\s*[\w.]+\s*=\s*"([A-Za-z]:|\\\\[\w.$-]+)\\(?!\\)""")]
    private static partial Regex WindowsPath();

    private void Add(TableSyntaxBase table)
    {
        var path = PathOf(table.Name!);
        if (path == CredentialsRules.Table)
        {
            if (table is not TableArraySyntax)
                _errors.Add($"{At(table.Name!.Span)}: [{path}] must be written [[{path}]].");
            Credentials.Add((At(table.Name!.Span), [.. table.Items.Select(pair =>
                new Setting(
                    PathOf(pair.Key!), ValueOf(pair.Value!, PathOf(pair.Key!)), SettingOrigin.File, At(pair.Span)))]));
            return;
        }

        // TOML's other way to write a list of tables. Each further table replaces the setting by a longer one.
        if (table is TableArraySyntax && path == Configuration.Settings.OidcRoles.Path)
        {
            var earlier = _settings.FindLast(setting => setting.Path == path);
            var items = RawValue.OfList([.. earlier?.Value.Items ?? [], TableOf(table.Items, path)]);
            _settings.RemoveAll(setting => setting.Path == path);
            _settings.Add(new Setting(path, items, SettingOrigin.File, earlier?.Where ?? At(table.Name!.Span)));
            return;
        }

        var sections = Configuration.Settings.Sections;
        if (!sections.Contains(path))
        {
            var meant = NearMiss.Find(path, sections) is { } section ? $"did you mean [{section}]?"
                : path.Contains("credential", StringComparison.Ordinal) ? $"did you mean [[{CredentialsRules.Table}]]?"
                : $"there are [{string.Join("], [", sections)}].";

            // A list of one secret that has lost its key looks like a section with a name in quotes.
            var shown = table.Name!.Key is StringValueSyntax ? "\"…\"" : path;
            _errors.Add($"{At(table.Name.Span)}: [{shown}] is not a section; {meant}");
            return;
        }

        if (table is TableArraySyntax)
            _errors.Add($"{At(table.Name!.Span)}: [[{path}]] must be written [{path}].");
        foreach (var pair in table.Items)
            Add($"{path}.", pair);
    }

    private void Add(string prefix, KeyValueSyntax pair)
    {
        var path = prefix + PathOf(pair.Key!);
        if (pair.Value is not InlineTableSyntax table)
        {
            _settings.Add(new Setting(path, ValueOf(pair.Value!, path), SettingOrigin.File, At(pair.Span)));
            return;
        }

        foreach (var item in table.Items)
            Add($"{path}.", item.KeyValue!);
    }

    private string At(SourceSpan span) =>
        string.Create(CultureInfo.InvariantCulture, $"{_fileName}:{span.Start.Line + 1}");

    private string Expand(StringValueSyntax value, string path)
    {
        var text = value.Value ?? "";
        return Verbatim.Contains(path) && !Variables.IsOne(text) ? text : Variables.Replace(text, name =>
        {
            // A "${" that no name and "}" follow stays as it is.
            if (name is null)
                return "${";
            if (string.IsNullOrWhiteSpace(_variables.GetValueOrDefault(name)))
                _errors.Add($"{At(value.Span)}: the variable {name} is empty. Set it, or write $${{ for a plain ${{.");
            return _variables.GetValueOrDefault(name, "");
        });
    }

    private RawValue ValueOf(ValueSyntax value, string path) => value switch
    {
        StringValueSyntax text when Variables.IsOne(text.Value ?? "") => RawValue.OfVariable(Expand(text, path)),
        StringValueSyntax text => RawValue.OfText(Expand(text, path)),
        IntegerValueSyntax whole => RawValue.OfNumber(whole.Value.ToString(CultureInfo.InvariantCulture)),
        FloatValueSyntax number => RawValue.OfNumber(number.Value.ToString("R", CultureInfo.InvariantCulture)),
        BooleanValueSyntax boolean => RawValue.OfOther(boolean.Value ? "true" : "false"),
        ArraySyntax array => RawValue.OfList([.. array.Items.Select(item => ValueOf(item.Value!, path))]),
        InlineTableSyntax table => TableOf(table.Items.Select(static item => item.KeyValue!), path),
        _ => RawValue.OfOther(value.ToString().Trim()),
    };

    private RawValue TableOf(IEnumerable<KeyValueSyntax> pairs, string path) => RawValue.OfTable(
        pairs.DistinctBy(static pair => PathOf(pair.Key!))
            .ToDictionary(static pair => PathOf(pair.Key!), pair => ValueOf(pair.Value!, path)));

    private static string PathOf(KeySyntax key) =>
        string.Join('.', key.DotKeys.Select(dotted => dotted.Key).Prepend(key.Key).Select(NameOf));

    private static string NameOf(BareKeyOrStringValueSyntax? name) => name switch
    {
        StringValueSyntax quoted => quoted.Value ?? "",
        _ => name!.ToString().Trim(),
    };
}

/// <summary>
/// Reads settings from environment variables: XCRON_HTTP_PORT is http_port, and XCRON_PEER__SELF is [peer] self.
/// </summary>
internal static partial class EnvironmentSettings
{
    public const string Prefix = "XCRON_";

    /// <summary>The variable with the name of the configuration file. It is not a setting.</summary>
    public const string FileVariable = Prefix + "CONF";

    /// <summary>
    /// Returns the settings sorted by name, so that messages always have the same order. The variables that tell the
    /// xcron command how to reach a node are not settings.
    /// </summary>
    public static IReadOnlyList<Setting> Read(IReadOnlyDictionary<string, string> environment) =>
    [
        .. from variable in environment
           where variable.Key.StartsWith(Prefix, StringComparison.Ordinal) && variable.Key != FileVariable
           where variable.Key is not
               (ConnectionSettings.UrlVariable or ConnectionSettings.KeyVariable or ConnectionSettings.CaVariable
               or ConnectionSettings.ProxyVariable or ConnectionSettings.KeyFileVariable)
           let path = variable.Key[Prefix.Length..].ToLowerInvariant().Replace("__", ".")
           where !IsServiceLink(variable.Key, variable.Value, path)
           orderby variable.Key
           select new Setting(
               path, RawValue.Untyped(variable.Value), SettingOrigin.Environment, $"environment {variable.Key}"),
    ];

    /// <summary>
    /// Whether Kubernetes set this variable. If a namespace has a service named xcron or xcron-…, Kubernetes sets such
    /// variables in every container. They must not stop the start. A service named xcron-http even sets
    /// XCRON_HTTP_PORT, to "tcp://…".
    /// </summary>
    private static bool IsServiceLink(string name, string value, string path)
    {
        // XCRON_X_PORT may also be a misspelled setting, but only a service's variable contains a URL.
        var isAddress = value.Contains("://", StringComparison.Ordinal);
        return ServiceLink().IsMatch(name)
            ? Settings.Find(path) is null || isAddress
            : name.EndsWith("_PORT", StringComparison.Ordinal) && isAddress;
    }

    [GeneratedRegex(@"_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$")]
    private static partial Regex ServiceLink();
}
