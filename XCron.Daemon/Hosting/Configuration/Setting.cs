using System.Text.RegularExpressions;
using XCron.Daemon.Cli;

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
