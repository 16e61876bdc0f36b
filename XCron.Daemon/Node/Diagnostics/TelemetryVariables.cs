using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// OpenTelemetry's environment variables. A wrong one is ignored with a warning, as their specification asks. The
/// library would ignore some in silence, and end the process for others.
/// </summary>
internal sealed partial class TelemetryVariables
{
    private const string Prefix = "OTEL_";
    private const string Exporter = "OTEL_EXPORTER_OTLP_";

    /// <summary>How many spans or log records can wait for their export: eight times the default.</summary>
    private const string MaxWaiting = "16384";

    /// <summary>The ends of names, and what their values must be. The first match counts.</summary>
    private static readonly Rule[] Rules =
    [
        new("_ENDPOINT", "an http or https URL", static value =>
            Uri.TryCreate(value, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"),
        new("_HEADERS", "NAME=VALUE pairs, separated by commas, with printable ASCII values", static value =>
            ReadPairs(value)?.All(static pair => Header().IsMatch($"{pair.Key}: {pair.Value}")) == true),
        new("RESOURCE_ATTRIBUTES", "NAME=VALUE pairs, separated by commas", static text => ReadPairs(text) is not null),
        OneOf("_PROTOCOL", "grpc", "http/protobuf"),
        OneOf("_COMPRESSION", "gzip", "none"),
        OneOf("_EXPORTER", "otlp", "none"),
        OneOf("_DISABLED", "true", "false"),
        OneOf("_TEMPORALITY_PREFERENCE", "cumulative", "delta", "lowmemory"),
        OneOf(
            "_SAMPLER", "always_on", "always_off", "traceidratio", "parentbased_always_on", "parentbased_always_off",
            "parentbased_traceidratio"),
        new("_SAMPLER_ARG", "a number from 0 to 1", static value =>
            double.TryParse(value, CultureInfo.InvariantCulture, out var share) && share is >= 0 and <= 1),
        Number("_TIMEOUT", 1, int.MaxValue),
        Number("_DELAY", 1, int.MaxValue),
        Number("_INTERVAL", 1, int.MaxValue),
        Number("_SIZE", 1, 1 << 24),
        Number("_LIMIT", 0, int.MaxValue),
        new("_CERTIFICATE", "a PEM file", IsPemFile),
        new("_CLIENT_KEY", "a PEM file", IsPemFile),
    ];

    private readonly Dictionary<string, string> _values = [];
    private readonly List<string> _ignored = [];

    public TelemetryVariables(IDictionary environment)
    {
        foreach (DictionaryEntry variable in environment)
            Take((string)variable.Key, $"{variable.Value}".Trim());

        // If the library saw this variable, it would also turn off the metrics for Prometheus.
        if (_values.Remove("OTEL_SDK_DISABLED", out var isOff) && isOff == "true")
            _values.Clear();

        // A parent-based sampler would follow the parent, and keep every run: RunTrace gives spans their fixed ids
        // through a made-up parent that is marked as sampled. So use the sampler that it would apply to a root.
        if (_values.TryGetValue("OTEL_TRACES_SAMPLER", out var sampler))
            _values["OTEL_TRACES_SAMPLER"] = sampler.Replace("parentbased_", "", StringComparison.Ordinal);

        // BSP is the batch processor for spans, and BLRP is that for log records.
        FitBatch("OTEL_BSP");
        FitBatch("OTEL_BLRP");
    }

    /// <summary>A sentence for each wrong variable. It does not quote the value, which can be secret.</summary>
    public IReadOnlyList<string> Ignored => _ignored;

    /// <summary>Without the headers. The library unescapes them before it splits them, and fails at "%2C".</summary>
    public IEnumerable<KeyValuePair<string, string>> ForLibrary =>
        _values.Where(static variable => !variable.Key.EndsWith("_HEADERS", StringComparison.Ordinal));

    public string[] Endpoints =>
        [.. _values.Where(static one => IsEndpoint(one.Key, one.Value)).Select(static one => one.Value)];

    /// <summary>Whether this is OTEL_EXPORTER_OTLP_ENDPOINT, or the variant for only traces, metrics or logs.</summary>
    public static bool IsEndpoint(string name, string? value) =>
        name.StartsWith(Exporter, StringComparison.Ordinal)
        && name.EndsWith("ENDPOINT", StringComparison.Ordinal) && !string.IsNullOrWhiteSpace(value);

    /// <param name="signal">TRACES, METRICS or LOGS.</param>
    public bool IsExported(string signal) => _values.GetValueOrDefault($"OTEL_{signal}_EXPORTER") != "none"
        && (Own(signal, "ENDPOINT") is not null || _values.ContainsKey($"{Exporter}ENDPOINT"));

    /// <summary>A setting of the exporter that is only for this signal, or null.</summary>
    public string? Own(string signal, string setting) => _values.GetValueOrDefault($"{Exporter}{signal}_{setting}");

    /// <summary>The setting for this signal, or else that for all, or null.</summary>
    public string? Of(string signal, string setting) =>
        Own(signal, setting) ?? _values.GetValueOrDefault(Exporter + setting);

    public KeyValuePair<string, string>[] HeadersOf(string signal) => ReadPairs(Of(signal, "HEADERS") ?? "")!;

    /// <summary>Null if a part is no pair.</summary>
    private static KeyValuePair<string, string>[]? ReadPairs(string text)
    {
        var pairs = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(static pair => pair.Split('=', 2, StringSplitOptions.TrimEntries)).ToArray();
        return pairs.All(static pair => pair is [not "", _])
            ? [.. pairs.Select(static pair => KeyValuePair.Create(pair[0], Uri.UnescapeDataString(pair[1])))]
            : null;
    }

    private static bool IsPemFile(string path)
    {
        try
        {
            return File.ReadLines(path).Any(static line => line.StartsWith("-----BEGIN ", StringComparison.Ordinal));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static Rule OneOf(string end, params string[] words) =>
        new(end, $"one of {string.Join(", ", words)}", words.Contains, IsWord: true);

    private static Rule Number(string end, int min, int max) => new(
        end,
        string.Create(CultureInfo.InvariantCulture, $"a whole number from {min} to {max}"),
        value => int.TryParse(value, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max);

    [GeneratedRegex(@"\A[-\w!#$%&'*+.^`|~]+: [\t -~]*\z", RegexOptions.ECMAScript)]
    private static partial Regex Header();

    private void Take(string name, string value)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || value.Length == 0)
            return;

        // Only the standard variables are checked. Others, such as OTEL_DOTNET_AUTO_..., are kept as they are.
        var rule = StandardName().IsMatch(name)
            ? Array.Find(Rules, rule => name.EndsWith(rule.End, StringComparison.Ordinal))
            : null;
        value = rule is { IsWord: true } ? value.ToLowerInvariant() : value;
        if (rule is null || rule.IsRight(value))
            _values[name] = value;
        else
            _ignored.Add($"{name} is ignored; it must be {rule.Expectation}");
    }

    [GeneratedRegex("^OTEL_(EXPORTER_OTLP|SDK|RESOURCE|TRACES|METRICS?|LOGS|BSP|BLRP)_|_LIMIT$")]
    private static partial Regex StandardName();

    /// <summary>
    /// Gives the queue the size <see cref="MaxWaiting"/> if none is set, and lowers the batch size to at most that of
    /// the queue. The library refuses a larger batch, even if that is its own default.
    /// </summary>
    private void FitBatch(string processor)
    {
        const string DefaultBatch = "512";
        var queue = $"{processor}_MAX_QUEUE_SIZE";
        var batch = $"{processor}_MAX_EXPORT_BATCH_SIZE";
        _values.TryAdd(queue, MaxWaiting);
        if (int.Parse(_values.GetValueOrDefault(batch, DefaultBatch), CultureInfo.InvariantCulture)
            <= int.Parse(_values[queue], CultureInfo.InvariantCulture))
            return;
        if (_values.ContainsKey(batch))
            _ignored.Add($"{batch} is ignored; it must be at most {queue} ({_values[queue]})");
        _values[batch] = _values[queue];
    }

    private sealed record Rule(string End, string Expectation, Func<string, bool> IsRight, bool IsWord = false);
}
