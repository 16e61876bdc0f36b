using System.Collections;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// The values of all keys, and where each was written. Keys that were not written have their defaults.
/// </summary>
internal sealed class ConfigurationValues
{
    private readonly Dictionary<ConfigurationKey, Written> _written = [];
    private readonly List<string> _errors = [];

    public IReadOnlyList<string> Errors => _errors;

    /// <summary>If false, errors treat every value as a secret, which may have been put under the wrong key.</summary>
    public bool QuotesValues { get; init; } = true;

    /// <summary>
    /// Applies a setting. Call this in the order of precedence, because later settings override earlier ones. A wrong
    /// setting adds an error and changes nothing.
    /// </summary>
    public void Take(Setting setting)
    {
        // In a table under a secret key, such as api_keys = { KEY = "admin" }, the names can be the secrets.
        if (Settings.All.FirstOrDefault(one => one.IsSecret && setting.IsWithin(one)) is { } outer)
        {
            _errors.Add($"{setting.Where}: {outer.Label} must be {outer.Expectation}.");
            return;
        }

        if (Settings.Find(setting.Path) is not { } key)
        {
            var hint = _errors.Count < ConfigurationOutcome.Refused.MaxShown ? HintForUnknown(setting) : ".";
            _errors.Add($"{setting.Where}: {setting.Label} is not a setting{hint}");
            return;
        }

        // A reading has a requirement only if the value does not meet it.
        var reading = key.Read(setting.Value);
        var isEmpty = reading.Requirement is null && IsEmpty(reading.Value);
        if (!isEmpty && ProtectionRules.Protects(key) && ValueMistakes.HasBlank(setting.Value))
            _errors.Add($"{setting.Where}: {key.Label} {ValueMistakes.HasNoValue}. Remove it, or give it a value.");
        else if (reading.Requirement is null)
            Replace(key, setting, reading.Value);
        else if (ValueMistakes.CauseOf(key, setting) is { } cause)
            _errors.Add($"{setting.Where}: {key.Label} {cause}.");
        else if (key.IsSecret || !QuotesValues || ValueMistakes.LooksSecret($"{setting.Value}"))
            _errors.Add($"{setting.Where}: {key.Label} must be {key.Expectation}.");
        else
            _errors.Add($"{setting.Where}: {key.Label} is {setting.Value}; {reading.Requirement}.");
    }

    public T Get<T>(TypedKey<T> key)
        where T : notnull =>
        _written.TryGetValue(key, out var written) ? (T)written.Value : key.Default;

    /// <summary>Sets a value without checking it. A simulation needs timeouts outside the usual ranges.</summary>
    public ConfigurationValues With<T>(TypedKey<T> key, T value)
        where T : notnull
    {
        _written[key] = new(value, $"{value}", "code", Overrides: false);
        return this;
    }

    /// <summary>Returns where the key was written, or null if it has its default.</summary>
    public string? WhereWritten(ConfigurationKey key) =>
        _written.TryGetValue(key, out var written) ? written.Where : null;

    /// <summary>Returns where the first of these keys was written that was written at all.</summary>
    public string WhereFirst(params ReadOnlySpan<ConfigurationKey> keys)
    {
        foreach (var key in keys)
        {
            if (_written.TryGetValue(key, out var written))
                return written.Where;
        }

        return "defaults";
    }

    /// <summary>Whether the key is written, as a list that is not empty.</summary>
    public bool HasItems(ConfigurationKey key) => _written.GetValueOrDefault(key)?.Value is ICollection { Count: > 0 };

    /// <summary>Whether the key has a value that does not count, because a stronger source has the key too.</summary>
    public bool IsOverridden(ConfigurationKey key) => _written.GetValueOrDefault(key) is { Overrides: true };

    /// <summary>If an empty variable or option has replaced a value, returns where that value was written.</summary>
    public string? WhereEmptied(ConfigurationKey key) => _written.GetValueOrDefault(key)?.WhereEmptied;

    /// <summary>The mistake that a valid value from the environment probably has, such as its quotes.</summary>
    public Slip SlipOf(ConfigurationKey key) => _written.GetValueOrDefault(key)?.Slip ?? Slip.None;

    /// <summary>
    /// Compares the values as they were written. A parsed secret hides its content when it is printed, so two different
    /// ones could look the same.
    /// </summary>
    public bool Differs(ConfigurationKey key, ConfigurationValues other) => TextOf(key) != other.TextOf(key);

    public ConfigurationValues WithReloadableOf(ConfigurationValues newer)
    {
        var merged = new ConfigurationValues();
        foreach (var key in Settings.All)
        {
            if ((key.IsReloadable ? newer : this)._written.TryGetValue(key, out var written))
                merged._written[key] = written;
        }

        return merged;
    }

    private static string HintForUnknown(Setting setting)
    {
        if (setting.Path.StartsWith(CredentialsRules.Table, StringComparison.Ordinal))
            return $"; credentials stand only in the file, each under [[{CredentialsRules.Table}]].";
        if (NearMiss.Find(setting.Path) is { } near)
            return $"; did you mean {setting.Spell(near)}?";

        var lastWord = setting.Path.Split('.', '_', '-')[^1];
        var related = Settings.All.Where(key => key.Name.Split('_').Contains(lastWord)).Select(setting.Spell).ToList();
        return related.Count == 0
            ? "; xcron help settings lists them all."
            : $"; similar ones are {string.Join(", ", related)}. xcron help settings lists them all.";
    }

    private static bool IsEmpty(object value) => value is "" or ICollection { Count: 0 };

    private void Replace(ConfigurationKey key, Setting setting, object value)
    {
        string? whereEmptied = null;
        if (setting.Origin != SettingOrigin.File && IsEmpty(value))
        {
            var former = _written.GetValueOrDefault(key);
            whereEmptied = IsEmpty(former?.Value ?? key.DefaultValue) ? former?.WhereEmptied : WhereFirst(key);
        }

        // An earlier setting that has only repeated the default does not count as overridden.
        var overrides = !IsDefault(key);
        var slip = ValueMistakes.SlipOf(setting, overrides && whereEmptied is not null);
        _written[key] = new(value, $"{setting.Value}", setting.Where, overrides, slip, whereEmptied);
    }

    private bool IsDefault(ConfigurationKey key) => TextOf(key) == key.DefaultToml;

    private string TextOf(ConfigurationKey key) => _written.GetValueOrDefault(key)?.Text ?? key.DefaultToml;

    private sealed record Written(
        object Value, string Text, string Where, bool Overrides, Slip Slip = Slip.None, string? WhereEmptied = null);
}
