using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Pauses;
using XCron.Daemon.Contract;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Node.Reach;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Connects the parts of a node, and starts and stops them in the right order. It has no file, socket or thread of its
/// own: these come from its <see cref="SchedulerEnvironment"/>. So the simulation runs this very class.
/// </summary>
internal sealed class Scheduler : IAsyncDisposable
{
    private const int StopPollsPerInterval = 50;

    private readonly XCronOptions _options;
    private readonly SchedulerEnvironment _around;
    private readonly SteadyTime _steadyTime;
    private readonly ClusterTime _time;
    private readonly ILogger _logger;
    private readonly PeersTrace _peersTrace;
    private readonly SchedulerState _state = new(version: ClusterVersion.V02);
    private readonly ILocalNode _raft;
    private readonly VersionRaiser _version;
    private readonly WriteMonitor _writes;
    private readonly VersionGuard _replica;
    private readonly AddressTrust _trust;
    private readonly MissingKeys _missingKeys;
    private readonly ArrivalJournal _arrivals;
    private readonly MemberRules _rules;
    private readonly Lease _lease;
    private readonly Liveness _liveness;
    private readonly SendBarriers _sendBarriers;
    private readonly FiringOptions _firingOptions;
    private readonly FiringPipeline _firing;
    private readonly TaskMemory _memory;
    private readonly SharedSettings _settings;
    private readonly PeerPoll _poll;
    private readonly ClusterView _clusterView;
    private readonly RecentRuns _runs;
    private readonly ProblemScope _problems;
    private readonly AlertLoop _alerts;
    private readonly Handover _handover;
    private readonly Probes _probes;
    private readonly TestCalls _tests;
    private readonly SignInSetup _signIn;

    // Null if this node has no history.
    private readonly NodeHistory? _history;

    // Null if this node writes no backups.
    private readonly NodeBackups? _backups;
    private readonly OutageMonitor _outages;

    public Scheduler(XCronOptions options, SchedulerEnvironment around)
    {
        _steadyTime = new SteadyTime(around.Clock);
        _options = options;
        _around = around;
        _raft = around.Raft;
        _time = new ClusterTime(_steadyTime);
        _logger = around.Loggers.CreateLogger(DaemonTrace.Category);
        _peersTrace = new PeersTrace(around.Loggers.CreateLogger(PeersTrace.Category));
        _version = new VersionRaiser(_raft, _state, around.Dialer, around.Peer, _time, _peersTrace);
        _writes = new WriteMonitor(_raft, _raft, around.PollInterval, options.Get(Settings.RequestTimeout), _time);
        _replica = new VersionGuard(_writes, _state);
        _trust = new AddressTrust(options.TrustedNetworks, _time) { IsPeerPortLocked = options.IsPeerPortLocked };
        _missingKeys = new MissingKeys(_time);
        _arrivals = new ArrivalJournal(_raft, _state, _time, AuditLogger);
        _rules = new MemberRules(_raft, _state, around.Dialer, _trust, _arrivals)
        {
            Protection = PartOptions.ProtectionOf(options),
        };
        Session = new OwnerSession(_raft.Self, around.Incarnation);
        var configuredBytes = options.Get(Settings.MaxTaskMemoryBytes);
        var taskMemory = new TaskMemory.Limit(configuredBytes > 0 ? configuredBytes : MemoryShares.Tasks, options.Self);
        _memory = new TaskMemory(_state, taskMemory, _time, _logger);
        _firingOptions = PartOptions.Firing(options, around, _memory);
        _firingOptions.Sender.Accounts.Replace(options.Credentials, around.CallbackTls);
        _handover = new Handover(_state, Session, _firingOptions, around.PollInterval, _time, _logger)
        {
            IsOn = options.Get(Settings.HandOver),
        };
        _firingOptions.Sender.ConnectsSlowly = _handover.SuspectServiceOf;

        // The lease and the liveness get the machine's raw clock, which shows a jump before SteadyTime accepts it. So a
        // node with a wrong clock gives its tasks to others before it believes that clock.
        _lease = new Lease(_replica, _raft, _state, Session, options.Get(Settings.OwnerTimeout), around.Clock)
        {
            RequestTimeout = options.Get(Settings.RequestTimeout),
            FinishLimit = options.Get(Settings.DrainTimeout),
            TaskMemoryBytes = taskMemory.Bytes,
            StaysLearner = options.Get(Settings.Learner),
        };
        _liveness = new Liveness(_raft, _state, _lease, options.Get(Settings.OwnerTimeout), around.Clock, _peersTrace)
        {
            ClusterTime = _time,
        };
        _sendBarriers = new SendBarriers(_state, Session, _time);
        _firing = new FiringPipeline(
            _state, _replica, () => _lease.MaySend && _time.Settled.IsCompleted, Session, _firingOptions, _time,
            around.FiringMetrics, _logger, around.Random.Next(), around.Targets, around.Start, around.LongestSleepMs)
        {
            IsTimeDisputed = () => _time.IsDisputed,
        };
        _probes = new Probes(
            Session.Node, _raft, _state, around.Dialer, around.Peer.Secrets, _firing.ProbeAsync, around.PollInterval,
            _time);
        Readiness = new Readiness(_raft, _state, _firing, _lease, _liveness, _version, Session, _time);
        _settings = new SharedSettings(options);
        _poll = new PeerPoll(_raft, around.Dialer, _settings, around.PollInterval, _time);

        // A history that would keep its rows for no time is switched off.
        _history = PartOptions.HistoryOf(options) is { Keep.Ticks: > 0 } history
            ? new(around.HistoryStore, history, _raft, Session, around.Dialer, around.Peer, around.PollInterval, _time,
                _logger)
            : null;
        var stateAccess = new StateAccess
        {
            Replica = _replica,
            Tasks = _state,
            Time = _time,
            RaiseVersion = _version.RaiseAsync,
            AwaitSendBarrier = _sendBarriers.WaitAsync,
        };
        if (options.Backup.To.Length > 0)
            _backups = new NodeBackups(options, _raft, Session.Node, stateAccess, Readiness, _time, _logger);
        _clusterView = new ClusterView(_raft, _state, _liveness, Readiness, _poll, _settings, options, around, _time)
        {
            Memory = _memory,
            Writes = _writes,
            History = _history,
            Backups = _backups,
            Firing = _firing,
            Trust = _trust,
            Handover = _handover,
            Lateness = new(
                _state, new UnsentRuns(_state, Session.Node, options.Slots, _time), () => options.Alerts.LateAfter,
                _time),
        };
        _outages = new OutageMonitor(_state, _clusterView, _time.Settled, _time)
        {
            Self = Session.Node, Interval = around.PollInterval,
        };
        _alerts = new(_state, _replica, Session, options.Alerts, _clusterView, _firing.SendAsync, _time, _logger)
        {
            FindCurrent = FindCurrent,
        };
        _tests = new TestCalls(_firing, _alerts, _raft, around.Dialer, around.Peer, _time);
        PeerRequests = new PeerRequests(_raft, _trust, _clusterView, _probes, _tests, _history);
        Cluster = new ClusterPeerService(around.Peer, around.CheckPeer, PeerRequests);
        _runs = new RecentRuns(_state)
        {
            MaxCharacters = MemoryShares.RecentRunCharacters, Time = _time, Start = around.Start,
            LateAfter = () => options.Alerts.LateAfter,
        };
        _problems = new ProblemScope
        {
            Tasks = _state,
            Runs = _runs,
            Time = _time,
            Zone = options.Alerts.Zone,
            Slots = options.Slots,
            Limits = around.ProblemLimits,
            FailedRetention = options.Get(Settings.FailedRetention),
            LateAfter = () => options.Alerts.LateAfter,
            MemoryLimitBytes = () => _memory.LimitBytes,
            NameOfAddress = hash => _alerts.Addresses.FirstOrDefault(to => to.Hash == hash)?.ToString(),
        };
        _signIn = new SignInSetup(_firingOptions.Sender, _time, _logger);
        ApiParts = ApiPartsOf(options, stateAccess);
        Api = new ApiEndpoints(ApiParts);
        Connect();
    }

    public OwnerSession Session { get; }

    /// <summary>The state machine for the Raft node.</summary>
    public SchedulerState State => _state;

    public FiringPipeline Firing => _firing;

    /// <summary>The rules for the Raft node.</summary>
    public ClusterRules Rules => _rules;

    public ClusterPeerService Cluster { get; }

    /// <summary>What <see cref="Cluster"/> calls after it has checked the caller.</summary>
    public IPeerRequests PeerRequests { get; }

    public Readiness Readiness { get; }

    public ApiParts ApiParts { get; }

    public ApiEndpoints Api { get; }

    private bool HasRaftStarted => _raft.Status is not null;

    /// <summary>Null without [log] audit.</summary>
    private ILogger? AuditLogger =>
        _options.Get(Settings.Audit) ? _around.Loggers.CreateLogger(DaemonTrace.AuditCategory) : null;

    /// <summary>Adds the metrics of the parts. The Raft node must be running.</summary>
    public void Measure(DaemonMetrics metrics, RaftNode node, FiringMeters meters, MachineSampler machine)
    {
        MeterWiring.Observe(metrics, node, _state, _firing, meters, machine, _liveness, _memory);
        MeterWiring.Observe(metrics, _state, _alerts);
        MeterWiring.Observe(metrics, _problems, _clusterView, Readiness);
        MeterWiring.Observe(metrics, _backups?.Loop, _time);
        if (_history is not null)
            MeterWiring.Observe(metrics, _history.Writer);
        if (_options.Get(Settings.TaskMetrics))
            MeterWiring.Observe(metrics, new WatchedStats(_state));
    }

    public void DropTokens() => _firingOptions.Sender.Accounts.DropTokens();

    /// <summary>
    /// Gives each setting with <see cref="ConfigurationKey.IsReloadable"/> to the part that owns it. Call this from one
    /// thread at a time.
    /// </summary>
    public void Reload(XCronOptions options)
    {
        _firingOptions.Sender.SigningSecrets = options.Get(Settings.SigningSecrets);
        _firingOptions.Sender.Accounts.Replace(options.Credentials, _around.CallbackTls);
        _settings.Reload(options);
        _clusterView.Reload(options);
        _alerts.Reload(options.Alerts);
        _around.Peer.Secrets.Replace(options.SharedSecrets);
        ApiParts.Keys.Replace(PartOptions.HashesOf(options, _around.LocalKey), _signIn.Of(options));
        _rules.Protection = PartOptions.ProtectionOf(options);
        _trust.IsPeerPortLocked = options.IsPeerPortLocked;
    }

    /// <summary>
    /// Starts all loops except the timing loop of <see cref="Firing"/>, and returns them. The Raft node must be
    /// running. If a loop fails, the process must end.
    /// </summary>
    /// <param name="stopping">Ends the loops. Cancel it after <see cref="StopAsync"/>.</param>
    public Task[] Start(CancellationToken stopping)
    {
        var lost = new LostSenders(_raft, _state, _liveness, _around.Dialer, _around.Peer, _time);
        _firing.Claims.Lost = new() { MayStillCall = lost.MayStillCall, AliveUntilMs = lost.AliveUntilMs };

        // These have nothing to do until the lease has given this process a session.
        _firing.StartLoops();

        // A single node need not let its clients wait for the first poll.
        if (_raft.IsAlone)
            ApiParts.Keyless.Compared(_missingKeys.MustShut([]));
        Task[] loops =
        [
            _version.RunAsync(stopping),
            Repeat("Asking the other nodes", () => PollAsync(stopping), stopping),
            .. _history?.Start(stopping) ?? [],
            .. LoopsFromFloor(lost, stopping).Select(loop => RunFromFloorAsync(loop, stopping)),
        ];

        // Without a stage, the node is neither starting nor stopping.
        Readiness.Stage = null;
        return loops;
    }

    /// <summary>Runs a loop that writes to the log, once the cluster version has reached the floor.</summary>
    public async Task RunFromFloorAsync(Func<Task> loop, CancellationToken stopping)
    {
        await _version.AtFloor.WaitAsync(stopping);
        await loop();
    }

    /// <summary>
    /// Gives the shards and the leadership to other nodes, and waits until the current callbacks have ended and their
    /// results are recorded. The Raft node can then be stopped.
    /// </summary>
    /// <param name="delay">The API works at least this long, within drain_timeout.</param>
    /// <param name="closeApi">Takes no more requests, and waits for those that have begun.</param>
    /// <param name="atOnce">Cancel it to stop without waiting any longer.</param>
    public async Task StopAsync(TimeSpan delay, Func<CancellationToken, Task> closeApi, CancellationToken atOnce)
    {
        Readiness.Stage = Findings.Stopping;
        var eventsEnding = Api.Events.StopAsync();
        var stop = new GracefulStop(_raft, _state, Session, _lease, _firing, _time, _logger)
        {
            DrainTimeout = _options.Get(Settings.DrainTimeout),
            PollInterval = _around.PollInterval / StopPollsPerInterval,
            Readiness = Readiness,
        };

        // Without Raft, the loops of firing have not started either.
        if (HasRaftStarted)
            await stop.RunAsync(delay, closeApi, atOnce);
        await eventsEnding;
    }

    public async ValueTask DisposeAsync()
    {
        _signIn.Dispose();
        await _firing.DisposeAsync();
        await (_history?.Writer.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private Finding[] FindCurrent(NamePrefix? team) => _runs.Seeded.IsCompletedSuccessfully
        ? new Finders(team is null ? _problems : _problems.For(team)).FindOfState()
        : [];

    private Func<Task>[] LoopsFromFloor(LostSenders lost, CancellationToken stopping)
    {
        var called = new CalledServices(_state, _handover.Suspects, _firingOptions, _time);
        var checks = new ReachChecks(_state, Session, _handover, _probes, called, _around.PollInterval, _time);
        var sweep = new EarlySweep(_state, _replica, Session, _firingOptions, _time);
        var pauses = new PauseEnd(ApiParts.State, ApiParts.Settings, MayEndPauses);
        var condition = new OwnerCondition(_raft, _state, _firing, _steadyTime, _liveness, _handover);
        var reconciler = new Reconciler(_problems, _replica, Session, _options.Alerts)
        {
            UnreportedOutage = _outages.FindUnreported,
        };
        return
        [
            () => _lease.RunAsync(condition, stopping),
            () => _liveness.RunAsync(stopping),
            () => checks.RunAsync(stopping),
            () => _arrivals.RunAsync(stopping),
            () => lost.RunAsync(stopping),
            () => _memory.RunAsync(sweep, OtherMemoryLimits, _around.PollInterval, stopping),
            () => _alerts.RunAsync(_around.PollInterval, stopping),
            () => Repeat("Watching the nodes", MeasureAsync, stopping),
            () => new IterationGuard("Reporting problems", _time, _logger).RepeatAsync(
                () => reconciler.RunOnceAsync(_clusterView.Read(), () => Readiness.IsUpToDate),
                2 * _around.PollInterval,
                stopping),
            () => Api.Reports.RunAsync(stopping),
            () => Repeat("Watching the writes", _writes.RunOnceAsync, stopping),
            () => Repeat("Reporting outages", _outages.RunOnceAsync, stopping),
            () => Repeat("Watching the services", () => _runs.Services.RunOnceAsync(Readiness.IsUpToDate), stopping),
            () => Repeat(
                "Forecasting backlogs", () => Task.FromResult(_runs.FindBacklogs(new(ApiParts.Settings.LateAfter))),
                stopping),
            () => Repeat("Ending pauses", pauses.RunOnceAsync, stopping),
            .. _backups?.Loops(_around.PollInterval, stopping) ?? [],
        ];
    }

    private Task Repeat(string what, Func<Task> turn, CancellationToken stopping) =>
        new IterationGuard(what, _time, _logger).RepeatAsync(turn, _around.PollInterval, stopping);

    private Task MeasureAsync()
    {
        _clusterView.Measure(_outages);
        return Task.CompletedTask;
    }

    private void Connect()
    {
        _state.Observe(_version);

        // The gap of an outage is noted first. As soon as the lease is renewed, the alerts look for late runs.
        _state.Observe(_outages);
        _state.Observe(_lease);
        _state.Observe(_liveness);
        _state.Observe(_sendBarriers);
        _state.Observe(_firing);
        _state.Observe(_handover);
        _state.Observe(_runs);
        _state.Observe(Api.Events);
        if (_history is not null)
        {
            _state.Observe(_history.Writer.Recorder);
            _state.BeforeSnapshotEnds = _history.Writer.SyncAsync;
        }

        _raft.Changed += _lease.MembersChanged;
        _lease.Regained += _firing.Resume;
        _handover.Changed += _lease.Hurry;
        _firing.Maker.Watch = _handover;
        _liveness.TimeSettled += _firing.Resume;
    }

    private async Task PollAsync(CancellationToken stopping)
    {
        await _poll.RunOnceAsync(stopping);
        if (!_poll.AwaitsFirstAnswer)
            ApiParts.Keyless.Compared(ApiParts.Keys.AreOff && _missingKeys.MustShut(_poll.KeysOfOthers));
    }

    /// <summary>Only the node that watches the cluster ends pauses.</summary>
    private bool MayEndPauses() => _state.Ownership.Of(Notifier.Shard) == Session && _lease.MaySend;

    private IEnumerable<TaskMemory.Limit> OtherMemoryLimits() => _liveness.Others.Select(static other =>
        new TaskMemory.Limit(other.Heard.Session.LastRenewal.TaskMemoryBytes, other.Member.Address));

    /// <summary>Ends in the context of this process, which the simulation needs for a wait with a timeout.</summary>
    private async Task ReachFloorAsync() => await _version.AtFloor;

    private async Task SettleAsync()
    {
        await _time.Settled;
        await _version.Settled;
    }

    /// <summary>
    /// The refusal of a node that first ran alone and does not know yet whether it keeps its own cluster, or null. The
    /// code must not be 1040: to the client of a create, that code means that the task exists.
    /// </summary>
    private ApiError? RefuseUndecided() => RefusalFor(_raft.WhyUndecided);

    private static ApiError? RefusalFor(string? why) =>
        why is null ? null : new(ApiCode.NoLeader, NodeRefusals.Undecided(why), ApiReason.NotWritten);

    private async Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken)
    {
        if (!HasRaftStarted)
            return new MemberOutcome.NoLeader();

        if (action == MemberAction.Remove)
        {
            var drain = new MemberDrain(_raft, _state, _around.Peer, _time);
            if (!await drain.TryDrainAsync(host, cancellationToken))
                return new MemberOutcome.NoLeader();
        }

        return await _raft.ChangeMembersAsync(action, host, cancellationToken);
    }

    private ApiParts ApiPartsOf(XCronOptions options, StateAccess stateAccess)
    {
        var keys = PartOptions.Keys(options, new RefusedKeyLog(_logger, _time), _around.LocalKey, _signIn.Of(options));
        return new ApiParts
        {
            State = stateAccess,
            Settings = PartOptions.Api(options) with { FindMemberWithOtherZone = _poll.FindMemberWithOtherZone },
            Budget = new MemoryBudget
            {
                RefuseGrowth = moreBytes => RefuseUndecided() ?? _memory.Refusal(moreBytes),
                MaxTaskBytes = () => _memory.LimitBytes,
                MaxMessageBytes = () => _memory.MaxMessageBytes,
            },
            Runs = _runs,
            PastRuns = _history?.Reader,
            Cluster = _clusterView,
            Problems = _problems,
            ChangeMembers = ChangeMembersAsync,
            Sender = _tests.ToSender(),
            Rates = _around.Rates,
            Keys = keys,
            Keyless = new KeylessAccess(_trust, _time, _logger)
            {
                IsOpenToAll = options.Get(Settings.Open),
                KnowsMachine = _around.KnowsMachine,
                HasData = () => HasRaftStarted,
                RequestTimeout = options.Get(Settings.RequestTimeout),
            },
            AtFloor = ReachFloorAsync(),
            FloorObstacle = () => _version.FloorObstacle,
            TimeSettled = SettleAsync(),
            TimeDoubt = new TimeDoubt(_steadyTime, _time),

            // An empty node that may belong to another cluster must not tell a client that its task does not exist.
            RefuseAll = () => RefuseUndecided() is { } refusal && _state.IsEmpty ? refusal : null,
            RefuseWrites = () => RefusalFor(_raft.WhyNoWrites),
            Observers = new ApiObservers
            {
                Audit = AuditLogger is { } audit ? new AuditTrail(keys, audit) : null,
                Warnings = new WarningLog((task, warning) => _logger.TaskWarning(task.Value, warning)),
                ReportDefect = (uuid, path, failure) => _logger.RequestFailed(uuid.ToString(), path, failure),
                NoteOutage = _firing.Timing.Outage.EndsNow,
                RequestFinished = _around.RequestFinished,
            },
        };
    }
}
