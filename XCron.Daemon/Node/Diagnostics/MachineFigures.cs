using System.Globalization;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>The state of the machine at one moment. Values that this system does not provide are null.</summary>
internal sealed record MachineFigures
{
    /// <summary>The part of all cores that was in use since the previous reading, from 0 to 1.</summary>
    public double? CpuShare { get; init; }

    public long? MemoryTotalBytes { get; init; }

    /// <summary>The memory that programs could still get without swapping.</summary>
    public long? MemoryAvailableBytes { get; init; }

    /// <summary>The size of the disk with raft_dir.</summary>
    public long? DiskTotalBytes { get; init; }

    /// <summary>The free space on that disk for this process.</summary>
    public long? DiskFreeBytes { get; init; }

    /// <summary>The load average of the last minute: runnable and blocked threads.</summary>
    public double? Load1M { get; init; }

    public long? ProcessResidentBytes { get; init; }
}

/// <summary>
/// Reads the machine's figures. CPU, memory and load come from /proc, so they are null on systems without it. Disk and
/// process work everywhere. Not thread-safe.
/// </summary>
/// <param name="dataDirectory">An absolute path. It may not exist yet.</param>
/// <param name="procDirectory">"/proc", or a replacement in tests.</param>
internal sealed class MachineReader(string dataDirectory, string procDirectory = "/proc")
{
    private (long Busy, long Total)? _cpuBefore;
    private double? _cpuShare;

    public MachineFigures Read()
    {
        var memory = Lines("meminfo");
        var (diskTotalBytes, diskFreeBytes) = ReadDisk();
        return new MachineFigures
        {
            CpuShare = ReadCpuShare(),
            MemoryTotalBytes = MemoryBytes(memory, "MemTotal:"),
            MemoryAvailableBytes = MemoryBytes(memory, "MemAvailable:"),
            DiskTotalBytes = diskTotalBytes,
            DiskFreeBytes = diskFreeBytes,
            Load1M = ReadLoad(),
            ProcessResidentBytes = Environment.WorkingSet,
        };
    }

    /// <summary>Returns null for the first reading, because the value covers the time between two readings.</summary>
    private double? ReadCpuShare()
    {
        if (CpuTicks(Lines("stat").FirstOrDefault(line => line.StartsWith("cpu ", StringComparison.Ordinal)))
            is not { } now)
            return null;

        // If both readings are within one tick of the kernel's clock, keep the previous value.
        if (_cpuBefore is { } before && now.Total > before.Total)
            _cpuShare = Math.Clamp((now.Busy - before.Busy) / (double)(now.Total - before.Total), 0, 1);
        _cpuBefore = now;
        return _cpuShare;
    }

    /// <summary>
    /// The columns according to proc(5): user nice system idle iowait irq softirq steal. User already contains guest
    /// time.
    /// </summary>
    private static (long Busy, long Total)? CpuTicks(string? line)
    {
        const int Idle = 3, IoWait = 4, Counted = 8;
        var ticks = Words(line ?? "").Skip(1).Take(Counted).Select(ParseLong).ToArray();
        if (ticks.Length <= IoWait || ticks.Contains(null))
            return null;

        var total = ticks.Sum(tick => tick!.Value);
        return (total - ticks[Idle]!.Value - ticks[IoWait]!.Value, total);
    }

    private static long? MemoryBytes(IEnumerable<string> lines, string name) =>
        lines.FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal)) is { } line
        && Words(line) is [_, var kibibytes, "kB"]
            ? ParseLong(kibibytes) * 1024
            : null;

    private double? ReadLoad() =>
        Lines("loadavg") is [var line, ..] && Words(line) is [var load, ..]
        && double.TryParse(load, NumberStyles.Float, CultureInfo.InvariantCulture, out var value)
            ? value
            : null;

    private (long? TotalBytes, long? FreeBytes) ReadDisk()
    {
        try
        {
            var (totalBytes, freeBytes) = DiskSpace.Of(Existing(dataDirectory));
            return (totalBytes, freeBytes);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return (null, null);
        }
    }

    private static string Existing(string directory)
    {
        while (!Directory.Exists(directory) && Path.GetDirectoryName(directory) is { } above)
            directory = above;
        return directory;
    }

    private string[] Lines(string file)
    {
        try
        {
            return File.ReadAllLines(Path.Combine(procDirectory, file));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static string[] Words(string line) =>
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static long? ParseLong(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? value : null;
}

/// <summary>Reads the machine's figures at intervals, so that requests for them are cheap.</summary>
internal sealed class MachineSampler : IAsyncDisposable
{
    private readonly MachineReader _reader;
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private Task? _loop;

    // Written by the loop, read by any thread. Slightly old figures are fine.
    private volatile MachineFigures _latest = new();

    /// <param name="reader">The reader. Nobody else may use it any more.</param>
    /// <param name="time">The clock for the interval.</param>
    /// <param name="interval">The time between two readings; must be positive.</param>
    /// <param name="logger">Logs a failure of the loop.</param>
    public MachineSampler(MachineReader reader, TimeProvider time, TimeSpan interval, ILogger logger)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(interval, TimeSpan.Zero);
        _reader = reader;
        _time = time;
        _interval = interval;
        _logger = logger;
    }

    /// <summary>The latest figures. All are null before <see cref="Start"/>.</summary>
    public MachineFigures Latest => _latest;

    /// <summary>Reads the figures at once and starts the loop. Call this only once.</summary>
    public void Start()
    {
        if (_loop is not null)
            throw new InvalidOperationException("The sampler was started before.");

        _latest = _reader.Read();
        _loop = RunAsync(_stopping.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (_loop is not null)
            await _loop;
        _stopping.Dispose();
    }

    private async Task RunAsync(CancellationToken cancellationToken)
    {
        var guard = new IterationGuard("Reading the figures of the machine", _time, _logger);
        try
        {
            while (true)
            {
                await Task.Delay(_interval, _time, cancellationToken);

                // After a failure, old figures would look like an idle machine.
                var figures = new MachineFigures();
                guard.Run(() => figures = _reader.Read());
                _latest = figures;
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Stopped by its owner.
        }
    }
}
