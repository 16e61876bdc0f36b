namespace XCron.Daemon.State.Store;

/// <summary>
/// Some entries of a <see cref="LocationIndex"/>, sorted by id. It knows their traits and the range of their times, so
/// that a scan can skip all of them at once. Not thread-safe.
/// </summary>
internal sealed class IndexBlock
{
    public const int MaxEntries = 512;

    private const int FirstEntries = 8;

    private IndexEntry[] _entries = [];

    // The traits of all its tasks. A trait stays when the last task with it has gone.
    private TaskTraits _traits;

    // A change only marks the times as outdated. The next scan that needs them finds them again.
    private bool _knowsTimes;
    private (long EarliestRunMs, long MinNextRunMs, long MaxNextRunMs) _times;

    public IndexEntry[] Entries => _entries;

    public int Count { get; private set; }

    public long Bytes => (long)_entries.Length * IndexEntry.Bytes;

    /// <summary>Call it when an entry has been added or changed.</summary>
    public void NoteChange(TaskTraits traits)
    {
        _traits |= traits;
        _knowsTimes = false;
    }

    /// <summary>False if none of its entries passes the filter.</summary>
    public bool MayPass(in ScanFilter filter)
    {
        if ((_traits & filter.Traits) != filter.Traits)
            return false;
        if (filter is { DueByMs: long.MaxValue, Window: null })
            return true;

        if (!_knowsTimes)
            FindTimes();
        if (_times.EarliestRunMs > filter.DueByMs)
            return false;
        return filter.Window?.MayHave(
            _times.MinNextRunMs, _times.MaxNextRunMs, _entries[0].Id, _entries[Count - 1].Id, _traits) != false;
    }

    /// <summary>The position of the task, or the complement of the position where it belongs.</summary>
    public int Find(TaskId id)
    {
        var low = 0;
        var end = Count;
        if (end > 0 && _entries[end - 1].Id < id.Value)
            return ~end;
        while (low < end)
        {
            var middle = (low + end) / 2;
            if (_entries[middle].Id < id.Value)
                low = middle + 1;
            else
                end = middle;
        }

        return low < Count && _entries[low].Id == id.Value ? low : ~low;
    }

    /// <summary>Returns how many bytes of memory were added, like <see cref="MoveTo"/>.</summary>
    public long Insert(int position, in IndexEntry entry)
    {
        var grown = Reserve(Count + 1);
        if (position < Count)
            _entries.AsSpan(position, Count - position).CopyTo(_entries.AsSpan(position + 1));
        _entries[position] = entry;
        NoteChange(entry.Traits);
        Count++;
        return grown;
    }

    public void RemoveAt(int position)
    {
        _entries.AsSpan(position + 1, Count - position - 1).CopyTo(_entries.AsSpan(position));
        Count--;
    }

    /// <summary>Moves all entries from a position on to the end of another block.</summary>
    public long MoveTo(IndexBlock other, int position)
    {
        var moved = _entries.AsSpan(position, Count - position);
        var grown = other.Reserve(other.Count + moved.Length);
        moved.CopyTo(other._entries.AsSpan(other.Count));
        other.Count += moved.Length;
        other.NoteChange(_traits);
        Count = position;
        return grown;
    }

    private void FindTimes()
    {
        var earliestMs = long.MaxValue;
        var minMs = long.MaxValue;
        var maxMs = 0L;
        foreach (ref readonly var entry in _entries.AsSpan(0, Count))
        {
            earliestMs = Math.Min(earliestMs, entry.EarliestRunMs);
            minMs = Math.Min(minMs, entry.MinNextRunMs);
            maxMs = Math.Max(maxMs, entry.MaxNextRunMs);
        }

        _times = (earliestMs, minMs, maxMs);
        _knowsTimes = true;
    }

    private long Reserve(int entries)
    {
        if (entries <= _entries.Length)
            return 0;
        var before = Bytes;
        var twice = Math.Max(FirstEntries, _entries.Length * 2);
        Array.Resize(ref _entries, Math.Min(MaxEntries, Math.Max(entries, twice)));
        return Bytes - before;
    }
}
