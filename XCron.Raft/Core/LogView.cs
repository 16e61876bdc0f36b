namespace XCron.Raft.Core;

/// <summary>
/// The log as the core sees it: the terms of all entries after the base, and the newest entries themselves. When the
/// cache is full, entries that are applied and on disk are removed from memory, the oldest first.
/// </summary>
internal sealed class LogView
{
    private TermRuns _terms;
    private readonly EntryRing _entries = new();
    private readonly long _cachedBytes;

    public LogView(RecoveredState recovered, long cachedBytes)
    {
        _cachedBytes = cachedBytes;
        var snapshot = recovered.Snapshot;
        _terms = TermRuns.StartingAt(snapshot?.Index ?? LogIndex.Zero, snapshot?.Term ?? default);
        Lineage = Lineage.Of(snapshot);
        foreach (var landmark in recovered.Landmarks)
            (_terms, Lineage) = (_terms.Append(landmark.Index, landmark.Term), Lineage.Append(landmark));
        _entries.Clear(recovered.Applied.Next);
        foreach (var entry in recovered.Entries)
            Append(entry);
    }

    /// <summary>The entry before the first one.</summary>
    public LogIndex Base => _terms.Base;

    public LogIndex FirstIndex => Base.Next;

    public LogIndex LastIndex => _entries.First + (_entries.Count - 1);

    public Term LastTerm => _terms.LastTerm;

    public Lineage Lineage { get; private set; }

    public Term TermAt(LogIndex index) => _terms.At(index);

    public LogIndex FirstOfRun(LogIndex index) => _terms.FirstOfRun(index);

    public LogIndex? LastOf(Term term, LogIndex limit) => _terms.LastOf(term, LogIndex.Min(limit, LastIndex));

    /// <summary>Whether this log has the entry, as far as the log still knows.</summary>
    public bool Matches(LogIndex index, Term term) =>
        index >= Base && index <= LastIndex && _terms.At(index) == term;

    public LogEntry Entry(LogIndex index) => _entries[index];

    public bool IsCached(LogIndex index) => index >= _entries.First && index <= LastIndex;

    public void Append(LogEntry entry)
    {
        _entries.Add(entry);
        if (entry.Term != LastTerm)
            (_terms, Lineage) = (_terms.Append(entry.Index, entry.Term), Lineage.Append(entry));
    }

    public void TruncateFrom(LogIndex index)
    {
        while (_entries.Count > 0 && LastIndex >= index)
            _entries.RemoveLast();
        (_terms, Lineage) = (_terms.EndingAt(index.Previous), Lineage.EndingAt(index.Previous));
    }

    /// <summary>Returns at least one entry from an index on, up to the limits. The entries must be in memory.</summary>
    public LogEntry[] Slice(LogIndex from, LogIndex upTo, int maxEntries, long maxBytes)
    {
        var count = 0;
        var bytes = 0L;
        for (var index = from; index <= upTo && count < maxEntries; index = index.Next)
        {
            bytes += _entries[index].Payload.Length;
            if (count > 0 && bytes > maxBytes)
                break;
            count++;
        }

        var slice = new LogEntry[count];
        for (var i = 0; i < count; i++)
            slice[i] = _entries[from + i];
        return slice;
    }

    /// <summary>Removes entries that are no longer needed from memory. Their terms stay.</summary>
    public void Evict(LogIndex upTo)
    {
        while (_entries.PayloadBytes > _cachedBytes && _entries.Count > 1 && _entries.First <= upTo)
            _entries.RemoveFirst();
    }

    /// <summary>The log was cut before this index, on disk and here.</summary>
    public void ForgetBefore(LogIndex keepFrom)
    {
        if (keepFrom <= FirstIndex)
            return;

        _terms = _terms.WithBase(keepFrom.Previous);
        while (_entries.Count > 0 && _entries.First < keepFrom)
            _entries.RemoveFirst();
    }

    /// <summary>The log is empty and continues after the snapshot.</summary>
    public void Reset(SnapshotMark mark)
    {
        (_terms, Lineage) = (TermRuns.StartingAt(mark.Index, mark.Term), Lineage.Of(mark));
        _entries.Clear(mark.Index.Next);
    }
}

/// <summary>
/// Consecutive entries. Adding and removing at the end and removing at the beginning take constant time.
/// </summary>
internal sealed class EntryRing
{
    private LogEntry[] _slots = new LogEntry[64]; // Invariant: the length is a power of two.
    private int _head;

    /// <summary>The index of the first entry in memory, or of the next one if there is none.</summary>
    public LogIndex First { get; private set; } = new(1);

    public int Count { get; private set; }

    public long PayloadBytes { get; private set; }

    public LogEntry this[LogIndex index]
    {
        get
        {
            var place = index - First;
            Invariant.Require((ulong)place < (ulong)Count, "only an entry that is held is asked for");
            return _slots[(_head + (int)place) & (_slots.Length - 1)];
        }
    }

    public void Add(LogEntry entry)
    {
        Invariant.Require(entry.Index == First + Count, "entries follow each other without a gap");
        if (Count == _slots.Length)
            Grow();
        _slots[(_head + Count) & (_slots.Length - 1)] = entry;
        Count++;
        PayloadBytes += entry.Payload.Length;
    }

    public void RemoveFirst()
    {
        PayloadBytes -= _slots[_head].Payload.Length;
        _slots[_head] = null!; // lets the payload go
        _head = (_head + 1) & (_slots.Length - 1);
        First = First.Next;
        Count--;
    }

    public void RemoveLast()
    {
        var slot = (_head + Count - 1) & (_slots.Length - 1);
        PayloadBytes -= _slots[slot].Payload.Length;
        _slots[slot] = null!; // lets the payload go
        Count--;
    }

    /// <summary>Removes everything. The next entry has this index.</summary>
    public void Clear(LogIndex next)
    {
        Array.Clear(_slots);
        (_head, Count, PayloadBytes, First) = (0, 0, 0, next);
    }

    private void Grow()
    {
        var larger = new LogEntry[_slots.Length * 2];
        for (var i = 0; i < Count; i++)
            larger[i] = _slots[(_head + i) & (_slots.Length - 1)];
        (_slots, _head) = (larger, 0);
    }
}
