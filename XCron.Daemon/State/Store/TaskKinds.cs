using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using XCron.Daemon.Contract;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Groups the alike tasks of a shard, so that a reader counts a million orders without reading them. One-time tasks are
/// of one <em>kind</em> if they have the same family and phase, and nothing else has happened to them. Not thread-safe.
/// </summary>
/// <remarks>
/// Writers must not pay for readers. So a write only resets the kind in the task's entry of the index. The next reader
/// reads that task, and notes its kind there.
/// </remarks>
internal sealed class TaskKinds(LocationIndex locations, FramePages pages)
{
    private const byte NotRead = 0;

    /// <summary>The kind of the tasks that are like no other.</summary>
    private const byte Unique = 1;

    /// <summary>The kind of the tasks that were read while no number was free.</summary>
    private const byte Unnumbered = 2;

    private const int FirstKind = 3;
    private const int MaxFrameBytes = 4096;
    private const int MaxGroups = 2048;

    private readonly Dictionary<(string Family, TaskPhase Phase, bool IsOnSecond), byte> _numbers = [];

    private readonly Stack<byte> _freed = [];

    // For each kind, whether its tasks are due at whole seconds. The index has only the second.
    private readonly bool[] _isOnSecond = new bool[byte.MaxValue + 1];

    private bool IsFull => FirstKind + _numbers.Count > byte.MaxValue;

    /// <summary>Adds each task that passes the filter to a group, or else to the others.</summary>
    public void Group(in ScanFilter filter, AlikeTasks found)
    {
        if (IsFull)
            FreeRareKinds();

        var keys = new Dictionary<(byte Kind, long Step), int>();
        var groups = new List<AlikeGroup>();
        var lastKind = Unique;
        var lastGroup = 0;
        foreach (var block in locations.Blocks)
        {
            foreach (ref var entry in block.AsSpan())
            {
                if (!entry.Passes(filter))
                    continue;
                if (entry.Kind == NotRead)
                    entry.Kind = entry.Traits is TaskTraits.None or TaskTraits.Paused ? Read(entry.Location) : Unique;

                // The neighbor of a task is usually in the same group.
                var dueMs = entry.DueSecond * 1000L;
                var isAlike = entry.Kind >= FirstKind && (dueMs > found.SoonMs || entry.Traits == TaskTraits.Paused);
                if (isAlike && (entry.Kind != lastKind || !groups[lastGroup].Covers(dueMs)))
                {
                    lastGroup = FindGroup(entry.Kind, dueMs);
                    lastKind = lastGroup < 0 ? Unique : entry.Kind;
                    isAlike = lastGroup >= 0;
                }

                if (!isAlike || !CollectionsMarshal.AsSpan(groups)[lastGroup].TryAdd(entry, _isOnSecond[entry.Kind]))
                    found.Others.Add(entry.Task);
            }
        }

        foreach (var group in groups)
        {
            found.Frames.Advance(pages[group.Location].CopyTo(found.Frames.GetSpan(MaxFrameBytes)));
            found.Counts.Add(group.Count);
        }

        // Returns -1 if a step ends within that second, or if there are too many groups.
        int FindGroup(byte kind, long dueMs)
        {
            var intoStepMs = (dueMs - found.FromMs) % found.StepMs;
            var startMs = dueMs - intoStepMs - (intoStepMs < 0 ? found.StepMs : 0);
            var group = new AlikeGroup(startMs, startMs + found.StepMs);
            if (!group.Covers(dueMs))
                return -1;
            if (keys.TryGetValue((kind, startMs), out var known))
                return known;
            if (groups.Count == MaxGroups)
                return -1;
            groups.Add(group);
            return keys[(kind, startMs)] = groups.Count - 1;
        }
    }

    /// <summary>
    /// Frees the numbers of the kinds that have one task or none, such as that of user/alice/remind. The tasks that
    /// have found no number are then read again.
    /// </summary>
    private void FreeRareKinds()
    {
        Span<int> counts = stackalloc int[byte.MaxValue + 1];
        foreach (var block in locations.Blocks)
        {
            foreach (ref var entry in block.AsSpan())
                counts[entry.Kind]++;
        }

        foreach (var (kind, number) in _numbers)
        {
            if (counts[number] <= 1 && _numbers.Remove(kind))
                _freed.Push(number);
        }

        if (IsFull)
            return;
        foreach (var block in locations.Blocks)
        {
            foreach (ref var entry in block.AsSpan())
            {
                if (entry.Kind == Unnumbered)
                    entry.Kind = NotRead;
                else if (entry.Kind >= FirstKind && counts[entry.Kind] <= 1)
                    entry.Kind = Unique;
            }
        }
    }

    private byte Read(uint location)
    {
        Span<byte> frame = stackalloc byte[MaxFrameBytes];
        if (pages[location].CopyTo(frame) > frame.Length)
            return Unique;
        var task = new TaskFrame(frame);
        if (!IsPlain(task))
            return Unique;

        var family = Encoding.UTF8.GetString(task.Definition.WriteFamily(stackalloc byte[Family.MaxBytes]));
        var kind = (family, task.Phase, IsOnSecond: task.NextDueMs % 1000 == 0);
        if (_numbers.TryGetValue(kind, out var number))
            return number;
        if (IsFull)
            return Unnumbered;
        if (!_freed.TryPop(out number))
            number = (byte)(FirstKind + _numbers.Count);
        _isOnSecond[number] = kind.IsOnSecond;
        return _numbers[kind] = number;
    }

    /// <summary>Whether the family, the phase and the second in the index say all that is counted of a task.</summary>
    private static bool IsPlain(in TaskFrame task)
    {
        var isRunInIndex = task is { QueuedDueMs: 0, NextDelayMs: 0, NextDueMs: < uint.MaxValue * 1000L };
        var isUrlCut = task.Definition.Utf8Name.IsEmpty && task.Definition.Utf8Url.Length >= Family.MaxBytes;
        var hasPauseEnd = task.Phase == TaskPhase.Paused && task.ToRecord(queue: null).Pause?.UntilMs > 0;
        return isRunInIndex && !isUrlCut && !hasPauseEnd;
    }

    /// <summary>The tasks of one kind that are due in one step. It keeps the location of the earliest.</summary>
    private struct AlikeGroup(long startMs, long endMs)
    {
        private uint _dueSecond;

        public uint Location { get; private set; }

        public int Count { get; private set; }

        /// <summary>Whether the step has the whole second that begins at this time.</summary>
        public readonly bool Covers(long secondMs) => startMs <= secondMs && secondMs + 1000 <= endMs;

        /// <summary>False if only the frames tell whether this task is earlier than the earliest so far.</summary>
        public bool TryAdd(in LocationIndex.Entry entry, bool isOnSecond)
        {
            if (Count > 0 && entry.DueSecond == _dueSecond && !isOnSecond)
                return false;
            if (Count == 0 || entry.DueSecond < _dueSecond)
            {
                _dueSecond = entry.DueSecond;
                Location = entry.Location;
            }

            Count++;
            return true;
        }
    }
}

/// <summary>
/// The tasks of a shard, with one frame for each group of alike tasks. The time is cut into steps, and the tasks of a
/// group are due in the same step.
/// </summary>
/// <param name="fromMs">Where one of the steps begins.</param>
/// <param name="stepMs">The length of each step.</param>
internal sealed class AlikeTasks(long fromMs, long stepMs)
{
    public long FromMs => fromMs;

    public long StepMs { get; } = Math.Clamp(stepMs, 1, UnixTime.LastMs);

    /// <summary>Tasks that are due by this time are in no group, because their state depends on the clock.</summary>
    public long SoonMs { get; private set; }

    /// <summary>The earliest task of each group.</summary>
    public ArrayBufferWriter<byte> Frames { get; } = new();

    /// <summary>The number of tasks in each group.</summary>
    public List<int> Counts { get; } = [];

    /// <summary>The tasks that are in no group.</summary>
    public List<TaskId> Others { get; } = [];

    /// <summary>Prepares for the next shard.</summary>
    public void Reset(long soonMs)
    {
        SoonMs = soonMs;
        Frames.ResetWrittenCount();
        Counts.Clear();
        Others.Clear();
    }
}
