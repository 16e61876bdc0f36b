using System.Text;

namespace XCron.Client;

/// <summary>The last lines that a handler has logged. Thread-safe.</summary>
internal sealed class RunLog
{
    /// <summary>What xcron keeps of the log of a run.</summary>
    public const int MaxBytes = 8192;

    private readonly Lock _gate = new();

    // Guarded by _gate. Invariant: _bytes is the size of the lines, and at most MaxBytes.
    private readonly Queue<string> _lines = new();
    private int _bytes;

    public void Add(string line)
    {
        line = JobReports.Cut(line) + '\n';
        lock (_gate)
        {
            _lines.Enqueue(line);
            _bytes += Encoding.UTF8.GetByteCount(line);
            while (_bytes > MaxBytes)
                _bytes -= Encoding.UTF8.GetByteCount(_lines.Dequeue());
        }
    }

    /// <summary>Returns as many of the last lines as fit, followed by <paramref name="end"/>.</summary>
    public string Tail(string end = "", int maxBytes = MaxBytes)
    {
        lock (_gate)
        {
            var (skipped, excess) = (0, _bytes + Encoding.UTF8.GetByteCount(end) - maxBytes);
            foreach (var line in _lines.TakeWhile(_ => excess > 0))
                (skipped, excess) = (skipped + 1, excess - Encoding.UTF8.GetByteCount(line));
            return (string.Concat(_lines.Skip(skipped)) + end).TrimEnd('\n');
        }
    }
}
