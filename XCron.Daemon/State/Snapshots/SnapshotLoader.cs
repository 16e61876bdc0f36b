using System.Buffers;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Snapshots;

/// <summary>
/// Creates the tables from a snapshot. It is strict and rejects everything that this version would not write in this
/// way. A node that stops is better than one that has silently lost a part of the state.
/// </summary>
internal static class SnapshotLoader
{
    private const int BlocksAhead = 3;

    private static readonly StrictParser<SnapshotHeader> HeaderParser = new(SnapshotHeader.Parser);
    private static readonly StrictParser<TaskRecordMessage> RecordParser = new(TaskRecordMessage.Parser);

    /// <exception cref="InvalidDataException">The snapshot is damaged, inconsistent or from a newer
    /// version.</exception>
    public static async ValueTask<StateTables> LoadAsync(
        Stream snapshot, StateObservers observers, TaskIdSequence ids, CancellationToken cancellationToken)
    {
        var frames = new SnapshotFrames(snapshot);
        var header = HeaderOf(await frames.NextAsync(1, cancellationToken));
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
        tables.Incidents.Load(header.Alerts);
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

        var gauges = new long[CounterNames.GaugeCount];
        var lastShard = 0;
        List<(TaskId Follower, TaskId Predecessor)> links = [];
        var checking = new Queue<Task<CheckedBlock>>();
        try
        {
            for (var left = header.TaskCount; left > 0;)
            {
                // Other threads check the next blocks while this one adds them in order. A small snapshot has only one
                // block, and needs no other thread.
                var next = await frames.NextAsync(left, cancellationToken);
                left -= next.Count;
                checking.Enqueue(left > 0
                    ? Task.Run(() => Check(tables, next), cancellationToken)
                    : Task.FromResult(Check(tables, next)));
                while (checking.Count > (left > 0 ? BlocksAhead : 0))
                    Add(tables, await checking.Dequeue(), gauges, links, ref lastShard);
            }
        }
        finally
        {
            await ((Task)Task.WhenAll(checking)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await frames.RequireEndAsync(cancellationToken);
        if (!gauges.AsSpan().SequenceEqual(counters.AsSpan(0, gauges.Length)))
            throw new InvalidDataException("The counters of the snapshot are not those of its tasks.");
        foreach (var (follower, predecessor) in links)
        {
            if (tables.Find(predecessor)?.HasFollower(follower) != true)
                tables.Unlinked.Add(tables.Find(follower)!);
        }

        return tables;
    }

    private static SnapshotHeader HeaderOf(FrameBlock block)
    {
        var header = HeaderParser.Parse(TaskFrame.MessageOf(block.Bytes));
        block.Return();
        return header;
    }

    private static CheckedBlock Check(StateTables tables, FrameBlock block)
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
            result.Tasks.Add((queue, frame.EarliestRunMs));
            result.HasNames |= name.Length > 0;
            tables.Sets.Add(frame.Id, frame.Definition);
            if (frame.IsCanonicalNew)
            {
                result.BytesToCome += TaskGrowth.OfNew(frame.Definition);
                queue?.CountNew();
            }
            else
            {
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

    private static void Add(
        StateTables tables, CheckedBlock block, long[] gauges, List<(TaskId, TaskId)> links, ref int lastShard)
    {
        links.AddRange(block.Links);
        for (var gauge = 0; gauge < gauges.Length; gauge++)
            gauges[gauge] += block.Gauges[gauge];
        tables.ExpectBytes(block.BytesToCome);
        var rest = block.Frames.Bytes;
        foreach (var (queue, earliestRunMs) in block.Tasks)
        {
            var frame = rest[..TaskFrame.LengthOf(rest)];
            rest = rest[frame.Length..];
            var id = TaskFrame.IdOf(frame);
            var shard = ShardId.Of(id).Value;
            if (shard < lastShard || !tables.Tasks.TryAppend(id, frame, queue, earliestRunMs))
                throw new InvalidDataException($"Task {id} is out of its order in the snapshot.");

            lastShard = shard;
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
        record.History?.Require();
        var runs = record.Runs;
        if (runs.Count > OpenRuns.MostWithBackfill)
            throw new InvalidDataException($"Task {record.Id} has {runs.Count} open runs.");
        foreach (var run in runs)
        {
            var isOnce = ReferenceEquals(runs.Find(run.Sequence), run);
            if (run.Sequence <= 0 || run.Sequence > record.RunSequence || !isOnce)
                throw new InvalidDataException($"Task {record.Id} cannot have the open run {run.Sequence}.");
        }
    }

    public static long[] CountersOf(IEnumerable<KeyValuePair<string, long>> named)
    {
        var counters = new long[CounterNames.All.Length];
        foreach (var (name, count) in named)
        {
            var place = Array.IndexOf(CounterNames.All, name);
            if (place < 0)
                throw new InvalidDataException($"This version does not know the counter {name} of the snapshot.");

            counters[place] = count;
        }

        return counters;
    }

    /// <summary>A block of tasks, each of which is valid.</summary>
    private sealed class CheckedBlock(FrameBlock frames)
    {
        public FrameBlock Frames => frames;

        /// <summary>The number of tasks in each state.</summary>
        public long[] Gauges { get; } = new long[CounterNames.GaugeCount];

        /// <summary>One for each frame.</summary>
        public List<(TaskQueue? Queue, long EarliestRunMs)> Tasks { get; } = new(frames.Count);

        public List<(TaskId Follower, TaskId Predecessor)> Links { get; } = [];

        public bool HasNames { get; set; }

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
            for (; count < most && TryReadLength(end, out frameBytes) && end + frameBytes <= _end; count++)
                end += (int)frameBytes;
            if (count > 0)
                return HandOut(end, count);
            if (_isAtEnd)
                throw new InvalidDataException("The snapshot ends too early.");

            // The next frame is larger than the buffer.
            Replace(ArrayPool<byte>.Shared.Rent((int)frameBytes));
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
        var read = await source.ReadAtLeastAsync(room, room.Length, false, cancellationToken);
        _isAtEnd = read < room.Length;
        _end += read;
    }

    /// <summary>False if the frame is not complete.</summary>
    private bool TryReadLength(int start, out long frameBytes)
    {
        var length = frameBytes = 0L;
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

    private FrameBlock HandOut(int end, int count)
    {
        var block = new FrameBlock(_buffer, _start, end, count);
        _start = end;
        Replace(ArrayPool<byte>.Shared.Rent(Math.Max(BlockBytes, _end - end)));
        return block;
    }

    private void Replace(byte[] buffer)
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
