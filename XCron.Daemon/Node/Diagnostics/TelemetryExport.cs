using System.Diagnostics.Tracing;
using System.Globalization;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// Exports telemetry: the metrics as Prometheus text, which <see cref="MonitorEndpoints"/> serves, and traces, metrics
/// and logs by OTLP if OpenTelemetry's environment variables name an endpoint.
/// </summary>
internal static class TelemetryExport
{
    /// <summary>The name of the source of all spans.</summary>
    public const string SourceName = "XCron";

    /// <summary>The metrics of the .NET runtime: processor time, memory, garbage collections, thread pool.</summary>
    private const string RuntimeMeter = "System.Runtime";

    /// <summary>The metrics of the Raft library: its status, flushes, batches, refused and dropped messages.</summary>
    private const string RaftMeter = "XCron.Raft";

    /// <summary>How many different names the metrics of single tasks can have while the process runs.</summary>
    private const int MaxTaskNames = 20_000;

    /// <summary>The same for other labels whose values are not known in advance, such as the names of queues.</summary>
    private const int MaxOpenLabels = 2000;

    private const int MaxFixedLabels = 32;

    /// <param name="builder">The host of the process. Its configuration gets only OpenTelemetry's environment
    /// variables.</param>
    /// <param name="env">The label of the installation.</param>
    /// <param name="node">The address of this node, which distinguishes it from others.</param>
    public static void Add(IHostApplicationBuilder builder, string env, string node)
    {
        var variables = new TelemetryVariables(Environment.GetEnvironmentVariables());
        builder.Services.AddSingleton(variables);
        builder.Configuration.AddInMemoryCollection(variables.ForLibrary!);
        var telemetry = builder.Services.AddOpenTelemetry()
            .ConfigureResource(resource => resource
                .Clear()
                .AddService("xcron", serviceVersion: DaemonVersion.Number, serviceInstanceId: node)
                .AddAttributes([new("deployment.environment.name", env)])
                .AddEnvironmentVariableDetector())
            .WithMetrics(metrics => metrics
                .AddMeter(DaemonMetrics.MeterName, RaftMeter, RuntimeMeter)
                .AddView(static metric => new MetricStreamConfiguration { CardinalityLimit = MaxSeriesOf(metric.Name) })
                .AddPrometheusExporter(exporter => exporter.ScopeInfoEnabled = false));
        if (variables.Endpoints.Length == 0)
            return;

        builder.Services.AddSingleton<ExportFailures>();
        if (ExporterOf("TRACES", variables) is { } spanExporter)
            telemetry.WithTracing(traces => traces.AddSource(SourceName).AddOtlpExporter("traces", spanExporter));
        if (ExporterOf("METRICS", variables) is { } metricExporter)
            telemetry.WithMetrics(metrics => metrics.AddOtlpExporter("metrics", metricExporter));
        if (ExporterOf("LOGS", variables) is { } logExporter)
        {
            telemetry.WithLogging(
                logs => logs.AddOtlpExporter("logs", logExporter), static logs => logs.IncludeFormattedMessage = true);
        }
    }

    /// <summary>Starts to collect. Call this before other parts start, because earlier measurements are lost.</summary>
    public static void Start(IServiceProvider services)
    {
        var logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(DaemonTrace.Category);
        foreach (var sentence in services.GetRequiredService<TelemetryVariables>().Ignored)
            logger.VariableIgnored(sentence);

        // Asking for these services creates them, and that starts them.
        services.GetService<ExportFailures>();
        services.GetRequiredService<MeterProvider>();
    }

    /// <summary>
    /// The library reserves memory for the series of each metric at the start, and never forgets one. Its default of
    /// 2,000 for every metric takes 13 MB.
    /// </summary>
    private static int MaxSeriesOf(string metric) => metric switch
    {
        "xcron.task.last_success_timestamp" or "xcron.task.outstanding" => MaxTaskNames,
        "xcron.run.waiting" or "xcron.run.running" or "xcron.queue.oldest_wait" => MaxOpenLabels,
        "xcron.requests" or "xcron.raft.lag" or "dotnet.exceptions" => MaxOpenLabels,
        _ => MaxFixedLabels,
    };

    /// <summary>
    /// Returns the settings of one signal's exporter, or null if the signal is not exported. The library can read the
    /// variables of single signals, such as OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, only if it exports all three. So they
    /// are read here.
    /// </summary>
    private static Action<OtlpExporterOptions>? ExporterOf(string signal, TelemetryVariables variables)
    {
        if (!variables.IsExported(signal))
            return null;

        return exporter =>
        {
            if (Uri.TryCreate(Own("ENDPOINT"), UriKind.Absolute, out var endpoint))
                exporter.Endpoint = endpoint;
            if (Own("PROTOCOL") is { } protocol)
                exporter.Protocol = protocol == "grpc" ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
            if (Enum.TryParse<OtlpExportCompression>(Own("COMPRESSION"), ignoreCase: true, out var compression))
                exporter.Compression = compression;
            if (int.TryParse(Own("TIMEOUT"), CultureInfo.InvariantCulture, out var timeoutMs))
                exporter.TimeoutMilliseconds = timeoutMs;
            exporter.HttpClientFactory = () =>
                CollectorClient.Open(variables, signal, TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds));
        };

        // The value of the variable that is only for this signal, or null.
        string? Own(string setting) => variables.Own(signal, setting);
    }
}

/// <summary>Logs why the export fails. OpenTelemetry reports this only to event listeners.</summary>
internal sealed class ExportFailures(ILoggerFactory loggers) : EventListener
{
    private readonly ILogger _logger = loggers.CreateLogger(DaemonTrace.Category);
    private readonly LogThrottle _warnings = new(TimeProvider.System);

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol")
            EnableEvents(eventSource, EventLevel.Warning);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (_warnings.MaySay(eventData.EventName ?? "") && eventData.Message is { } message)
            _logger.ExportFailed(
                string.Format(CultureInfo.InvariantCulture, message, [.. eventData.Payload ?? []]));
    }
}
