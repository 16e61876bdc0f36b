using System.Globalization;

namespace bench.Harness;

/// <summary>Measures the resources of a running daemon from outside.</summary>
internal sealed class ServerFigures(ServerProcess server)
{
    private const double BytesPerMegabyte = 1e6;

    private static readonly TimeSpan ScrapeAge = TimeSpan.FromMilliseconds(500);

    public double ResidentMegabytes() => new ProcessFigures(server.ProcessId).ResidentMegabytes();

    /// <inheritdoc cref="ProcessFigures.ProcessorSeconds"/>
    public double ProcessorSeconds() => new ProcessFigures(server.ProcessId).ProcessorSeconds();

    /// <summary>Returns the size of the log from the daemon's metrics.</summary>
    public Task<double> LogBytesAsync(HttpClient client) => MetricAsync(client, "xcron_raft_log_size_bytes");

    /// <summary>Returns all that the daemon has allocated since its start.</summary>
    public Task<double> AllocatedBytesAsync(HttpClient client) => MetricAsync(client, "dotnet_gc_heap_total_allocated");

    /// <summary>Returns what the daemon counts against the memory limit of its tasks.</summary>
    public Task<double> TaskBytesAsync(HttpClient client) => MetricAsync(client, "xcron_task_memory_used_bytes");

    /// <summary>Returns for how long the garbage collector has stopped the daemon since its start.</summary>
    public Task<double> PausedSecondsAsync(HttpClient client) => MetricAsync(client, "dotnet_gc_pause_time_seconds");

    /// <summary>Returns how many flushes of the log have taken longer than 5 ms.</summary>
    public async Task<double> SlowFlushesAsync(HttpClient client)
    {
        const string Flushes = "xcron_raft_fsync_duration_seconds";
        var metrics = await ReadMetricsAsync(client);
        return ValueOf(metrics, $"{Flushes}_count") - ValueOf(metrics, $"{Flushes}_bucket{{le=\"0.005\"}}");
    }

    public bool IsSnapshotBeingWritten() => Directory.EnumerateFiles(server.DataFolder, "snapshot-*.tmp").Any();

    /// <summary>Returns the size of the newest snapshot.</summary>
    public double SnapshotMegabytes() => new DirectoryInfo(server.DataFolder).EnumerateFiles("snapshot-*")
        .OrderBy(file => file.LastWriteTimeUtc).Last().Length / BytesPerMegabyte;

    private static double ValueOf(string[] metrics, string metric) => double.Parse(
        metrics.First(line => line.StartsWith(metric, StringComparison.Ordinal)).Split(' ')[1],
        CultureInfo.InvariantCulture);

    private async Task<double> MetricAsync(HttpClient client, string metric) =>
        ValueOf(await ReadMetricsAsync(client), metric);

    private async Task<string[]> ReadMetricsAsync(HttpClient client)
    {
        await Task.Delay(ScrapeAge, TimeProvider.System); // the daemon caches its metrics for less than this
        return (await client.GetStringAsync(new Uri($"http://127.0.0.1:{server.MonitorPort}/metrics"))).Split('\n');
    }
}
