using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>
/// The real <see cref="FiringPipeline"/> of one session. Its loops are not started: a test moves it step by step in one
/// thread.
/// </summary>
internal sealed class SteppedNode : IDisposable
{
    private readonly MemoryReplica _replica;
    private readonly FiringPipeline _firing;
    private readonly List<AttemptTicket> _unsent = [];

    public SteppedNode(
        ulong node, MemoryReplica replica, MemoryProposer proposer, ManualClock clock, int seed, FakeTarget target,
        Func<bool>? maySend = null, bool announcesSeparately = false)
    {
        _replica = replica;
        Self = new OwnerSession(new NodeId(node), node);
        var options = new FiringOptions
        {
            MaxClaimsPerCommand = 7,
            MaxResultsPerCommand = 5,

            // With so few slots, no claim can say that its attempt is sent at once. A second write says so.
            MaxConcurrent = announcesSeparately ? 1 : SlotLimits.DefaultConcurrent,
        };
        _firing = new FiringPipeline(
            replica.Tasks, proposer, maySend ?? (static () => true), Self, options, clock, new CountingMetrics(),
            NullLogger.Instance, seed, target);
        replica.Observe(_firing);
    }

    public OwnerSession Self { get; }

    public TimingLoop Timing => _firing.Timing;

    public ClaimBatcher Claims => _firing.Claims;

    public ResultBatcher Results => _firing.Results;

    public void StateReplaced() => _firing.StateReplaced();

    public void Turn()
    {
        for (var turns = 0; _firing.RunTimingOnce() == 0; turns++)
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

    /// <summary>Makes the granted attempts one after another, so that none has to wait for a slot.</summary>
    public async Task SendAsync()
    {
        _unsent.AddRange(_firing.Attempts.Swap([]).Select(static granted => granted.Ticket));
        foreach (var ticket in _unsent.ToArray())
        {
            var begun = ticket with { Request = _firing.Endpoints.Begin(ticket.Lane, SlotLimits.DefaultPerHost) };
            var outcome = await _firing.Maker.MakeAsync(begun, new OpenCall(), CancellationToken.None);
            if (outcome is not SendOutcome.Postponed)
                _unsent.Remove(ticket);
        }
    }

    public void Dispose() => _firing.Dispose();
}
