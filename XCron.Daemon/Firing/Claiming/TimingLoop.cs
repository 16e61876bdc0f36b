using System.Runtime.InteropServices;
using XCron.Daemon.Firing.Sending;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Daemon.Timing;

namespace XCron.Daemon.Firing.Claiming;

/// <summary>
/// Tracks when the tasks of this node are due, and passes due tasks on to be claimed. One thread calls <see
/// cref="RunOnce"/> in a loop and sleeps in between for the returned time.
/// </summary>
/// <remarks>
/// Invariant: each task of an owned shard that has a future time is in the wheel, handed out, or in a shard that is not
/// loaded yet. A task that was handed out is armed again only after it was released, and with its newest record.
/// </remarks>
internal sealed class TimingLoop(
    ITaskReader tasks,
    OwnerSession self,
    TimingInbox inbox,
    DueQueue due,
    AttemptInbox attempts,
    TimeProvider time,
    ILogger logger)
{
    /// <summary>The longest sleep, so that a change of the system clock is noticed.</summary>
    public const int MaxSleepMs = 1000;

    /// <summary>How many records are read in one turn before the wheel is checked again.</summary>
    private const int LoadedInOneTurn = 4096;

    /// <summary>Tasks that are due within this time are read first. Ten million others take 3 s.</summary>
    private const long SoonMs = 30_000;

    private const long SetBackWorthTellingMs = 100;

    /// <summary>If a turn begins this much too late, the process was paused or the clock has jumped.</summary>
    private const long OversleptMs = 500;

    private readonly WheelClock _clock = new(time.GetUtcNow().ToUnixTimeMilliseconds());
    private readonly bool[] _owned = new bool[ShardId.Count];
    private readonly QueueLines _lines = new(tasks, self, attempts, time);
    private readonly Dictionary<long, Overdue> _overdue = [];
    private readonly UnreadShards _unreadSoon = new();
    private readonly UnreadShards _unread = new();
    private readonly BurstThrottle _throttle = new();
    private readonly List<long> _expired = [];
    private readonly List<long> _handedOut = [];
    private byte[] _frames = new byte[64 * 1024];
    private TimingChanges _spare = new();
    private TimingWheel _wheel = new(time.GetUtcNow().ToUnixTimeMilliseconds());
    private long _nowMs;
    private long _nextTurnMs = long.MaxValue;
    private int _replacedTaken;
    private long _mostOverdue;

    // Written by the loop, and read for metrics.
    private int _armedCount;
    private int _overdueCount;
    private int _waitingCount;
    private long _oldestOverdueMs;
    private int _replacedDone;
    private long _lastTurn = time.GetTimestamp();
    private long _lastWalk = time.GetTimestamp();
    private long _lastTold = time.GetTimestamp();

    /// <summary>
    /// The longest sleep in ms. Only a simulation may use more than <see cref="MaxSleepMs"/>, because it knows when the
    /// clock changes.
    /// </summary>
    public int LongestSleepMs { get; init; } = MaxSleepMs;

    /// <inheritdoc cref="FiringOptions.MaxDue"/>
    public Func<long, long> MaxDue { get; init; } = static _ => long.MaxValue;

    public OutageDoubt Doubt { get; init; } = new(TimeSpan.Zero, time, logger);

    public ReportOutage Outage { get; } = new(time);

    /// <inheritdoc cref="DueRewind.ClockSetBack"/>
    public Action<long> ClockSetBack { get; init; } = static _ => { };

    public UnknownZones Zones { get; } = new(tasks);

    public int ArmedCount => Volatile.Read(ref _armedCount);

    public int OverdueCount => Volatile.Read(ref _overdueCount);

    /// <summary>Due tasks that are waiting for their queue. They do not count as overdue.</summary>
    public int WaitingCount => Volatile.Read(ref _waitingCount);

    public long OldestOverdueMs => Volatile.Read(ref _oldestOverdueMs);

    /// <summary>How many replaced states have been read completely.</summary>
    public int ReplacedDone => Volatile.Read(ref _replacedDone);

    /// <summary>The end of the last turn, as a timestamp of the TimeProvider.</summary>
    public long LastTurn => Volatile.Read(ref _lastTurn);

    private long Room => _mostOverdue - _overdue.Count;

    /// <summary>Processes changes and hands out due tasks. Returns how many milliseconds to sleep.</summary>
    public int RunOnce()
    {
        _nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        if (_nowMs - OversleptMs > _nextTurnMs)
            Outage.EndsNow();
        _nextTurnMs = _nowMs;
        var wheelMs = _clock.Advance(_nowMs, out var setBackMs);
        if (setBackMs >= SetBackWorthTellingMs)
            logger.ClockSetBack(setBackMs);
        if (setBackMs >= ClaimGaps.LeastMs)
            ClockSetBack(_nowMs + setBackMs);

        TakeIn();
        LoadSome();
        if (wheelMs >= _throttle.PausedUntilMs)
            TakeExpired(wheelMs);
        var turnsMs = _lines.TakeTurns(Room, (id, line) => HandOut(id, _nowMs, line));
        if (_handedOut.Count > 0 && !Doubt.Lasts)
        {
            due.Add(_handedOut);
            _handedOut.Clear();
        }

        ShowFigures();

        var nextMs = Math.Max(_wheel.NextExpiryMs(), _throttle.PausedUntilMs);
        if (_unread.Next is not null || (_throttle.IsInBurst && nextMs <= wheelMs))
            return 0;

        // At least 1 ms, because the clock has a resolution of one millisecond.
        var sleepMs = (int)Math.Clamp(Math.Min(nextMs - wheelMs, turnsMs), 1, LongestSleepMs);
        _nextTurnMs = _nowMs + sleepMs;
        return inbox.TrySleepUntil(_nextTurnMs, _lines.WaitsForPlaces) ? sleepMs : 0;
    }

    private void TakeIn()
    {
        var changes = inbox.Swap(_spare);
        _mostOverdue = MaxDue(tasks.TaskBytes) - attempts.OpenCount;
        foreach (var (id, record) in changes.Tasks)
            Change(id, record ?? tasks.Find(new TaskId(id)));
        _replacedTaken += changes.Replaced;
        if (changes.Reload)
            DisarmAll();
        if (changes.Reload || changes.OwnersChanged)
            TakeOwners();
        foreach (var release in CollectionsMarshal.AsSpan(changes.Releases))
            TakeBack(release);
        changes.Clear();
        _spare = changes;
    }

    private void Change(long id, TaskRecord? record)
    {
        if (!MayArm(id, record is not null && IsOwned(record.Id, record.Queue), record))
            return;
        Arm(record!);
        Zones.Look(record!.Id, record.Definition, record.IsFinished);
    }

    /// <summary>
    /// Whether to arm a task again. Not if another session owns it. Nor if it is being claimed: its record is then kept
    /// for its release, which would otherwise have to read it again.
    /// </summary>
    private bool MayArm(long id, bool isOwned, TaskRecord? record)
    {
        if (_overdue.TryGetValue(id, out var overdue) && overdue.IsHandedOut)
        {
            _overdue[id] = overdue with { Latest = record };
            return false;
        }

        _overdue.Remove(id);
        _lines.Leave(id);
        if (!isOwned)
            _wheel.Cancel(id);
        return isOwned;
    }

    private void TakeOwners()
    {
        var table = tasks.Ownership;
        var owners = table.Owners;
        var (gained, lost, owned) = (0, 0, 0);
        for (var shard = 0; shard < owners.Length; shard++)
        {
            var isOwned = owners[shard] == self;
            owned += isOwned ? 1 : 0;
            if (isOwned == _owned[shard])
                continue;
            inbox.Follow(new ShardId(shard), isOwned);
            _owned[shard] = isOwned;
            if (isOwned)
            {
                gained++;
                _lines.Gained(new ShardId(shard));
                MarkUnread(shard, onlyQueues: false);
            }
            else
            {
                lost++;
            }
        }

        if (lost > 0)
        {
            _wheel.CancelAll(id => !_owned[ShardId.Of(new TaskId(id)).Value]);
            ForgetOverdue(id => !_owned[ShardId.Of(new TaskId(id)).Value]);
        }

        // The id does not show which session owns a task of a queue, so these tasks are read again.
        if (gained + lost > 0 && tasks.Queues.Count > 0)
            MarkAllUnread(onlyQueues: true);

        if (gained + lost > 0)
            logger.OwnersChanged(gained, lost, owned);
    }

    private void DisarmAll()
    {
        _wheel = new TimingWheel(_clock.Advance(_nowMs, out _));
        ForgetOverdue(static _ => true);
        _lines.Clear();
        MarkAllUnread(onlyQueues: false);
    }

    private void MarkAllUnread(bool onlyQueues)
    {
        for (var shard = 0; shard < ShardId.Count; shard++)
            MarkUnread(shard, onlyQueues);
    }

    private void MarkUnread(int shard, bool onlyQueues)
    {
        _unreadSoon.Add(new ShardId(shard), onlyQueues);
        _unread.Add(new ShardId(shard), onlyQueues);
    }

    /// <summary>A task that was handed out is removed when it is released.</summary>
    private void ForgetOverdue(Func<long, bool> isForgotten)
    {
        foreach (var (id, overdue) in _overdue)
        {
            if (!overdue.IsHandedOut && isForgotten(id))
                _overdue.Remove(id);
        }
    }

    private void LoadSome()
    {
        var loaded = 0;
        while (loaded < LoadedInOneTurn && _unreadSoon.Next is { } soon)
            LoadPiece(soon, _nowMs + SoonMs, ref loaded);
        while (loaded < LoadedInOneTurn && _unread.Next is { } any)
            LoadPiece(any, long.MaxValue, ref loaded);
        if (_unread.Next is null)
            Volatile.Write(ref _replacedDone, _replacedTaken);
    }

    /// <summary>Reads the next tasks of a shard.</summary>
    private void LoadPiece(UnreadShards.Cursor cursor, long dueByMs, ref int loaded)
    {
        var copied = tasks.CopyFrames(cursor.Shard, cursor.After, _frames, dueByMs);
        cursor.IsAtEnd = copied == 0;
        if (copied < 0)
            _frames = new byte[~copied];

        // Process the whole piece in this turn. Later changes are newer and are processed in the next turn.
        for (var rest = _frames.AsSpan(0, Math.Max(0, copied)); !rest.IsEmpty; loaded++)
        {
            var frame = rest[..TaskFrame.LengthOf(rest)];
            rest = rest[frame.Length..];
            var task = new TaskFrame(frame);
            cursor.After = task.Id;
            var queue = tasks.Queues.Of(task.Definition);
            Doubt.Look(task, queue, _nowMs);
            if (!cursor.OnlyQueues || queue is not null)
                Load(task, queue);
        }
    }

    private void Load(in TaskFrame task, TaskQueue? queue)
    {
        // With many tasks, most are waiting for their first run. Do not create an object for these.
        if (task.IsNew)
        {
            if (MayArm(task.Id.Value, IsOwned(task.Id, queue), record: null))
            {
                var wakeMs = task.Phase == TaskPhase.Paused ? 0 : task.NextRunMs;
                Arm(task.Id.Value, wakeMs, queue, needsPlace: true, wakeMs, isInOrder: false);
                Zones.Look(task.Id, task.Definition, isFinished: task.NextDueMs == 0);
            }

            return;
        }

        var record = task.ToRecord(queue);
        Change(record.Id.Value, record);

        // Observers are not called for a claim that was granted in a snapshot. The shard may have a new owner, which
        // leaves the run to this session while it is alive.
        if (record.Runs is not null)
            OfferOwn(record, record.Runs);
    }

    private void OfferOwn(TaskRecord record, OpenRuns runs)
    {
        foreach (var run in runs.AsSpan())
        {
            if (run.ClaimedBy == self)
                attempts.Offer(record, run);
        }
    }

    private void TakeExpired(long wheelMs)
    {
        var isMoreDue = _wheel.Advance(wheelMs, _expired, _throttle.NextPiece);
        foreach (var id in CollectionsMarshal.AsSpan(_expired))
            Expire(id);
        _expired.Clear();
        _throttle.Took(wheelMs, isMoreDue, due.Count + _handedOut.Count);
    }

    private void Expire(long id)
    {
        // The time of a long job can come while its task has a turn in its queue. The release arms it again.
        if (_overdue.TryGetValue(id, out var overdue) && overdue.IsHandedOut)
            return;

        _lines.Leave(id);
        if (tasks.Find(new TaskId(id)) is { } record && IsOwned(record.Id, record.Queue))
            Arm(record, isInOrder: true);
        else
            _overdue.Remove(id);
    }

    private void TakeBack(ClaimRelease release)
    {
        _throttle.Released();
        _overdue.Remove(release.Task, out var overdue);
        if (overdue.Turn is { } line)
            _lines.Released(release.Task, line);
        var record = overdue.Latest ?? tasks.Find(new TaskId(release.Task));
        if (record is null || !IsOwned(record.Id, record.Queue))
            return;

        var wakeMs = WakeAtMs(record, out var expiryMs);
        if (wakeMs == 0 || wakeMs > _nowMs || record.Revision != release.Revision)
        {
            Arm(record);
            return;
        }

        // The task is due and unchanged: the claim was not applied, is not applied on this node yet, or was not
        // necessary. A change would arm the task immediately. This is in case none comes.
        var againMs = expiryMs > _nowMs ? Math.Min(release.NotBeforeMs, expiryMs) : release.NotBeforeMs;
        _wheel.Set(release.Task, _clock.OfWall(Math.Max(againMs, _nowMs + 1)));
        if (!release.IsWaiting)
            _overdue[release.Task] = new Overdue(overdue.SinceMs, IsHandedOut: false);
    }

    private void Arm(TaskRecord task, bool isInOrder = false)
    {
        // A task does not wait for its queue to be finished, removed or planned again, or if a long job expires.
        var wakeMs = WakeAtMs(task, out var expiryMs);
        var queue = task is { Runs: null } and ({ IsFinished: true } or { IsFollower: true }) || expiryMs <= _nowMs
            || IsOutdated(task)
            ? null
            : task.Queue;
        var (needsPlace, dueMs) = queue is null ? (true, wakeMs) : _lines.OrderOf(task, wakeMs);
        Arm(task.Id.Value, wakeMs, queue, needsPlace, dueMs, isInOrder);
        if (queue is not null && wakeMs <= _nowMs && expiryMs != long.MaxValue)
            _wheel.Set(task.Id.Value, _clock.OfWall(expiryMs));
    }

    private long WakeAtMs(TaskRecord task, out long expiryMs)
    {
        const long AtOnce = 1;
        var wakeMs = IsOutdated(task) ? AtOnce : task.WakeAtMs(self);
        expiryMs = Outage.ExpiryOf(task);
        return expiryMs == long.MaxValue || (wakeMs != 0 && wakeMs < expiryMs) ? wakeMs : expiryMs;
    }

    private void Arm(long id, long wakeMs, TaskQueue? queue, bool needsPlace, long dueMs, bool isInOrder)
    {
        var wasOverdue = _overdue.Remove(id, out var known);
        if (wakeMs > _nowMs)
        {
            _wheel.Set(id, _clock.OfWall(wakeMs));
            return;
        }

        _wheel.Cancel(id);
        if (wakeMs == 0)
            return;
        if (queue is { Limits.AreNone: false })
        {
            if (isInOrder && Room > 0 && _lines.TryTakeTurn(id, queue) is { } line)
                HandOut(id, _nowMs, line);
            else
                _lines.Wait(id, queue, needsPlace, dueMs);
        }
        else if (Room <= 0)
        {
            _wheel.Set(id, _clock.OfWall(_nowMs + MaxSleepMs)); // needs no more memory there
        }
        else
        {
            // While its queue held a task back, the task was not overdue.
            const long AtOnce = 1;
            HandOut(id, wasOverdue ? known.SinceMs : wakeMs == AtOnce || queue is not null ? _nowMs : wakeMs, null);
        }
    }

    private void HandOut(long id, long sinceMs, QueueLine? turn)
    {
        _overdue[id] = new Overdue(sinceMs, IsHandedOut: true, turn);
        _handedOut.Add(id);
    }

    private bool IsOutdated(TaskRecord task) => task.Plan is not null && tasks.Calendars.IsOutdated(task);

    private bool IsOwned(TaskId id, TaskQueue? queue) => _owned[TaskOwners.ShardOf(id, queue).Value];

    private void ShowFigures()
    {
        // The rest of a burst is still on the wheel.
        var rest = _throttle.IsInBurst ? _wheel.SoonCount : 0;
        Volatile.Write(ref _armedCount, _wheel.Count - rest);
        Volatile.Write(ref _overdueCount, _overdue.Count + rest);
        Volatile.Write(ref _waitingCount, _lines.Count);
        Volatile.Write(ref _lastTurn, time.GetTimestamp());
        if (tasks.Queues.Count > 0 && time.GetElapsedTime(_lastTold).TotalMilliseconds >= MaxSleepMs)
        {
            _lastTold = time.GetTimestamp();
            if (_lines.Changes() is { Count: > 0 } changes)
                due.Tell(changes);
        }

        if (_overdue.Count > 0 && time.GetElapsedTime(_lastWalk).TotalMilliseconds < MaxSleepMs)
            return;
        _lastWalk = time.GetTimestamp();
        var oldestMs = 0L;
        foreach (var overdue in _overdue.Values)
            oldestMs = Math.Max(oldestMs, _nowMs - overdue.SinceMs);
        Volatile.Write(ref _oldestOverdueMs, oldestMs);
    }

    /// <param name="SinceMs">The time at which it was due.</param>
    /// <param name="IsHandedOut">Whether it is being claimed. Otherwise, it is waiting to be tried again.</param>
    /// <param name="Turn">The line in which it has a turn, if its queue has limits.</param>
    /// <param name="Latest">Its newest record, if it has changed while it was being claimed.</param>
    private readonly record struct Overdue(
        long SinceMs, bool IsHandedOut, QueueLine? Turn = null, TaskRecord? Latest = null);
}
