namespace XCron.Daemon.Node.Overview;

/// <summary>Finds the first few of many items in one pass, without sorting all of them.</summary>
internal sealed class FirstFew<TItem, TCursor>(int most)
    where TCursor : struct, IComparable<TCursor>
{
    private static readonly Comparer<TCursor> LastFirst =
        Comparer<TCursor>.Create(static (left, right) => right.CompareTo(left));

    // The head is the last of the kept items. An item that comes before it replaces it.
    private readonly PriorityQueue<TItem, TCursor> _kept = new(LastFirst);

    public bool IsFull => _kept.Count == most;

    /// <summary>The place of the last item, if no more fit. Only items before it are wanted.</summary>
    public TCursor? Last { get; private set; }

    /// <summary>Returns whether an item at this place would be among the first found so far.</summary>
    public bool Wants(in TCursor place) => Last is not { } last || place.CompareTo(last) < 0;

    public void Add(TItem item, in TCursor place)
    {
        if (!IsFull)
            _kept.Enqueue(item, place);
        else if (Wants(place))
            _kept.DequeueEnqueue(item, place);
        if (IsFull && _kept.TryPeek(out _, out var last))
            Last = last;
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
}
