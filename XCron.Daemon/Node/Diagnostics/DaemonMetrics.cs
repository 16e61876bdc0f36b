using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// The daemon's metrics. Other parts report events by calling methods. Current values, such as queue lengths, are read
/// through delegates; register each at most once. Tag values must come from small fixed sets. Thread-safe. The
/// delegates are called on the exporter's thread and must not throw.
/// </summary>
internal sealed class DaemonMetrics : IDisposable
{
    public const string MeterName = "XCron";

    // Runs normally start within milliseconds, and within seconds after their shard got a new owner.
    private static readonly double[] LatenessSeconds =
    [
        0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.015, 0.02, 0.03, 0.05, 0.075, 0.1, 0.2, 0.3, 0.5, 0.75, 1, 2, 3, 5,
        10, 30, 60,
    ];

    private static readonly double[] CallbackSeconds =
    [
        0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800,
    ];

    private readonly Meter _meter = new(MeterName, DaemonVersion.Number);
    private readonly Histogram<double> _callback;
    private readonly Histogram<double> _lateness;
    private readonly RequestCounter _requests = new();

    // Replaced as a whole under the lock. The exporter takes it under the lock, and reads the depths outside it.
    private ImmutableArray<(string Name, Func<long> Depth)> _queues = [];
    private readonly Lock _queuesLock = new();

    public DaemonMetrics()
    {
        _callback = Histogram(
            "xcron.callback.duration", "How long attempts to send callbacks took, by outcome.", CallbackSeconds);
        _lateness = Histogram(
            "xcron.run.lateness", "How long after its due time the first attempt of a run was sent.", LatenessSeconds);
        _meter.CreateObservableCounter(
            "xcron.requests", _requests.Observe, "{request}", "API requests that were answered, by path and code.");
        _meter.CreateObservableGauge("xcron.queue.depth", MeasureQueues, "{item}", "Length of the internal queues.");
    }

    /// <param name="outcome">A constant, such as "ok", "failed", "timeout", "refused".</param>
    /// <param name="seconds">The duration, including the time to connect.</param>
    public void CallbackFinished(string outcome, double seconds) =>
        _callback.Record(seconds, new KeyValuePair<string, object?>("outcome", outcome));

    /// <param name="seconds">The time from the due time to the start of the first attempt.</param>
    public void Lateness(double seconds) => _lateness.Record(seconds);

    /// <param name="path">The path of the endpoint. This must be a constant, never a path from the client.</param>
    /// <param name="code">The HTTP status.</param>
    public void RequestFinished(string path, int code) => _requests.Count(path, code);

    public void ObserveQueue(string queue, Func<long> depth)
    {
        lock (_queuesLock)
            _queues = _queues.Add((queue, depth));
    }

    /// <param name="byState">The number of tasks in each state.</param>
    public void ObserveTasks(Func<IEnumerable<(string State, long Count)>> byState) =>
        ObserveByTag("xcron.tasks", "{task}", "Tasks, by state.", "state", byState);

    /// <param name="byStatus">Finished runs since the cluster was formed. Every node returns the same numbers.</param>
    public void ObserveRuns(Func<IEnumerable<(string Status, long Count)>> byStatus) =>
        ObserveTotal("xcron.runs", "{run}", "Finished runs, by status.", "status", byStatus);

    /// <param name="secondsLeft">For each file of certificates, the name of its setting and the time until a
    /// certificate in it expires. The time is negative afterwards.</param>
    /// <param name="lifetimes">For the same files, how long that certificate is valid in all.</param>
    public void ObserveCertificates(
        Func<IEnumerable<(string File, double Seconds)>> secondsLeft,
        Func<IEnumerable<(string File, double Seconds)>> lifetimes)
    {
        _meter.CreateObservableGauge(
            "xcron.certificate.expiry", () => secondsLeft().Select(ByFile), "s",
            "Time until a certificate in this file expires.");
        _meter.CreateObservableGauge(
            "xcron.certificate.lifetime", () => lifetimes().Select(ByFile), "s",
            "For how long that certificate is valid in all.");

        static Measurement<double> ByFile((string File, double Seconds) each) =>
            new(each.Seconds, new KeyValuePair<string, object?>("file", each.File));
    }

    /// <summary>Adds the machine's figures. Unknown figures are left out.</summary>
    public void ObserveMachine(Func<MachineFigures> figures)
    {
        Observe("xcron.machine.cpu.utilization", "1", "Busy share of all cores.", () => figures().CpuShare);
        Observe("xcron.machine.memory.total", "By", "Memory.", () => figures().MemoryTotalBytes);
        Observe(
            "xcron.machine.memory.available", "By", "Available memory.",
            () => figures().MemoryAvailableBytes);
        Observe("xcron.machine.disk.total", "By", "Size of the disk with raft_dir.", () => figures().DiskTotalBytes);
        Observe("xcron.machine.disk.free", "By", "Free space on that disk.", () => figures().DiskFreeBytes);
        Observe("xcron.machine.load", "{thread}", "Load average over one minute.", () => figures().Load1M);
        Observe("xcron.process.memory.resident", "By", "Memory of this process.", () => figures().ProcessResidentBytes);
    }

    /// <summary>Adds a gauge with one value.</summary>
    public void ObserveGauge(string name, string unit, string description, Func<long> value) =>
        _meter.CreateObservableGauge(name, value, unit, description);

    /// <summary>Adds a gauge with one value. Null values are left out.</summary>
    public void ObserveGauge(string name, string unit, string description, Func<double?> value) =>
        Observe(name, unit, description, value);

    /// <summary>Adds a gauge with one value for each of a few fixed names.</summary>
    public void ObserveByTag(
        string name,
        string unit,
        string description,
        string tag,
        Func<IEnumerable<(string Value, long Count)>> counts) =>
        _meter.CreateObservableGauge(
            name, () => counts().Select(each => Tagged(each.Count, tag, each.Value)), unit, description);

    /// <summary>Adds a counter, whose value never decreases while the process runs. Null values are left out.</summary>
    public void ObserveTotal(string name, string unit, string description, Func<long?> value) =>
        _meter.CreateObservableCounter(name, () => MeasurementsOf(value()), unit, description);

    /// <summary>Adds a counter with one value for each of a few fixed names.</summary>
    public void ObserveTotal(
        string name,
        string unit,
        string description,
        string tag,
        Func<IEnumerable<(string Value, long Count)>> counts) =>
        _meter.CreateObservableCounter(
            name, () => counts().Select(each => Tagged(each.Count, tag, each.Value)), unit, description);

    public void Dispose() => _meter.Dispose();

    private Histogram<double> Histogram(string name, string description, double[] boundaries) =>
        _meter.CreateHistogram(
            name, "s", description, tags: null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = boundaries });

    private void Observe(string name, string unit, string description, Func<double?> value) =>
        _meter.CreateObservableGauge(name, () => MeasurementsOf(value()), unit, description);

    private IEnumerable<Measurement<long>> MeasureQueues()
    {
        ImmutableArray<(string Name, Func<long> Depth)> queues;
        lock (_queuesLock)
            queues = _queues;
        return queues.Select(queue => Tagged(queue.Depth(), "queue", queue.Name));
    }

    private static IEnumerable<Measurement<T>> MeasurementsOf<T>(T? value)
        where T : struct => value is { } known ? [new Measurement<T>(known)] : [];

    private static Measurement<long> Tagged(long value, string tag, string tagValue) =>
        new(value, new KeyValuePair<string, object?>(tag, tagValue));
}
