using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Pipeline;

/// <summary>
/// Connects the parts that run the tasks of this session, and passes the changes of the state on to them.
/// </summary>
/// <remarks>
/// A run goes one way: <see cref="TimingLoop"/> finds it due, <see cref="ClaimBatcher"/> claims it,
/// <see cref="AttemptDispatcher"/> sends it, and <see cref="ResultBatcher"/> records its result. Claiming learns from
/// the shared <see cref="FiringLoad"/> how much sending can take. Register this as an observer of the state before
/// starting it. A simulation calls <see cref="RunTimingOnce"/> instead of <see cref="StartTiming"/>, and then there is
/// no thread.
/// </remarks>
internal sealed class FiringPipeline : IStateObserver, IDisposable, IAsyncDisposable
{
    /// <summary>How long to wait for the recording of results after the deadline for callbacks.</summary>
    private static readonly TimeSpan RecordLimit = TimeSpan.FromSeconds(2);

    private readonly ITaskReader _tasks;
    private readonly OwnerSession _self;
    private readonly ILogger _logger;
    private readonly Func<Func<Task>, Task> _start;
    private readonly DueTaskBuffer _due = new();
    private readonly TimingInbox _timingInbox;
    private readonly FiringLoad _load;
    private readonly LoggedOutcomes _outcomes;
    private readonly FailureFlood _flood;
    private readonly CallbackSender _sender;
    private readonly DueRewind _rewind;
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _aborting;
    private readonly TaskCompletionSource _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _startMs;
    private readonly bool _logsRuns;
    private Task _timingRunning = Task.CompletedTask;
    private Task _claimsRunning = Task.CompletedTask;
    private Task _dispatcherRunning = Task.CompletedTask;
    private Task _resultsRunning = Task.CompletedTask;
    private Task _rewindRunning = Task.CompletedTask;
    private bool _isStarted;

    // Written by the applier, taken by the alerts.
    private long _lateAtStartMs;

    /// <remarks>
    /// <paramref name="maySend"/> says whether this session may send callbacks now. The seed is for the jitter and the
    /// order of retries. The handler sends the requests, by default to real targets, and is disposed with the pipeline.
    /// <paramref name="start"/> starts background work, by default on the thread pool.
    /// <paramref name="longestSleepMs"/> limits the sleep of the timing loop, and only a simulation raises it.
    /// </remarks>
    public FiringPipeline(
        ITaskReader tasks,
        IReplica replica,
        Func<bool> maySend,
        OwnerSession self,
        FiringOptions options,
        TimeProvider time,
        IFiringMetrics metrics,
        ILogger logger,
        int seed,
        HttpMessageHandler? handler = null,
        Func<Func<Task>, Task>? start = null,
        int longestSleepMs = TimingLoop.MaxSleepMs)
    {
        _tasks = tasks;
        _self = self;
        _logger = logger;
        _logsRuns = options.LogsRuns;
        _startMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        _start = start ?? Task.Run;
        _aborting = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        var seeds = new Random(seed);
        _timingInbox = new TimingInbox(self);

        // Both halves get the load, so that neither has to ask the other.
        var endpoints = new Endpoints(options.MaxPerHost, time)
        {
            Listener = _timingInbox, Accounts = options.Sender.Accounts, SparesServices = options.SparesServices,
        };
        _load = new FiringLoad(endpoints, time);
        Attempts = new AttemptInbox(_load);
        _outcomes = new LoggedOutcomes(tasks, self, _load, time);
        _flood = new FailureFlood(time, logger);

        // Claiming.
        _rewind = new DueRewind(tasks, replica, () => maySend() && !IsTimeDisputed(), self, time, logger);
        Timing = new TimingLoop(tasks, self, options, _timingInbox, _due, _load, Attempts, time, logger)
        {
            LongestSleepMs = longestSleepMs,
            Seed = seed,
            Rewind = _rewind,
        };
        Claims = new ClaimBatcher(
            tasks, replica, maySend, self, options, _due, _timingInbox, _load, time,
            new Random(seeds.Next()), metrics, logger)
        {
            Outage = Timing.Outage,
        };

        // Sending.
        Results = new ResultBatcher(
            tasks, replica, self, options, Attempts, time, new Random(seeds.Next()), metrics, logger);
        _sender = new CallbackSender(
            handler ?? CallbackSender.CreateHandler(options.Sender, time, logger), options.Sender, time, logger);
        var check = new SendCheck(tasks, replica, maySend, self, time);
        var results = new AttemptResults(tasks, new Random(seeds.Next()), options, time);
        Maker = new AttemptMaker(check, Attempts, _sender, results, Results, time, metrics, logger);
        Dispatcher = new AttemptDispatcher(tasks, check, Attempts, Maker, options, time, logger, _start);
    }

    /// <summary>While this is true, no schedule is moved back: the clock may have been set back by mistake.</summary>
    public Func<bool> IsTimeDisputed { get; init; } = static () => false;

    public Endpoints Endpoints => _load.Endpoints;

    public AttemptInbox Attempts { get; }

    public AttemptMaker Maker { get; }

    public TimingLoop Timing { get; }

    public ClaimBatcher Claims { get; }

    public AttemptDispatcher Dispatcher { get; }

    public ResultBatcher Results { get; }

    /// <summary>Fails if a loop of firing throws. The node must then stop. Otherwise never completes.</summary>
    public Task Failure => _failure.Task;

    public FiringStats Figures => new(
        Timing.ArmedCount,
        Timing.OverdueCount,
        Dispatcher.Waiting,
        Dispatcher.InFlight,
        Results.Waiting,
        Timing.LastIteration);

    /// <summary>The reason why some tasks cannot run on this node, or null.</summary>
    public string? WhyNotAllRun => Timing.Zones.Why();

    /// <summary>How long the oldest unsent run has been due.</summary>
    public long OldestOverdueMs => Math.Max(Timing.OldestOverdueMs, Dispatcher.OldestWaitingMs());

    /// <summary>Whether this session has granted attempts or unrecorded results.</summary>
    public bool IsBusy =>
        // After the state was replaced, its granted attempts are in OpenAttempts only once the timing loop has read it.
        // Until then, ReplacedExpected is ahead of ReplacedDone. The loop may finish between the first two checks, so
        // OpenAttempts is read again.
        _load.OpenAttempts > 0 || _timingInbox.ReplacedExpected > Timing.ReplacedDone || _load.OpenAttempts > 0;

    /// <summary>The same, without the <see cref="AttemptDispatcher.MarkedCalls"/>.</summary>
    public bool IsBusyWithUnmarked =>
        Dispatcher.MarkedCalls is > 0 and var marked ? _load.OpenAttempts > marked : IsBusy;

    /// <summary>Whether this machine lacks file descriptors, ports, threads or time zone data.</summary>
    public bool LacksResources =>
        Dispatcher.WasShort || ResourceExhaustedException.OfNow() is not null || WhyNotAllRun is not null;

    /// <summary>
    /// Returns the greatest lateness of the runs that this process has caught up on since the last call, right after
    /// its start. After an outage, runs can be hours late, and still be sent before anybody reads
    /// <see cref="OldestOverdueMs"/>.
    /// </summary>
    public long TakeLateAtStartMs() => Interlocked.Exchange(ref _lateAtStartMs, 0);

    /// <summary>This session may send again. Continue with postponed attempts and with due tasks.</summary>
    public void Resume()
    {
        Timing.Outage.EndsNow();
        _due.Nudge();
        Dispatcher.CheckSoon();
    }

    /// <summary>Sends a callback once, like an attempt, but without a task. Nothing is recorded.</summary>
    public Task<CallbackAnswer> SendTestAsync(
        TaskId id, TaskDefinition definition, long nowMs, CancellationToken cancellationToken)
    {
        var run = new OpenRun
        {
            State = RunState.Claimed, Sequence = 1, ScheduledMs = nowMs, Attempt = 1, IsByHand = true,
        };
        var record = new TaskRecord
        {
            Id = id,
            CreateTimeMs = nowMs,
            DefinitionBytes = [],
            Revision = 1,
            Phase = TaskPhase.Scheduled,
            Run = run,
        };
        return _sender.SendTestAsync(record, definition, RunTrace.Parent(null, id, 1), cancellationToken);
    }

    /// <inheritdoc cref="CallbackSender.SendAsync(Notice, CancellationToken)"/>
    public Task<CallbackAnswer> SendAsync(Notice notice, CancellationToken cancellationToken) =>
        _sender.SendAsync(notice, cancellationToken);

    /// <inheritdoc cref="CallbackSender.ProbeAsync"/>
    public Task<string?> ProbeAsync(Service service, TimeSpan limit, CancellationToken cancellationToken) =>
        _sender.ProbeAsync(service, limit, cancellationToken);

    /// <summary>Starts the loops for claims, attempts and results.</summary>
    public void StartLoops()
    {
        _logger.Started(_self.Node, _self.Incarnation);
        _isStarted = true;
        Claims.UnderWay.FailedLate += failure => Fail("claims", failure);
        Results.UnderWay.FailedLate += failure => Fail("results", failure);
        _resultsRunning = _start(() => GuardAsync("results", () => Results.RunAsync(_aborting.Token)));
        _rewindRunning = _start(() => GuardAsync("rewind", () => _rewind.RunAsync(_stopping.Token)));
        _dispatcherRunning = _start(() => GuardAsync("attempts", () => Dispatcher.RunAsync(_stopping.Token)));
        _claimsRunning = _start(() => GuardAsync("claims", () => Claims.RunAsync(_stopping.Token)));
    }

    /// <summary>Starts the timing loop on its own thread, so that tasks are on time even if the pool is busy.</summary>
    public void StartTiming()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _timingRunning = ended.Task;
        new Thread(() => RunTiming(ended)) { IsBackground = true, Name = "xcron timing" }.Start();
    }

    /// <summary>
    /// One iteration of the timing loop. The first one reads all tasks in the shards of this session.
    /// </summary>
    /// <returns>How long to sleep, or null if firing is stopping.</returns>
    public int? RunTimingOnce()
    {
        if (_stopping.IsCancellationRequested)
            return null;
        var sleepMs = Timing.RunOnce();

        // This lets the dispatcher check its postponed attempts, about once a second.
        Dispatcher.Heartbeat();
        _flood.Report();
        return sleepMs;
    }

    /// <summary>
    /// Stops claiming and starting runs, waits for attempts in progress, and records results. At the deadline, aborts
    /// the rest. Those runs stay claimed by this session, so the next owner of their shards sends them again.
    /// </summary>
    public async Task StopAsync(CancellationToken deadline)
    {
        if (!_isStarted)
            return;
        _isStarted = false;
        await using var abort = deadline.UnsafeRegister(
            static state => ((CancellationTokenSource)state!).CancelAfter(RecordLimit), _aborting);
        EndLoops();
        await _timingRunning;
        await _claimsRunning;
        await _dispatcherRunning;
        await _rewindRunning;
        var cutOff = await Dispatcher.StopAsync(deadline);
        Results.Complete();
        await _resultsRunning;
        _flood.Report(isLast: true);
        if (cutOff + Results.Waiting > 0)
            _logger.CutOff(cutOff, Results.Waiting);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true));
        Dispose();
    }

    /// <summary>Call this only if the pipeline was not started, or has stopped.</summary>
    public void Dispose()
    {
        _sender.Dispose();
        Dispatcher.Dispose();
        _timingInbox.Dispose();
        _stopping.Dispose();
        _aborting.Dispose();
    }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        _timingInbox.TaskChanged(id, record);
        if (record?.Plan is not null && _tasks.Calendars.IsOutdated(record))
            _timingInbox.Nudge();
    }

    public void WaitsChanged(TaskId[] tasks) => _timingInbox.Rearm(tasks);

    public void BlockerChanged(TaskId? blocker) => _timingInbox.BlockerChanged(blocker);

    public void CalendarChanged(string name) => _timingInbox.Rearm(_tasks.Calendars.TasksOf(name));

    /// <summary>
    /// A task has changed its queue. The inbox ignores a record of another session, so pass none: the former owner then
    /// looks the task up, and forgets it.
    /// </summary>
    public void TaskMoved(TaskId id) => _timingInbox.TaskChanged(id, null);

    public void AttemptGranted(OwnerSession session, TaskRecord record)
    {
        var run = record.Run!;

        // The claims of all sessions count here, because the gaps are the periods in which the cluster claimed nothing.
        _rewind.Gaps.NoteClaim(run.ClaimedMs);
        if (session != _self)
            return;

        Attempts.Offer(record, run);
        NoteLateAtStart(record, run);
    }

    /// <summary>
    /// All nodes see the end of a run at the same point in the log, but only one logs and traces it: the sender if it
    /// is alive, or else the owner of the task. While the last node stops, there is no owner.
    /// </summary>
    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        var owners = _tasks.Ownership;
        var open = before.Runs.Find(run.Sequence);
        if (open is not null)
            _outcomes.RunEnded(before, open, run);
        var reporter = open is not null && owners.IsAlive(open.ClaimedBy) ? open.ClaimedBy : owners.Of(before);
        if (reporter != _self)
            return;
        if (_logsRuns)
            RunTrace.Log(before, run, _logger);
        if (open is not null)
            RunTrace.Ended(before, open, run, _flood, _logger);
    }

    public void AttemptFailed(TaskId task, FinishedRun attempt) => _outcomes.AttemptFailed(task, attempt);

    public void OwnersChanged()
    {
        _timingInbox.OwnersChanged();
        _rewind.OwnersChanged();
        Dispatcher.CheckSoon();
    }

    /// <summary>The new limits may allow more runs.</summary>
    public void QueueChanged() => _timingInbox.Nudge();

    public void DeadlinesJudged(long nowMs) => _rewind.DeadlinesJudged(nowMs);

    /// <summary>
    /// Workers could not report to tasks that are only now imported, so their long jobs get more time.
    /// </summary>
    public void Restoring() => Timing.Outage.EndsNow();

    public void StateReplacing() => _timingInbox.ExpectReload();

    public void StateReplaced()
    {
        _timingInbox.Reload();
        _rewind.StateReplaced();
        Dispatcher.CheckSoon();
    }

    private void NoteLateAtStart(TaskRecord record, OpenRun run)
    {
        const long CatchingUpMs = 60_000;
        var isCatchingUp = run is { Attempt: 1, IsFromSchedule: true } && run.ClaimedMs - _startMs < CatchingUpMs;
        var mayHaveWaitedForQueue = record.Queue is { Limits.AreNone: false };
        if (!isCatchingUp || mayHaveWaitedForQueue)
            return;

        // A run that has waited for a pause or for another run is not late because of the outage. So no lateness counts
        // from before FirstMissedMs, the earliest overdue time that nothing held back.
        var dueMs = Math.Max(Math.Max(run.NotBeforeMs, record.CreateTimeMs), Timing.FirstMissedMs);
        var lateMs = _startMs - dueMs;
        if (lateMs > Volatile.Read(ref _lateAtStartMs))
            Volatile.Write(ref _lateAtStartMs, lateMs);
    }

    /// <summary>This avoids CancelAsync, which would use the thread pool even in a simulation.</summary>
    private void EndLoops()
    {
        _stopping.Cancel();
        _timingInbox.Nudge();
    }

    private void RunTiming(TaskCompletionSource ended)
    {
        try
        {
            while (RunTimingOnce() is { } sleepMs)
            {
                if (sleepMs > 0)
                    _timingInbox.Sleep(sleepMs);
            }
        }
        catch (Exception exception)
        {
            Fail("timing", exception);
        }

        ended.SetResult();
    }

    private async Task GuardAsync(string loop, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (OperationCanceledException)
            when (_stopping.IsCancellationRequested || _aborting.IsCancellationRequested)
        {
            // This is how a loop ends when the node stops.
        }
        catch (Exception exception)
        {
            Fail(loop, exception);
        }
    }

    private void Fail(string loop, Exception exception)
    {
        _logger.LoopFailed(exception, loop);
        _failure.TrySetException(exception);
    }
}
