using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// Counts responses by path and code for an observable counter. A request only increments a number, without allocating
/// tags.
/// </summary>
internal sealed class RequestCounter
{
    // Paths are constants in the code, so clients cannot reach this limit.
    private const int MaxSeries = 1000;

    private readonly ConcurrentDictionary<(string Path, int Code), Cell> _cells = new();

    public void Count(string path, int code)
    {
        if (!_cells.TryGetValue((path, code), out var cell))
            cell = _cells.Count < MaxSeries ? _cells.GetOrAdd((path, code), new Cell()) : Overflow();
        Interlocked.Increment(ref cell.Count);
    }

    public IEnumerable<Measurement<long>> Observe() =>
        _cells.Select(series => new Measurement<long>(
            Interlocked.Read(ref series.Value.Count),
            new KeyValuePair<string, object?>("path", series.Key.Path),
            new KeyValuePair<string, object?>("code", series.Key.Code.ToString(CultureInfo.InvariantCulture))));

    private Cell Overflow() => _cells.GetOrAdd(("other", -1), new Cell());

    private sealed class Cell
    {
        // Incremented by requests and read by the exporter, both with Interlocked.
        public long Count;
    }
}
