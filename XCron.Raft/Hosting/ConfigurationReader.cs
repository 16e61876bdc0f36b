using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace XCron.Raft.Hosting;

/// <summary>
/// Reads <see cref="ClusterOptions"/>. The usual binder would ignore a misspelt Peers, and each node would then form a
/// cluster of its own.
/// </summary>
internal sealed class ConfigurationReader(IConfigurationSection section)
{
    private readonly List<string> _known = [];

    public ClusterOptions Read()
    {
        var defaults = new RaftOptions();
        var election = Milliseconds("ElectionTimeoutMs") ?? defaults.ElectionTimeout;
        var options = new ClusterOptions
        {
            Directory = Text(nameof(ClusterOptions.Directory)),
            Address = Text(nameof(ClusterOptions.Address)),
            Peers = List(nameof(ClusterOptions.Peers)),
            Join = List(nameof(ClusterOptions.Join)),
            SharedSecret = Text(nameof(ClusterOptions.SharedSecret)),
            Raft = new RaftOptions
            {
                ElectionTimeout = election,
                HeartbeatInterval = Milliseconds("HeartbeatIntervalMs") ?? defaults.HeartbeatInterval,
                RequestTimeout = Milliseconds("RequestTimeoutMs") ?? 3 * election,
                DigestInterval = Milliseconds("DigestIntervalMs") ?? defaults.DigestInterval,
                SnapshotLogBytes = Number("SnapshotLogBytes", long.MaxValue) ?? defaults.SnapshotLogBytes,
            },
            Terms = new ClusterTerms
            {
                Directory = $"{section.Path}:Directory",
                Address = $"{section.Path}:Address",
                Peers = $"{section.Path}:Peers",
                Join = $"{section.Path}:Join",
            },
        };
        if (section.GetChildren().FirstOrDefault(IsUnknown) is { } unknown)
            throw new ArgumentException($"{unknown.Path} is unknown; the keys are {string.Join(", ", _known)}.");

        options.ThrowIfInvalid();
        return options;

        bool IsUnknown(IConfigurationSection child) => !_known.Contains(child.Key, StringComparer.OrdinalIgnoreCase);
    }

    private string Text(string key) => Take(key) is var value && value.GetChildren().Any()
        ? throw new ArgumentException($"{value.Path} is a list or a section; must be one value.")
        : value.Value ?? "";

    /// <summary>A text replaces an array, so that the command line or the environment can override a file.</summary>
    private string[] List(string key) => Take(key) is var list && list.Value is { } text
        ? text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        : [.. list.GetChildren().Select(static item => item.Value ?? "")];

    private TimeSpan? Milliseconds(string key) =>
        Number(key, int.MaxValue / 3) is { } number ? TimeSpan.FromMilliseconds(number) : null;

    private long? Number(string key, long max) => Text(key) switch
    {
        "" => null,
        var text when long.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 && number <= max
            => number,
        var text => throw new ArgumentException($"{section.Path}:{key} is \"{text}\"; must be from 1 to {max}."),
    };

    private IConfigurationSection Take(string key)
    {
        _known.Add(key);
        return section.GetSection(key);
    }
}
