using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The memory that holds the tasks of one shard. A task is stored as bytes: a <see cref="TaskFrame"/>, or a
/// <see cref="PackedFrame"/> if it is in a named queue. A frame is appended to a page and never modified, so each
/// change of a task leaves an outdated frame behind. A <em>location</em> says where a frame is: its high bits are the
/// number of the page, and its low bits the offset. Not thread-safe. Other threads read a copy from
/// <see cref="Hold"/>.
/// </summary>
/// <remarks>
/// A large task is kept beside the pages, as its decoded record. A run reads and changes its task a dozen times. If
/// each of these copied a large body, the garbage collector could not keep up in a small container.
/// </remarks>
internal sealed class FramePages(QueueTable queues)
{
    private const int OffsetBits = 17;
    private const int MaxPageBytes = 1 << OffsetBits;
    private const int MinPageBytes = 4096;

    /// <summary>A task with a longer frame is a large task.</summary>
    private const int MaxFrameBytes = MinPageBytes;

    /// <summary>The locations from here on are the numbers of large tasks.</summary>
    private const uint FirstLargeLocation = 1u << 31;

    private readonly List<LargeTask?> _large = [];
    private readonly Stack<int> _freeLarge = [];
    private FramePage?[] _pages = new FramePage?[4];

    // The number of the page that is being written, or -1 before the first write.
    private int _openPage = -1;

    // How many bytes of the pages are written, and how many of those are still in use.
    private long _writtenBytes;
    private long _liveBytes;

    /// <summary>The memory of all pages and large tasks, including free space.</summary>
    public long Bytes { get; private set; }

    public StoredTask this[uint location] => location >= FirstLargeLocation
        ? new(stored: default, _large[(int)(location - FirstLargeLocation)], queues)
        : new(BytesAt(location), large: null, queues);

    /// <summary>Adds a task and returns its location.</summary>
    [SkipLocalsInit]
    public uint Add(TaskRecord record)
    {
        Span<byte> destination = stackalloc byte[MaxFrameBytes];
        var frameBytes = RecordCodec.WriteFrame(record, destination);
        return frameBytes > MaxFrameBytes
            ? AddLarge(new LargeTask(record, frameBytes))
            : Add(destination[..frameBytes], record.Queue);
    }

    /// <inheritdoc cref="Add(TaskRecord)"/>
    public uint Add(ReadOnlySpan<byte> frame, TaskQueue? queue)
    {
        if (frame.Length > MaxFrameBytes)
            return Add(new TaskFrame(frame).ToRecord(queue));
        if (queue is null)
            return Append(frame);

        var packed = new PackedFrame(frame, queue);
        packed.WritePacked(Reserve(packed.PackedBytes, out var location));
        return location;
    }

    /// <summary>Moves a frame to the page that is being written. Returns its new location.</summary>
    public uint Move(uint location, ReadOnlySpan<byte> stored)
    {
        var moved = Append(stored);
        DropFrame(location, stored.Length);
        return moved;
    }

    /// <summary>The task at this location is no longer in use.</summary>
    public void Drop(uint location)
    {
        if (location >= FirstLargeLocation)
            DropLarge((int)(location - FirstLargeLocation));
        else
            DropFrame(location, BytesAt(location).Length);
    }

    /// <summary>
    /// The number of the page to compact, or -1 if at most a fifth of all written bytes is outdated. It is the page
    /// with the largest outdated share, so each compaction frees at least a fifth of a page. The page that is being
    /// written is left out.
    /// </summary>
    public int FindPageToCompact()
    {
        var open = _openPage < 0 ? null : _pages[_openPage];
        var written = _writtenBytes - (open?.Written ?? 0);
        var live = _liveBytes - (open?.Live ?? 0);
        if (written - live <= written / 5)
            return -1;

        var worst = -1;
        var share = 0.0;
        for (var number = 0; number < _pages.Length; number++)
        {
            if (number == _openPage || _pages[number] is not { } page || page.DeadShare <= share)
                continue;
            worst = number;
            share = page.DeadShare;
        }

        return worst;
    }

    /// <summary>Enumerates the frames of a page, including outdated ones. Start with an offset of 0.</summary>
    public bool Next(int number, ref int offset, out uint location, out ReadOnlySpan<byte> stored)
    {
        location = ((uint)number << OffsetBits) | (uint)offset;
        stored = default;
        if (_pages[number] is not { } page || offset == page.Written)
            return false;

        stored = page.FrameAt(offset);
        offset += stored.Length;
        return true;
    }

    /// <summary>
    /// Returns a frozen copy for reading, which later writes do not change. It shares the pages, and holds them so that
    /// they are not reused. The caller must release it.
    /// </summary>
    public FramePages Hold()
    {
        foreach (var page in _pages)
            page?.Hold();
        var copy = new FramePages(queues.Copy()) { _pages = [.. _pages] };
        copy._large.AddRange(_large);
        return copy;
    }

    public void Release()
    {
        foreach (var page in _pages)
            page?.Release();
    }

    private ReadOnlySpan<byte> BytesAt(uint location) =>
        _pages[location >> OffsetBits]!.FrameAt((int)(location & (MaxPageBytes - 1)));

    private uint Append(ReadOnlySpan<byte> stored)
    {
        stored.CopyTo(Reserve(stored.Length, out var location));
        return location;
    }

    private uint AddLarge(LargeTask task)
    {
        if (!_freeLarge.TryPop(out var number))
        {
            number = _large.Count;
            _large.Add(null);
        }

        _large[number] = task;
        Bytes += task.MemoryBytes;
        return FirstLargeLocation + (uint)number;
    }

    private void DropFrame(uint location, int bytes)
    {
        var number = (int)(location >> OffsetBits);
        var page = _pages[number]!;
        page.Live -= bytes;
        _liveBytes -= bytes;
        if (page.Live == 0 && number != _openPage)
            Free(number);
    }

    private void DropLarge(int number)
    {
        Bytes -= _large[number]!.MemoryBytes;
        _large[number] = null;
        _freeLarge.Push(number);
    }

    private Span<byte> Reserve(int bytes, out uint location)
    {
        if (_openPage < 0 || _pages[_openPage]!.Room < bytes)
            OpenNextPage();

        var page = _pages[_openPage]!;
        location = ((uint)_openPage << OffsetBits) | (uint)page.Written;
        var destination = page.Bytes.AsSpan(page.Written, bytes);
        page.Written += bytes;
        page.Live += bytes;
        _writtenBytes += bytes;
        _liveBytes += bytes;
        return destination;
    }

    /// <summary>About a quarter of the bytes in use, so that a shard with few tasks needs little memory.</summary>
    private int NextPageBytes() =>
        (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(_liveBytes / 4, MinPageBytes, MaxPageBytes));

    private void OpenNextPage()
    {
        var before = _openPage;
        _openPage = AddPage(new FramePage(NextPageBytes()));
        if (before >= 0 && _pages[before]!.Live == 0)
            Free(before);
    }

    private int AddPage(FramePage page)
    {
        var free = Array.IndexOf(_pages, null);
        if (free < 0)
        {
            free = _pages.Length;
            if (free == FirstLargeLocation >> OffsetBits)
                throw new InvalidOperationException("A shard has no more room for tasks.");
            Array.Resize(ref _pages, free * 2);
        }

        _pages[free] = page;
        Bytes += page.Bytes.Length;
        return free;
    }

    private void Free(int number)
    {
        var page = _pages[number]!;
        _pages[number] = null;
        _writtenBytes -= page.Written;
        Bytes -= page.Bytes.Length;
        page.Release();
    }
}

/// <summary>
/// A view of one stored task in any of its three forms: a frame, a packed frame or a large task. It is valid only while
/// the shard is locked or a frozen copy holds the page.
/// </summary>
internal readonly ref struct StoredTask(ReadOnlySpan<byte> stored, LargeTask? large, QueueTable queues)
{
    private readonly ReadOnlySpan<byte> _stored = stored;

    public bool IsNew => large?.Record.IsNew ?? (IsPacked ? Packed.IsNew() : new TaskFrame(_stored).IsNew);

    public EncodedDefinition Definition
    {
        get
        {
            if (large is not null)
                return large.Definition;
            return IsPacked ? Packed.ToDefinition() : new TaskFrame(_stored).Definition;
        }
    }

    public int FrameBytes => large?.FrameBytes ?? (IsPacked ? Packed.FrameBytes : _stored.Length);

    private bool IsPacked => large is null && PackedFrame.IsPacked(_stored);

    private PackedFrame Packed => new(_stored, queues);

    public TaskRecord ToRecord() =>
        large?.Record ?? (IsPacked ? Packed.ToRecord() : RecordCodec.Read(TaskFrame.MessageOf(_stored), queue: null));

    /// <summary>Writes the frame if it fits. Returns its length in any case.</summary>
    public int CopyTo(Span<byte> destination)
    {
        if (IsPacked)
        {
            var packed = Packed;
            if (packed.FrameBytes <= destination.Length)
                packed.WriteFrame(destination);
            return packed.FrameBytes;
        }

        if (large is null)
            _stored.TryCopyTo(destination);
        else if (large.FrameBytes <= destination.Length)
            RecordCodec.WriteFrame(large.Record, destination);
        return large?.FrameBytes ?? _stored.Length;
    }
}

/// <summary>A task that is too large for a page, and is kept as its decoded record.</summary>
internal sealed class LargeTask
{
    /// <summary>About what a record or an open run takes as objects, in addition to its content.</summary>
    private const int ObjectBytes = 256;

    private readonly TaskRecord _record;

    // Debts stay encoded. As objects, they would take four times the memory that is reserved for them. So each
    // reader gets its own copy to decode.
    private readonly Ledger? _ledger;

    public LargeTask(TaskRecord record, int frameBytes)
    {
        if (record.Ledger is { Count: > 0 } ledger)
            _ledger = ledger.CopyEncoded();
        _record = _ledger is null ? record : record with { Ledger = null };
        FrameBytes = frameBytes;

        // Texts take up to twice as much as in the frame.
        var ledgerBytes = _ledger is null ? 0 : LedgerFormat.SizeOf(_ledger);
        MemoryBytes = Math.Max(frameBytes, _record.EstimateBytes() + ledgerBytes)
            + (ObjectBytes * (1 + record.Runs.Count));
    }

    public TaskRecord Record => _ledger is null ? _record : _record with { Ledger = _ledger.CopyEncoded() };

    public byte[] Definition => _record.DefinitionBytes;

    /// <summary>The length that its frame would have.</summary>
    public int FrameBytes { get; }

    public int MemoryBytes { get; }
}

/// <summary>An array of frames, which is reused when nobody holds it any more.</summary>
internal sealed class FramePage(int bytes)
{
    // The number of users: the shard and each frozen copy. If a copy is never released, the garbage collector frees the
    // array.
    private int _holders = 1;

    public byte[] Bytes { get; } = ArrayPool<byte>.Shared.Rent(bytes);

    /// <summary>Bytes written, from the front.</summary>
    public int Written { get; set; }

    /// <summary>The number of bytes in frames that are still in use.</summary>
    public int Live { get; set; }

    public int Room => Bytes.Length - Written;

    /// <summary>The part of the written bytes that is outdated, from 0 to 1.</summary>
    public double DeadShare => (double)(Written - Live) / Written;

    public ReadOnlySpan<byte> FrameAt(int offset) => Bytes.AsSpan(offset, TaskFrame.LengthOf(Bytes.AsSpan(offset)));

    /// <summary>Called under the lock of the shard, which still uses the page.</summary>
    public void Hold() => Interlocked.Increment(ref _holders);

    public void Release()
    {
        // Other users are writers of snapshots and readers of frozen copies.
        if (Interlocked.Decrement(ref _holders) == 0)
            ArrayPool<byte>.Shared.Return(Bytes);
    }
}
