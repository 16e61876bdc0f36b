using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Keeps the <see cref="TaskAgenda"/> up to date with the state and the clock, and passes the tasks whose turn it is on
/// to be claimed. One thread calls <see cref="RunOnce"/> in a loop and sleeps in between for the returned time.
/// </summary>
/// <remarks>
/// Invariant: each task of an owned shard is on the agenda, in the inbox, or in a shard that is not read yet.
/// A "pass" is one call of <see cref="RunOnce"/>. A task has its "turn" when it is handed out to be claimed.
/// </remarks>
internal sealed class TimingLoop(
    ITaskReader tasks,
    OwnerSession self,
    FiringOptions options,
    TimingInbox inbox,
    DueTaskBuffer due,
    FiringLoad load,
    AttemptInbox attempts,
    TimeProvider time,
    ILogger logger)
{
    /// <summary>The longest sleep, so that a change of the system clock is noticed.</summary>
    public const int MaxSleepMs = 1000;

    /// <summary>How many records are read in one pass before the wheel is checked again.</summary>
    private const int LoadedInOnePass = 4096;

    /// <summary>
    /// Tasks that are due within this time are read first, because it takes 3 s to read ten million tasks.
    /// </summary>
    private const long SoonMs = 30_000;

    private const long MinLoggedSetBackMs = 100;

    /// <summary>If a pass begins this much too late, the process was paused or the clock has jumped.</summary>
    private const long OversleptMs = 500;

    private readonly TurnOrder _order = new(tasks, self, load, options, time);
    private readonly BusyTargets _busy = new(tasks, options);
    private readonly StartupDelay _startupDelay = new(options.ClockPatience, tasks, time, logger);

    // A new shard is read twice: first only the tasks that are due soon, and then all.
    private readonly UnreadShards _unreadSoon = new();
    private readonly UnreadShards _unread = new();
    private readonly List<DueTask> _handedOut = [];
    private byte[] _frames = new byte[64 * 1024];
    private TimingChanges _spare = new();
    private long _nowMs;
    private long _nextPassMs = long.MaxValue;

    // How many replacements of the whole state, as by a snapshot, the loop has taken from its inbox.
    private int _replacedTaken;

    // Written by the loop, and read for metrics.
    private int _armedCount;
    private int _dueSoonCount;
    private int _waitingCount;
    private long _oldestOverdueMs;
    private int _replacedDone;
    private long _lastIteration = time.GetTimestamp();
    private long _lastOldestSearch = time.GetTimestamp();
    private long _lastReport = time.GetTimestamp();

    /// <summary>
    /// The longest sleep in ms. Only a simulation may use more than <see cref="MaxSleepMs"/>, because it knows when the
    /// clock changes.
    /// </summary>
    public int LongestSleepMs { get; init; } = MaxSleepMs;

    /// <summary>For the order of retries.</summary>
    public int Seed { get; init; }

    public ReportOutage Outage { get; } = new(time);

    /// <summary>Is notified when the wall clock was set back far. Null in tests of this loop alone.</summary>
    public DueRewind? Rewind { get; init; }

    public UnknownZones Zones { get; } = new(tasks);

    public int ArmedCount => Volatile.Read(ref _armedCount);

    /// <inheritdoc cref="TaskAgenda.DueSoonCount"/>
    public int DueSoonCount => Volatile.Read(ref _dueSoonCount);

    public int OverdueCount => load.OverdueTasks;

    /// <summary>Due tasks that are waiting for their queue. They do not count as overdue.</summary>
    public int WaitingCount => Volatile.Read(ref _waitingCount);

    public long OldestOverdueMs => Volatile.Read(ref _oldestOverdueMs);

    /// <inheritdoc cref="StartupDelay.FirstMissedMs"/>
    public long FirstMissedMs => _startupDelay.FirstMissedMs;

    /// <summary>How many replaced states have been read completely.</summary>
    public int ReplacedDone => Volatile.Read(ref _replacedDone);

    /// <summary>The end of the last pass, as a timestamp of the TimeProvider.</summary>
    public long LastIteration => Volatile.Read(ref _lastIteration);

    private TaskAgenda Agenda => field ??= new TaskAgenda(tasks, self, _order, Outage, new Random(Seed), _nowMs);

    /// <summary>Processes changes and hands out due tasks. Returns how many milliseconds to sleep.</summary>
    public int RunOnce()
    {
        _nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();

        // Workers may have been unable to report while this process was paused, so their long jobs get more time.
        if (_nowMs - OversleptMs > _nextPassMs)
            Outage.EndsNow();
        _nextPassMs = _nowMs;
        var setBackMs = Agenda.Begin(_nowMs, options.MaxDue(tasks.TaskBytes) - load.OpenAttempts);
        if (setBackMs >= MinLoggedSetBackMs)
            logger.ClockSetBack(setBackMs);
        if (setBackMs >= ClaimGaps.MinMs)
            Rewind?.ClockSetBack(_nowMs + setBackMs);

        TakeChanges();
        LoadSome();
        Agenda.TakeWoken();
        Agenda.TakeExpired();
        var waitForTurnMs = _startupDelay.Lasts ? MaxSleepMs : GiveTurns();
        ReportWaits();
        PublishStats();
        if (_unread.Next is not null || Agenda.WaitMs <= 0)
            return 0;

        // At least 1 ms, because the clock has a resolution of one millisecond.
        var sleepMs = (int)Math.Clamp(Math.Min(Agenda.WaitMs, waitForTurnMs), 1, LongestSleepMs);
        _nextPassMs = _nowMs + sleepMs;
        return inbox.TrySleepUntil(_nextPassMs, _order.WaitsForSlots) ? sleepMs : 0;
    }

    /// <summary>Passes tasks on to be claimed. Returns the milliseconds until more can have their turn.</summary>
    private int GiveTurns()
    {
        Agenda.GiveTurns(due.Count, _handedOut);
        if (_handedOut.Count > 0)
            due.Add(_handedOut);
        _handedOut.Clear();
        return _order.WaitMs;
    }

    private void TakeChanges()
    {
        var changes = inbox.Swap(_spare);
        foreach (var (id, record) in changes.Tasks)
            Change(id, record ?? tasks.Find(new TaskId(id)));

        // These tasks may no longer hold others back, so the tasks that wait for them are checked again.
        foreach (var blocker in changes.Blockers)
            Agenda.Wake(blocker);
        _replacedTaken += changes.Replaced;
        if (changes.Reload)
        {
            Agenda.Clear();
            MarkAllUnread(onlyQueues: false);
        }

        if (changes.Reload || changes.OwnersChanged)
            TakeOwners();
        foreach (var release in CollectionsMarshal.AsSpan(changes.Releases))
            Agenda.Release(release);
        changes.Clear();
        _spare = changes;
    }

    private void Change(long id, TaskRecord? record)
    {
        Agenda.Change(id, record);
        if (record is not null && Agenda.Owns(record.Id, record.Queue))
            Zones.Check(record.Id, record.Definition, record.IsFinished);
    }

    /// <summary>Follows a change of the owners: forgets lost shards, and marks gained shards to be read.</summary>
    private void TakeOwners()
    {
        var owners = tasks.Ownership.Owners;
        var gained = 0;
        var lost = 0;
        var owned = 0;
        for (var index = 0; index < owners.Length; index++)
        {
            var shard = new ShardId(index);
            var isOwned = owners[index] == self;
            owned += isOwned ? 1 : 0;
            if (isOwned == Agenda.Owns(shard))
                continue;
            inbox.Follow(shard, isOwned);
            Agenda.SetOwned(shard, isOwned);
            if (isOwned)
            {
                gained++;
                _order.Gained(shard);
                MarkUnread(index, onlyQueues: false);
            }
            else
            {
                lost++;
            }
        }

        if (lost > 0)
            Agenda.ForgetLost();

        // The id does not show which session owns a task of a queue, so these tasks are read again.
        if (gained + lost > 0 && tasks.Queues.Count > 0)
            MarkAllUnread(onlyQueues: true);

        if (gained + lost > 0)
            logger.OwnersChanged(gained, lost, owned);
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

    private void LoadSome()
    {
        var loaded = 0;
        while (loaded < LoadedInOnePass && _unreadSoon.Next is { } soon)
            LoadPiece(soon, _nowMs + SoonMs, ref loaded);
        while (loaded < LoadedInOnePass && _unread.Next is { } any)
            LoadPiece(any, long.MaxValue, ref loaded);
        if (_unread.Next is null)
            Volatile.Write(ref _replacedDone, _replacedTaken);
    }

    /// <summary>Reads the next tasks of a shard.</summary>
    private void LoadPiece(UnreadShards.Cursor cursor, long dueByMs, ref int loaded)
    {
        var copied = tasks.CopyFrames(cursor.Shard, cursor.After, _frames, new ScanFilter { DueByMs = dueByMs });
        cursor.IsAtEnd = copied == 0;

        // A negative result is the complement of the size that the next frame needs.
        if (copied < 0)
            _frames = new byte[~copied];

        // Process the whole piece in this pass. Later changes are newer and are processed in the next pass.
        for (var rest = _frames.AsSpan(0, Math.Max(0, copied)); !rest.IsEmpty; loaded++)
        {
            var frame = rest[..TaskFrame.LengthOf(rest)];
            rest = rest[frame.Length..];
            var task = new TaskFrame(frame);
            cursor.After = task.Id;
            var queue = tasks.Queues.Of(task.Definition);
            _startupDelay.Check(task, queue, _nowMs);
            if (!cursor.OnlyQueues || queue is not null)
                Load(task, queue);
        }
    }

    private void Load(in TaskFrame task, TaskQueue? queue)
    {
        // A task that has had no run yet goes on the agenda as a frame, without the cost of making its record.
        if (task.IsNew)
        {
            Agenda.ChangeNew(task, queue);
            if (Agenda.Owns(task.Id, queue))
                Zones.Check(task.Id, task.Definition, isFinished: task.NextDueMs == 0);
            return;
        }

        var record = task.ToRecord(queue);
        load.Outages.Recall(record);
        Change(record.Id.Value, record);

        // If a claim of this session arrived within a snapshot, no observer has heard of it, so offer its attempt here.
        // Do so even if the shard has a new owner, because that leaves the run to this session while it is alive.
        foreach (var run in record.Runs)
        {
            if (run.ClaimedBy == self)
                attempts.Offer(record, run);
        }
    }

    /// <summary>Once a second, adds to the next claims what waits for named queues and for busy targets.</summary>
    private void ReportWaits()
    {
        if (time.GetElapsedTime(_lastReport).TotalMilliseconds < MaxSleepMs)
            return;
        _lastReport = time.GetTimestamp();
        load.Outages.ForgetOld(_nowMs);
        if (tasks.Queues.Count > 0 && _order.Changes() is { Count: > 0 } changes)
            due.SetQueueWaits(changes);
        var isDraining = load.OpenAttempts > 0 && tasks.Ownership.IsLeaving(self);
        if (Agenda.FindNotes(_busy, isDraining) is [_, ..] notes)
            due.SetTargetWaits(notes);
    }

    private void PublishStats()
    {
        Volatile.Write(ref _armedCount, Agenda.ArmedCount);
        Volatile.Write(ref _dueSoonCount, Agenda.DueSoonCount);
        load.OverdueTasks = Agenda.OverdueCount;
        Volatile.Write(ref _waitingCount, Agenda.QueuedCount);
        Volatile.Write(ref _lastIteration, time.GetTimestamp());

        // The search for the oldest task visits every ready queue, so it runs only once a second.
        if (Agenda.OverdueCount > 0 && time.GetElapsedTime(_lastOldestSearch).TotalMilliseconds < MaxSleepMs)
            return;
        _lastOldestSearch = time.GetTimestamp();
        Volatile.Write(ref _oldestOverdueMs, Agenda.OverdueCount == 0 ? 0 : Agenda.OldestOverdueMs());
    }
}
