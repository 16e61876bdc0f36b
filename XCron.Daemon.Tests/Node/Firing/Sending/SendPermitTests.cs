using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

/// <summary>One claimed attempt in a queue whose bucket is full, with two tokens.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SendPermitTests
{
    private const long StartMs = 1_700_000_000_000;
    private const long DeadlineMs = 5000;
    private const double PerSecond = 4;
    private const string Queue = "mail";

    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly OwnerSession Other = new(new NodeId(2), 22);
    private static readonly SendOutcome Made = new SendOutcome.Made(new CallbackAnswer { IsOk = true }, 0, default);

    private readonly ManualClock _clock = new(StartMs);
    private readonly MemoryLog _log = new();
    private readonly QueueLimiter _limiter;
    private readonly SendPermit _permit;
    private readonly TaskId _task;
    private bool _maySend = true;

    public SendPermitTests()
    {
        var definition = Sample.OneShot();
        (definition.Queue, definition.DeadlineMs) = (Queue, DeadlineMs);
        _log.AssignAll(Self);
        _log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = Queue, MaxPerSecond = PerSecond }));
        _task = _log.Create(7, StartMs, definition);
        var claim = new ClaimRun { TaskId = 7, Revision = 1, Action = ClaimAction.Start, ScheduledMs = StartMs };
        _log.Apply(TaskCommands.EncodeClaims(Self, StartMs, [claim]));

        _limiter = new QueueLimiter(_clock);
        FreeTokens();
        _limiter.Claimed();
        var check = new SendCheck(_log.Tasks, new MemoryProposer(_log), () => _maySend, Self, _clock);
        var ticket = new AttemptTicket(_task, 1, 1, Revision: 2) { Limiter = _limiter, Lane = Sample.Lane() };
        _permit = new SendPermit(ticket, check, _clock);
    }

    private static IEnumerable<TestCaseData> Closings =>
    [
        new(Made, 0, 1),
        new(new SendOutcome.CutOff(), 0, 1),
        new(new SendOutcome.Requeued(), 0, 2),
        new(new SendOutcome.Postponed(), 1, 1),
    ];

    private static IEnumerable<TestCaseData> Obstacles =>
    [
        new("deleted", new SendOutcome.Gone(), 0),
        new("no right to send", new SendOutcome.Postponed(), 1),
        new("queue paused", new SendOutcome.Requeued(), 0),
        new("deadline passed", new SendOutcome.PastDeadline(), 0),
    ];

    [TestCaseSource(nameof(Closings))]
    public async Task Closing_settles_the_token_and_the_place_in_the_queue(SendOutcome outcome, int open, int tokens)
    {
        var refusal = await _permit.AcquireAsync(CancellationToken.None);
        _permit.Close(outcome);

        Assert.That((refusal, _limiter.Open, FreeTokens()), Is.EqualTo(((SendOutcome?)null, open, tokens)));
    }

    [TestCaseSource(nameof(Obstacles))]
    public async Task A_refused_permit_spends_no_token(string obstacle, SendOutcome expected, int open)
    {
        Cause(obstacle);

        var outcome = await _permit.AcquireAsync(CancellationToken.None);
        _permit.Close(outcome!);

        Assert.That((outcome, _limiter.Open, FreeTokens()), Is.EqualTo((expected, open, 2 - open)));
    }

    [TestCase("nothing", ExpectedResult = true)]
    [TestCase("deadline passed", ExpectedResult = true)]
    [TestCase("deleted", ExpectedResult = false)]
    [TestCase("no right to send", ExpectedResult = false)]
    [TestCase("queue paused", ExpectedResult = false)]
    [TestCase("queue moved", ExpectedResult = false)]
    public async Task<bool> What_happens_while_connecting_is_seen_before_the_first_byte(string obstacle)
    {
        await _permit.AcquireAsync(CancellationToken.None);
        Cause(obstacle);

        return _permit.MayWrite();
    }

    [Test]
    public async Task A_request_that_would_exceed_the_rate_is_given_back_and_its_token_is_spent()
    {
        await _permit.AcquireAsync(CancellationToken.None);
        _limiter.TryWrite();
        _limiter.TryWrite();

        var mayWrite = _permit.MayWrite();
        _permit.Close(_permit.Withheld);

        Assert.That(_permit.Withheld, Is.TypeOf<SendOutcome.Requeued>());
        Assert.That((mayWrite, _limiter.Open, FreeTokens()), Is.EqualTo((false, 0, 1)));
    }

    [TestCase("nothing", null)]
    [TestCase("no right to send", typeof(SendOutcome.Postponed))]
    [TestCase("queue moved", typeof(SendOutcome.Requeued))]
    public async Task After_waiting_for_its_token_a_permit_checks_again(string obstacle, Type? expected)
    {
        for (var other = 0; other < 2; other++)
        {
            _limiter.Claimed();
            _limiter.TakeToken();
        }

        var acquiring = _permit.AcquireAsync(CancellationToken.None);
        var hasWaited = !acquiring.IsCompleted;
        Cause(obstacle);
        _clock.Advance(250);

        Assert.That((hasWaited, (await acquiring)?.GetType()), Is.EqualTo((true, expected)));
    }

    [Test]
    public void A_permit_is_closed_once()
    {
        _permit.Close(new SendOutcome.Gone());

        Assert.That(() => _permit.Close(new SendOutcome.Gone()), Throws.InvalidOperationException);
    }

    private int FreeTokens() => _limiter.Ready(PerSecond, since: 1, turns: 0, waiting: 1, out _);

    private void Cause(string obstacle)
    {
        switch (obstacle)
        {
            case "deleted":
                _log.Delete(_task);
                break;
            case "no right to send":
                _maySend = false;
                break;
            case "queue paused":
                _log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = Queue, Paused = true }));
                break;
            case "queue moved":
                _log.GiveAllTo(Other);
                break;
            case "deadline passed":
                _clock.Set(StartMs + DeadlineMs + 1);
                break;
        }
    }
}
