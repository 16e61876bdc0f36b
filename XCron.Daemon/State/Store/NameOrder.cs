using System.Runtime.InteropServices;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The ids of a shard's tasks, sorted by name. Tasks without a name come first. Not thread-safe.
/// </summary>
/// <remarks>
/// Writers must not pay for readers. So the order is built when a reader first needs it, and a change only notes its
/// task for the next reader to sort in. After many changes without a reader, the order is dropped.
/// </remarks>
internal sealed class NameOrder(LocationIndex locations, FramePages pages)
{
    /// <summary>Sorting in an eighth of the tasks one by one costs as much as sorting all.</summary>
    private const int TasksPerChange = 8;

    // Invariant: without the changed ids, the list is sorted, and has all other tasks of the shard.
    private readonly HashSet<TaskId> _changed = [];
    private List<TaskId>? _sorted;

    // Where the last range began among the named tasks. The next page of a listing begins a little later.
    private int _lastStart;

    /// <summary>Call it after each write of a task, while the task's earlier frame can still be read.</summary>
    /// <param name="before">The location of that frame, or <see cref="LocationIndex.None"/> for a new task.</param>
    public void NotePut(TaskRecord task, uint before)
    {
        if (_sorted is null)
            return;
        if (before == LocationIndex.None || !pages[before].Definition.Utf8Name.SequenceEqual(task.Definition.Utf8Name))
            NoteChange(task.Id);
    }

    /// <summary>Notes that a task has come, gone or got another name.</summary>
    public void NoteChange(TaskId id)
    {
        if (_sorted is null || !_changed.Add(id) || _changed.Count <= _sorted.Count / TasksPerChange)
            return;
        _sorted = null;
        _changed.Clear();
        _changed.TrimExcess();
    }

    /// <summary>Finds the tasks of a range. The spans are valid until the next call.</summary>
    public void Find(in NameRange range, out ReadOnlySpan<TaskId> unnamed, out ReadOnlySpan<TaskId> named)
    {
        var sorted = CollectionsMarshal.AsSpan(Refresh());
        var firstNamed = CountFewBefore(sorted, [], new TaskId(long.MaxValue));
        unnamed = range.HasUnnamed ? sorted[..firstNamed] : [];
        named = sorted[firstNamed..];
        var goesOn = _lastStart > 0 && _lastStart <= named.Length
            && NameOf(named[_lastStart - 1]).SequenceCompareTo(range.First.Span) < 0;
        var skipped = goesOn ? _lastStart : 0;
        _lastStart = skipped + CountFewBefore(named[skipped..], range.First.Span, default);
        named = named[_lastStart..];
        named = named[..CountFewBefore(named, range.End.Span, default)];
    }

    /// <summary>Skips the given number of names in the range, and returns the next one, or null.</summary>
    public byte[]? FindName(in NameRange range, int skipped)
    {
        Find(range, out _, out var named);
        return skipped < named.Length ? NameOf(named[skipped]).ToArray() : null;
    }

    private List<TaskId> Refresh()
    {
        if (_sorted is null)
        {
            var tasks = locations.Blocks.SelectMany(static block => block)
                .Select(entry => (Name: pages[entry.Location].Definition.Utf8Name.ToArray(), Id: entry.Task)).ToArray();
            Array.Sort(tasks, static (left, right) => Compare(left.Name, left.Id, right.Name, right.Id));
            return _sorted = [.. tasks.Select(static task => task.Id)];
        }

        if (_changed.Count > 0)
            _sorted.RemoveAll(_changed.Contains);
        foreach (var id in _changed)
        {
            if (locations.Find(id) == LocationIndex.None)
                continue;

            // A list would double its size, and most of that would stay unused.
            if (_sorted.Count == _sorted.Capacity)
                _sorted.Capacity += 1 + (_sorted.Count / TasksPerChange);
            _sorted.Insert(CountBefore(CollectionsMarshal.AsSpan(_sorted), NameOf(id), id), id);
        }

        _changed.Clear();
        return _sorted;
    }

    /// <summary>An exponential search, which reads few names if the result is small.</summary>
    private int CountFewBefore(ReadOnlySpan<TaskId> sorted, ReadOnlySpan<byte> name, TaskId id)
    {
        var low = 0;
        var end = 0;
        while (end < sorted.Length && Compare(NameOf(sorted[end]), sorted[end], name, id) < 0)
        {
            low = end + 1;
            end = 16 * low;
        }

        return low + CountBefore(sorted[low..Math.Min(end, sorted.Length)], name, id);
    }

    private int CountBefore(ReadOnlySpan<TaskId> sorted, ReadOnlySpan<byte> name, TaskId id)
    {
        var low = 0;
        var end = sorted.Length;
        while (low < end)
        {
            var middle = (low + end) / 2;
            if (Compare(NameOf(sorted[middle]), sorted[middle], name, id) < 0)
                low = middle + 1;
            else
                end = middle;
        }

        return low;
    }

    private ReadOnlySpan<byte> NameOf(TaskId id) => pages[locations.Find(id)].Definition.Utf8Name;

    private static int Compare(ReadOnlySpan<byte> name, TaskId id, ReadOnlySpan<byte> otherName, TaskId otherId) =>
        name.SequenceCompareTo(otherName) is not 0 and var compared ? compared : id.CompareTo(otherId);
}

/// <summary>The names in UTF-8 from First up to End, without End.</summary>
/// <param name="HasUnnamed">Whether the tasks without a name belong to the range too.</param>
internal readonly record struct NameRange(ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> End, bool HasUnnamed = false)
{
    public static NameRange Unnamed => new(First: default, End: default, HasUnnamed: true);

    /// <summary>The names that begin with a prefix. UTF-8 never has the byte 0xFF.</summary>
    public static NameRange Of(ReadOnlySpan<byte> prefix) => new(prefix.ToArray(), (byte[])[.. prefix, 0xFF]);

    /// <summary>
    /// The tasks that may match a family or a pattern, in which * stands for any text. Null if any task may.
    /// </summary>
    public static NameRange? OfPattern(ReadOnlySpan<byte> pattern)
    {
        // A task without a name is matched by its URL.
        var start = pattern.IndexOf((byte)'*') is >= 0 and var star ? pattern[..star] : pattern;
        return start.IsEmpty ? null : Of(start) with { HasUnnamed = true };
    }

    public bool Contains(ReadOnlySpan<byte> name) =>
        name.SequenceCompareTo(First.Span) >= 0 && name.SequenceCompareTo(End.Span) < 0;

    /// <summary>The tasks that are in both ranges.</summary>
    public NameRange Within(NameRange other) => new(
        First.Span.SequenceCompareTo(other.First.Span) > 0 ? First : other.First,
        End.Span.SequenceCompareTo(other.End.Span) < 0 ? End : other.End,
        HasUnnamed && other.HasUnnamed);
}
