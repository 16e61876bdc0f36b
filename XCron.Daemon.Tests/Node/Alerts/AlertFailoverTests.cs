using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>Three nodes with one log. Node 1 owns the shard of the watches.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AlertFailoverTests
{
    private static readonly CallbackAnswer Ok = new() { IsOk = true, HttpStatus = 200 };
    private static readonly CallbackAnswer Refused = new() { IsOk = false, Error = "connection refused" };

    private static readonly AlertOptions Chat = new()
    {
        To = [AlertAddress.TryParse("https://ops.test/", out var to) ? to : throw new FormatException()],
        RemindAfter = TimeSpan.FromMinutes(5),
    };

    private readonly ManualClock _clock = new(1_800_000_100_000);
    private readonly List<(ulong Node, Func<Task> RunOnceAsync)> _loops = [];
    private readonly List<(int Node, int Second)> _sent = [];
    private readonly HashSet<ulong> _members = [1, 2, 3];
    private readonly MemoryLog _log = new();
    private Func<ulong, CallbackAnswer> _answer = static node => node == 3 ? Ok : Refused;
    private int _second;

    private IEnumerable<string> Problems =>
        AlertFailover.Undeliverable(_log.Tasks.Alerts, _log.Tasks.Ownership).Select(static each => each.Error);

    [Test]
    public async Task The_next_node_sends_at_once_and_the_one_that_delivers_keeps_the_turn()
    {
        await StartAsync(Chat, Chat, Chat);
        await PassAsync(29);
        Report(isOver: true);
        await PassAsync(30);

        Assert.That(_sent, Is.EqualTo([(1, 12), (2, 12), (3, 12), (3, 41)]));
        Assert.That(Problems, Is.Empty);
    }

    [Test]
    public async Task An_incident_that_ends_before_the_first_turn_of_a_notifier_is_sent()
    {
        _log.Apply(TaskCommands.EncodeAlert(new RecordAlert { NodeId = 3, Configured = { Chat.To[0].Hash } }));
        Report(isOver: false);
        Report(isOver: true);
        _members.RemoveWhere(static node => node != 3);

        Start(Chat);
        await PassAsync(30);

        Assert.That(_sent.Select(static sent => sent.Node), Is.EqualTo([3]));
    }

    [TestCase(0, 10)]
    [TestCase(45_000, 45)]
    public async Task All_nodes_together_keep_the_rate_limit_and_the_failure_of_all_is_a_problem(int askedMs, int gap)
    {
        _answer = _ => new() { IsOk = false, HttpStatus = 429, Error = "HTTP 429", RetryAfterMs = askedMs };
        await StartAsync(Chat, Chat, Chat);
        await PassAsync(15 + gap);
        Assert.That((_sent.Count, Problems.Any()), Is.EqualTo((2, false)));
        await PassAsync(120);
        Assert.That(Problems, Is.EqualTo(["HTTP 429"]));
        var restored = new AlertTables();
        restored.Load(_log.Tasks.Alerts);
        Assert.That(restored.Read(), Is.EqualTo(_log.Tasks.Alerts));

        _answer = static _ => Ok;
        await PassAsync(100);
        Assert.That(Problems, Is.Empty);
        Assert.That(_sent.Zip(_sent.Skip(1), static (one, next) => next.Second - one.Second), Is.All.AtLeast(gap));
    }

    [Test]
    public async Task Nodes_without_the_address_stop_neither_alerts_nor_reminders()
    {
        await StartAsync(new(), new(), Chat);
        await PassAsync(330);

        Assert.That(_sent.Select(static sent => sent.Node), Is.EqualTo([3, 3]));
    }

    [Test]
    public async Task An_address_of_a_dead_node_is_a_problem_until_the_node_is_removed()
    {
        await StartAsync(new(), new(), Chat);
        _loops.RemoveAll(static loop => loop.Node == 3);
        _log.AssignAll(SessionOf(1));
        await PassAsync(90);
        Assert.That(Problems, Is.EqualTo(["no running node has this address"]));

        _members.Remove(3);
        await PassAsync(1);
        Assert.That((Problems.Any(), _log.Tasks.Alerts.Addresses.Count), Is.EqualTo((false, 0)));
    }

    [Test]
    public async Task The_heartbeat_comes_from_a_node_that_has_its_url_and_reaches_it()
    {
        var options = new AlertOptions { HeartbeatUrl = "https://watch.test/" };
        await StartAsync(new(), options, options);
        await PassAsync(100);
        _answer = static _ => Refused;
        await PassAsync(35);

        Assert.That(_sent, Is.EqualTo([(2, 1), (3, 1), (3, 61), (3, 121), (2, 122), (3, 131), (2, 132)]));
        Assert.That(_log.Tasks.Alerts.Addresses, Is.Empty);
    }

    private static OwnerSession SessionOf(ulong node) => new(new NodeId(node), node);

    private async Task StartAsync(params AlertOptions[] nodes)
    {
        Start(nodes);
        await PassAsync(1);
        Report(isOver: false);
    }

    private void Start(params AlertOptions[] nodes)
    {
        var (tasks, replica, logger) = (_log.Tasks, new MemoryProposer(_log), NullLogger.Instance);
        foreach (var (node, options) in _members.Zip(nodes))
        {
            var self = SessionOf(node);
            _log.Share(self);
            var watch =
                new AddressMonitor(tasks, replica, self, options, id => _members.Contains(id.Value), _clock);
            var heartbeat = new Heartbeat(
                options, tasks, replica, self, new SetCluster(), (_, _) => HearAsync(node), _clock, logger);
            _loops.Add((node, watch.RunOnceAsync));
            _loops.Add((node, new Reminders(tasks, replica, self, options, _clock).RunOnceAsync));
            _loops.Add((node, () => heartbeat.RunOnceAsync(CancellationToken.None)));
            foreach (var to in options.To)
            {
                var one = new Notifier(to, tasks, replica, self, options, (_, _, _) => HearAsync(node), _clock, logger);
                _loops.Add((node, () => one.RunOnceAsync(CancellationToken.None)));
            }
        }
    }

    private Task<CallbackAnswer> HearAsync(ulong node)
    {
        _sent.Add(((int)node, _second));
        return Task.FromResult(_answer(node));
    }

    private void Report(bool isOver) => _log.Apply(TaskCommands.EncodeIncident(
        new ReportIncident { Kind = IncidentKind.MemberGone, NodeId = 9, Over = isOver, NowMs = _clock.NowMs }));

    private async Task PassAsync(int seconds)
    {
        for (; seconds > 0; seconds--)
        {
            _second++;
            _clock.Advance(1000);
            foreach (var loop in _loops)
                await loop.RunOnceAsync();
        }
    }
}
