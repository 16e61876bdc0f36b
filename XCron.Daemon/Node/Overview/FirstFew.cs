namespace XCron.Daemon.Node.Overview;

/// <summary>Finds the first few of many items in one pass, without sorting all of them.</summary>
internal sealed class FirstFew<TItem, TCursor>(int most)
    where TCursor : struct, IComparable<TCursor>
{
    // The head is the last of the kept items. An item that comes before it replaces it.
    private readonly PriorityQueue<TItem, LastFirst> _kept = new();

    public bool IsFull => _kept.Count == most;

    /// <summary>The cursor of the last kept item, or null while there is room. Only earlier items are wanted.</summary>
    public TCursor? Last { get; private set; }

    /// <summary>Returns whether an item at this cursor would be among the first found so far.</summary>
    public bool Wants(in TCursor cursor) => Last is not { } last || cursor.CompareTo(last) < 0;

    public void Add(TItem item, in TCursor cursor)
    {
        if (!IsFull)
            _kept.Enqueue(item, new(cursor));
        else if (Wants(cursor))
            _kept.DequeueEnqueue(item, new(cursor));
        if (IsFull && _kept.TryPeek(out _, out var last))
            Last = last.Cursor;
    }

    /// <summary>Removes and returns the kept items in order.</summary>
    public List<TItem> Take()
    {
        var items = new List<TItem>(_kept.Count);
        while (_kept.TryDequeue(out var item, out _))
            items.Add(item);
        items.Reverse();
        Last = null;
        return items;
    }

    /// <summary>Unlike a comparer, this is compiled into the queue's code.</summary>
    private readonly record struct LastFirst(TCursor Cursor) : IComparable<LastFirst>
    {
        public int CompareTo(LastFirst other) => other.Cursor.CompareTo(Cursor);
    }
}
