using System.Net;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Nightly tasks with a timeout of ten minutes, at a host that other tasks call too.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SlowCallTests
{
    private const int Orders = 40;
    private const int OrderEveryMs = 7000;

    private readonly List<(string Path, long AtMs)> _calls = [];
    private int _mostOpen;

    /// <summary>Null if the nightly calls never get a response.</summary>
    private long? _nightlyTakesMs;

    [TestCase(64, 1)]
    [TestCase(300, 1)]
    [TestCase(300, 8)]
    [TestCase(300, 300, Description = "more paths than a host has endpoints")]
    public void Calls_that_hang_delay_other_tasks_no_longer_than_with_a_timeout_of_30_s(int hanging, int paths)
    {
        var with30s = DelaysOfOrders(hanging, paths, timeoutMs: 30_000);
        var with10Minutes = DelaysOfOrders(hanging, paths, timeoutMs: 600_000);

        Assert.That(with30s.Max(), Is.GreaterThan(20_000), "the host was full");
        Assert.That(with10Minutes, Has.Length.EqualTo(Orders));
        Assert.That(with10Minutes.Zip(with30s, static (now, before) => now - before), Is.All.AtMost(100));
    }

    [Test]
    public void Each_job_of_five_minutes_is_sent_once_and_succeeds([Values(256, 300)] int maxConcurrent)
    {
        _nightlyTakesMs = 300_000;
        using var firing = Start(new FiringOptions { MaxConcurrent = maxConcurrent });
        var ids = CreateNightly(firing, count: 200, paths: 1, timeoutMs: 600_000);

        firing.GoOn(TimeSpan.FromMinutes(8));

        Assert.That(ids.Select(id => firing.Log.Tasks.Find(id)!.LastRun?.Status), Is.All.EqualTo(RunStatus.Ok));
        Assert.That((_calls.Count, firing.InFlight, firing.Endpoints.CountInTrouble()), Is.EqualTo((200, 0, (0, 0))));

        firing.GoOn(TimeSpan.FromMinutes(11));
        Assert.That((firing.Endpoints.CountInTrouble(), firing.Endpoints.Count), Is.EqualTo(((0, 0), 0)));
    }

    [Test]
    public void Slow_calls_are_limited_by_the_further_slots_and_give_them_back([Values(0, 50)] int further)
    {
        _nightlyTakesMs = 200_000;
        using var firing = Start(new FiringOptions { SpareSlots = further });
        CreateNightly(firing, count: 300, paths: 1, timeoutMs: 600_000);

        firing.GoOn(TimeSpan.FromMinutes(20));
        var latest = _calls[^1].AtMs;
        firing.GoOn(TimeSpan.FromMinutes(5));

        Assert.That((_calls.Count, firing.InFlight, _calls[^1].AtMs), Is.EqualTo((300, 0, latest)));
        Assert.That(_mostOpen, Is.InRange(further == 0 ? 64 : 65, 64 + further));
    }

    [Test]
    public void A_call_gives_up_its_slot_after_30_s_whatever_its_timeout([Values(300, 600, 601)] int timeoutSeconds)
    {
        using var firing = Start(new FiringOptions { MaxPerHost = 4 });
        CreateNightly(firing, count: 20, paths: 1, timeoutSeconds * 1000L);

        firing.GoOn(TimeSpan.FromSeconds(100));

        Assert.That(_calls, Has.Count.EqualTo(4 + 2 + 2 + 2));
    }

    /// <summary>A node with 256 MiB has about 400 further slots.</summary>
    [Test]
    public void Slow_calls_that_find_no_further_slot_delay_an_order_for_30_s_at_most(
        [Values(0, 400)] int further, [Values(1, 8, 464)] int paths)
    {
        var delays = DelaysOfOrders(hanging: 464, paths, timeoutMs: 600_000, further);

        Assert.That(delays, Has.Length.EqualTo(Orders).And.All.AtMost(30_000));
    }

    private static TaskId[] CreateNightly(VirtualFiring firing, int count, int paths, long timeoutMs) =>
    [
        .. Enumerable.Range(1, count).Select(id =>
        {
            // Digits in a path would count as an id.
            var path = string.Concat($"{id % paths}".Select(static digit => (char)('g' + digit - '0')));
            var definition = Sample.Periodic("0 0 1 7 *", url: $"http://shop.test/night/{path}");
            definition.TimeoutMs = timeoutMs;
            definition.MaxAttempts = 1;
            return firing.Log.Create(id, firing.NowMs + 1000, definition);
        }),
    ];

    private long[] DelaysOfOrders(int hanging, int paths, long timeoutMs, int further = SlotLimits.MaxForQueues)
    {
        _calls.Clear();
        using var firing = Start(new FiringOptions { SpareSlots = further });
        CreateNightly(firing, hanging, paths, timeoutMs);
        var firstMs = firing.NowMs + 6000;
        for (var order = 0; order < Orders; order++)
        {
            var definition = Sample.OneShot($"http://shop.test/orders/{order}");
            definition.RetryForMs = ShopFiring.DayMs;
            firing.Log.Create(10_000 + order, firstMs + (order * OrderEveryMs), definition);
        }

        firing.GoOn(TimeSpan.FromMinutes(9));
        return
        [
            .. from order in Enumerable.Range(0, Orders)
               from call in _calls
               where call.Path == $"/orders/{order}"
               select call.AtMs - firstMs - (order * OrderEveryMs),
        ];
    }

    private VirtualFiring Start(FiringOptions options)
    {
        VirtualFiring firing = null!;
        firing = new VirtualFiring(options, (request, cancellationToken) =>
        {
            var path = request.RequestUri!.AbsolutePath;
            _calls.Add((path, firing.NowMs));
            _mostOpen = Math.Max(_mostOpen, firing.InFlight);
            var response = new TaskCompletionSource<HttpResponseMessage>();
            cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
            if ((path.StartsWith("/orders", StringComparison.Ordinal) ? 10 : _nightlyTakesMs) is { } takesMs)
                firing.Agenda.After(takesMs, () => response.TrySetResult(new HttpResponseMessage(HttpStatusCode.OK)));
            return response.Task;
        });
        return firing;
    }
}
