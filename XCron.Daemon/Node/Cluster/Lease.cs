using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Renews this process's session in the log, and knows until when this process may send callbacks. Register it as an
/// observer of the state before the node starts. Thread-safe.
/// </summary>
/// <remarks>
/// Another process takes over a claim only after this one has certainly stopped sending. The others wait at least one
/// <c>hold</c> after they applied the last renewal before they end this session. This process stops sending half a
/// <c>hold</c> after it proposed that renewal. Before sending, first check <see cref="MaySend"/> and then read the
/// state: if the session ended and was opened again in between, the state then shows all claims of others.
/// <para>
/// For example, this process proposes a renewal with a hold of 2 s at second 10, and is then cut off. It sends until
/// second 11, and the others end its session at second 12 or later. This hold is the duration of the lease. It has
/// nothing to do with a run that a pause holds.
/// </para>
/// </remarks>
internal sealed class Lease(
    IReplica replica,
    ILocalMembership membership,
    ITaskReader tasks,
    OwnerSession self,
    TimeSpan ownerTimeout,
    TimeProvider time) : IStateObserver
{
    private const int RenewalsInTimeout = 4;
    private const int RetriesInTimeout = 16;
    private const int TripsInHold = 4;
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DrainPollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Draining takes much less time. If it takes longer, there is no majority.</summary>
    private static readonly TimeSpan DrainLimit = TimeSpan.FromSeconds(5);

    private readonly ChangeSignal _woken = new();
    private readonly Lock _gate = new();

    // Guarded by _gate: the trips of the renewals that were applied here within the last two owner timeouts. A trip is
    // the time from proposing a renewal until it is applied here.
    private readonly Queue<(long Applied, TimeSpan Took)> _trips = new();
    private TimeSpan _lastTrip;

    // Guarded by _gate: until when this process may send according to the last renewal applied here, and according to
    // each renewal in progress. There is usually one in progress; more if a disk flush takes longer than the request
    // timeout.
    private long _appliedUntil;
    private readonly List<(long Proposed, long Until)> _underWay = [];
    private long _lastProposed;

    // The earliest of these times. Written under _gate, read by every attempt.
    private long _until;

    // Since when this process has had the right to send without a break.
    private long _maySendSince;
    private long _slowestMs;

    // Only used by the loop: whether this node may be cut off from the log. Then it must not appear alive.
    private bool _mayBeCutOff = true;

    // Written by the loop, awaited by EndAsync.
    private volatile Task _renewing = Task.CompletedTask;

    private volatile bool _isHurried;
    private volatile bool _isDraining;
    private volatile bool _isEnding;

    /// <summary>
    /// Raised when this process may send again after its right to send had expired. Handlers must return at once.
    /// </summary>
    public event Action? Regained;

    /// <summary>How long a proposal waits until it is applied here.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>How long a process that cannot follow the log keeps its session for its last callbacks.</summary>
    public TimeSpan FinishLimit { get; init; }

    /// <summary>How much memory tasks may use on this node.</summary>
    public long TaskMemoryBytes { get; init; }

    /// <summary>Whether this node is not to get a vote.</summary>
    public bool StaysLearner { get; init; }

    /// <summary>Whether callbacks may be sent now.</summary>
    public bool MaySend => time.GetTimestamp() < Volatile.Read(ref _until) || membership.IsAlone;

    /// <summary>
    /// Whether this process may decide that others are silent. After a pause or a network failure, it has not heard the
    /// others itself, so it must first have been able to send for a while.
    /// </summary>
    public bool MayJudge => MaySend
        && (membership.IsAlone || time.GetElapsedTime(Volatile.Read(ref _maySendSince)) >= ownerTimeout / 2);

    /// <summary>How long the slowest renewal of the last two owner timeouts took; 0 if there was none.</summary>
    public long SlowestMs => Volatile.Read(ref _slowestMs);

    /// <summary>Renews now, or as soon as the renewal in progress is applied.</summary>
    public void Hurry()
    {
        _isHurried = true;
        _woken.Set();
    }

    public async Task RunAsync(IOwnerCondition condition, CancellationToken stopping)
    {
        while (true)
        {
            var wait = UntilNext(condition);
            if (wait == TimeSpan.Zero)
            {
                _renewing = RenewAsync(condition, stopping);
                await _renewing;
            }
            else
            {
                await _woken.WaitAsync(wait, time, stopping);
            }
        }
    }

    /// <summary>
    /// Gives this process's shards to others. It keeps its claims until <see cref="EndAsync"/>.
    /// </summary>
    /// <returns>False if nobody takes them. Due runs then wait until a node starts.</returns>
    public async Task<bool> DrainAsync(CancellationToken cancellationToken)
    {
        _isDraining = true;
        Hurry();
        var start = time.GetTimestamp();
        while (!cancellationToken.IsCancellationRequested)
        {
            var owners = tasks.Ownership;
            if (!owners.Owners.Contains(self))
                return owners.Owners.Any(static owner => !owner.IsNone);

            // Without the right to send, there is probably no majority, so it waits only half an owner timeout.
            if (time.GetElapsedTime(start) > (MaySend ? DrainLimit : ownerTimeout / 2))
                break;
            await Task.Delay(DrainPollInterval, time, CancellationToken.None);
        }

        return false;
    }

    /// <summary>Undoes <see cref="DrainAsync"/>, so that this process gets shards again.</summary>
    public void StopDraining()
    {
        _isDraining = false;
        Hurry();
    }

    /// <summary>
    /// Ends the session after this process has stopped sending, so that others take over its unfinished claims at once.
    /// </summary>
    public async Task EndAsync()
    {
        _isEnding = true;
        if (!MaySend)
            return; // without a majority, the session expires by itself

        await _renewing.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (tasks.Ownership.Find(self.Node) is { } live && live.Session == self)
            await replica.ProposeAsync(TaskCommands.EncodeEnd(live));
    }

    public void SessionRenewed(LiveSession session)
    {
        if (session.Session != self)
            return;

        var now = time.GetTimestamp();
        bool isRegained;
        lock (_gate)
        {
            _lastTrip = time.GetElapsedTime(session.LastRenewal.Proposed, now);
            _trips.Enqueue((now, _lastTrip));
            while (time.GetElapsedTime(_trips.Peek().Applied, now) > ownerTimeout * 2)
                _trips.Dequeue();
            Volatile.Write(ref _slowestMs, (long)Math.Ceiling(_trips.Max(static trip => trip.Took.TotalMilliseconds)));

            // A single node has had the right to send since its first renewal.
            var hadRunOut = now >= _until && !(membership.IsAlone && _appliedUntil != 0);
            _appliedUntil = HalfHoldAfter(session.LastRenewal);
            _underWay.RemoveAll(renewal => renewal.Proposed <= session.LastRenewal.Proposed);
            LimitRight();
            isRegained = hadRunOut && now < _until;
            if (isRegained)
                Volatile.Write(ref _maySendSince, now);
        }

        if (isRegained)
            Regained?.Invoke();
    }

    /// <summary>
    /// Called when members were added or removed: this node may now be the only one, or not be the only one any more.
    /// </summary>
    public void MembersChanged()
    {
        Hurry();
        if (membership.IsAlone)
            Regained?.Invoke();
    }

    /// <summary>
    /// The process that deletes the task or pauses the queue waits until this process reports that it has applied the
    /// command.
    /// </summary>
    public void SendBarrierRaised(Func<OwnerSession, bool> isConcerned)
    {
        if (isConcerned(self))
            Hurry();
    }

    /// <summary>Another node may be removing this node and waiting for its next renewal.</summary>
    public void OwnersChanged() => Hurry();

    public void StateReplaced()
    {
        if (tasks.Ownership.Find(self.Node) is { } live)
            SessionRenewed(live);
        Hurry();
    }

    /// <summary>The wait before the next renewal. <see cref="Hurry"/> ends the wait, and the loop asks again.</summary>
    private TimeSpan UntilNext(IOwnerCondition condition)
    {
        var live = tasks.Ownership.Find(self.Node);
        var isOpen = live?.Session == self;
        if (_isEnding || (_isDraining && !isOpen))
            return Timeout.InfiniteTimeSpan; // others have taken over
        if (!isOpen || live!.LastRenewal.Draining != _isDraining)
            return TimeSpan.Zero;

        // A single node needs no right to send. It renews during calls, so that the log shows when it has died.
        var interval = ownerTimeout / RenewalsInTimeout;
        if (membership.IsAlone && !condition.IsBusy)
            return 2 * interval;

        var next = interval - time.GetElapsedTime(_lastProposed);
        return (_isHurried && !membership.IsAlone) || next < TimeSpan.Zero ? TimeSpan.Zero : next;
    }

    /// <summary>
    /// After a renewal that was not applied, the next one waits until this node follows the log, unless the process
    /// <see cref="IsFinishing"/>.
    /// </summary>
    private async Task RenewAsync(IOwnerCondition condition, CancellationToken stopping)
    {
        if (!_mayBeCutOff || IsFinishing(condition) || await replica.ReadBarrierAsync(stopping))
        {
            var outcome = await replica.ProposeAsync(TaskCommands.EncodeRenew(Next(condition)));
            _mayBeCutOff = outcome is not ProposeOutcome.Applied;
            if (outcome is ProposeOutcome.Rejected)
            {
                // No node will apply it, and it says nothing about the speed of the disks.
                lock (_gate)
                    _underWay.RemoveAll(renewal => renewal.Proposed == _lastProposed);
            }
        }

        if (_mayBeCutOff)
            await Task.Delay(ownerTimeout / RetriesInTimeout, time, stopping);
    }

    /// <summary>
    /// Whether this process only waits for its last callbacks, because its disk is full. It may soon stop following the
    /// log, but its renewals and results still reach the leader. It keeps its session, so no callback is repeated.
    /// </summary>
    private bool IsFinishing(IOwnerCondition condition) =>
        condition.IsDiskFull && condition.IsCalling && !KeepsShardsWithFullDisk()
        && time.GetElapsedTime(Volatile.Read(ref _until)) < FinishLimit;

    /// <summary>
    /// Whether no other node can take the shards. It is not enough that this process still sees itself as an owner. Its
    /// log can stop before the renewal that reports the full disk, and gives the shards away.
    /// </summary>
    private bool KeepsShardsWithFullDisk()
    {
        var owners = tasks.Ownership;
        var hasReported = owners.Find(self.Node) is { LastRenewal.DiskFull: true };
        return owners.Owners.Contains(self) && (hasReported || membership.IsAlone);
    }

    private RenewSession Next(IOwnerCondition condition)
    {
        _isHurried = false;

        // Read this before IsBusy: attempts that were granted up to this entry are then already counted.
        var applied = tasks.Applied.Value;
        var isFinishing = IsFinishing(condition);
        lock (_gate)
        {
            var hold = NextHold(isFinishing);

            // This value identifies the renewal, so it must be unique.
            _lastProposed = Math.Max(time.GetTimestamp(), _lastProposed + 1);
            var renewal = new RenewSession
            {
                Session = SessionMessage.Of(self),
                Proposed = _lastProposed,
                HoldMs = (long)hold.TotalMilliseconds,
                OwnerTimeoutMs = (long)ownerTimeout.TotalMilliseconds,
                SlowestMs = _slowestMs,
                Applied = applied,
                // A finishing process that is cut off from the log would not learn of new shards, so it must get none.
                Draining = _isDraining || (isFinishing && _mayBeCutOff),
                Unfit = condition.IsUnfit,
                DiskFull = condition.IsDiskFull,
                Busy = condition.IsBusy,
                Rules = ShardRules.Newest,
                TaskMemoryBytes = TaskMemoryBytes,
                StaysLearner = StaysLearner,
                YieldsTo = { condition.YieldsTo.Select(static node => node.Value) },
                NowMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
            };

            // Others may apply this renewal before this node does, so it limits the right to send from now on.
            _underWay.Add((renewal.Proposed, HalfHoldAfter(renewal)));
            LimitRight();
            return renewal;
        }
    }

    /// <summary>Four round trips of a renewal, and at least the owner timeout.</summary>
    private TimeSpan NextHold(bool isFinishing)
    {
        // Use the slowest recent trip, but at most twice the last one. On slow disks, a renewal takes one flush or two,
        // so a trip of more than twice the last one was an exception.
        var tripTicks = Math.Min(_slowestMs * TimeSpan.TicksPerMillisecond, 2 * _lastTrip.Ticks);

        // A finishing process does not see its renewals applied, so each waits for the whole request timeout. The hold
        // must cover that wait, and a second one for its last results. In any other process, a renewal that is still in
        // progress is the first sign of slow disks, so its age counts as a trip.
        var needed = TimeSpan.Zero;
        if (isFinishing)
            needed = ownerTimeout + (2 * RequestTimeout);
        else if (_underWay is [var oldest, ..])
            needed = TripsInHold * time.GetElapsedTime(oldest.Proposed);

        return TimeSpan.FromTicks(Math.Clamp(
            Math.Max(needed.Ticks, TripsInHold * tripTicks),
            ownerTimeout.Ticks,
            Math.Max(LongestHold.Ticks, ownerTimeout.Ticks)));
    }

    /// <summary>Ends the right to send at the earliest time that a renewal allows, applied or not.</summary>
    private void LimitRight()
    {
        var until = _appliedUntil;
        foreach (var renewal in _underWay)
            until = Math.Min(until, renewal.Until);
        Volatile.Write(ref _until, until);
    }

    /// <summary>Returns a timestamp. The divisor is 1000 ms in a second, times 2 for half of the hold.</summary>
    private long HalfHoldAfter(RenewSession renewal) =>
        renewal.Proposed + (renewal.HoldMs * time.TimestampFrequency / 2000);
}
