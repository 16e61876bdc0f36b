using System.Text;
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

/// <summary>Two nodes with one log, and an address that hears what they say.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class NotifierTests
{
    private const long StartMs = 1_800_000_100_000;
    private const int TurnMs = 1000;

    private static readonly OwnerSession First = new(new NodeId(1), 11);
    private static readonly OwnerSession Second = new(new NodeId(2), 22);

    private readonly ManualClock _clock = new(StartMs);
    private readonly List<string> _heard = [];
    private readonly List<AlertMessage> _offered = [];
    private MemoryLog _log = new();
    private Func<CallbackAnswer> _answer = static () => new CallbackAnswer { IsOk = true, HttpStatus = 200 };

    [SetUp]
    public async Task BeginAsync()
    {
        _log.AssignAll(First);

        // The address becomes known while there is nothing to tell.
        await RunOnceAsync(Node(First), 1);
    }

    [Test]
    public async Task A_failure_is_told_once_and_once_that_it_is_over()
    {
        var node = Node(First);
        End(1, ok: false);
        await RunOnceAsync(node, 10);
        Assert.That(_heard, Is.Empty, "what comes within ten seconds is told together");
        End(2, ok: false);
        End(1, ok: false);
        await RunOnceAsync(node, 30);
        End(1, ok: false);
        await RunOnceAsync(node, 30);
        End(1, ok: true);
        End(1, ok: true);
        await RunOnceAsync(node, 30);

        Assert.That(_heard, Is.EqualTo(new[] { "task-1 and task-2 failed", "task-1 succeeds again" }));
    }

    [TestCase("wecom+https://ops.test/robot", 3)]
    [TestCase("https://ops.test/hook", 60)]
    public async Task Only_a_chat_gets_the_failures_of_a_family_at_growing_intervals(string address, int messages)
    {
        var node = Node(First, address);
        await RunOnceAsync(node, 1);

        for (var order = 1; order <= 60; order++)
        {
            FailOrder(order);
            await RunOnceAsync(node, 20);
        }

        Assert.That(_offered, Has.Count.EqualTo(messages));
    }

    [Test]
    public async Task A_node_that_takes_over_keeps_the_intervals_of_a_family([Values] bool hasRestarted)
    {
        const string Chat = "wecom+https://ops.test/robot";
        OwnerSession[] sessions = [First, Second];
        var nodes = Array.ConvertAll(sessions, session => Node(session, Chat));
        await RunOnceAsync(nodes[0], 1);

        for (var order = 1; order <= 60; order++)
        {
            var turn = order % 2;
            _log.AssignAll(sessions[turn]);
            nodes[turn] = hasRestarted ? Node(sessions[turn], Chat) : nodes[turn];
            FailOrder(order);
            await RunOnceAsync(nodes[turn], 19);
            await RunOnceAsync(nodes[1 - turn], 1);
        }

        // The first order, and those of the next five and ten minutes.
        Assert.That(_offered.Select(static message => message.Count), Is.EqualTo([1, 15, 30]));
    }

    [Test]
    public async Task Other_news_is_not_delayed_by_a_family_and_takes_its_count_along()
    {
        var node = Node(First, "wecom+https://ops.test/robot");
        await RunOnceAsync(node, 1);
        for (var order = 1; order <= 4; order++)
        {
            FailOrder(order);
            await RunOnceAsync(node, 20);
        }

        End(100, ok: false, "HTTP 504");
        await RunOnceAsync(node, 12);
        FailOrder(5, "connection refused");
        await RunOnceAsync(node, 12);

        Assert.That(
            _offered.Select(static message => string.Join(' ', message.Lines.Select(static line => line.Subject))),
            Is.EqualTo(
            [
                "order/1/cancel failed: no order 1 at x.",
                "task-100 failed: HTTP 504 from x. 3 tasks of order/*/cancel failed.",
                "order/5/cancel failed: connection refused at x.",
            ]));
    }

    [TestCase("no order 17", "no order 18", 1)]
    [TestCase("timed out after 10 s", "timed out after 30 s", 1)]
    [TestCase("the job failed: no stock", "the job failed: card declined", 2)]
    [TestCase("code is 1001; expected 0", "code is 2002; expected 0", 2)]
    [TestCase("HTTP 500", "HTTP 404", 2)]
    public async Task Failures_of_a_family_share_a_line_if_they_have_one_cause(string one, string other, int lines)
    {
        FailOrder(1, one);
        FailOrder(2, other);
        await RunOnceAsync(Node(First), 12);

        Assert.That(_offered.Single().Lines, Has.Count.EqualTo(lines));
    }

    [Test]
    public async Task Earlier_news_does_not_split_orders_that_fail_together([Range(1, 9, 4)] int secondsLater)
    {
        var node = Node(First, "wecom+https://ops.test/robot");
        await RunOnceAsync(node, 1);
        End(100, ok: false);
        await RunOnceAsync(node, secondsLater);

        for (var order = 1; order <= 10; order++)
        {
            FailOrder(order);
            await RunOnceAsync(node, 1);
        }

        Assert.That(_offered.Select(static message => message.Count), Is.EqualTo([11]));
    }

    [Test]
    public async Task Ever_new_causes_delay_other_news_by_ten_seconds_at_most()
    {
        var node = Node(First, "wecom+https://ops.test/robot");
        await RunOnceAsync(node, 1);
        End(100, ok: false);

        for (var order = 1; order <= 21; order++)
        {
            FailOrder(order, $"HTTP {400 + order}");
            await RunOnceAsync(node, 1);
        }

        Assert.That(_offered.Single().Lines[0].Subject, Does.StartWith("task-100 failed"));
    }

    [Test]
    public async Task A_robot_that_is_listed_five_times_gets_no_more_messages_than_if_it_were_listed_once()
    {
        AlertAddress[] all =
        [
            .. ((string[])["t", "ta", "tas", "task", "task-"]).Select(static prefix =>
                AlertAddress.TryParse($"wecom+https://ops.test/robot#prefix={prefix}", out var to) ? to : null!),
        ];
        var (replica, options) = (new MemoryReplica(_log), new AlertOptions { To = all });
        var proposer = new MemoryProposer(_log, replica);
        var watch =
            new AddressMonitor(replica.Tasks, proposer, First, options, static _ => true, _clock);
        var notifiers = Array.ConvertAll(
            all, to =>
                new Notifier(to, replica.Tasks, proposer, First, options, HearAsync, _clock, NullLogger.Instance));

        for (var second = 1; second <= 120; second++)
        {
            End(second, ok: false, name: $"task-a{second}/b{second}");
            _clock.Advance(TurnMs);
            replica.Follow();
            await watch.RunOnceAsync();
            foreach (var notifier in notifiers)
                await notifier.RunOnceAsync(CancellationToken.None);
        }

        using var _ = Assert.EnterMultipleScope();
        Assert.That(_heard, Has.Count.InRange(9, 12));
        Assert.That(_log.Tasks.Alerts.Messages.Select(static sent => sent.Address).Distinct().Count(), Is.EqualTo(5));
    }

    [Test]
    public async Task Another_node_goes_on_where_the_notifier_died_whether_it_had_told_or_not()
    {
        End(1, ok: false);
        await RunOnceAsync(Node(First), 5);
        _log.AssignAll(Second);
        var second = Node(Second);
        await RunOnceAsync(second, 30);
        Assert.That(_heard, Is.EqualTo(new[] { "task-1 failed" }));

        _log.AssignAll(First);
        await RunOnceAsync(Node(First), 30);
        await RunOnceAsync(second, 30);
        Assert.That(_heard, Has.Count.EqualTo(1), "the log says that it was told");
    }

    [Test]
    public async Task Nodes_that_restart_in_turn_neither_postpone_messages_nor_send_them_more_often()
    {
        End(1, ok: false);
        await RestartInTurnAsync(seconds: 12);
        Assert.That(_heard, Is.EqualTo(new[] { "task-1 failed" }));

        End(1, ok: true);
        await RestartInTurnAsync(seconds: 8);
        Assert.That(_heard, Has.Count.EqualTo(1));
        await RestartInTurnAsync(seconds: 4);
        Assert.That(_heard, Has.Count.EqualTo(2));

        async Task RestartInTurnAsync(int seconds)
        {
            for (var restart = 0; restart < seconds / 2; restart++)
            {
                var self = restart % 2 == 0 ? Second : First;
                _log.AssignAll(self);
                await RunOnceAsync(Node(self), 2);
            }
        }
    }

    [Test]
    public async Task What_was_told_is_not_told_again_while_it_cannot_be_recorded()
    {
        var node = Node(First);
        End(1, ok: false);
        node.Proposer.NextFault = static () => MemoryProposer.Fault.UnknownAndLost;
        await RunOnceAsync(node, 60);
        Assert.That(_heard, Has.Count.EqualTo(1));

        node.Proposer.NextFault = static () => MemoryProposer.Fault.None;
        await RunOnceAsync(node, 2);
        Assert.That(_log.Tasks.Alerts.Addresses.Single().Told, Is.EqualTo(1));
    }

    [Test]
    public async Task What_was_told_is_recorded_although_another_node_tells_by_now()
    {
        var first = Node(First);
        End(1, ok: false);
        first.Proposer.NextFault = static () => MemoryProposer.Fault.Rejected;
        await RunOnceAsync(first, 12);
        _log.AssignAll(Second);
        first.Proposer.NextFault = static () => MemoryProposer.Fault.None;
        await RunOnceAsync(first, 1);
        await RunOnceAsync(Node(Second), 30);

        Assert.That(_heard, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_node_that_was_cut_off_tells_nothing()
    {
        var node = Node(First);
        End(1, ok: false);
        node.Proposer.Barrier = static () => false;
        await RunOnceAsync(node, 60);

        Assert.That(_heard, Is.Empty);
    }

    [TestCase(400, "poison", "task-1 failed")]
    [TestCase(403, "poison", "task-1 failed")]
    [TestCase(200, "task-1", "this address refused an alert; see xcron status")]
    public async Task A_message_that_is_refused_for_its_content_is_shortened_and_blocks_no_later_one(
        int status, string forbidden, string shortened)
    {
        var node = Node(First);
        List<AlertMessage> taken = [];
        _answer = () =>
        {
            if (_offered[^1].Lines.Any(line => $"{line.Subject} {line.Text}".Contains(forbidden)))
                return new CallbackAnswer { IsOk = false, HttpStatus = status, Error = "refused" };
            taken.Add(_offered[^1]);
            return new CallbackAnswer { IsOk = true, HttpStatus = 200 };
        };

        End(1, ok: false, "poison");
        await RunOnceAsync(node, 12);
        End(2, ok: false, "no stock");
        await RunOnceAsync(node, 600);

        Assert.That(taken.Select(static message => message.Summary), Is.EqualTo([shortened, "task-2 failed"]));
        Assert.That((taken[0].Count, taken[1].Incidents.Single().Detail), Is.EqualTo((1, "no stock")));
    }

    [Test]
    public async Task An_address_that_refuses_everything_gets_all_details_once_it_is_mended(
        [Values(200, 401, 404, 429)] int status)
    {
        var node = Node(First);
        _answer = () => new CallbackAnswer { IsOk = false, HttpStatus = status, Error = "refused" };
        End(1, ok: false, "no stock");
        await RunOnceAsync(node, 100);
        End(2, ok: false, "no money");
        await RunOnceAsync(node, 100);

        _offered.Clear();
        _answer = static () => new CallbackAnswer { IsOk = true, HttpStatus = 200 };
        await RunOnceAsync(node, 400);

        Assert.That(_offered.Single().Incidents.Select(static one => one.Detail), Is.EqualTo(["no stock", "no money"]));
    }

    [Test]
    public async Task A_message_that_did_not_arrive_is_sent_again_ever_more_seldom()
    {
        var node = Node(First);
        _answer = static () => new CallbackAnswer { IsOk = false, HttpStatus = 500, Error = "HTTP 500" };
        End(1, ok: false);
        await RunOnceAsync(node, 600);
        var tries = _heard.Count;
        _answer = static () => new CallbackAnswer { IsOk = true, HttpStatus = 200 };
        await RunOnceAsync(node, 320);
        await RunOnceAsync(node, 320);

        using (Assert.EnterMultipleScope())
        {
            // After 10, 20, 40, 80, 160 and 320 s; never more than five minutes apart.
            Assert.That(tries, Is.EqualTo(6));
            Assert.That(_heard, Has.Count.EqualTo(tries + 1));
            Assert.That(_log.Tasks.Alerts.Messages.Select(static message => message.Error), Is.EqualTo(
                Enumerable.Repeat("HTTP 500", tries).Append("")));
        }
    }

    [Test]
    public async Task A_new_address_is_told_of_what_goes_on_and_not_of_what_is_over()
    {
        End(1, ok: false);
        End(2, ok: false);
        End(2, ok: true);
        await RunOnceAsync(Node(First, "https://new.test/"), 30);

        Assert.That(_heard, Is.EqualTo(new[] { "task-1 failed" }));
    }

    [Test]
    public async Task Feishu_is_told_some_time_after_a_full_or_half_hour()
    {
        const string Address = "feishu+https://a.test/";
        var node = Node(First, Address);
        await RunOnceAsync(node, 1);
        _clock.Advance(1_800_000 - (_clock.NowMs % 1_800_000));
        var hourMs = _clock.NowMs;
        End(1, ok: false);
        await RunOnceAsync(node, 19);
        Assert.That(_heard, Is.Empty);

        while (_heard.Count == 0)
            await RunOnceAsync(node, 1);
        Assert.That(_clock.NowMs - hourMs, Is.InRange(20_000, 61_000));
    }

    [Test]
    public async Task An_address_with_a_prefix_is_told_only_of_its_tasks_and_does_not_hold_back_the_others()
    {
        var node = Node(First, "https://team.test/#prefix=task-2");
        await RunOnceAsync(node, 1);
        End(1, ok: false);
        End(2, ok: false);
        _log.Apply(TaskCommands.EncodeIncident(new ReportIncident { Kind = IncidentKind.MemberGone, NodeId = 2 }));
        await RunOnceAsync(node, 15);
        End(1, ok: true);
        _log.Apply(TaskCommands.EncodeIncident(new() { Kind = IncidentKind.MemoryNearlyFull, Detail = "other/" }));
        await RunOnceAsync(node, 60);
        var kept = _log.Tasks.Alerts.Incidents.Select(static incident => incident.Name).ToArray();
        await RunOnceAsync(node, (int)Notifier.SkipsAfter.TotalSeconds);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_heard, Is.EqualTo((string[])["task-2 failed"]));
            Assert.That(kept, Does.Contain("task-1"));
            Assert.That(_log.Tasks.Alerts.Incidents.Select(static one => one.Name), Does.Not.Contain("task-1"));
        }
    }

    [Test]
    public async Task An_address_with_a_prefix_is_warned_if_its_tasks_may_fail_unnamed_before_the_upgrade()
    {
        _log = new(ClusterVersion.V011);
        await BeginAsync();
        var node = Node(First, "https://team.test/#prefix=pay/");
        await RunOnceAsync(node, 1);
        for (var task = 1; task <= IncidentQuota.MaxTasks + 1; task++)
            End(task, ok: false);
        await RunOnceAsync(node, 15);

        Assert.That(_heard.Single(), Is.EqualTo("further tasks may have failed"));
    }

    [TestCase("", "\"name\":\"pay\",\"title\":\"结算 <!here> [a](b) @all\"")]
    [TestCase("slack+", "*结算 (!here) (a)(b) @\u200Ball (pay) failed.*")]
    [TestCase("wecom+", "**结算 (!here) (a)(b) @\u200Ball (pay) failed.**")]
    public void A_message_shows_the_title_of_a_task_as_text(string product, string expected)
    {
        const string Title = "结算 <!here> [a](b) @all";
        _log.Create(1, 1000, new TaskDefinition { Type = TaskType.Periodic, Name = "pay", Title = Title });
        End(1, ok: false);
        Assert.That(AlertAddress.TryParse($"{product}https://a.test/", out var to));

        var message = AlertMessage.Compose(_log.Tasks.Alerts, received: 0, new AlertOptions(), _log.Tasks)!;

        var notice = AlertFormat.Write(to!, message, "1", _clock.GetUtcNow());
        Assert.That(Encoding.UTF8.GetString(notice.Body.Span), Does.Contain(expected));
    }

    private static async Task RunOnceAsync(TestNode node, int turns)
    {
        for (; turns > 0; turns--)
            await node.RunOnceAsync();
    }

    private TestNode Node(OwnerSession self, string address = "https://ops.test/hook")
    {
        Assert.That(AlertAddress.TryParse(address, out var to));
        var replica = new MemoryReplica(_log);
        var proposer = new MemoryProposer(_log, replica);
        var options = new AlertOptions { To = [to!] };
        var watch =
            new AddressMonitor(replica.Tasks, proposer, self, options, static _ => true, _clock);
        var notifier = new Notifier(
            to!, replica.Tasks, proposer, self, options, HearAsync, _clock, NullLogger.Instance);
        return new TestNode(proposer, async () =>
        {
            _clock.Advance(TurnMs);
            replica.Follow();
            await watch.RunOnceAsync();
            await notifier.RunOnceAsync(CancellationToken.None);
        });
    }

    private Task<CallbackAnswer> HearAsync(AlertMessage message, string id, CancellationToken stopping)
    {
        _heard.Add(message.Summary);
        _offered.Add(message);
        return Task.FromResult(_answer());
    }

    private void FailOrder(long id, string? error = null)
    {
        _log.Create(
            id, 1000, new TaskDefinition { Type = TaskType.OneShot, Name = $"order/{id}/cancel", Url = "http://x/" });
        End(id, ok: false, error ?? $"no order {id}");
    }

    /// <summary>A run of the task, which is created with its first.</summary>
    private void End(long id, bool ok, string error = "", string? name = null)
    {
        var task = new TaskId(id);
        if (_log.Tasks.Find(task) is null)
        {
            _log.Create(id, 1000, new() { Type = TaskType.Periodic, Name = name ?? $"task-{id}", Url = "http://x/" });
        }

        var owner = _log.Tasks.Ownership.Of(ShardId.Of(task));
        var record = _log.Tasks.Find(task)!;
        _log.Apply(TaskCommands.EncodeClaims(owner, _clock.NowMs, [new ClaimRun
        {
            TaskId = id,
            Revision = record.Revision,
            Action = ClaimAction.Start,
            ScheduledMs = record.NextDueMs,
            NextDueMs = record.Definition.Type == TaskType.Periodic ? record.NextDueMs + 1000 : 0,
        }]));
        var run = _log.Tasks.Find(task)!.Run!;
        _log.Apply(TaskCommands.EncodeFinish(owner, [new FinishAttempt
        {
            TaskId = id,
            RunSequence = run.Sequence,
            Attempt = run.Attempt,
            Outcome = ok ? AttemptOutcome.Succeeded : AttemptOutcome.Failed,
            Error = error,
            EndMs = _clock.NowMs,
        }]));
    }

    private sealed record TestNode(MemoryProposer Proposer, Func<Task> RunOnceAsync);
}
