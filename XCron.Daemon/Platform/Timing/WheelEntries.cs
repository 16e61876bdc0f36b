using System.Runtime.InteropServices;

namespace XCron.Daemon.Platform.Timing;

/// <summary>
/// Stores the timers of a wheel, and the due tasks that wait in a ready queue. It is a hash table from a key to a
/// handle, which is the index of an entry. The entries grow page by page, because doubling a single array means copying
/// it, which takes time and three times its memory. For the same reason, the buckets are in many parts that grow
/// independently.
/// </summary>
internal sealed class WheelEntries
{
    public const int None = -1;

    private const int PageBits = 11; // 56 KiB per page, below the size of a large object
    private const int PageMask = (1 << PageBits) - 1;
    private const int PartBits = 8;
    private const int FirstBuckets = 16;

    // Consecutive keys get consecutive buckets, 64 at a time. With ten million timers, each create otherwise misses the
    // processor's cache several times, which took 12 % of the time in "bench scale".
    private const int NeighborBits = 6;

    // The highest bits of a hash choose the part. The bits from this one upwards choose the bucket within the part.
    private const int BucketShift = 28;

    private readonly List<WheelEntry[]> _pages = [];

    // The first entry of each bucket, which is linked to the others. There is one bucket for every one or two entries.
    private readonly int[][] _buckets = new int[1 << PartBits][];
    private readonly int[] _counts = new int[1 << PartBits];
    private int _used;
    private int _firstFree = None;

    public int Count { get; private set; }

    public ref WheelEntry this[int handle] => ref _pages[handle >> PageBits][handle & PageMask];

    /// <summary>Returns the entry of a key, or <see cref="None"/>.</summary>
    public int Find(long key)
    {
        if (_buckets[PartOf(key)] is not { } buckets)
            return None;
        var handle = buckets[BucketOf(key, buckets)];
        while (handle != None && this[handle].Key != key)
            handle = this[handle].SameBucket;
        return handle;
    }

    /// <summary>Creates an entry for a key that has none.</summary>
    public int Take(long key, long dueMs)
    {
        var handle = _firstFree;
        if (handle != None)
            _firstFree = this[handle].Next;
        else
        {
            if (_used >> PageBits == _pages.Count)
                _pages.Add(new WheelEntry[1 << PageBits]);
            handle = _used++;
        }

        ref var entry = ref this[handle];
        entry.Key = key;
        entry.DueMs = dueMs;
        var part = PartOf(key);
        if (_buckets[part] is not { } buckets || _counts[part] == buckets.Length)
            buckets = Grow(part);
        Link(handle, buckets);
        _counts[part]++;
        Count++;
        return handle;
    }

    public void Release(int handle)
    {
        ref var entry = ref this[handle];
        var part = PartOf(entry.Key);
        var buckets = _buckets[part];
        ref var link = ref buckets[BucketOf(entry.Key, buckets)];
        while (link != handle)
            link = ref this[link].SameBucket;
        link = entry.SameBucket;
        _counts[part]--;

        entry.Previous = WheelEntry.Free;
        entry.Next = _firstFree;
        _firstFree = handle;
        Count--;
    }

    /// <summary>Adds all matching keys to a list.</summary>
    public void Find(Func<long, bool> isWanted, List<long> keys)
    {
        for (var handle = 0; handle < _used; handle++)
        {
            ref var entry = ref this[handle];
            if (entry.Previous != WheelEntry.Free && isWanted(entry.Key))
                keys.Add(entry.Key);
        }
    }

    private int[] Grow(int part)
    {
        var before = _buckets[part] ?? [];
        var buckets = _buckets[part] = new int[Math.Max(FirstBuckets, before.Length * 2)];
        Array.Fill(buckets, None);
        foreach (var first in before)
        {
            for (var handle = first; handle != None;)
            {
                var next = this[handle].SameBucket;
                Link(handle, buckets);
                handle = next;
            }
        }

        return buckets;
    }

    private void Link(int handle, int[] buckets)
    {
        ref var entry = ref this[handle];
        ref var first = ref buckets[BucketOf(entry.Key, buckets)];
        entry.SameBucket = first;
        first = handle;
    }

    private static int PartOf(long key) => (int)(HashOf(key) >> (64 - PartBits));

    private static int BucketOf(long key, int[] buckets) =>
        ((int)(HashOf(key) >> BucketShift) + (int)(key & ((1 << NeighborBits) - 1))) & (buckets.Length - 1);

    /// <summary>Fibonacci hashing (Knuth, TAOCP vol. 3, §6.4). Use the highest bits, which are mixed best.</summary>
    private static ulong HashOf(long key) => (ulong)(key >> NeighborBits) * 11400714819323198485UL;
}

/// <summary>One timer of a <see cref="TimingWheel"/>: 28 bytes in an array. Links are indexes.</summary>
/// <remarks>
/// An entry is in two lists. Its bucket finds it by its key. Its slot, a list of the wheel, holds the timers that are
/// due within the same span of time.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal struct WheelEntry
{
    /// <summary>
    /// This value in <see cref="Previous"/> means that the entry is free, and <see cref="Next"/> is the next free one.
    /// </summary>
    public const int Free = int.MinValue;

    public long Key;

    public long DueMs;

    /// <summary>The next entry in the slot. For the last entry, the complement of the slot number.</summary>
    public int Next;

    /// <summary>The previous entry in the slot. For the first entry, the complement of the slot number.</summary>
    public int Previous;

    /// <summary>The next entry in the same bucket.</summary>
    public int SameBucket;
}
