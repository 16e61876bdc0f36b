using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Owns the state of each task of this session until its claim. Only for the thread of the timing loop.
/// </summary>
/// <remarks>
/// A task is in one of these states. None of them is stored: after a crash, the next owner reads the tasks again.
/// <list type="table">
/// <item><term>Idle</term> It has nothing to do, or another owner. It is nowhere here.</item>
/// <item><term>Waiting</term> Another time holds it back. It is among the <see cref="Waiters"/> of that task.</item>
/// <item><term>Armed</term> It is on the wheel, until shortly before its time.</item>
/// <item><term>Ready</term> It is due or will soon be, and waits for its turn. It also has a timer if a long job can
/// expire, or for the last attempt and the end of a run with retry.for.</item>
/// <item><term>Claiming</term> It has had its turn. Only <see cref="Release"/> ends this.</item>
/// <item><term>Deferred</term> It is due, but its claim has changed nothing. It is on the wheel for another try.</item>
/// </list>
/// From every state but Claiming, a change or a timer leads to <see cref="Arm"/>, which looks only at the record.
/// </remarks>
internal sealed class TaskAgenda
{
    /// <summary>
    /// A task enters its ready queue this long before its time. A slow core needs 2.5 s to sort a million.
    /// </summary>
    public const long SortAheadMs = 4000;

    /// <summary>The tasks of this period are sorted together, so that the loop does not wake twice for each.</summary>
    private const long SortTogetherMs = 128;

    private const int WheelStepsInOneTurn = 2048;
    private const int WokenInOneTurn = 128;
    private const long AtOnce = 1;

    private readonly ITaskReader _tasks;
    private readonly OwnerSession _self;
    private readonly TurnOrder _order;
    private readonly ReadyQueueChoice _choice;
    private readonly ReportOutage _outage;
    private readonly Random _random;
    private readonly WheelClock _clock;
    private readonly bool[] _owned = new bool[ShardId.Count];
    private readonly Dictionary<long, Claiming> _claiming = [];

    // Since when the deferred tasks are due whose claims were not written.
    private readonly Dictionary<long, long> _refused = [];
    private readonly List<long> _expired = [];
    private readonly Waiters _waiters = new();
    private readonly Action<TaskId, Hold> _noteWait;
    private TimingWheel _wheel;
    private ReadyQueues _readyQueues;
    private long _nowMs;
    private long _wheelMs;
    private long _maxDue;

    public TaskAgenda(
        ITaskReader tasks, OwnerSession self, TurnOrder order, ReportOutage outage, Random random, long nowMs)
    {
        _tasks = tasks;
        _self = self;
        _order = order;
        _outage = outage;
        _random = random;
        _clock = new WheelClock(nowMs);
        _wheelMs = nowMs;
        _choice = new ReadyQueueChoice(order);
        _noteWait = _waiters.Add;
        Clear();
    }

    /// <summary>The tasks whose time has not come.</summary>
    public int ArmedCount => _wheel.Count - _refused.Count + _readyQueues.Count - _readyQueues.DueCount;

    /// <summary>The due tasks that are not claimed yet, without <see cref="QueuedCount"/>.</summary>
    public int OverdueCount => _claiming.Count + _refused.Count + _readyQueues.DueCount - _readyQueues.QueuedCount;

    /// <inheritdoc cref="ReadyQueues.QueuedCount"/>
    public int QueuedCount => _readyQueues.QueuedCount;

    /// <summary>How long it is until a timer expires or a task becomes due.</summary>
    public long WaitMs => _waiters.HasWoken ? 0 : Math.Min(_wheel.NextExpiryMs(), _readyQueues.NextDueMs) - _wheelMs;

    /// <summary>Begins a turn of the loop. Returns how far the wall clock was set back, or 0.</summary>
    /// <param name="nowMs">The wall clock.</param>
    /// <param name="maxDue">For how many runs in claims there is memory.</param>
    public long Begin(long nowMs, long maxDue)
    {
        const int AllowedWithoutMemory = 1024;
        _nowMs = nowMs;
        _maxDue = maxDue;
        _choice.MaxReadyQueues = Math.Max(AllowedWithoutMemory, maxDue / 4);
        _wheelMs = _clock.Advance(nowMs, out var setBackMs);
        _readyQueues.Advance(_wheelMs);
        return setBackMs;
    }

    public bool Owns(ShardId shard) => _owned[shard.Value];

    public bool Owns(TaskId id, TaskQueue? queue) => Owns(TaskOwners.ShardOf(id, queue));

    public void SetOwned(ShardId shard, bool isOwned) => _owned[shard.Value] = isOwned;

    /// <summary>Forgets the tasks whose ids are in lost shards. Those of queues must then be read again.</summary>
    public void ForgetLost()
    {
        _wheel.CancelAll(IsLost);
        _readyQueues.RemoveAll(IsLost);
        foreach (var id in _refused.Keys.Where(IsLost))
            _refused.Remove(id);

        bool IsLost(long id) => !Owns(ShardId.Of(new TaskId(id)));
    }

    /// <summary>Forgets all tasks but those that are being claimed. One by one, that would take seconds.</summary>
    [MemberNotNull(nameof(_wheel), nameof(_readyQueues))]
    public void Clear()
    {
        var entries = new WheelEntries();
        _readyQueues?.ReleaseEndpoints();
        _wheel = new TimingWheel(_wheelMs, entries);
        _readyQueues = new ReadyQueues(entries, _order.Endpoints);
        _readyQueues.Advance(_wheelMs);
        _order.ForgetReadyQueues();
        _refused.Clear();
    }

    /// <param name="id">A task that has changed, or was read from the state.</param>
    /// <param name="record">Null if it is deleted.</param>
    public void Change(long id, TaskRecord? record)
    {
        if (Leave(id, record) && record is not null && Owns(record.Id, record.Queue))
            Arm(record, _nowMs);
    }

    /// <inheritdoc cref="Waiters.Wake"/>
    public void Wake(TaskId? holder) => _waiters.Wake(holder);

    /// <summary>Checks some of the tasks that were woken. Thousands at once would hold up other runs.</summary>
    public void TakeWoken()
    {
        for (var count = 0; count < WokenInOneTurn && _waiters.TryTakeWoken(out var id); count++)
            Change(id.Value, _tasks.Find(id));
    }

    /// <summary>The same as <see cref="Change"/> for a task that waits for its first run. It needs no object.</summary>
    public void ChangeNew(in TaskFrame task, TaskQueue? queue)
    {
        var wakeMs = task.Phase == TaskPhase.Paused ? 0 : task.NextRunMs;

        // With if_past, a task is not overdue for the time before its create. In a queue it keeps its position.
        if (wakeMs != 0 && queue is null)
            wakeMs = Math.Max(wakeMs, Math.Min(task.CreateTimeMs, _nowMs));
        if (!Leave(task.Id.Value, latest: null) || !Owns(task.Id, queue) || TryPutOff(task.Id.Value, wakeMs))
            return;
        var kind = task.Definition.RetryForMs == 0 ? ReadyKind.Plain : ReadyKind.First;
        if (kind == ReadyKind.First && task.Definition.DeadlineMs != 0)
            Arm(task.ToRecord(queue), _nowMs);
        else
            Enter(task.Id.Value, _choice.Find(_readyQueues, task.Definition, queue, new(kind, NeedsSlot: true)), wakeMs);
    }

    /// <summary>A task returns from claiming, whatever the result was.</summary>
    public void Release(in ClaimRelease release)
    {
        var id = release.Task;
        if (!_claiming.Remove(id, out var claiming))
            return;
        claiming.ReadyQueue.Key.Queue?.EndTurn(id, claiming.ReadyQueue.Key.Kind);
        CountTurn(claiming.ReadyQueue, id, isClaiming: false);
        claiming.ReadyQueue.Window?.Returned(claiming.TurnMs, _wheelMs);
        if (claiming.ReadyQueues == _readyQueues)
            _readyQueues.EndTurn(claiming.ReadyQueue);
        if ((claiming.Latest ?? _tasks.Find(new TaskId(id))) is not { } record || !Owns(record.Id, record.Queue))
            return;

        var wakeMs = WakeAtMs(record, out var expiryMs);
        if (wakeMs == 0 || wakeMs > _nowMs || record.Revision != release.Revision)
        {
            Arm(record, _nowMs);
            return;
        }

        // The claim was not applied, is not applied on this node yet, or was not necessary. A change would arm the task
        // at once. This is in case none comes.
        var againMs = expiryMs > _nowMs ? Math.Min(release.NotBeforeMs, expiryMs) : release.NotBeforeMs;
        _wheel.Set(id, _clock.OfWall(Math.Max(againMs, _nowMs + 1)));
        if (!release.IsWaiting)
            _refused[id] = claiming.ReadyQueue.Key.Kind.CanBeLate() ? claiming.SinceMs : _nowMs;
    }

    /// <summary>Checks some of the tasks whose timers have expired.</summary>
    public void TakeExpired()
    {
        _wheel.Advance(_wheelMs, _expired, WheelStepsInOneTurn);
        foreach (var id in CollectionsMarshal.AsSpan(_expired))
        {
            var sinceMs = _refused.Remove(id, out var refusedMs) ? refusedMs : _nowMs;
            var hasWaited = _readyQueues.Remove(id)?.Key.Kind == ReadyKind.First;
            if (_tasks.Find(new TaskId(id)) is { } record && Owns(record.Id, record.Queue))
                Arm(record, sinceMs, hasWaited);
        }

        _expired.Clear();
    }

    /// <summary>Adds the tasks whose turn it is to the list.</summary>
    public void GiveTurns(int unclaimed, List<DueTask> handedOut) =>
        _order.Give(_readyQueues, unclaimed, _maxDue - _claiming.Count, ready => handedOut.Add(BeginTurn(ready)));

    /// <inheritdoc cref="BusyTargets.FindNotes"/>
    public List<TargetWait>? FindNotes(BusyTargets targets, bool isDraining) =>
        targets.FindNotes(_readyQueues, isDraining, _nowMs);

    /// <summary>
    /// How long the oldest task has been due that is not claimed yet, and counts for runs_late. This checks each ready
    /// queue.
    /// </summary>
    public long OldestOverdueMs()
    {
        var oldestMs = _refused.Values.Append(_nowMs).Min();
        var claiming = _claiming.Values.Select(static one => (one.ReadyQueue, one.SinceMs));
        foreach (var (ready, sinceMs) in DueReadyQueues().Where(static one => one.ReadyQueue.Key.Queue is null).Concat(claiming))
            oldestMs = sinceMs < oldestMs && ready.Key.Kind.CanBeLate() ? sinceMs : oldestMs;
        return _nowMs - oldestMs;
    }

    /// <summary>The ready queues that have due tasks, each with the due time of its first, by the wall clock.</summary>
    private IEnumerable<(ReadyQueue ReadyQueue, long DueMs)> DueReadyQueues() =>
        from ready in _readyQueues.Ring where ready.Due > 0 select (ready, _readyQueues.FirstOf(ready).DueMs + _nowMs - _wheelMs);

    private DueTask BeginTurn(ReadyQueue ready)
    {
        var index = 0;
        if (ready.Group is { } retries)
            (ready, index) = retries.TakeTurn(_readyQueues, _random);
        var heldMs = ready.Window?.HeldSinceMs ?? 0;
        var (id, dueMs) = _readyQueues.BeginTurn(ready, index);
        dueMs += _nowMs - _wheelMs;
        ready.Key.Queue?.BeginTurn(id, ready.Key.Kind);
        CountTurn(ready, id, isClaiming: true);
        _wheel.Cancel(id);

        // While its queue held a task back, the task was not overdue.
        _claiming.Add(id, new Claiming(_readyQueues, ready, _wheelMs, ready.Key.Queue is null ? dueMs : _nowMs));
        return new DueTask(id, heldMs == 0 ? 0 : Math.Max(heldMs, dueMs), ready.Key.Kind == ReadyKind.TooLate);
    }

    private void CountTurn(ReadyQueue ready, long id, bool isClaiming)
    {
        ready.Lane?.Turns += isClaiming ? 1 : -1;
        if (ready.Lane is { Endpoint.IsShared: true })
            _order.Endpoints.NoteSharedTurn(id, isClaiming);
    }

    /// <summary>Makes a task idle. False if it is being claimed: its record is then kept for its release.</summary>
    private bool Leave(long id, TaskRecord? latest)
    {
        ref var claiming = ref CollectionsMarshal.GetValueRefOrNullRef(_claiming, id);
        if (!Unsafe.IsNullRef(ref claiming))
        {
            claiming.Latest = latest;
            return false;
        }

        _refused.Remove(id);
        _readyQueues.Remove(id);
        _wheel.Cancel(id);
        return true;
    }

    /// <param name="task">An idle task of this session.</param>
    /// <param name="sinceMs">Since when it is due, if it has something to do at once.</param>
    /// <param name="hasWaited">Whether it has retry.for, and has waited in a ready queue for its first attempt.</param>
    private void Arm(TaskRecord task, long sinceMs, bool hasWaited = false)
    {
        var id = task.Id.Value;
        var wakeMs = WakeAtMs(task, out var expiryMs);
        if (TryPutOff(id, wakeMs))
            return;

        // A task waits for nothing to be finished, removed or planned again, to skip a dismissed time, or if
        // a long job or its retries expire.
        var dueMs = wakeMs == AtOnce ? sinceMs : wakeMs;
        if (task is { Runs.IsEmpty: true } and ({ IsFinished: true } or { IsFollower: true }) || IsOutdated(task)
            || expiryMs <= Math.Max(wakeMs, _nowMs)
            || (task.Ordering.DismissalStopsSending && task.Skips(task.NextDueMs)
                && task.NextRunMs <= Math.Max(wakeMs, _nowMs)))
        {
            var endKind = hasWaited ? ReadyKind.TooLate : ReadyKind.Plain;
            dueMs = task.RetriesForTime && expiryMs <= _nowMs ? sinceMs : dueMs;
            Enter(id, _choice.Find(_readyQueues, task.Definition, queue: null, new(endKind, NeedsSlot: false)), dueMs);
            return;
        }

        // Retries with a budget are in the order of their own waits.
        var wait = ReadyQueueChoice.WaitOf(task, _self, NeedsSlot(task), Math.Max(wakeMs, _nowMs));
        if (task.Queue is not null && wakeMs <= _nowMs && !wait.Kind.UsesBudget())
            dueMs = Math.Min(_nowMs, FirstDueMs(task, wakeMs));
        var timerMs = Math.Min(expiryMs, wait.UntilMs);
        if (Enter(id, _choice.Find(_readyQueues, task.Definition, task.Queue, wait), dueMs) && timerMs != long.MaxValue)
            _wheel.Set(id, _clock.OfWall(timerMs));
    }

    /// <summary>Leaves a task idle or arms it, unless its time is near.</summary>
    private bool TryPutOff(long id, long wakeMs)
    {
        var sortMs = (wakeMs - SortAheadMs) & -SortTogetherMs;
        if (sortMs > _nowMs)
            _wheel.Set(id, _clock.OfWall(sortMs));
        return wakeMs == 0 || sortMs > _nowMs;
    }

    /// <summary>
    /// Puts a task in its ready queue. If there is no memory for a new ready queue, the task stays armed.
    /// </summary>
    private bool Enter(long id, ReadyQueue? ready, long dueMs)
    {
        if (ready is not null)
            _readyQueues.Add(ready, id, _clock.OfWall(dueMs));
        else
            _wheel.Set(id, _clock.OfWall(dueMs > _nowMs ? dueMs : _nowMs + TimingLoop.MaxSleepMs));
        return ready is not null;
    }

    /// <summary>In a queue, a run that was held up keeps the position of its own time.</summary>
    private static long FirstDueMs(TaskRecord task, long wakeMs)
    {
        var dueMs = task.QueuedDueMs != 0 ? task.QueuedDueMs : wakeMs;
        foreach (var run in task.Runs)
            dueMs = run.State == RunState.GivenBack ? run.NotBeforeMs : dueMs;
        return dueMs;
    }

    /// <summary>
    /// A task must not wait for the slot of its own attempt, to take it over from a lost owner or to skip a due time
    /// that overlaps it.
    /// </summary>
    private bool NeedsSlot(TaskRecord task)
    {
        var needsSlot = true;
        foreach (var run in task.Runs)
        {
            needsSlot &= run.State switch
            {
                RunState.Claimed =>
                    run.ClaimedBy == _self && task.Definition.Overlap == Overlap.Allow,
                RunState.Accepted or RunState.Stopping =>
                    run.CanExpire && task.Definition.Overlap == Overlap.Allow,
                RunState.NotBegun or RunState.GivenBack or RunState.AwaitingRetry => true,
            };
        }

        return needsSlot;
    }

    private long WakeAtMs(TaskRecord task, out long expiryMs)
    {
        var wakeMs = IsOutdated(task) ? AtOnce
            : task.IsWatched ? _tasks.Order.WakeAtMs(task, _self, _noteWait)
            : task.WakeAtMs(_self);
        expiryMs = Math.Min(_outage.ExpiryOf(task), RetryWindow.EndMs(task, _self, _tasks.Version));
        return expiryMs == long.MaxValue || (wakeMs != 0 && wakeMs < expiryMs) ? wakeMs : expiryMs;
    }

    private bool IsOutdated(TaskRecord task) => task.Plan is not null && _tasks.Calendars.IsOutdated(task);

    /// <param name="ReadyQueues">Those to which the ready queue belongs. They may have been dropped since.</param>
    /// <param name="ReadyQueue">In which it has had its turn.</param>
    /// <param name="TurnMs">When that was, by the clock of the wheel.</param>
    /// <param name="SinceMs">Since when it is overdue.</param>
    private record struct Claiming(ReadyQueues ReadyQueues, ReadyQueue ReadyQueue, long TurnMs, long SinceMs)
    {
        /// <summary>Its newest record, if it has changed. This saves the release a read.</summary>
        public TaskRecord? Latest { get; set; }
    }
}
