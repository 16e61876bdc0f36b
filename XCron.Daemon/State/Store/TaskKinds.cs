using System.Text;
using XCron.Daemon.Contract;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Groups alike tasks, so that a reader counts a million orders without reading them. One-time tasks are of one
/// <em>kind</em> if they have the same family and phase, and nothing else has happened to them. Thread-safe.
/// </summary>
/// <remarks>
/// Writers must not pay for readers. So a write only resets the kind in the task's entry of the index. The next reader
/// reads that task, and notes the number of its kind there. It takes the lock of the kinds before that of a shard.
/// </remarks>
/// <param name="maxKinds">How many kinds can have a number at a time.</param>
internal sealed class TaskKinds(TaskShard[] shards, int maxKinds)
{
    public const int MaxKinds = ushort.MaxValue - FirstKind;

    private const ushort NotRead = 0;

    /// <summary>The kind of the tasks that are like no other.</summary>
    private const ushort Unique = 1;

    /// <summary>The kind of the tasks that were read while no number was free.</summary>
    private const ushort Unnumbered = 2;

    private const int FirstKind = 3;
    private const int MaxFrameBytes = 4096;

    private readonly Lock _lock = new();
    private readonly Dictionary<TaskKind, ushort> _numbers = [];
    private readonly List<TaskKind?> _byNumber = [.. new TaskKind?[FirstKind]];
    private readonly Stack<ushort> _freed = [];

    private bool IsFull => _numbers.Count == maxKinds;

    /// <summary>
    /// Adds each task of a shard that passes the filter to a group, or else to the others. A count begins with shard 0.
    /// </summary>
    public void Group(ShardId shard, ScanFilter filter, AlikeTasks found)
    {
        lock (_lock)
        {
            if (IsFull && shard.Value == 0)
                FreeRareKinds();
            shards[shard.Value].Read((locations, pages) =>
            {
                foreach (var block in locations.BlocksFor(filter))
                    Group(block, pages, filter, found);
            });
        }
    }

    private void Group(Span<IndexEntry> entries, FramePages pages, in ScanFilter filter, AlikeTasks found)
    {
        // The neighbor of a task is usually in the same group.
        var lastKind = Unique;
        var last = default(AlikeGroup);
        foreach (ref var entry in entries)
        {
            if (!entry.Passes(filter))
                continue;
            if (entry.Kind == NotRead)
            {
                var mayBePlain = entry.Traits is TaskTraits.None or TaskTraits.Paused;
                entry.Kind = mayBePlain ? Read(pages[entry.Location]) : Unique;
            }

            var dueMs = entry.EarliestRunMs;
            var isSoon = dueMs <= found.SoonMs && entry.Traits != TaskTraits.Paused;
            if (!isSoon && (entry.Kind != lastKind || last?.Covers(dueMs) != true))
            {
                lastKind = entry.Kind;
                last = _byNumber[lastKind] is { } kind ? found.FindGroup(entry, kind, pages) : null;
            }

            if (isSoon || last is null)
                found.Others.Add(entry.Task);
            else
                last.Add(dueMs);
        }
    }

    /// <summary>
    /// Frees the numbers of the kinds that have one task or none, such as that of user/alice/remind. The tasks that
    /// have found no number are then read again.
    /// </summary>
    private void FreeRareKinds()
    {
        var counts = new int[_byNumber.Count];
        ForEachBlock(entries =>
        {
            foreach (ref var entry in entries)
                counts[entry.Kind]++;
        });
        foreach (var (kind, number) in _numbers)
        {
            if (counts[number] > 1)
                continue;
            _numbers.Remove(kind);
            _byNumber[number] = null;
            _freed.Push(number);
        }

        if (IsFull)
            return;
        ForEachBlock(entries =>
        {
            foreach (ref var entry in entries)
            {
                if (entry.Kind == Unnumbered)
                    entry.Kind = NotRead;
                else if (entry.Kind >= FirstKind && counts[entry.Kind] <= 1)
                    entry.Kind = Unique;
            }
        });
    }

    private void ForEachBlock(Action<Span<IndexEntry>> visit) => Array.ForEach(shards, shard => shard.Read(
        (locations, _) =>
        {
            foreach (var block in locations.Blocks)
                visit(block);
        }));

    private ushort Read(StoredTask stored)
    {
        if (stored.FrameBytes > MaxFrameBytes)
            return Unique;
        Span<byte> frame = stackalloc byte[stored.FrameBytes];
        stored.CopyTo(frame);
        var task = new TaskFrame(frame);
        if (!IsPlain(task))
            return Unique;

        var family = Encoding.UTF8.GetString(task.Definition.WriteFamily(stackalloc byte[Family.MaxBytes]));
        var kind = new TaskKind(family, IsNamed: !task.Definition.Utf8Name.IsEmpty, task.Phase);
        if (_numbers.TryGetValue(kind, out var number))
            return number;
        if (IsFull)
            return Unnumbered;
        if (!_freed.TryPop(out number))
        {
            number = (ushort)_byNumber.Count;
            _byNumber.Add(null);
        }

        _byNumber[number] = kind;
        return _numbers[kind] = number;
    }

    /// <summary>Whether the family, the phase and the time in the index say all that is counted of a task.</summary>
    private static bool IsPlain(in TaskFrame task)
    {
        var isUrlCut = task.Definition.Utf8Name.IsEmpty && task.Definition.Utf8Url.Length >= Family.MaxBytes;
        var hasPauseEnd = task.Phase == TaskPhase.Paused && task.ToRecord(queue: null).Pause?.UntilMs > 0;
        return task.QueuedDueMs == 0 && !isUrlCut && !hasPauseEnd;
    }
}

/// <param name="IsNamed">False if the family comes from the URL.</param>
internal sealed record TaskKind(string Family, bool IsNamed, TaskPhase Phase);
