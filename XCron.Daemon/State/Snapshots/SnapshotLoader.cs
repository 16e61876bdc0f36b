using System.Buffers;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Snapshots;

/// <summary>
/// Creates the tables from a snapshot. It is strict, and rejects everything that this version would not write. A node
/// that stops is better than a node that has silently lost a part of the state.
/// <para>
/// A snapshot is a sequence of frames, each a protobuf message with its length in front. The first frame is the header.
/// Each further frame is one task, in the order of shards and ids. The frames are read in blocks of about 1 MiB.
/// </para>
/// </summary>
internal static class SnapshotLoader
{
    /// <summary>How many blocks other threads may be checking while the next block is read.</summary>
    private const int BlocksAhead = 3;

    private static readonly StrictParser<SnapshotHeader> HeaderParser = new(SnapshotHeader.Parser);
    private static readonly StrictParser<TaskRecordMessage> RecordParser = new(TaskRecordMessage.Parser);

    /// <exception cref="InvalidDataException">The snapshot is damaged, inconsistent or from a newer
    /// version.</exception>
    public static async ValueTask<StateTables> LoadAsync(
        Stream snapshot, StateObservers observers, TaskIdSequence ids, CancellationToken cancellationToken)
    {
        var frames = new SnapshotFrames(snapshot);
        var header = HeaderOf(await frames.NextAsync(most: 1, cancellationToken));
        if (header.Format != SnapshotFormat.Version)
        {
            throw new InvalidDataException(
                $"The snapshot is of format {header.Format}; this version reads {SnapshotFormat.Version}.");
        }

        var tables = new StateTables(observers, ids.After(header.LastTaskId))
        {
            Version = ClusterVersions.Read(header.Version),
            SweptDueMs = header.SweptDueMs,
        };
        tables.Owners.Load(Ownership.Read(header));
        var counters = CountersOf(header.Counters);
        tables.Counters.Load(counters);
        LoadOtherTables(tables, header);

        var totals = await LoadTasksAsync(tables, frames, header.TaskCount, cancellationToken);
        await frames.RequireEndAsync(cancellationToken);

        // The first counters are the gauges, which count the tasks in each state.
        if (!totals.Gauges.AsSpan().SequenceEqual(counters.AsSpan(0, totals.Gauges.Length)))
            throw new InvalidDataException("The counters of the snapshot are not those of its tasks.");

        // Only now can a follower's predecessor be looked up, because it may have come later in the snapshot.
        foreach (var (follower, predecessor) in totals.Links)
        {
            if (tables.Find(predecessor)?.HasFollower(follower) != true)
                tables.Unlinked.Add(tables.Find(follower)!);
        }

        return tables;
    }

    /// <summary>Returns the stored counters in the order of <see cref="CounterNames.All"/>.</summary>
    public static long[] CountersOf(IEnumerable<KeyValuePair<string, long>> named)
    {
        var counters = new long[CounterNames.All.Length];
        foreach (var (name, count) in named)
        {
            var index = Array.IndexOf(CounterNames.All, name);
            if (index < 0)
                throw new InvalidDataException($"This version does not know the counter {name} of the snapshot.");

            counters[index] = count;
        }

        return counters;
    }

    private static void LoadOtherTables(StateTables tables, SnapshotHeader header)
    {
        tables.Alerts.Load(header.Alerts ?? new AlertState());
        tables.Failures.Load(header);
        tables.Journal.Load(header);
        tables.Start.Load(header);
        tables.Dropped.Load(header.Dropped);
        tables.TargetWaits.Put(header.TargetWaits);
        foreach (var queue in header.Queues)
            QueueFormat.Load(tables.Queues, queue);
        foreach (var calendar in header.Calendars)
        {
            if (!StoredCalendar.IsValid(calendar))
                throw new InvalidDataException($"Calendar {calendar.Name} of the snapshot is invalid.");
            tables.Calendars.Put(new StoredCalendar(calendar));
        }
    }

    /// <summary>
    /// Other threads check the next blocks while this thread stores the checked blocks in their order. The last block
    /// is checked on this thread, so a small snapshot needs no other thread.
    /// </summary>
    private static async ValueTask<Totals> LoadTasksAsync(
        StateTables tables, SnapshotFrames frames, long taskCount, CancellationToken cancellationToken)
    {
        var totals = new Totals();
        var checking = new Queue<Task<CheckedBlock>>();
        try
        {
            for (var left = taskCount; left > 0;)
            {
                var block = await frames.NextAsync(left, cancellationToken);
                left -= block.Count;
                var hasMore = left > 0;
                checking.Enqueue(hasMore
                    ? Task.Run(() => CheckAndIndex(tables, block), cancellationToken)
                    : Task.FromResult(CheckAndIndex(tables, block)));
                while (checking.Count > (hasMore ? BlocksAhead : 0))
                    Store(tables, await checking.Dequeue(), totals);
            }
        }
        finally
        {
            // After an error, wait for the checks that still run. Their own errors must not hide the first error.
            await ((Task)Task.WhenAll(checking)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return totals;
    }

    private static SnapshotHeader HeaderOf(FrameBlock block)
    {
        var header = HeaderParser.Parse(TaskFrame.MessageOf(block.Bytes));
        block.Return();
        return header;
    }

    /// <summary>
    /// Checks the tasks of a block, and adds them to the indexes in which their order does not matter. Several threads
    /// run this at once.
    /// </summary>
    private static CheckedBlock CheckAndIndex(StateTables tables, FrameBlock block)
    {
        var queues = tables.Queues;
        var calendars = tables.Calendars;
        var result = new CheckedBlock(block);
        for (var rest = block.Bytes; !rest.IsEmpty;)
        {
            var frameBytes = rest[..TaskFrame.LengthOf(rest)];
            var frame = new TaskFrame(frameBytes);
            rest = rest[frameBytes.Length..];
            if (frame.Id.Value <= 0 || TaskFrame.IdOf(frameBytes) != frame.Id
                || !frame.Definition.TryRead(out _, out var name, out _))
                throw new InvalidDataException($"The definition of task {frame.Id} cannot be read.");

            if (!queues.TryFind(frame.Definition, out var queue))
                throw new InvalidDataException($"The queue of task {frame.Id} is not in the snapshot.");
            result.Tasks.Add((queue, ScanKeys.Of(frame, queue)));
            result.HasNames |= name.Length > 0;
            tables.Sets.Add(frame.Id, frame.Definition);

            // Most tasks of a large snapshot are new: they have no runs yet. If the frame of such a task is encoded as
            // this version does it, it needs no strict parser, and is counted without creating a record.
            if (frame.IsCanonicalNew)
            {
                result.BytesToCome += TaskGrowth.OfNew(frame.Definition);
                queue?.CountNew();
            }
            else
            {
                // The result is not needed. The parser throws if the task has an unknown field.
                RecordParser.Parse(TaskFrame.MessageOf(frameBytes));
                var record = frame.ToRecord(queue);
                RequireRuns(record);
                queues.CountChanged(null, record);
                tables.Counters.CountLoaded(record);
                if (record.IsFollower)
                    result.Links.Add((record.Id, record.Predecessor));
                if (record.Plan is not null && calendars.Of(record) is null)
                    throw new InvalidDataException($"The calendar of task {frame.Id} is not in the snapshot.");
                calendars.TaskRedefined(null, record);
                tables.Debts.TaskChanged(null, record);
                tables.Index(null, record);
                tables.Needs.Add(record);
                result.BytesToCome += TaskGrowth.Of(record);
            }

            result.Gauges[(int)CounterTally.GaugeOf(frame.Phase, frame.IsRunning)]++;
        }

        return result;
    }

    /// <summary>
    /// Puts the tasks of a block into the store and the index of names. Blocks must come in their order.
    /// </summary>
    private static void Store(StateTables tables, CheckedBlock block, Totals totals)
    {
        totals.Links.AddRange(block.Links);
        for (var gauge = 0; gauge < totals.Gauges.Length; gauge++)
            totals.Gauges[gauge] += block.Gauges[gauge];
        tables.ReserveBytes(block.BytesToCome);
        var rest = block.Frames.Bytes;
        foreach (var (queue, keys) in block.Tasks)
        {
            var frame = rest[..TaskFrame.LengthOf(rest)];
            rest = rest[frame.Length..];
            var id = TaskFrame.IdOf(frame);
            var shard = ShardId.Of(id).Value;
            if (shard < totals.LastShard || !tables.Tasks.TryAppend(id, frame, queue, keys))
                throw new InvalidDataException($"Task {id} is out of its order in the snapshot.");

            totals.LastShard = shard;
            if (!block.HasNames)
                continue;
            var name = new TaskFrame(frame).Definition.Utf8Name;
            if (name.Length > 0 && tables.Names.TryAdd(name, id) is { } holder)
                throw new InvalidDataException($"Tasks {holder} and {id} have one name.");
        }

        block.Frames.Return();
    }

    private static void RequireRuns(TaskRecord record)
    {
        record.History?.RequireValid();
        var runs = record.Runs;
        if (runs.Count > OpenRuns.MaxWithBackfill)
            throw new InvalidDataException($"Task {record.Id} has {runs.Count} open runs.");
        foreach (var run in runs)
        {
            var isUnique = ReferenceEquals(runs.Find(run.Sequence), run);
            if (run.Sequence <= 0 || run.Sequence > record.RunSequence || !isUnique)
                throw new InvalidDataException($"Task {record.Id} cannot have the open run {run.Sequence}.");
        }
    }

    /// <summary>What the blocks that are stored so far add up to.</summary>
    private sealed class Totals
    {
        /// <summary>The number of tasks in each state.</summary>
        public long[] Gauges { get; } = new long[CounterNames.GaugeCount];

        public List<(TaskId Follower, TaskId Predecessor)> Links { get; } = [];

        public int LastShard { get; set; }
    }

    /// <summary>A block of tasks, each of which is valid.</summary>
    private sealed class CheckedBlock(FrameBlock frames)
    {
        public FrameBlock Frames => frames;

        /// <summary>The number of tasks in each state.</summary>
        public long[] Gauges { get; } = new long[CounterNames.GaugeCount];

        /// <summary>One for each frame.</summary>
        public List<(TaskQueue? Queue, ScanKeys Keys)> Tasks { get; } = new(frames.Count);

        public List<(TaskId Follower, TaskId Predecessor)> Links { get; } = [];

        public bool HasNames { get; set; }

        /// <summary>The memory by which these tasks are expected to grow.</summary>
        public long BytesToCome { get; set; }
    }
}

/// <summary>Reads many frames at a time from a stream.</summary>
internal sealed class SnapshotFrames(Stream source)
{
    /// <summary>
    /// Much larger than any record (a request has at most a few hundred KiB), and much smaller than most damaged
    /// lengths.
    /// </summary>
    private const int MaxFrameBytes = 64 * 1024 * 1024;

    private const int BlockBytes = 1024 * 1024;
    private const int MaxLengthBytes = 5;

    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(BlockBytes);

    // Invariant: 0 <= _start <= _end <= _buffer.Length. The bytes from _start to _end were read and not returned yet.
    private int _start;
    private int _end;
    private bool _isAtEnd;

    /// <summary>
    /// Returns the next frames: at least one, and as many as fit into a block, up to the given number.
    /// </summary>
    /// <exception cref="InvalidDataException">The stream ends too early, or a length is invalid.</exception>
    public async ValueTask<FrameBlock> NextAsync(long most, CancellationToken cancellationToken)
    {
        while (true)
        {
            await FillAsync(cancellationToken);
            var end = _start;
            var count = 0;
            var frameBytes = 0L;
            while (count < most && TryReadLength(end, out frameBytes) && end + frameBytes <= _end)
            {
                end += (int)frameBytes;
                count++;
            }

            if (count > 0)
                return HandOut(end, count);
            if (_isAtEnd)
                throw new InvalidDataException("The snapshot ends too early.");

            // The next frame is larger than the buffer.
            MoveUnreadTo(ArrayPool<byte>.Shared.Rent((int)frameBytes));
        }
    }

    /// <exception cref="InvalidDataException">The stream goes on.</exception>
    public async ValueTask RequireEndAsync(CancellationToken cancellationToken)
    {
        await FillAsync(cancellationToken);
        if (_start < _end)
            throw new InvalidDataException("The snapshot goes on after its last task.");
    }

    private async ValueTask FillAsync(CancellationToken cancellationToken)
    {
        if (_isAtEnd || _end == _buffer.Length)
            return;
        var room = _buffer.AsMemory(_end);
        var read = await source.ReadAtLeastAsync(room, room.Length, throwOnEndOfStream: false, cancellationToken);
        _isAtEnd = read < room.Length;
        _end += read;
    }

    /// <summary>
    /// Reads the length in front of a frame, and returns the size of the whole frame. False if the buffer ends within
    /// the length. The length is a varint: seven bits in each byte, and the high bit says that another byte follows.
    /// </summary>
    private bool TryReadLength(int start, out long frameBytes)
    {
        frameBytes = 0;
        var length = 0L;
        for (var i = 0; start + i < _end; i++)
        {
            if (i == MaxLengthBytes)
                throw new InvalidDataException("The length of a message in the snapshot has no end.");
            length |= (long)(_buffer[start + i] & 0x7f) << (7 * i);
            if (_buffer[start + i] >= 0x80)
                continue;
            if (length > MaxFrameBytes)
                throw new InvalidDataException($"A message has {length} bytes; must be at most {MaxFrameBytes}.");
            frameBytes = length + i + 1;
            return true;
        }

        return false;
    }

    /// <summary>Gives the buffer away with the block, and goes on with a new buffer.</summary>
    private FrameBlock HandOut(int end, int count)
    {
        var block = new FrameBlock(_buffer, _start, end, count);
        _start = end;
        MoveUnreadTo(ArrayPool<byte>.Shared.Rent(Math.Max(BlockBytes, _end - end)));
        return block;
    }

    private void MoveUnreadTo(byte[] buffer)
    {
        _buffer.AsSpan(_start, _end - _start).CopyTo(buffer);
        _buffer = buffer;
        _end -= _start;
        _start = 0;
    }
}

/// <summary>Complete frames in a rented array, which the caller must return.</summary>
internal readonly record struct FrameBlock(byte[] Array, int Start, int End, int Count)
{
    public ReadOnlySpan<byte> Bytes => Array.AsSpan(Start..End);

    public void Return() => ArrayPool<byte>.Shared.Return(Array);
}
