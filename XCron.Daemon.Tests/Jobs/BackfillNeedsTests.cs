using System.Net;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A backfill of the monthly task "job", which needs the daily task "night". Day 2 is the 17th.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class BackfillNeedsTests : IDisposable
{
    private const string InOrder = Watched + ", \"in_order\": true";
    private const string NeedsNight = InOrder + ", \"needs\": [\"night\"]";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task It_waits_for_a_failed_night_says_so_and_goes_on_by_itself(
        [Values("retryRun", "dismissRun")] string repair, [Values] bool isFollower)
    {
        _world.Respond = static call =>
            JobWorld.Always(call.Task == "night" && call.DayOf() == 2 ? HttpStatusCode.BadGateway : HttpStatusCode.OK)(
                call);
        await _world.CreateAsync("night", "0 4 * * *", Watched);
        await _world.PassHoursAsync(72);
        await _world.CreateAsync("job", "0 9 17 * *", isFollower ? InOrder : NeedsNight);
        await _world.CreateAsync("close", "@after job", """ "in_order": true, "needs": ["night"] """);

        var plan = await _world.BackfillAsync(-40, 2);
        await _world.RestartAsync(downSeconds: 5);
        await _world.PassAsync(3);
        var waiting = (await _world.GetAsync("queryTask?name=job")).GetProperty("backfill");
        var found = (await _world.FindingsAsync()).Single(static one => one.TryGetProperty("waits_for", out _));
        var before = (_world.DaysOf(), _world.DaysOf("close"));
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync(repair, $$"""{"name": "night", "scheduled_time": {{On(2, 4)}} }""");
        await _world.PassAsync(3);

        using (Assert.EnterMultipleScope())
        {
            Assert.That($"{plan.GetProperty("warnings")}", Does.Contain("needs the run of night for 2027-01-17 04:00"));
            Assert.That($"{waiting.GetProperty("message")}", Does.Contain("needs the run of night for 2027-01-17"));
            Assert.That($"{found.GetProperty("waits_for").GetProperty("name")}", Is.EqualTo("night"));
            Assert.That(before, Is.EqualTo((isFollower ? "-29 2" : "-29", "-29")));
            Assert.That((_world.DaysOf(), _world.DaysOf("close")), Is.EqualTo(("-29 2", "-29 2")));
            Assert.That(await _world.FindingsAsync(), Is.Empty);
        }
    }

    [Test]
    public async Task It_waits_for_the_backfill_of_the_nights()
    {
        await _world.CreateAsync("night", "0 4 * * *", Watched);
        await _world.CreateAsync("job", "0 9 13 * *", NeedsNight);

        await _world.PostAsync("backfill", $$"""{"name": "night", {{Days(-9, -2)}} }""");
        await _world.BackfillAsync(-9, -1);
        await _world.PassAsync(5);

        Assert.That(_world.Calls.ConvertAll(static call => call.Task).IndexOf("job"), Is.EqualTo(8));
    }

    [Test]
    public async Task A_step_that_needs_another_branch_runs_after_it_and_does_not_wait_for_its_own_backfill()
    {
        await _world.CreateAsync("job", "0 4 * * *", InOrder);
        await _world.CreateAsync("report", "@after job", "\"in_order\": true");
        await _world.CreateAsync("check", "@after job");
        await _world.DoAsync("updateTask", """{"name": "report", "needs": ["check"]}""");

        var plan = await _world.BackfillAsync(-2, -1);

        Assert.That(
            _world.Calls.Select(static call => call.Task),
            Is.EqualTo(["job", "check", "report", "job", "check", "report"]));
        Assert.That($"{plan}", Does.Not.Contain("waits"));
    }

    [Test]
    public async Task Two_backfills_that_need_each_others_first_step_both_end()
    {
        await _world.CreateAsync("job", "0 4 * * *", InOrder);
        await _world.CreateAsync("night", "0 4 * * *", InOrder);
        await _world.CreateAsync("a", "@after job", """ "in_order": true, "needs": ["night"] """);
        await _world.CreateAsync("b", "@after night", """ "in_order": true, "needs": ["job"] """);

        await _world.PostAsync("backfill", $$"""{"name": "night", {{Days(-2, -1)}} }""");
        await _world.BackfillAsync(-2, -1);

        Assert.That((_world.DaysOf("a"), _world.DaysOf("b")), Is.EqualTo(("-2 -1", "-2 -1")));
    }

    [Test]
    public async Task A_log_from_before_0_11_holds_nothing_back()
    {
        using var world = new JobWorld(ClusterVersion.V09) { Respond = JobWorld.Always(HttpStatusCode.BadGateway) };
        await world.CreateAsync("night", "0 4 * * *", Watched);
        await world.PassHoursAsync(24);
        await world.CreateAsync("job", "0 5 * * *", NeedsNight);
        var job = world.Tasks.FindByName("job")!;

        var before = world.Tasks.Order.NeedOfBackfill(job, On(1, 5) * 1000);
        await world.RaiseToAsync(ClusterVersion.V011);

        Assert.That((before, world.Tasks.Order.NeedOfBackfill(job, On(1, 5) * 1000)?.Name), Is.EqualTo(
            (default(BlockingTime), "night")));
    }
}
