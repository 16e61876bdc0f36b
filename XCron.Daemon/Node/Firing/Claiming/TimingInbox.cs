using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The inbox of the timing loop. Writers never wait. Only the newest change of each task is kept. If too many tasks
/// have changed, all changes are replaced by one order to read the whole state again, which always gives the right
/// result.
/// </summary>
internal sealed class TimingInbox(OwnerSession self) : ICapacityListener, IDisposable
{
    /// <summary>How many changed tasks are kept. Above this, reading the whole state is not more expensive.</summary>
    private const int MaxTasks = 65_536;

    /// <summary>
    /// After this many changed tasks, the loop wakes up even if none of them is due soon, so that no iteration has too
    /// much to do. Records that wait here for long would also have to be moved by the garbage collector.
    /// </summary>
    private const int ManyTasks = 256;

    /// <summary>Beyond this, only the ids are kept, because each record has a copy of its body.</summary>
    private const int MaxRecordBytes = 2 << 20;

    private readonly Lock _gate = new();
    private readonly AutoResetEvent _wake = new(false);
    private readonly bool[] _owned = new bool[ShardId.Count];
    private TimingChanges _filling = new() { Reload = true };
    private long _sleepUntilMs = long.MaxValue;
    private bool _wakesOnChange;
    private bool _isWoken;
    private int _replacedExpected;

    /// <summary>
    /// How often the state was replaced, including a replacement that is about to happen. While this is higher than
    /// the loop's <c>ReplacedDone</c>, the loop has yet to read a new state.
    /// </summary>
    public int ReplacedExpected => Volatile.Read(ref _replacedExpected);

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        var wakeMs = record?.WakeAtMs(self) ?? 0;

        // The former owner of a deleted task is unknown.
        var shard = record is null ? default(ShardId?) : TaskOwners.ShardOf(record.Id, record.Queue);
        lock (_gate)
        {
            // The loop marks a new shard here before it reads the shard's tasks. So if a change is ignored here, it was
            // applied before that read. The same is true for a reload.
            var isOfOtherSession = shard is { } known && !_owned[known.Value];
            if (isOfOtherSession || _filling.Reload)
                return;
            _filling.RecordBytes += record?.EstimateBytes() ?? 0;
            _filling.Tasks[id.Value] = _filling.RecordBytes <= MaxRecordBytes ? record : null;
            if (_filling.Tasks.Count > MaxTasks)
            {
                _filling.Tasks.Clear();
                _filling.Reload = true;
                Wake();
                return;
            }

            if (wakeMs != 0)
                _filling.EarliestMs = Math.Min(_filling.EarliestMs, wakeMs);
            if (_filling.EarliestMs < _sleepUntilMs || _wakesOnChange || _filling.Tasks.Count >= ManyTasks)
                Wake();
        }
    }

    /// <summary>Makes the loop read and arm these tasks at once, although their records have not changed.</summary>
    public void Rearm(TaskId[] ids)
    {
        foreach (var id in ids)
            TaskChanged(id, null);
        Nudge();
    }

    /// <summary>
    /// Makes the loop arm the tasks that the blocking task has held back. Null means all waiting tasks.
    /// </summary>
    public void BlockerChanged(TaskId? blocker)
    {
        lock (_gate)
        {
            // With too many blocking tasks, null stands for all of them.
            _filling.Blockers.Add(_filling.Blockers.Count < MaxTasks ? blocker : null);
            Wake();
        }
    }

    public void OwnersChanged()
    {
        lock (_gate)
        {
            _filling.OwnersChanged = true;
            Wake();
        }
    }

    /// <summary>The state is about to be replaced. <see cref="Reload"/> follows.</summary>
    public void ExpectReload() => Interlocked.Increment(ref _replacedExpected);

    public void Reload()
    {
        lock (_gate)
        {
            _filling.Tasks.Clear();
            _filling.Reload = true;
            _filling.Replaced++;
            Wake();
        }
    }

    public void Release(List<ClaimRelease> releases)
    {
        lock (_gate)
        {
            _filling.Releases.AddRange(CollectionsMarshal.AsSpan(releases));
            Wake();
        }
    }

    /// <summary>Wakes the loop for events that do not change a task: a stop, or new limits.</summary>
    public void Nudge()
    {
        lock (_gate)
            Wake();
    }

    public void CapacityFreed() => Nudge();

    /// <summary>Takes the whole content and leaves an empty one. For the loop.</summary>
    public TimingChanges Swap(TimingChanges empty)
    {
        lock (_gate)
        {
            var full = _filling;
            _filling = empty;
            _isWoken = false;
            return full;
        }
    }

    /// <summary>Starts or stops reporting changes of tasks in this shard. For the loop.</summary>
    public void Follow(ShardId shard, bool isOwned)
    {
        lock (_gate)
            _owned[shard.Value] = isOwned;
    }

    /// <summary>Sets how long the loop will sleep. False if there is something to do first. For the loop.</summary>
    /// <param name="wakeMs">When to wake up, by the wall clock.</param>
    /// <param name="wakesOnChange">Whether any change of a task ends the sleep.</param>
    public bool TrySleepUntil(long wakeMs, bool wakesOnChange = false)
    {
        lock (_gate)
        {
            _sleepUntilMs = wakeMs;
            _wakesOnChange = wakesOnChange;
            var hasEarlierTask = _filling.EarliestMs < wakeMs;
            var hasEnoughChanges = _filling.Tasks.Count >= (wakesOnChange ? 1 : ManyTasks);
            return !_filling.IsUrgent && !hasEarlierTask && !hasEnoughChanges;
        }
    }

    /// <summary>Sleeps until it is woken, or at most this long. For the loop's thread.</summary>
    public void Sleep(int milliseconds) => _wake.WaitOne(milliseconds);

    public void Dispose() => _wake.Dispose();

    private void Wake()
    {
        if (_isWoken)
            return;
        _isWoken = true;
        _wake.Set();
    }
}

/// <summary>The changes for the timing loop. Other threads fill it, and the loop swaps it for an empty one.</summary>
internal sealed class TimingChanges
{
    /// <summary>The newest record of each changed task, or null if the loop must look it up.</summary>
    public Dictionary<long, TaskRecord?> Tasks { get; } = [];

    public long RecordBytes { get; set; }

    /// <summary>The tasks that may no longer hold others back. Null stands for all.</summary>
    public HashSet<TaskId?> Blockers { get; } = [];

    /// <summary>Limited by the number of tasks that are being claimed, because each of them comes back once.</summary>
    public List<ClaimRelease> Releases { get; } = [];

    public bool OwnersChanged { get; set; }

    /// <summary>Whether the whole state has to be read again.</summary>
    public bool Reload { get; set; }

    /// <summary>How often the state was replaced since the last swap.</summary>
    public int Replaced { get; set; }

    /// <summary>The earliest wake-up among the changed tasks.</summary>
    public long EarliestMs { get; set; } = long.MaxValue;

    public bool IsUrgent => OwnersChanged || Reload || Releases.Count > 0 || Blockers.Count > 0;

    public void Clear()
    {
        Tasks.Clear();
        RecordBytes = 0;
        Blockers.Clear();
        Releases.Clear();
        OwnersChanged = false;
        Reload = false;
        Replaced = 0;
        EarliestMs = long.MaxValue;
    }
}

/// <summary>The shards whose tasks the timing loop has yet to read, each at most once. Only for that loop.</summary>
internal sealed class UnreadShards
{
    private readonly List<Cursor> _cursors = [];

    /// <summary>The shard that has waited longest, or null.</summary>
    public Cursor? Next
    {
        get
        {
            if (_cursors is [{ IsAtEnd: true }, ..])
                _cursors.RemoveAt(0);
            return _cursors is [var first, ..] ? first : null;
        }
    }

    /// <summary>Adds a shard. If it is being read, it starts again.</summary>
    public void Add(ShardId shard, bool onlyQueues)
    {
        var known = _cursors.FindIndex(cursor => cursor.Shard == shard);
        if (known < 0)
            _cursors.Add(new Cursor(shard, onlyQueues));
        else
            _cursors[known] = new Cursor(shard, onlyQueues && _cursors[known].OnlyQueues);
    }

    /// <summary>How far a shard has been read, and whether only its tasks in named queues are wanted.</summary>
    public sealed record Cursor(ShardId Shard, bool OnlyQueues)
    {
        public TaskId After { get; set; }

        public bool IsAtEnd { get; set; }
    }
}
