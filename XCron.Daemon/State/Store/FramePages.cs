using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The records of one shard. Each record is a <see cref="TaskFrame"/>, or a <see cref="PackedFrame"/> if its task is in
/// a named queue. It is appended to a page and never modified. A place consists of the number of a page and an offset.
/// Not thread-safe, except for the bytes of retained pages.
/// </summary>
/// <remarks>
/// A large task is kept beside the pages, as its decoded record. A run reads and changes its task a dozen times. If
/// each of these copied a large body, the garbage collector could not keep up in a small container.
/// </remarks>
internal sealed class FramePages(QueueTable queues)
{
    private const int OffsetBits = 17;
    private const int LargestPage = 1 << OffsetBits;
    private const int SmallestPage = 4096;

    /// <summary>A task with a longer frame is a large task.</summary>
    private const int LongestFrame = SmallestPage;

    /// <summary>The places from here on are the numbers of large tasks.</summary>
    private const uint FirstLarge = 1u << 31;

    private readonly List<LargeTask?> _large = [];
    private readonly Stack<int> _freeLarge = [];
    private FramePage?[] _pages = new FramePage?[4];
    private int _open = -1;

    // How many bytes of the pages are written, and how many of those are still in use.
    private long _written;
    private long _live;

    /// <summary>The memory of all pages and large tasks, including free space.</summary>
    public long Bytes { get; private set; }

    public StoredTask this[uint place] => place >= FirstLarge
        ? new(default, _large[(int)(place - FirstLarge)], queues)
        : new(BytesAt(place), null, queues);

    /// <summary>Adds a task and returns its place.</summary>
    [SkipLocalsInit]
    public uint Add(TaskRecord record)
    {
        Span<byte> room = stackalloc byte[LongestFrame];
        var frameBytes = RecordCodec.WriteFrame(record, room);
        return frameBytes > LongestFrame
            ? AddLarge(new LargeTask(record, frameBytes))
            : Add(room[..frameBytes], record.Queue);
    }

    /// <inheritdoc cref="Add(TaskRecord)"/>
    public uint Add(ReadOnlySpan<byte> frame, TaskQueue? queue)
    {
        if (frame.Length > LongestFrame)
            return Add(new TaskFrame(frame).ToRecord(queue));
        if (queue is null)
            return Append(frame);

        var packed = new PackedFrame(frame, queue);
        packed.WritePacked(Reserve(packed.PackedBytes, out var place));
        return place;
    }

    /// <summary>Moves a frame to the page that is being written. Returns its new place.</summary>
    public uint Move(uint place, ReadOnlySpan<byte> stored)
    {
        var moved = Append(stored);
        DropFrame(place, stored.Length);
        return moved;
    }

    /// <summary>The task at this place is no longer in use.</summary>
    public void Drop(uint place)
    {
        if (place >= FirstLarge)
            DropLarge((int)(place - FirstLarge));
        else
            DropFrame(place, BytesAt(place).Length);
    }

    /// <summary>
    /// The page to clean up, or -1. There is one if more than a fifth of all written bytes is outdated. It is the page
    /// with the largest outdated part, so each clean-up frees at least a fifth of the page. Does not include the page
    /// that is being written.
    /// </summary>
    public int FindPageToClear()
    {
        var open = _open < 0 ? null : _pages[_open];
        var written = _written - (open?.Written ?? 0);
        var live = _live - (open?.Live ?? 0);
        if (written - live <= written / 5)
            return -1;

        var worst = -1;
        var share = 0.0;
        for (var number = 0; number < _pages.Length; number++)
        {
            if (number == _open || _pages[number] is not { } page || page.DeadShare <= share)
                continue;
            worst = number;
            share = page.DeadShare;
        }

        return worst;
    }

    /// <summary>Enumerates the frames of a page, including outdated ones. Start with an offset of 0.</summary>
    public bool Next(int number, ref int offset, out uint place, out ReadOnlySpan<byte> stored)
    {
        place = ((uint)number << OffsetBits) | (uint)offset;
        stored = default;
        if (_pages[number] is not { } page || offset == page.Written)
            return false;

        stored = page.FrameAt(offset);
        offset += stored.Length;
        return true;
    }

    /// <summary>Returns a copy for reading, which later writes do not change. The caller must release it.</summary>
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

    private ReadOnlySpan<byte> BytesAt(uint place) =>
        _pages[place >> OffsetBits]!.FrameAt((int)(place & (LargestPage - 1)));

    private uint Append(ReadOnlySpan<byte> stored)
    {
        stored.CopyTo(Reserve(stored.Length, out var place));
        return place;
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
        return FirstLarge + (uint)number;
    }

    private void DropFrame(uint place, int bytes)
    {
        var number = (int)(place >> OffsetBits);
        var page = _pages[number]!;
        page.Live -= bytes;
        _live -= bytes;
        if (page.Live == 0 && number != _open)
            Free(number);
    }

    private void DropLarge(int number)
    {
        Bytes -= _large[number]!.MemoryBytes;
        _large[number] = null;
        _freeLarge.Push(number);
    }

    private Span<byte> Reserve(int bytes, out uint place)
    {
        if (_open < 0 || _pages[_open]!.Room < bytes)
            OpenNext();

        var page = _pages[_open]!;
        place = ((uint)_open << OffsetBits) | (uint)page.Written;
        var room = page.Bytes.AsSpan(page.Written, bytes);
        page.Written += bytes;
        page.Live += bytes;
        _written += bytes;
        _live += bytes;
        return room;
    }

    /// <summary>A quarter of the current size, so that a shard with few tasks needs little memory.</summary>
    private int SizeOfNext() =>
        (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(_live / 4, SmallestPage, LargestPage));

    private void OpenNext()
    {
        var before = _open;
        _open = AddPage(new FramePage(SizeOfNext()));
        if (before >= 0 && _pages[before]!.Live == 0)
            Free(before);
    }

    private int AddPage(FramePage page)
    {
        var free = Array.IndexOf(_pages, null);
        if (free < 0)
        {
            free = _pages.Length;
            if (free == FirstLarge >> OffsetBits)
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
        _written -= page.Written;
        Bytes -= page.Bytes.Length;
        page.Release();
    }
}

/// <summary>
/// A frame, a packed frame or a large task. Valid only while the shard is locked or the page is retained.
/// </summary>
internal readonly ref struct StoredTask(ReadOnlySpan<byte> stored, LargeTask? large, QueueTable queues)
{
    private readonly ReadOnlySpan<byte> _stored = stored;

    public bool IsNew => large?.Record.IsNew ?? (IsPacked ? Packed.IsNew() : new TaskFrame(_stored).IsNew);

    public EncodedDefinition Definition =>
        large is not null ? large.Definition : IsPacked ? Packed.ToDefinition() : new TaskFrame(_stored).Definition;

    public int FrameBytes => large?.FrameBytes ?? (IsPacked ? Packed.FrameBytes : _stored.Length);

    private bool IsPacked => large is null && PackedFrame.IsPacked(_stored);

    private PackedFrame Packed => new(_stored, queues);

    public TaskRecord ToRecord() =>
        large?.Record ?? (IsPacked ? Packed.ToRecord() : RecordCodec.Read(TaskFrame.MessageOf(_stored), queue: null));

    /// <summary>Writes the frame if it fits. Returns its length in any case.</summary>
    public int CopyTo(Span<byte> room)
    {
        if (IsPacked)
        {
            var packed = Packed;
            if (packed.FrameBytes <= room.Length)
                packed.WriteFrame(room);
            return packed.FrameBytes;
        }

        if (large is null)
            _stored.TryCopyTo(room);
        else if (large.FrameBytes <= room.Length)
            RecordCodec.WriteFrame(large.Record, room);
        return large?.FrameBytes ?? _stored.Length;
    }
}

/// <summary>A task that is in no page, and the length that its frame would have.</summary>
internal sealed class LargeTask
{
    /// <summary>About what a record or an open run takes as objects, in addition to its content.</summary>
    private const int ObjectBytes = 256;

    private readonly TaskRecord _record;

    // Debts stay encoded. As objects, they would take four times the memory that is reserved for them.
    private readonly byte[]? _ledger;

    public LargeTask(TaskRecord record, int frameBytes)
    {
        if (record.Ledger is { Debts.IsEmpty: false } ledger)
            _ledger = LedgerFormat.MessageOf(ledger).ToByteArray();
        _record = _ledger is null ? record : record with { Ledger = null };
        FrameBytes = frameBytes;

        // Texts take up to twice as much as in the frame.
        MemoryBytes = Math.Max(frameBytes, _record.EstimateBytes() + (_ledger?.Length ?? 0))
            + (ObjectBytes * (1 + record.Runs.Count));
    }

    public TaskRecord Record => _ledger is null ? _record : _record with { Ledger = LedgerFormat.Read(_ledger) };

    public byte[] Definition => _record.DefinitionBytes;

    public int FrameBytes { get; }

    public int MemoryBytes { get; }
}

/// <summary>An array of frames, which is reused when it is no longer retained.</summary>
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
