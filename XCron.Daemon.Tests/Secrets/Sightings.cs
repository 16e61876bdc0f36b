using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Tests.Secrets;

/// <summary>Keeps all that a node in this process shows, by the names of the places in security.md.</summary>
internal sealed class Sightings : ILoggerProvider
{
    public const string Log = "log";
    public const string AuditLog = "audit log";
    public const string Metrics = "metrics";
    public const string Traces = "traces";
    public const string Status = "status";
    public const string Alerts = "alerts";
    public const string History = "history";
    public const string Journal = "journal";
    public const string Api = "API";
    public const string ApiForWriters = "API for writers";

    private readonly ConcurrentDictionary<(string Place, string Text), bool> _seen = new();
    private readonly MeterListener _meters = new();
    private readonly ActivityListener _spans;

    /// <summary>Create this before the node.</summary>
    public Sightings()
    {
        // The instruments that exist already belong to other tests.
        _meters.Start();
        _meters.InstrumentPublished = static (instrument, listener) =>
        {
            // These measure the servers and clients of the test, and a node does not export them.
            if (instrument.Meter.Name.StartsWith("XCron", StringComparison.OrdinalIgnoreCase))
                listener.EnableMeasurementEvents(instrument);
        };
        _meters.SetMeasurementEventCallback<int>(Measure);
        _meters.SetMeasurementEventCallback<long>(Measure);
        _meters.SetMeasurementEventCallback<double>(Measure);
        _spans = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == TelemetryExport.SourceName,
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span =>
                Add(Traces, $"{span.DisplayName} {span.StatusDescription} {string.Join(' ', span.TagObjects)}"),
        };
        ActivitySource.AddActivityListener(_spans);
    }

    public void Add(string place, string text) => _seen[(place, text)] = true;

    public void ReadMetrics() => _meters.RecordObservableInstruments();

    public bool Has(string place, string part) => Find(part).ContainsKey(place);

    /// <summary>The places that show this text, each with an example.</summary>
    public Dictionary<string, string> Find(string part) => _seen.Keys
        .Where(seen => seen.Text.Contains(part, StringComparison.OrdinalIgnoreCase))
        .GroupBy(static seen => seen.Place, static seen => seen.Text)
        .ToDictionary(static place => place.Key, static place => place.MinBy(static text => text.Length)!);

    public ILogger CreateLogger(string categoryName) =>
        new Lines(this, categoryName == DaemonTrace.AuditCategory ? AuditLog : Log);

    public void Dispose()
    {
        _meters.Dispose();
        _spans.Dispose();
    }

    private void Measure<T>(Instrument instrument, T value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? _)
        => Add(Metrics, $"{instrument.Name} {string.Join(' ', tags.ToArray())}");

    private sealed class Lines(Sightings sightings, string place) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            // The JSON format also has the values that the text leaves out.
            var values = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
            sightings.Add(place, $"{formatter(state, exception)} {exception} {string.Join(' ', values)}");
        }
    }
}
