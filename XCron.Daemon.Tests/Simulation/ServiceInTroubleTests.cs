using System.Globalization;
using System.Net;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.Node.Firing.Pacing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>All of firing against a service that is down, full, hanging, or wrong about single runs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ServiceInTroubleTests : IDisposable
{
    private const int Hangs = -1;
    private const long DayMs = 86_400_000;

    private readonly List<Call> _calls = [];
    private readonly Dictionary<long, long> _dueMs = [];
    private readonly long _startMs;
    private VirtualFiring _firing;
    private Func<Call, (int Status, int AfterMs)> _respond = static _ => (200, 10);

    public ServiceInTroubleTests()
    {
        _firing = new VirtualFiring(new FiringOptions(), AnswerAsync);
        _startMs = _firing.NowMs + 3000;
        _firing.GoOn(TimeSpan.FromSeconds(3));
    }

    private long NowMs => _firing.NowMs - _startMs;

    public void Dispose() => _firing.Dispose();

    [Test]
    public void An_outage_costs_one_request_a_second_and_its_backlog_goes_oldest_first([Values("", "q")] string queue)
    {
        const int BackMs = 120_000;
        _firing.Log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "q", MaxConcurrent = 100 }));
        _respond = static call => call.AtMs < BackMs ? (503, 1) : (200, 20);
        var orders = Create(2400, i => i * 50, task => task.Queue = queue);

        GoOnTo(20_000);
        var entries = _firing.Log.Entries.Count;
        GoOnTo(BackMs);
        entries = _firing.Log.Entries.Count - entries;
        var overdueMs = _firing.OldestOverdueMs;
        GoOnTo(BackMs + 4000);

        var tried = _calls.Where(static call => call.AtMs < BackMs).Select(static call => call.Task).ToHashSet();
        var backlog = _calls.Where(static call => call.AtMs >= BackMs).Skip(1)
            .OrderBy(static call => (call.AtMs, call.Task)).ToList();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_calls.Count(static call => call.AtMs is >= 20_000 and < BackMs), Is.InRange(90, 120));
            Assert.That(entries, Is.LessThan(350), "a claim and a result for each trial, and a few notes");
            Assert.That(overdueMs, Is.LessThan(2000), "they do not count for runs_late");
            Assert.That(backlog[0].AtMs, Is.LessThan(BackMs + 1000));
            Assert.That(backlog.FindIndex(call => tried.Contains(call.Task)), Is.GreaterThan(2400 - tried.Count - 128),
                "first attempts before retries, except in the claim that has the last of them");
            Assert.That(backlog.Select(static call => call.Task).Except(tried), Is.Ordered);
            Assert.That(orders.Count(id => PhaseOf(id) != TaskPhase.Completed), Is.LessThan(120), "with a backoff");
        }

        GoOnTo(BackMs + 10_000);
        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void An_old_order_that_is_refused_in_the_backlog_is_soon_tried_again()
    {
        const int BackMs = 600_000;
        Serve(ModelService.DownUntil(BackMs, ModelService.Workers(20, static () => 50)));
        var orders = Create(6000, static i => i * 100);

        GoOnTo(BackMs + 19_500);

        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void A_service_that_refuses_beyond_its_capacity_is_kept_busy([Values] bool hasWorkers)
    {
        Serve(hasWorkers ? ModelService.Workers(20, static () => 50) : ModelService.TokenBucket(400, 40, workMs: 2));
        var orders = Create(5000, static _ => 0);

        GoOnTo(16_250);

        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_calls, Has.Count.LessThan(5500));
    }

    [Test]
    public void A_service_that_times_out_beyond_its_capacity_is_kept_busy()
    {
        Serve(ModelService.Queue(workers: 4, workMs: 100));
        var orders = Create(500, static _ => 0, static task => task.TimeoutMs = 1000);

        GoOnTo(16_250);

        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_calls, Has.Count.LessThan(550));
    }

    [Test]
    public void Orders_that_always_fail_hide_no_healthy_ones([Values(300, 15_000)] int everyMs)
    {
        _respond = static call => (call.Task <= 1500 ? 500 : 200, 20);
        Create(1500, static _ => 0);
        var healthy = Create(60_000 / everyMs, i => 1000 + (i * everyMs));

        GoOnTo(65_000);

        Assert.That(healthy.Select(LatenessOf), Is.All.LessThan(3000));
    }

    [Test]
    public void An_endpoint_that_hangs_delays_the_others_of_its_host_once([Values] bool retriesForTime)
    {
        _respond = static call => call.Path == "/price" ? (200, 10) : (Hangs, 0);
        Create(2000, static i => i * 10, task => task.RetryForMs = retriesForTime ? DayMs : 0);
        var prices = Create(200, static i => i * 1000, static task => task.Url = "http://shop/price");

        GoOnTo(201_000);

        var late = prices.Where(id => _dueMs[id] <= 31_000).ToList();
        Assert.That(late.Select(LatenessOf), Is.All.AtMost(30_000));
        Assert.That(prices.Except(late).Select(LatenessOf), Is.All.Zero);
        Assert.That(_firing.InFlight, Is.InRange(1, 32));
    }

    [Test]
    public void A_slow_endpoint_shares_its_host_with_a_quick_one()
    {
        _respond = static call => (200, call.Path == "/price" ? 10 : 2000);
        Create(5000, static i => i);
        var prices = Create(1000, static _ => 10_000, static task => task.Url = "http://shop/price");

        GoOnTo(14_000);

        Assert.That(prices.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void A_queue_goes_on_with_other_services_and_keeps_its_rate()
    {
        _firing.Log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "q", MaxPerSecond = 50 }));
        _respond = static call => call is { Path: not "/price", AtMs: < 30_000 } ? (503, 1) : (200, 5);
        var orders = Create(1000, static _ => 0, static task => task.Queue = "q");
        var prices = Create(20, static i => 10_000 + (i * 500), static task =>
            (task.Queue, task.Url) = ("q", "http://other/price"));

        GoOnTo(70_000);

        Assert.That(prices.Select(LatenessOf), Is.All.LessThan(100));
        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        Assert.That(_calls.CountBy(static call => call.AtMs / 1000).Max(static one => one.Value), Is.AtMost(55));
    }

    [Test]
    public void A_run_that_waits_until_its_deadline_fails_and_is_never_sent([Values(503, Hangs)] int status)
    {
        _respond = call => call.AtMs < 7000 ? (status, 1) : (200, 5);
        var sales = Create(500, static _ => 0, static task => (task.DeadlineMs, task.TimeoutMs) = (3000, 5000));

        GoOnTo(20_000);

        var unsent = sales.Except(_calls.Select(static call => call.Task)).Select(id => Find(id).LastRun!).ToList();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_calls.Select(static call => call.AtMs), Is.All.AtMost(3000));
            Assert.That(sales.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Failed));
            Assert.That(unsent, Has.Count.GreaterThan(300).And.All.Property("Work").EqualTo(Work.NotStarted));
        }
    }

    [Test]
    public void A_new_owner_learns_the_pace_again_and_lets_no_deadline_pass_silently()
    {
        _respond = static call => call.AtMs < 60_000 ? (503, 1) : (200, 5);
        var orders = Create(1000, static _ => 0);
        var sale = Create(1, static _ => 5, static task => task.DeadlineMs = 31_000)[0];
        Create(100, static _ => 10);
        GoOnTo(30_000);

        using var former = _firing;
        _firing = new VirtualFiring(new FiringOptions(), AnswerAsync, former, downMs: 3000);
        GoOnTo(33_500);
        var overdueMs = _firing.OldestOverdueMs;
        GoOnTo(70_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(_calls.Count(static call => call.AtMs is >= 33_000 and < 60_000), Is.LessThan(120));
            Assert.That(overdueMs, Is.LessThan(2000));
            Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
            Assert.That(PhaseOf(sale), Is.EqualTo(TaskPhase.Failed));
        }
    }

    [Test]
    public void A_long_backlog_does_not_use_up_the_time_of_a_retry()
    {
        Serve(ModelService.Workers(2, static () => 50));
        var orders = Create(2000, static _ => 0, static task => task.RetryForMs = 20_000);

        GoOnTo(70_000);

        Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
    }

    [Test]
    public void Tasks_with_a_path_of_their_own_share_one_endpoint()
    {
        _respond = static call => call.AtMs < 30_000 ? (503, 1) : (200, 5);
        var next = 0;
        var orders = Create(5000, static _ => 0, task => task.Url = $"http://shop/{LettersOf(next++)}");

        GoOnTo(30_000);
        var (endpoints, calls) = (_firing.Endpoints.Count, _calls.Count);
        GoOnTo(40_000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(endpoints, Is.AtMost(Endpoints.MaxIdle + Endpoints.MaxPerTarget + 1));
            Assert.That(calls, Is.LessThan(3000));
            Assert.That(orders.Select(PhaseOf), Is.All.EqualTo(TaskPhase.Completed));
        }

        static string LettersOf(int number) => string.Concat($"{number}".Select(static digit => (char)(digit + 49)));
    }

    private List<long> Create(int count, Func<int, long> dueMs, Action<TaskDefinition>? change = null)
    {
        var ids = Enumerable.Range(_dueMs.Count + 1, count).Select(static id => (long)id).ToList();
        foreach (var (index, id) in ids.Index())
        {
            var task = Sample.OneShot($"http://shop/orders/{id}/cancel?key={id}");
            task.RetryForMs = DayMs;
            change?.Invoke(task);
            _firing.Log.Create(id, _startMs + (_dueMs[id] = dueMs(index)), task);
        }

        return ids;
    }

    private void Serve(ModelService.Take service) => _respond = call =>
    {
        var (isServed, endMs) = service(call.AtMs);
        return (isServed ? 200 : 503, (int)Math.Ceiling(endMs - call.AtMs));
    };

    private void GoOnTo(long atMs) => _firing.GoOn(TimeSpan.FromMilliseconds(atMs - NowMs));

    private TaskRecord Find(long id) => _firing.Log.Tasks.Find(new TaskId(id))!;

    private TaskPhase PhaseOf(long id) => Find(id).Phase;

    private long LatenessOf(long id) => (_calls.Find(call => call.Task == id)?.AtMs ?? int.MaxValue) - _dueMs[id];

    private Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var task = long.Parse(request.Headers.GetValues("X-Xcron-Task-Id").Single(), CultureInfo.InvariantCulture);
        var answer = new TaskCompletionSource<HttpResponseMessage>();
        _calls.Add(new Call(task, request.RequestUri!.AbsolutePath, NowMs));
        var (status, afterMs) = _respond(_calls[^1]);
        cancellationToken.Register(() => answer.TrySetCanceled(cancellationToken));
        if (status != Hangs)
            _firing.Agenda.After(afterMs, () => answer.TrySetResult(new HttpResponseMessage((HttpStatusCode)status)));
        return answer.Task;
    }

    private sealed record Call(long Task, string Path, long AtMs);
}
