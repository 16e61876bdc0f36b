using System.Globalization;
using System.Net;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Bursts for fast, slow and hanging targets, with and without queues, in virtual time.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class LineFairnessTests : IDisposable
{
    private const int Hangs = -1;
    private const int CollectMs = 20;

    private readonly Dictionary<string, int> _answerMs = [];
    private readonly List<Call> _calls = [];
    private VirtualFiring _firing = null!;

    public void Dispose() => _firing.Dispose();

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 12 })]
    [Category("Slow")]
    public void No_line_starves_and_each_keeps_its_order(int seed)
    {
        var random = new Random(seed);
        var places = random.Next(1, 9);
        var dueMs = Start(new FiringOptions
        {
            MaxPerHost = places,
            MaxClaimsPerCommand = random.Next(2, 100),
            MaxDue = _ => seed % 3 == 0 ? 400 : long.MaxValue,
        });
        SetQueue(new SetQueue { Name = "open" });
        SetQueue(new SetQueue { Name = "narrow", MaxConcurrent = places });
        SetQueue(new SetQueue { Name = "wide", MaxConcurrent = 100_000 });
        var (id, wanted) = (0, new Dictionary<string, List<long>>());
        foreach (var queue in (string[])["", "", "", "", "open", "narrow", "wide"])
        {
            var host = $"{(queue == "" ? "plain" : queue)}{wanted.Count}";
            _answerMs[host] = wanted.Count == 0 || random.Next(4) == 0 ? Hangs : random.Next(1, 100);
            wanted[host] = [.. Enumerable.Range(id + 1, random.Next(1, 600)).Select(static one => (long)one)];
            wanted[host].ForEach(_ => Create(++id, dueMs, host, queue));
        }

        _answerMs["bystander"] = 1;
        for (var step = 0; step < 50; step++)
            Create(++id, dueMs + (step * 100), "bystander");
        _firing.GoOn(TimeSpan.FromSeconds(70));

        var calls = _calls.ToLookup(static call => call.Host);
        Assert.That(
            calls["bystander"].Select(call => call.AtMs - dueMs),
            Is.EqualTo(Enumerable.Range(0, 50).Select(static step => step * 100)));
        foreach (var (host, ids) in wanted.Where(one => _answerMs[one.Key] != Hangs))
        {
            Assert.That(calls[host].Select(static call => call.Task), Is.EqualTo(ids), host);

            // A place in a queue is free when the result is written, and results are collected during a burst.
            var maxMs = _answerMs[host] + (host == "narrow5" ? CollectMs : 0);
            var starts = calls[host].Select(static call => call.AtMs).ToList();
            starts.InsertRange(0, Enumerable.Repeat(dueMs - _answerMs[host], places));
            Assert.That(
                calls[host].Zip(starts, static (call, beforeMs) => call.AtMs - beforeMs),
                Has.All.InRange(_answerMs[host], maxMs),
                $"{host} must never have a free place while its runs wait");
        }
    }

    [Test]
    public void A_target_that_hangs_has_only_twice_its_places_claimed()
    {
        var dueMs = Start(new FiringOptions());
        _answerMs["hanging"] = Hangs;
        for (var id = 1; id <= 5000; id++)
            Create(id, dueMs, "hanging");

        _firing.GoOn(TimeSpan.FromSeconds(20));

        Assert.That((_firing.InFlight, _firing.Waiting, _firing.Log.Tasks.Counters.Running), Is.EqualTo((64, 64, 128)));
    }

    [Test]
    public void A_run_is_not_missed_because_its_target_is_busy([Values] Misfire misfire)
    {
        var dueMs = (Start(new FiringOptions { MaxPerHost = 2 }) / 3_600_000 * 3_600_000) + 3_600_000;
        _answerMs["slow"] = 5000;
        for (var id = 1; id <= 100; id++)
        {
            var definition = Sample.Periodic("0 * * * *", url: "http://slow/");
            definition.Misfire = misfire;
            _firing.Log.Create(id, dueMs, definition);
        }

        _firing.GoOn(TimeSpan.FromMilliseconds(dueMs - _firing.NowMs + 300_000));

        Assert.That(_calls.Select(static call => call.Task), Is.EqualTo(Enumerable.Range(1, 100)));
    }

    [TestCase(5000, 1000, false)]
    [TestCase(90_000, 1000, false)]
    [TestCase(200_000, 1000, true)]
    [TestCase(5000, 61_000, false)]
    public async Task The_wait_for_a_target_outlasts_restarts_but_no_outage(int answerMs, int downMs, bool drains)
    {
        var options = new FiringOptions { MaxPerHost = 1 };
        var dueMs = (Start(options) / 60_000 * 60_000) + 60_000;
        _answerMs["slow"] = answerMs;
        for (var id = 1; id <= 40; id++)
        {
            var definition = Sample.Periodic("@every 24h", url: "http://slow/");
            (definition.Misfire, definition.TimeoutMs) = (Misfire.Skip, 600_000);
            _firing.Log.Create(id, dueMs, definition);
        }

        _firing.GoOn(TimeSpan.FromMilliseconds(dueMs - _firing.NowMs + 70_000));
        if (drains)
        {
            var renewal = Sessions.Of(_firing.Log.Tasks.Ownership.Owners[0], proposed: 2);
            renewal.Draining = true;
            _firing.Log.Apply(TaskCommands.EncodeRenew(renewal));
            _firing.GoOn(TimeSpan.FromSeconds(70));
        }

        using var first = _firing;
        using var second = _firing = new VirtualFiring(options, AnswerAsync, first, downMs);
        _firing.GoOn(TimeSpan.FromSeconds(70));
        _firing = new VirtualFiring(options, AnswerAsync, second, downMs);
        _answerMs["slow"] = 5000;

        // The runs that a dead node had claimed wait for their timeout.
        _firing.GoOn(TimeSpan.FromSeconds(250 + 630));

        var state = (SchedulerState)_firing.Log.Tasks;
        var restored = await StateFixture.Restored(await StateFixture.SnapshotOf(state));
        Assert.That(state.Counters.RunsOk + state.Counters.RunsSkipped, Is.EqualTo(40));
        Assert.That(state.Counters.RunsSkipped, downMs > 60_000 ? Is.GreaterThan(20) : Is.Zero);
        Assert.That(restored.TargetWaits.All, Is.Not.Empty.And.EqualTo(state.TargetWaits.All));
    }

    /// <summary>Returns a time for the burst.</summary>
    private long Start(FiringOptions options)
    {
        _firing = new VirtualFiring(options, AnswerAsync);
        return _firing.NowMs + 5000;
    }

    private void SetQueue(SetQueue queue) => _firing.Log.Apply(TaskCommands.EncodeQueue(queue));

    private void Create(long id, long dueMs, string host, string queue = "")
    {
        var definition = Sample.OneShot($"http://{host}/");
        (definition.Queue, definition.TimeoutMs) = (queue, 600_000);
        _firing.Log.Create(id, dueMs, definition);
    }

    private Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var (host, answer) = (request.RequestUri!.Host, new TaskCompletionSource<HttpResponseMessage>());
        var task = long.Parse(request.Headers.GetValues("X-Xcron-Task-Id").Single(), CultureInfo.InvariantCulture);
        _calls.Add(new Call(host, task, _firing.NowMs));
        if (_answerMs[host] != Hangs)
            _firing.Agenda.After(_answerMs[host], () => answer.SetResult(new HttpResponseMessage(HttpStatusCode.OK)));
        return answer.Task;
    }

    private sealed record Call(string Host, long Task, long AtMs);
}
