using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A task with "alert": false is a notice in status, whatever goes wrong with it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class QuietTaskTests : IDisposable
{
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [TestCase("+1s", Once, "tasks_failing")]
    [TestCase("* * * * *", Once, "tasks_failing")]
    [TestCase("* * * * *", $"{Once}, \"done_within\": 30", "runs_outstanding tasks_failing")]
    [TestCase("* * * * *", $"{Once}, \"done_within\": 30, \"in_order\": true", "runs_outstanding times_waiting")]
    public async Task Its_failure_is_a_notice_and_that_of_another_task_a_problem(
        string format, string options, string kinds)
    {
        await _world.CreateAsync("customer/1/sync", format, $"{options}, \"alert\": false");
        await _world.PassAsync(130);
        var alone = await _world.GetAsync("status");

        await _world.CreateAsync("customer/2/sync", format, options);
        await _world.PassAsync(130);
        var together = await _world.GetAsync("status");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(KindsOf(alone, "problems", "customer/1/sync"), Is.Empty);
        Assert.That(KindsOf(alone, "notices", "customer/1/sync"), Is.SupersetOf(kinds.Split(' ')));
        Assert.That(KindsOf(together, "problems", "customer/1/sync"), Is.Empty);
        Assert.That(KindsOf(together, "notices", "customer/1/sync"), Is.SupersetOf(kinds.Split(' ')));
        Assert.That(KindsOf(together, "problems", "customer/2/sync"), Is.SupersetOf(kinds.Split(' ')));
    }

    [Test]
    public async Task Many_of_them_leave_no_rest_among_the_problems()
    {
        for (var number = 0; number < 25; number++)
            await _world.CreateAsync($"sync{number}", "* * * * *", $"{Once}, \"done_within\": 30, \"alert\": false");

        await _world.PassAsync(100);

        var problems = (await _world.GetAsync("status")).GetProperty("problems").EnumerateArray();
        Assert.That(
            problems.Select(static one => $"{one.GetProperty("kind")}"), Is.EquivalentTo(["clock_wrong", "node_down"]));
    }

    [Test]
    public async Task Its_lost_day_and_its_expired_run_are_notices()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("night", "0 9 * * *", "\"alert\": false");
        await _world.CreateAsync("price", "+1h", "\"alert\": false, \"deadline\": 60");

        await _world.RestartAsync(downSeconds: 3 * 86_400);

        var status = await _world.GetAsync("status");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(KindsOf(status, "notices", "night"), Is.EqualTo(["runs_unresolved"]));
        Assert.That(KindsOf(status, "notices", "price"), Is.EqualTo(["runs_expired"]));
    }

    private static string[] KindsOf(JsonElement status, string list, string task) =>
    [
        .. from found in status.GetProperty(list).EnumerateArray()
           where found.GetRawText().Contains($"\"name\":\"{task}\"", StringComparison.Ordinal)
           select $"{found.GetProperty("kind")}",
    ];
}
