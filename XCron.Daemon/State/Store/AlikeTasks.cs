using XCron.Daemon.Contract;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Collects the groups for one count, across all shards. It divides time into steps. The tasks of a group have the same
/// <see cref="TaskKind"/>, and are due in the same step. Not thread-safe.
/// </summary>
/// <param name="fromMs">Where one of the steps begins.</param>
/// <param name="stepMs">The length of each step.</param>
/// <param name="mayGroup">Whether the count treats all tasks of a kind alike.</param>
internal sealed class AlikeTasks(long fromMs, long stepMs, Predicate<TaskKind> mayGroup)
{
    /// <summary>For all groups together. Tasks that would need a further group are read one by one.</summary>
    private const int MaxBytes = 16 << 20;

    /// <summary>About what a group takes beside its sample.</summary>
    private const int GroupBytes = 150;

    private readonly long _stepMs = Math.Clamp(stepMs, 1, UnixTime.LastMs);
    private readonly Dictionary<(KindInCount Kind, long StartMs), AlikeGroup> _groups = [];

    // By the number of the kind. Another count can give a number to a new kind while this one is between two shards.
    private KindInCount?[] _kinds = [];
    private int _bytes;

    /// <summary>Tasks that are due by this time are in no group, because their state depends on the clock.</summary>
    public long SoonMs { get; set; }

    /// <summary>In the order in which they were found.</summary>
    public List<AlikeGroup> Groups { get; } = [];

    /// <summary>The tasks that are in no group.</summary>
    public List<TaskId> Others { get; } = [];

    /// <summary>The group of a task, or null if it must be read. Call it under the lock of the task's shard.</summary>
    public AlikeGroup? FindGroup(in IndexEntry entry, TaskKind kind, FramePages pages)
    {
        if (entry.Kind >= _kinds.Length)
            Array.Resize(ref _kinds, 2 * entry.Kind);
        var known = _kinds[entry.Kind];
        if (!ReferenceEquals(known?.Kind, kind))
            known = _kinds[entry.Kind] = new(kind, mayGroup(kind));
        if (!known.MayGroup)
            return null;
        return known.LastGroup?.Covers(entry.EarliestRunMs) == true
            ? known.LastGroup
            : known.LastGroup = FindOrAdd(known, entry.EarliestRunMs, pages, entry.Location);
    }

    private AlikeGroup? FindOrAdd(KindInCount kind, long dueMs, FramePages pages, uint location)
    {
        var intoStepMs = (dueMs - fromMs) % _stepMs;
        var startMs = dueMs - intoStepMs - (intoStepMs < 0 ? _stepMs : 0);
        if (_groups.TryGetValue((kind, startMs), out var group) || _bytes >= MaxBytes)
            return group;

        var stored = pages[location];
        var sample = new byte[stored.FrameBytes];
        stored.CopyTo(sample);
        _bytes += GroupBytes + sample.Length;
        Groups.Add(new(startMs, startMs + _stepMs, sample));
        return _groups[(kind, startMs)] = Groups[^1];
    }

    private sealed class KindInCount(TaskKind kind, bool mayGroup)
    {
        public TaskKind Kind => kind;

        public bool MayGroup => mayGroup;

        public AlikeGroup? LastGroup { get; set; }
    }
}

/// <param name="sample">The frame of one of its tasks.</param>
internal sealed class AlikeGroup(long startMs, long endMs, byte[] sample)
{
    private long _earliestMs = IndexEntry.NeverMs;

    /// <summary>How many tasks were added. A caller that has counted them can set it back to 0.</summary>
    public int Count { get; set; }

    /// <summary>One of its tasks, with the due time of the earliest.</summary>
    public TaskFrame Sample => new(sample) { NextDueMs = _earliestMs == IndexEntry.NeverMs ? 0 : _earliestMs };

    public bool Covers(long dueMs) => startMs <= dueMs && dueMs < endMs;

    public void Add(long dueMs)
    {
        _earliestMs = Math.Min(_earliestMs, dueMs);
        Count++;
    }
}
