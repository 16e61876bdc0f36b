namespace XCron.Daemon.Hosting.Configuration;

/// <summary>One setting, for the file, the environment and the command line.</summary>
internal abstract class ConfigurationKey(string path, string doc)
{
    /// <summary>The key with its section, such as "http_port" or "peer.self".</summary>
    public string Path { get; } = path;

    /// <summary>Full sentences about its purpose, its unit and its default.</summary>
    public string Doc { get; } = doc;

    /// <summary>Its section in the file; empty for keys at the top.</summary>
    public string Section => Path.Contains('.') ? Path[..Path.LastIndexOf('.')] : "";

    public string Name => Path[(Path.LastIndexOf('.') + 1)..];

    /// <summary>Its name in messages, such as "http_port" or "[peer] self".</summary>
    public string Label => Section.Length == 0 ? Name : $"[{Section}] {Name}";

    public string Option => $"--{Path}";

    public string Variable => EnvironmentSettings.Prefix + Path.Replace(".", "__").ToUpperInvariant();

    /// <summary>Whether messages must not contain the value.</summary>
    public bool IsSecret { get; init; }

    /// <summary>
    /// Whether a running node takes a new value from the file. <see cref="Hosting.Scheduler.Reload"/> must then give
    /// the value to the part that uses it.
    /// </summary>
    public bool IsReloadable { get; init; }

    /// <summary>What a value must be. This text follows "must be ".</summary>
    public abstract string Expectation { get; }

    public abstract object DefaultValue { get; }

    public abstract string DefaultToml { get; }

    public abstract Reading<object> Read(RawValue raw);
}

/// <summary>A setting with a typed value.</summary>
internal sealed class TypedKey<T>(string path, T defaultValue, ValueKind<T> kind, string doc)
    : ConfigurationKey(path, doc)
    where T : notnull
{
    public T Default { get; } = defaultValue;

    public override string Expectation => kind.Expectation;

    public override object DefaultValue => Default;

    public override string DefaultToml => kind.Write(Default);

    public override Reading<object> Read(RawValue raw)
    {
        var reading = kind.Read(raw);
        return new Reading<object>(reading.Value, reading.Requirement);
    }
}
