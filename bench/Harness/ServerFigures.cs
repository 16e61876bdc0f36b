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

    public bool IsSnapshotBeingWritten() => Directory.EnumerateFiles(server.DataFolder, "snapshot-*.tmp").Any();

    /// <summary>Returns the size of the newest snapshot.</summary>
    public double SnapshotMegabytes() => new DirectoryInfo(server.DataFolder).EnumerateFiles("snapshot-*")
        .OrderBy(file => file.LastWriteTimeUtc).Last().Length / BytesPerMegabyte;

    private async Task<double> MetricAsync(HttpClient client, string metric)
    {
        await Task.Delay(ScrapeAge, TimeProvider.System); // the daemon caches its metrics for less than this
        var metrics = await client.GetStringAsync(new Uri($"http://127.0.0.1:{server.MonitorPort}/metrics"));
        var line = metrics.Split('\n').First(line => line.StartsWith(metric, StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }
}
