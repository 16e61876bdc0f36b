using System.Net;
using Google.Protobuf;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Firing as a node has it, in virtual time: what a queue lets through, and that it delays nobody else.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class QueueLimitTests : IDisposable
{
    private const string Queued = "http://queued.test/";
    private const string Other = "http://other.test/";

    private readonly VirtualFiring _firing;
    private readonly long _dueMs;
    private readonly List<(string Url, long Id, long Ms)> _calls = [];
    private Func<long> _answerMs = static () => 5;
    private Func<long> _connectMs = static () => 0;
    private int _underWay;
    private int _mostUnderWay;

    public QueueLimitTests()
    {
        _firing = new VirtualFiring(new FiringOptions(), ConnectAsync);
        _dueMs = _firing.NowMs + 20_000;
    }

    public void Dispose() => _firing.Dispose();

    [TestCase(0.5)]
    [TestCase(1)]
    [TestCase(7)]
    [TestCase(200)]
    [TestCase(900)]
    [Category("Slow")]
    public void A_rate_is_used_and_not_exceeded_in_any_ten_seconds_and_others_go_out_at_once(double perSecond)
    {
        Set(new SetQueue { Name = "pay", MaxPerSecond = perSecond });
        CreateMany(1, (int)(perSecond * 25), Queued, "pay");
        CreateMany(100_000, 1000, Other, "");

        _firing.GoOn(TimeSpan.FromSeconds(45));

        var sent = TimesOf(Queued);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(sent, Has.Count.EqualTo((int)(perSecond * 25)), "none is held for ever");
            Assert.That(MostWithin(sent, 10_000), Is.AtMost(perSecond * 10 * 1.05));
            Assert.That(sent.Count(ms => ms < _dueMs + 20_000), Is.AtLeast(Math.Floor(perSecond * 20 * 0.9)));
            Assert.That(TimesOf(Other).Max(), Is.AtMost(_dueMs + 200), "64 at a time, 5 ms each");
        }
    }

    [Test]
    public void No_more_run_at_once_than_may_and_each_that_ends_lets_the_next_begin()
    {
        _answerMs = static () => 100;
        Set(new SetQueue { Name = "pay", MaxConcurrent = 3 });
        CreateMany(1, 60, Queued, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(23));

        Assert.That((TimesOf(Queued).Count, _mostUnderWay), Is.EqualTo((60, 3)));
        Assert.That(TimesOf(Queued).Max(), Is.AtMost(_dueMs + 2200));
    }

    [Test]
    public void The_callback_of_a_deleted_task_keeps_its_place_until_it_ends()
    {
        _answerMs = static () => 5000;
        Set(new SetQueue { Name = "pay", MaxConcurrent = 1 });
        CreateMany(1, 2, Queued, "pay");
        _firing.GoOn(TimeSpan.FromSeconds(21));

        _firing.Log.Delete(new TaskId(1));
        _firing.GoOn(TimeSpan.FromSeconds(10));

        Assert.That(TimesOf(Queued)[1] - _dueMs, Is.InRange(5000, 5100));
    }

    [Test]
    public void What_has_been_due_longest_goes_first()
    {
        Set(new SetQueue { Name = "pay", MaxPerSecond = 10, Paused = true });
        for (var id = 1; id <= 30; id++)
            Create(id, _dueMs - (id * 100), Queued, "pay");
        _firing.GoOn(TimeSpan.FromSeconds(25));

        Set(new SetQueue { Name = "pay", Paused = false });
        _firing.GoOn(TimeSpan.FromSeconds(5));

        Assert.That(_calls.Select(static call => call.Id), Is.EqualTo(Enumerable.Range(1, 30).Reverse()));
    }

    [Test]
    public void A_paused_queue_holds_everything_and_loses_nothing()
    {
        Set(new SetQueue { Name = "pay", Paused = true });
        CreateMany(1, 50, Queued, "pay");
        CreateMany(1000, 50, Other, "");
        foreach (var misfire in (Misfire[])[Misfire.FireOnce, Misfire.Skip, Misfire.FireAll])
        {
            var each = Sample.Periodic("* * * * *", misfire, $"http://{misfire}.test/");
            each.Queue = "pay";
            _firing.Log.Create(2001 + (long)misfire, ((_firing.NowMs / 60_000) + 1) * 60_000, each);
        }

        _firing.GoOn(TimeSpan.FromMinutes(10));
        var before = _calls.Select(static call => call.Url).Distinct().ToList();
        _firing.GoOn(TimeSpan.FromSeconds(5));
        var waiting = _firing.Log.Tasks.Queues.Find("pay")!.Waiting;
        Set(new SetQueue { Name = "pay", Paused = false });
        _firing.GoOn(TimeSpan.FromSeconds(20));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(before, Is.EqualTo(new[] { Other }));
            Assert.That(waiting, Is.EqualTo(53));
            Assert.That(TimesOf(Queued), Has.Count.EqualTo(50));
            Assert.That(TimesOf("http://fireonce.test/"), Has.Count.EqualTo(1), "as after an outage");
            Assert.That(TimesOf("http://skip.test/"), Is.Empty);
            Assert.That(TimesOf("http://fireall.test/"), Has.Count.EqualTo(10));
        }
    }

    [Test]
    public void A_pause_holds_back_what_waits_for_its_target_too_and_deadlines_go_on()
    {
        _answerMs = static () => 1000;
        Set(new SetQueue { Name = "pay" });
        CreateMany(1, 300, Queued, "pay");
        CreateMany(1001, 300, Queued, "pay", deadlineMs: 15_000);
        _firing.GoOn(TimeSpan.FromMilliseconds(_dueMs - _firing.NowMs + 1500));
        var begun = _calls.Select(static call => (int)call.Id).ToList();

        Set(new SetQueue { Name = "pay", Paused = true });
        _firing.GoOn(TimeSpan.FromSeconds(20));
        var queue = _firing.Log.Tasks.Queues.Find("pay")!;
        var (calls, running, waiting) = (_calls.Count, queue.Running, queue.Waiting);
        Set(new SetQueue { Name = "pay", Paused = false });
        _firing.GoOn(TimeSpan.FromSeconds(20));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(begun, Has.Count.InRange(1, 299));
            Assert.That((calls, running, waiting), Is.EqualTo((begun.Count, 0, 600 - begun.Count)));
            Assert.That(
                _calls.Select(static call => call.Id), Is.EquivalentTo(begun.Union(Enumerable.Range(1, 300))));
            Assert.That(
                Enumerable.Range(1001, 300).Except(begun)
                    .Select(id => _firing.Log.Tasks.Find(new TaskId(id))!.LastRun!.Status),
                Is.All.EqualTo(RunStatus.Skipped));
        }
    }

    [Test]
    public void A_limit_that_is_set_during_a_flood_holds_for_the_rest_of_it([Values] bool isRate, [Values] bool pauses)
    {
        _answerMs = static () => 100;
        Set(new SetQueue { Name = "pay" });
        CreateMany(1, 600, Queued, "pay");
        _firing.GoOn(TimeSpan.FromMilliseconds(_dueMs - _firing.NowMs + 50));
        Set(new SetQueue { Name = "pay", Paused = pauses });
        _firing.GoOn(TimeSpan.FromSeconds(pauses ? 2 : 0));
        var before = _calls.Count;

        Set(new SetQueue
        {
            Name = "pay", Paused = false, MaxPerSecond = isRate ? 30 : 0, MaxConcurrent = isRate ? 0 : 3,
        });
        _firing.GoOn(TimeSpan.FromSeconds(25));

        Assert.That(_calls.Select(static call => call.Id), Is.EquivalentTo(Enumerable.Range(1, 600)));
        Assert.That(MostWithin(TimesOf(Queued)[before..], 10_000), Is.InRange(270, 315));
    }

    [Test]
    public void A_due_time_that_overlaps_is_skipped_even_if_the_running_callback_fills_the_queue()
    {
        _answerMs = static () => 15_000;
        Set(new SetQueue { Name = "pay", MaxConcurrent = 1 });
        var task = Sample.Periodic("@every 10s", Misfire.FireOnce, Queued);
        (task.Queue, task.Overlap, task.TimeoutMs) = ("pay", Overlap.Skip, 30_000);
        _firing.Log.Create(1, _dueMs, task);

        _firing.GoOn(TimeSpan.FromSeconds(69));

        Assert.That(TimesOf(Queued).Select(ms => (ms - _dueMs) / 1000), Is.EqualTo(new[] { 0, 20, 40 }));
    }

    [Test]
    public void After_a_target_that_stood_still_the_callbacks_do_not_go_out_all_at_once()
    {
        var standsUntil = _dueMs + 10_000;
        _answerMs = () => Math.Max(5, standsUntil - _firing.NowMs);
        Set(new SetQueue { Name = "pay", MaxPerSecond = 100 });
        CreateMany(1, 4000, Queued, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(70));

        Assert.That(TimesOf(Queued), Has.Count.EqualTo(4000));
        Assert.That(MostWithin(TimesOf(Queued), 10_000), Is.AtMost(1050));
    }

    [TestCase(10)]
    [TestCase(100)]
    public void After_connecting_has_stalled_the_callbacks_do_not_go_out_all_at_once(int perSecond)
    {
        _connectMs = () => _firing.NowMs - _dueMs is >= 3000 and < 6000 ? _dueMs + 6000 - _firing.NowMs : 0;
        Set(new SetQueue { Name = "pay", MaxPerSecond = perSecond });
        CreateMany(1, 20 * perSecond, Queued, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(45));

        Assert.That(_calls.Select(static call => call.Id), Is.Unique.And.Exactly(20 * perSecond).Items);
        Assert.That(MostWithin(TimesOf(Queued), 10_000), Is.AtMost(10.5 * perSecond));
    }

    [Test]
    public void A_node_that_loses_the_queue_while_it_connects_leaves_the_rate_to_the_new_owner()
    {
        _connectMs = static () => 5000;
        Set(new SetQueue { Name = "pay", MaxPerSecond = 10 });
        CreateMany(1, 10, Queued, "pay");
        _firing.GoOn(TimeSpan.FromSeconds(23));

        _firing.Log.Apply(TaskCommands.EncodeDrain(new NodeId(1), renewals: 100));
        _firing.GoOn(TimeSpan.FromSeconds(10));

        Assert.That(_calls, Is.Empty);
        Assert.That(_firing.Log.Tasks.Queues.Find("pay")!.Running, Is.Zero, "all are given back");
    }

    [Test]
    public void At_a_low_rate_a_slow_connection_does_not_cost_the_next_run_its_turn()
    {
        _connectMs = () => _calls.Count == 0 ? 2000 : 0;
        Set(new SetQueue { Name = "pay", MaxPerSecond = 0.05 });
        CreateMany(1, 2, Queued, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(45));

        Assert.That(TimesOf(Queued), Has.Count.EqualTo(2));
    }

    [Test]
    public void The_rate_is_used_although_each_connection_takes_another_time()
    {
        var random = new Random(1);
        _connectMs = () => random.Next(2) * random.Next(600);
        Set(new SetQueue { Name = "pay", MaxPerSecond = 20 });
        CreateMany(1, 1000, Queued, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(20 + 30));

        Assert.That(TimesOf(Queued), Has.Count.AtLeast(0.9 * 20 * 30));
        Assert.That(MostWithin(TimesOf(Queued), 10_000), Is.AtMost(210));
    }

    [Test]
    public void A_slow_host_does_not_hold_back_the_runs_of_its_queue_for_other_hosts()
    {
        _answerMs = static () => 9000;
        Set(new SetQueue { Name = "pay", MaxPerSecond = 200 });
        CreateMany(1, 1000, Queued, "pay");
        CreateMany(1001, 1, Other, "pay");

        _firing.GoOn(TimeSpan.FromSeconds(26));

        Assert.That(TimesOf(Other), Has.Count.EqualTo(1), "its turn comes after 5 s");
    }

    [Test]
    public void Retries_and_runs_by_hand_have_their_turns_too()
    {
        Set(new SetQueue { Name = "pay", MaxPerSecond = 10 });
        CreateMany(1, 20, Queued, "pay", failsFirst: true);
        _firing.GoOn(TimeSpan.FromSeconds(40));
        Assert.That(TimesOf(Queued), Has.Count.EqualTo(40));

        for (var id = 1; id <= 20; id++)
            _firing.Log.Apply(TaskCommands.EncodeRun(new TaskId(id), null, _firing.NowMs));
        _firing.GoOn(TimeSpan.FromSeconds(10));

        Assert.That(TimesOf(Queued), Has.Count.EqualTo(60));
        Assert.That(MostWithin(TimesOf(Queued), 1000), Is.AtMost(13));
    }

    [Test]
    public void A_task_that_leaves_its_paused_queue_runs_and_one_that_is_deleted_does_not()
    {
        Set(new SetQueue { Name = "pay", Paused = true });
        CreateMany(1, 2, Queued, "pay");
        _firing.GoOn(TimeSpan.FromSeconds(30));

        _firing.Log.Delete(new TaskId(1));
        _firing.Log.Apply(TaskCommands.EncodeUpdate(new UpdateTask
        {
            TaskId = 2,
            Revision = _firing.Log.Tasks.Find(new TaskId(2))!.Revision,
            Definition = Sample.OneShot(Queued).ToByteString(),
        }));
        _firing.GoOn(TimeSpan.FromSeconds(5));

        Assert.That(_calls.Select(static call => call.Id), Is.EqualTo(new long[] { 2 }));
    }

    private static int MostWithin(List<long> times, long spanMs)
    {
        var (most, first) = (0, 0);
        for (var last = 0; last < times.Count; last++)
        {
            while (times[last] - times[first] >= spanMs)
                first++;
            most = Math.Max(most, last - first + 1);
        }

        return most;
    }

    private List<long> TimesOf(string url) => [.. _calls.Where(call => call.Url == url).Select(static call => call.Ms)];

    private void Set(SetQueue queue) =>
        Assert.That(_firing.Log.Apply(TaskCommands.EncodeQueue(queue)).Result.Code, Is.Zero);

    private void CreateMany(
        long firstId, int count, string url, string queue, bool failsFirst = false, int deadlineMs = 0)
    {
        for (var id = firstId; id < firstId + count; id++)
            Create(id, _dueMs, url, queue, failsFirst, deadlineMs);
    }

    private void Create(
        long id, long dueMs, string url, string queue, bool failsFirst = false, int deadlineMs = 0)
    {
        var definition = Sample.OneShot(url);
        definition.DeadlineMs = deadlineMs;
        definition.Queue = queue;
        definition.Name = failsFirst ? $"fails-first-{id}" : "";
        _firing.Log.Create(id, dueMs, definition);
    }

    private async Task<HttpResponseMessage> ConnectAsync(HttpRequestMessage request, CancellationToken stopping)
    {
        if (_connectMs() is > 0 and var connectMs)
        {
            var connected = new TaskCompletionSource();
            _firing.Agenda.After(connectMs, connected.SetResult);
            await connected.Task;
        }

        // As with "Expect: 100-continue", the target responds between the headers and the body.
        await using (var connection = new CallbackStream(new MemoryStream(new byte[3])))
        {
            await connection.WriteAsync(new byte[1], stopping);
            await connection.ReadExactlyAsync(new byte[1], stopping);
            await connection.WriteAsync(new byte[1], stopping);
        }

        return await AnswerAsync(request);
    }

    private Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request)
    {
        var id = long.Parse(
            request.Headers.GetValues("X-Xcron-Task-Id").Single(), System.Globalization.CultureInfo.InvariantCulture);
        var isFirst = request.Headers.GetValues("X-Xcron-Attempt").Single() == "1"
            && request.Headers.Contains("X-Xcron-Task-Name") && _calls.TrueForAll(call => call.Id != id);
        _calls.Add((request.RequestUri!.ToString(), id, _firing.NowMs));
        var isQueued = request.RequestUri.ToString() == Queued;
        _underWay += isQueued ? 1 : 0;
        _mostUnderWay = Math.Max(_mostUnderWay, _underWay);
        var answer = new TaskCompletionSource<HttpResponseMessage>();
        _firing.Agenda.After(_answerMs(), () =>
        {
            _underWay -= isQueued ? 1 : 0;
            answer.TrySetResult(new HttpResponseMessage(isFirst ? HttpStatusCode.BadGateway : HttpStatusCode.OK));
        });
        return answer.Task;
    }
}
