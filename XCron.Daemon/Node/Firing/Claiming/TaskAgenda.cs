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
/// Keeps each task of this session on the timing wheel or in its ready queue, until it is claimed. Only for the thread
/// of the timing loop.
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
/// From every state but Claiming, a change or a timer leads to <see cref="Arm"/>, which reads only the record and
/// the outages that have ended.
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

    /// <summary>The wake time of a task that has something to do at once. A wake time of 0 means never.</summary>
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

    // The deferred tasks whose claims were not written, each with the time since when it is due.
    private readonly Dictionary<long, long> _deferredOverdue = [];
    private readonly List<long> _expired = [];
    private readonly Waiters _waiters = new();
    private readonly Action<TaskId, BlockingTime> _noteWait;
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
    public int ArmedCount => _wheel.Count - _deferredOverdue.Count + DueSoonCount;

    /// <summary>Those of them that are due within about <see cref="SortAheadMs"/>.</summary>
    public int DueSoonCount => _readyQueues.Count - _readyQueues.DueCount;

    /// <summary>The due tasks that are not claimed yet, without <see cref="QueuedCount"/>.</summary>
    public int OverdueCount =>
        _claiming.Count + _deferredOverdue.Count + _readyQueues.DueCount - _readyQueues.QueuedCount;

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

        // Ready queues take memory too, so their limit grows with maxDue.
        _choice.MaxReadyQueues = Math.Max(AllowedWithoutMemory, maxDue / 4);
        _wheelMs = _clock.Advance(nowMs, out var setBackMs);
        _readyQueues.Advance(_wheelMs);
        return setBackMs;
    }

    public bool Owns(ShardId shard) => _owned[shard.Value];

    public bool Owns(TaskId id, TaskQueue? queue) => Owns(TaskOwners.ShardOf(id, queue));

    public void SetOwned(ShardId shard, bool isOwned) => _owned[shard.Value] = isOwned;

    /// <summary>
    /// Forgets the tasks whose ids are in shards that this session does not own. The id does not show who owns a task
    /// of a named queue, so this can forget too many of those. The caller must read them again.
    /// </summary>
    public void ForgetLost()
    {
        _wheel.CancelAll(IsLost);
        _readyQueues.RemoveAll(IsLost);
        _waiters.RemoveRetrying(IsLost);
        foreach (var id in _deferredOverdue.Keys.Where(IsLost))
            _deferredOverdue.Remove(id);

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
        _deferredOverdue.Clear();
        _waiters.RemoveRetrying(static _ => true);
    }

    /// <summary>A task has changed, or was read from the state. The record is null if it was deleted.</summary>
    public void Change(long id, TaskRecord? record)
    {
        if (Leave(id, record) && record is not null && Owns(record.Id, record.Queue))
            Arm(record, _nowMs);
    }

    /// <inheritdoc cref="Waiters.Wake"/>
    public void Wake(TaskId? blocker) => _waiters.Wake(blocker);

    /// <summary>Checks some of the tasks that were woken. Thousands at once would hold up other runs.</summary>
    public void TakeWoken()
    {
        if (_order.Outages.TakeEnded() is { } services)
            _waiters.WakeRetrying(services);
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
        var id = task.Id.Value;
        if (!Leave(id, latest: null) || !Owns(task.Id, queue) || TryPutOff(id, wakeMs))
            return;

        // With retry.for and a deadline, the task also needs a timer, which only Arm sets.
        var kind = task.Definition.RetriesForTime ? ReadyKind.First : ReadyKind.Plain;
        if (kind == ReadyKind.First && task.Definition.DeadlineMs != 0)
            Arm(task.ToRecord(queue), _nowMs);
        else
            Enter(id, _choice.Find(_readyQueues, task.Definition, queue, new(kind, NeedsSlot: true)), wakeMs);
    }

    /// <summary>A task returns from claiming, whatever the result was.</summary>
    public void Release(in ClaimRelease release)
    {
        var id = release.Task;
        if (!_claiming.Remove(id, out var claiming))
            return;
        EndTurn(id, claiming);
        var record = claiming.Latest ?? _tasks.Find(new TaskId(id));
        if (record is null || !Owns(record.Id, record.Queue))
            return;

        var wakeMs = WakeAtMs(_order.Outages.WithTurns(record, _nowMs), out var expiryMs);
        var isStillDue = wakeMs != 0 && wakeMs <= _nowMs;
        if (!isStillDue || record.Revision != release.Revision)
        {
            Arm(record, _nowMs);
            return;
        }

        // The claim was not applied, is not applied on this node yet, or was not necessary. A change of the record
        // would arm the task at once. This timer is for the case that no change comes.
        var againMs = expiryMs > _nowMs ? Math.Min(release.NotBeforeMs, expiryMs) : release.NotBeforeMs;
        _wheel.Set(id, _clock.OfWall(Math.Max(againMs, _nowMs + 1)));

        // IsWaiting means that there was nothing to claim. Otherwise the task counts as overdue until its next try.
        if (!release.IsWaiting)
            _deferredOverdue[id] = claiming.ReadyQueue.Key.Kind.CanBeLate() ? claiming.SinceMs : _nowMs;
    }

    /// <summary>Checks some of the tasks whose timers have expired.</summary>
    public void TakeExpired()
    {
        _wheel.Advance(_wheelMs, _expired, WheelStepsInOneTurn);
        foreach (var id in CollectionsMarshal.AsSpan(_expired))
        {
            var sinceMs = _deferredOverdue.Remove(id, out var overdueMs) ? overdueMs : _nowMs;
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
        var oldestMs = _deferredOverdue.Values.Append(_nowMs).Min();
        foreach (var ready in _readyQueues.Ring)
        {
            if (ready.Due > 0 && ready.Key.Queue is null && ready.Key.Kind.CanBeLate())
                oldestMs = Math.Min(oldestMs, WallOf(_readyQueues.FirstOf(ready).DueMs));
        }

        foreach (var claiming in _claiming.Values)
        {
            if (claiming.ReadyQueue.Key.Kind.CanBeLate())
                oldestMs = Math.Min(oldestMs, claiming.SinceMs);
        }

        return _nowMs - oldestMs;
    }

    /// <summary>Converts a time of the wheel, which never goes back, to the wall clock.</summary>
    private long WallOf(long wheelMs) => wheelMs + _nowMs - _wheelMs;

    private DueTask BeginTurn(ReadyQueue ready)
    {
        var index = 0;
        if (ready.Group is { } retries)
            (ready, index) = retries.TakeTurn(_readyQueues, _random);
        var heldMs = ready.Window?.HeldSinceMs ?? 0;
        var (id, wheelDueMs) = _readyQueues.BeginTurn(ready, index);
        var dueMs = WallOf(wheelDueMs);
        ready.Key.Queue?.BeginTurn(id, ready.Key.Kind);
        CountTurn(ready, id, isClaiming: true);
        _wheel.Cancel(id);

        // While its queue held a task back, the task was not overdue.
        var overdueSinceMs = ready.Key.Queue is null ? dueMs : _nowMs;
        _claiming.Add(id, new Claiming(_readyQueues, ready, _wheelMs, overdueSinceMs));
        var heldSinceMs = heldMs == 0 ? 0 : Math.Max(heldMs, dueMs);
        return new DueTask(id, heldSinceMs, IsTooLate: ready.Key.Kind == ReadyKind.TooLate);
    }

    private void EndTurn(long id, in Claiming claiming)
    {
        var ready = claiming.ReadyQueue;
        ready.Key.Queue?.EndTurn(id, ready.Key.Kind);
        CountTurn(ready, id, isClaiming: false);
        ready.Window?.Returned(claiming.TurnMs, _wheelMs);

        // Clear may have replaced all ready queues during the claim.
        if (claiming.ReadyQueues == _readyQueues)
            _readyQueues.EndTurn(ready);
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
        _waiters.RemoveRetrying(id);
        ref var claiming = ref CollectionsMarshal.GetValueRefOrNullRef(_claiming, id);
        if (!Unsafe.IsNullRef(ref claiming))
        {
            claiming.Latest = latest;
            return false;
        }

        _deferredOverdue.Remove(id);
        _readyQueues.Remove(id);
        _wheel.Cancel(id);
        return true;
    }

    /// <summary>Puts an idle task of this session on the wheel, or into its ready queue if its time is near.</summary>
    /// <param name="stored">The current record.</param>
    /// <param name="sinceMs">Since when it is due, if it has something to do at once.</param>
    /// <param name="hasWaited">Whether it has retry.for, and has waited in a ready queue for its first attempt.</param>
    private void Arm(TaskRecord stored, long sinceMs, bool hasWaited = false)
    {
        if (stored.Runs.MayBeWoken)
            _waiters.AddRetrying(stored);
        var task = _order.Outages.WithTurns(stored, _nowMs);
        var id = task.Id.Value;
        var wakeMs = WakeAtMs(task, out var expiryMs);
        if (TryPutOff(id, wakeMs))
            return;

        var dueMs = wakeMs == AtOnce ? sinceMs : wakeMs;
        var claimMs = Math.Max(wakeMs, _nowMs);
        if (IsBookkeeping(task, claimMs, expiryMs))
        {
            if (expiryMs <= _nowMs && (task.RetriesForTime || expiryMs == AtOnce))
                dueMs = sinceMs;

            // A first attempt that was still waiting when its timer expired has missed its deadline.
            var kind = hasWaited ? ReadyKind.TooLate : ReadyKind.Plain;
            Enter(id, _choice.Find(_readyQueues, task.Definition, queue: null, new(kind, NeedsSlot: false)), dueMs);
            return;
        }

        // In a named queue, a due run takes the position of its own time. Retries with a budget do not: they are sorted
        // by the times of their retries.
        var needsSlot = NeedsSlot(task) && !LostContact.IsBusy(task, claimMs);
        var wait = ReadyQueueChoice.WaitOf(task, _self, needsSlot, claimMs, !ReferenceEquals(task, stored));
        if (task.Queue is not null && wakeMs <= _nowMs && !wait.Kind.UsesBudget())
            dueMs = Math.Min(_nowMs, FirstDueMs(task, wakeMs));
        var hasEntered = Enter(id, _choice.Find(_readyQueues, task.Definition, task.Queue, wait), dueMs);
        var timerMs = Math.Min(Math.Min(expiryMs, wait.UntilMs), CheckForResumeMs(task));
        if (hasEntered && timerMs != long.MaxValue)
            _wheel.Set(id, _clock.OfWall(timerMs));
    }

    /// <summary>
    /// In a paused queue, retry.for has no end, so a run has no timer for its last attempt. The resume does not change
    /// the task. It gives the run all of retry.for again, so a check within half of that time sets the timer early
    /// enough.
    /// </summary>
    private long CheckForResumeMs(TaskRecord task) =>
        task is { Queue.RetriesFromMs: TaskQueue.Stopped, Runs.IsEmpty: false, RetriesForTime: true }
            ? _nowMs + Math.Max(1, task.Definition.RetryForMs / 2)
            : long.MaxValue;

    /// <summary>
    /// Whether the next claim sends nothing, and so waits neither for a slot nor for the task's queue. Such a claim
    /// finishes or removes the task, plans it again, ends an expired long job or retry.for, or skips a dismissed time.
    /// </summary>
    private bool IsBookkeeping(TaskRecord task, long claimMs, long expiryMs)
    {
        var endsTask = task.Runs.IsEmpty && (task.IsFinished || task.IsFollower);
        if (endsTask || IsOutdated(task) || expiryMs <= claimMs)
            return true;
        return task.Ordering.DismissalStopsSending && task.Skips(task.NextDueMs) && task.NextRunMs <= claimMs;
    }

    /// <summary>
    /// Leaves a task idle if its wake time is 0, or else puts it on the wheel. Returns false if its time is so near
    /// that it belongs in its ready queue.
    /// </summary>
    private bool TryPutOff(long id, long wakeMs)
    {
        // The mask rounds down to a multiple of SortTogetherMs, which is a power of two.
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

    /// <summary>
    /// The time by which a run is sorted in its queue. A queued time, and an attempt that was requeued, keep the
    /// position of the time at which they were first due.
    /// </summary>
    private static long FirstDueMs(TaskRecord task, long wakeMs)
    {
        var dueMs = task.QueuedDueMs != 0 ? task.QueuedDueMs : wakeMs;
        foreach (var run in task.Runs)
        {
            if (run.State == RunState.Requeued)
                dueMs = run.NotBeforeMs;
        }

        return dueMs;
    }

    /// <summary>
    /// Whether the next claim must wait for a free slot. It must not if it takes over an attempt from a lost owner, or
    /// skips a due time that overlaps a run. It would then wait for the slot of its own task. So a task with a run
    /// under way needs a slot only if overlap allows a second run, and the first one is not about to be sent again.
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
                RunState.NotBegun or RunState.Requeued or RunState.AwaitingRetry => true,
            };
        }

        return needsSlot;
    }

    /// <summary>
    /// When the task needs its next claim, or 0 for never. The expiry is when a long job of the task or its retry.for
    /// ends, or long.MaxValue.
    /// </summary>
    private long WakeAtMs(TaskRecord task, out long expiryMs)
    {
        var workMs = NextWorkMs(task);
        expiryMs = Math.Min(_outage.ExpiryOf(task), RetryWindow.EndMs(task, _self, _tasks.Version));
        if (expiryMs == long.MaxValue)
            return workMs;
        return workMs == 0 ? expiryMs : Math.Min(workMs, expiryMs);
    }

    private long NextWorkMs(TaskRecord task)
    {
        if (IsOutdated(task))
            return AtOnce;
        var wakeMs = task.IsWatched ? _tasks.Order.WakeAtMs(task, _self, _noteWait) : task.WakeAtMs(_self);
        return LostContact.WakeAtMs(task, wakeMs, _self, _nowMs);
    }

    /// <summary>Whether the calendar of the task has changed since the task was planned.</summary>
    private bool IsOutdated(TaskRecord task) => task.Plan is not null && _tasks.Calendars.IsOutdated(task);

    /// <summary>A task that is being claimed.</summary>
    /// <param name="ReadyQueues">All ready queues at the time of its turn. They may have been dropped since.</param>
    /// <param name="ReadyQueue">The ready queue that it came from.</param>
    /// <param name="TurnMs">The time of its turn, by the clock of the wheel.</param>
    /// <param name="SinceMs">Since when it is overdue.</param>
    private record struct Claiming(ReadyQueues ReadyQueues, ReadyQueue ReadyQueue, long TurnMs, long SinceMs)
    {
        /// <summary>Its newest record, if it has changed. This saves the release a read.</summary>
        public TaskRecord? Latest { get; set; }
    }
}
