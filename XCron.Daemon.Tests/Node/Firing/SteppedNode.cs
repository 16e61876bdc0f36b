using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>The parts of firing as one session has them, moved step by step in one thread.</summary>
internal sealed class SteppedNode : IStateObserver, IDisposable
{
    private readonly MemoryReplica _replica;
    private readonly DueQueue _due = new();
    private readonly TimingInbox _timingInbox;
    private readonly CallbackSender _sender;
    private readonly AttemptMaker _maker;
    private readonly List<AttemptTicket> _put = [];

    public SteppedNode(
        ulong node, MemoryReplica replica, MemoryProposer proposer, ManualClock clock, int seed, FakeTarget target,
        Func<bool>? maySend = null)
    {
        _replica = replica;
        Self = new OwnerSession(new NodeId(node), node);
        var options = new FiringOptions { MaxClaimsPerCommand = 7, MaxResultsPerCommand = 5 };
        var logger = NullLogger.Instance;
        var metrics = new CountingMetrics();
        _timingInbox = new TimingInbox(Self);
        Attempts = Sample.Inbox(clock);
        Timing = new TimingLoop(replica.Tasks, Self, options, _timingInbox, _due, Attempts, clock, logger);
        maySend ??= static () => true;
        Claims = new ClaimBatcher(
            replica.Tasks, proposer, maySend, Self, options, _due, _timingInbox, clock,
            new Random(seed), metrics, logger)
        {
            Outage = Timing.Outage,
        };
        Results = new ResultBatcher(
            replica.Tasks, proposer, Self, options, Attempts, clock, new Random(seed), metrics, logger);
        var check = new SendCheck(replica.Tasks, proposer, maySend, Self, clock);
        _sender = new CallbackSender(target, options.Sender, clock, logger);
        var results = new AttemptResults(replica.Tasks, new RetryPolicy(new Random(seed)), options, clock);
        _maker = new AttemptMaker(check, Attempts, _sender, results, Results, clock, metrics, logger);
        replica.Observe(this);
    }

    public OwnerSession Self { get; }

    public TimingLoop Timing { get; }

    public ClaimBatcher Claims { get; }

    public ResultBatcher Results { get; }

    public AttemptInbox Attempts { get; }

    public void TaskChanged(TaskId id, TaskRecord? record) => _timingInbox.TaskChanged(id, record);

    public void AttemptGranted(OwnerSession session, TaskRecord record)
    {
        if (session == Self)
            Attempts.Offer(record, record.Run!);
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (before.Runs.Find(run.Sequence) is { } open)
            new LoggedOutcomes(_replica.Tasks, Self, Attempts).RunEnded(before, open, run);
    }

    public void OwnersChanged() => _timingInbox.OwnersChanged();

    public void QueueChanged() => _timingInbox.Nudge();

    public void WaitsChanged(TaskId[] tasks) => _timingInbox.Rearm(tasks);

    public void HoldChanged(TaskId? holder) => _timingInbox.HoldChanged(holder);

    public void CalendarChanged(string name) => _timingInbox.Rearm(_replica.Tasks.Calendars.TasksOf(name));

    public void Restoring() => Timing.Outage.EndsNow();

    public void StateReplaced() => _timingInbox.Reload();

    public void Turn()
    {
        for (var turns = 0; Timing.RunOnce() == 0; turns++)
            Assert.That(turns, Is.LessThan(1000), "the timing loop turns in vain");
    }

    /// <summary>So many steps, each with all that the log holds by then.</summary>
    public async Task FollowAndStepAsync(int steps)
    {
        for (var i = 0; i < steps; i++)
        {
            _replica.Follow();
            await StepAsync();
        }

        _replica.Follow();
    }

    /// <summary>Claims what is due, and sends nothing.</summary>
    public async Task FollowAndClaimAsync()
    {
        _replica.Follow();
        Turn();
        await Claims.RunOnceAsync();
        _replica.Follow();
    }

    public async Task StepAsync()
    {
        Turn();
        await Claims.RunOnceAsync();
        await SendAsync();
        await Results.RunOnceAsync();
    }

    public async Task SendAsync()
    {
        _put.AddRange(Attempts.Swap([]).Select(static granted => granted.Ticket));
        foreach (var ticket in _put.ToArray())
        {
            var placed = ticket with { Request = Attempts.Endpoints.Begin(ticket.Lane, SlotLimits.DefaultPerHost) };
            if (await _maker.MakeAsync(placed, CancellationToken.None) is not SendOutcome.Postponed)
                _put.Remove(ticket);
        }
    }

    public void Dispose()
    {
        _sender.Dispose();
        _timingInbox.Dispose();
    }
}
