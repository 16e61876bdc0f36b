using System.Diagnostics;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Starts granted attempts when their target has a slot for them, and tries postponed attempts again. A <i>runner</i>
/// is a loop that makes one attempt after another for as long as there are any, so that a burst does not need a new
/// Task for each attempt.
/// </summary>
internal sealed class AttemptDispatcher(
    ITaskReader tasks,
    SendCheck check,
    AttemptInbox inbox,
    AttemptMaker maker,
    FiringOptions options,
    TimeProvider time,
    ILogger logger,
    Func<Func<Task>, Task> start) : IDisposable
{
    /// <summary>
    /// If this machine lacks a resource, only this many attempts are tried at each check, because most of them will
    /// fail.
    /// </summary>
    private const int MaxTriesPerCheck = 4096;

    private readonly PostponedAttempts _postponed = new(time, logger);
    private readonly CancellationTokenSource _abort = new();
    private readonly Lock _gate = new();

    // Guarded by _gate. Invariant: there is one runner for each attempt in flight, and the other runners are idle.
    private readonly TargetSlots _slots = new(options.Slots, inbox.Endpoints);
    private readonly Task[] _runners = [.. Enumerable.Repeat(Task.CompletedTask, options.Slots.MaxOpen)];
    private readonly Stack<int> _idleRunners = new(Enumerable.Range(0, options.Slots.MaxOpen));
    private readonly OpenCall?[] _calls = new OpenCall?[options.Slots.MaxOpen];
    private bool _isStopping;

    // Guarded by _gate: the runners that still make the attempt that they made when MarkOpenCalls was called.
    private readonly HashSet<int> _marked = [];

    // Guarded by _gate. The timer is set while a call that can become slow may be open.
    private ITimer? _slowTimer;
    private bool _isSlowTimerSet;

    // Only for the loop: the attempts that end without another try, and an empty list for the inbox.
    private readonly List<(AttemptTicket Ticket, SendOutcome Outcome)> _ending = [];
    private List<GrantedAttempt> _spare = [];

    // Written by a runner, thrown by the loop.
    private volatile ExceptionDispatchInfo? _failure;

    // Written by the observer's thread and the timing loop, read by the dispatcher's loop.
    private volatile bool _isCheckDue;

    public int Waiting
    {
        get
        {
            var postponed = _postponed.Count;
            lock (_gate)
                return _slots.Waiting + postponed;
        }
    }

    public int InFlight
    {
        get
        {
            lock (_gate)
                return _slots.InFlight;
        }
    }

    /// <summary>How many of the calls of <see cref="MarkOpenCalls"/> are still open.</summary>
    public int MarkedCalls
    {
        get
        {
            lock (_gate)
                return _marked.Count;
        }
    }

    /// <inheritdoc cref="PostponedAttempts.WasShort"/>
    public bool WasShort => _postponed.WasShort;

    /// <summary>How long the oldest attempt has been due that is waiting for a slot or was postponed.</summary>
    public long OldestWaitingMs()
    {
        const int MaxPostponed = 1000;

        // The candidates are the first postponed attempts, and the oldest waiting attempt of each lane.
        var candidates = _postponed.First(MaxPostponed);
        lock (_gate)
            _slots.AddFirst(candidates);

        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var oldestMs = 0L;
        foreach (ref readonly var ticket in CollectionsMarshal.AsSpan(candidates))
        {
            if (tasks.Find(ticket.Task) is not { } record || record.Runs.Find(ticket.RunSequence) is not { } run
                || run.Attempt != ticket.Attempt)
                continue;

            // Late retries count for the alert runs_retrying, and not for runs_late.
            var isRetry = ticket.Lane.HasRetries || (run.Failures > 0 && record.Definition.Type == TaskType.OneShot);
            if (isRetry)
                continue;

            // If its queue held it back, the time counts from its turn.
            var dueMs = record.Queue is null ? record.SendableSinceMs(run) : Math.Max(run.NotBeforeMs, run.ClaimedMs);
            oldestMs = Math.Max(oldestMs, nowMs - dueMs);
        }

        return oldestMs;
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            await inbox.WaitAsync(stopping);
            _failure?.Throw();
            RunOnce();
            foreach (var (ticket, outcome) in _ending)
                await maker.EndAsync(ticket, outcome, stopping);
            _ending.Clear();
        }
    }

    /// <summary>Takes new granted attempts, and starts those that have a slot.</summary>
    public void RunOnce()
    {
        var granted = inbox.Swap(_spare);
        foreach (ref readonly var attempt in CollectionsMarshal.AsSpan(granted))
            AddWaiting(attempt.Ticket, attempt.DefinitionBytes);
        granted.Clear();
        _spare = granted;
        if (_isCheckDue)
            CheckPostponed();
        lock (_gate)
        {
            // Shed has the retries that stopped waiting for a slot because their endpoint began to hang.
            foreach (var ticket in _slots.Shed)
                _ending.Add((ticket, new SendOutcome.Requeued()));
            _slots.Shed.Clear();
            TryStartRunner();
        }
    }

    /// <summary>
    /// Shards have a new owner, or this session may send again. Postponed attempts may now be sent or dropped.
    /// </summary>
    public void CheckSoon()
    {
        _isCheckDue = true;
        inbox.Nudge();
    }

    /// <summary>Call this at least once a second.</summary>
    public void Heartbeat()
    {
        if (_postponed.IsCheckDue())
            CheckSoon();
    }

    /// <summary>Notes which calls are open now, so that a stop can tell them from later ones.</summary>
    public void MarkOpenCalls()
    {
        lock (_gate)
            _marked.UnionWith(Enumerable.Range(0, _runners.Length).Except(_idleRunners));
    }

    /// <summary>
    /// Stops starting attempts, and waits for those in progress. At the deadline, aborts the rest, and the next owner
    /// of their shards sends them again. Returns how many were aborted.
    /// </summary>
    public async Task<int> StopAsync(CancellationToken deadline)
    {
        Task running;
        lock (_gate)
        {
            _isStopping = true;
            running = Task.WhenAll(_runners);
        }

        try
        {
            await running.WaitAsync(deadline);
            return 0;
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            var cutOff = InFlight;
            Abort();
            await running;
            return cutOff;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            _slowTimer?.Dispose();
        }

        _abort.Dispose();
    }

    /// <summary>This avoids CancelAsync, which would use the thread pool even in a simulation.</summary>
    private void Abort() => _abort.Cancel();

    private void AddWaiting(in AttemptTicket ticket, int definitionBytes)
    {
        // An attempt needs about twice the size of its definition, because the connection needs buffers. Each slot
        // stands for an equal share of the memory. With shares of 1 MB, a definition of 1.5 MB takes 3 extra slots.
        // An attempt of a queue with max_concurrent, or a slow call, can also use the further slots.
        var slotsUnlessSlow = ticket.QueueSlots > 0 ? options.Slots.All : options.MaxConcurrent;
        var slots = ticket.MayBeSlow ? options.Slots.MaxOpen : slotsUnlessSlow;
        var extraSlots = 2L * definitionBytes * slots / options.MaxConcurrentBytes;
        lock (_gate)
            _slots.Add(ticket with { ExtraSlots = ushort.CreateSaturating(extraSlots) });
    }

    /// <summary>Decides for each postponed attempt whether to try it, requeue it, drop it, or keep it.</summary>
    private void CheckPostponed()
    {
        _isCheckDue = false;
        var tickets = _postponed.TakeAll();
        if (check.IsLeaving)
        {
            lock (_gate)
                _slots.TakeWaiting(tickets);
            SendOutcome givenBack = new SendOutcome.Requeued();
            _ending.AddRange(tickets.Select(ticket => (ticket, givenBack)));
            return;
        }

        var tries = MaxTriesPerCheck;
        foreach (var ticket in tickets)
        {
            switch (check.Check(ticket, out var record))
            {
                // This machine could not send it, and the task has a new owner, which may do better.
                case SendVerdict.Clear when ticket.LackedResource && !check.IsOwned(record!):
                    _ending.Add((ticket, new SendOutcome.Requeued()));
                    break;
                case SendVerdict.Clear when !ticket.LackedResource:
                    AddWaiting(ticket, record!.DefinitionBytes.Length);
                    break;
                case SendVerdict.Clear when tries > 0:
                    tries--;
                    AddWaiting(ticket, record!.DefinitionBytes.Length);
                    break;
                case SendVerdict.Gone:
                    _ending.Add((ticket, new SendOutcome.Gone()));
                    break;
                default:
                    _postponed.PutBack(ticket);
                    break;
            }
        }
    }

    /// <summary>
    /// Starts one runner, which starts the next. If all were started at once, the first request of a burst would wait
    /// in the thread pool until all others have begun to connect. Call this under the lock.
    /// </summary>
    private void TryStartRunner()
    {
        if (!_isStopping && _slots.TryTake(out var ticket, out var target))
            StartRunner(_idleRunners.Pop(), ticket, target);
    }

    /// <summary><c>start</c> is <c>Task.Run</c>, unless the pipeline was given another function.</summary>
    private void StartRunner(int runner, AttemptTicket ticket, CallbackTarget target)
    {
        _calls[runner] ??= new();
        WatchForSlowness(runner, ticket);
        _runners[runner] = start(() => RunnerAsync(runner, ticket, target));
    }

    /// <summary>Call this under the lock, when a runner takes an attempt.</summary>
    private void WatchForSlowness(int runner, in AttemptTicket ticket)
    {
        if (!ticket.MayBeSlow)
            return;
        _calls[runner]!.Begin(ticket);
        if (!_isSlowTimerSet)
            SetSlowTimer(SlowCalls.SlowAfterMs);
    }

    private void SetSlowTimer(double waitMs)
    {
        _isSlowTimerSet = true;
        _slowTimer ??= time.CreateTimer(_ => MoveSlowCalls(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _slowTimer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(waitMs)), Timeout.InfiniteTimeSpan);
    }

    /// <summary>Gives the slots of the calls that have become slow to the next attempts.</summary>
    private void MoveSlowCalls()
    {
        lock (_gate)
        {
            _isSlowTimerSet = false;
            if (_isStopping)
                return;

            var nextMs = double.MaxValue;
            foreach (var call in _calls)
            {
                if (call is not { IsOpen: true, Ticket: var ticket })
                    continue;
                var leftMs = ticket.Request!.Value.StartMs + SlowCalls.SlowAfterMs - inbox.Endpoints.NowMs;
                if (leftMs > 0)
                    nextMs = Math.Min(nextMs, leftMs);
                else if (call.TryMakeSlow())
                    _slots.MoveSlow(ticket);
            }

            if (nextMs != double.MaxValue)
                SetSlowTimer(nextMs);
        }

        inbox.Nudge();
    }

    private async Task RunnerAsync(int runner, AttemptTicket ticket, CallbackTarget target)
    {
        lock (_gate)
            TryStartRunner();
        do
        {
            try
            {
                if (await maker.MakeAsync(ticket, _calls[runner]!, _abort.Token) is SendOutcome.Postponed postponed)
                    _postponed.Add(ticket with { Request = null }, postponed.IsShortage);
            }
            catch (OperationCanceledException) when (_abort.IsCancellationRequested)
            {
                // The result is not recorded, so the next owner makes the attempt again.
            }
            catch (Exception exception)
            {
                _failure = ExceptionDispatchInfo.Capture(exception);
                inbox.Nudge();
            }
        }
        while (TryTakeNext(runner, ref ticket, ref target));
    }

    /// <summary>Frees the slot of an attempt, and gives its runner the next one. False if the runner ends.</summary>
    private bool TryTakeNext(int runner, ref AttemptTicket ticket, ref CallbackTarget target)
    {
        lock (_gate)
        {
            _calls[runner]!.End(); // An exception may have left it open.
            _marked.Remove(runner);
            _slots.Done(target, ticket);
            if (_slots.Shed.Count > 0)
                inbox.Nudge();
            if (_isStopping || !_slots.TryTake(out ticket, out target))
            {
                _idleRunners.Push(runner);
                Debug.Assert(_idleRunners.Count + _slots.InFlight == _runners.Length);
                return false;
            }

            WatchForSlowness(runner, ticket);

            // One free slot can allow several attempts, because the share of each target grows with the free slots.
            TryStartRunner();
            return true;
        }
    }
}
