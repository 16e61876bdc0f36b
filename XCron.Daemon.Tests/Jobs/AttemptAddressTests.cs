using System.Net;

namespace XCron.Daemon.Tests.Jobs;

internal sealed class AttemptAddressTests
{
    private static readonly IPAddress[] Three = [new([10, 0, 0, 1]), new([10, 0, 0, 2]), new([10, 0, 0, 3])];

    [TestCase("503 502 500 409 200", "12312")]
    [TestCase("503 0 504 409 200", "12222")]
    [TestCase("0 503 200", "112")]
    public async Task A_retry_moves_on_unless_the_instance_may_have_the_run(string statuses, string hosts)
    {
        using var world = new JobWorld { Addresses = Three };
        var left = new Queue<HttpStatusCode>(statuses.Split(' ').Select(Enum.Parse<HttpStatusCode>));
        world.Respond = _ => Task.FromResult<HttpStatusCode?>(left.Dequeue() is not 0 and var status ? status : null);

        await world.CreateAsync("pay", "+1s");
        await world.PassAsync(120);

        Assert.That(HostsOf(world), Is.EqualTo(hosts));
        Assert.That((await world.RunsAsync("pay")).Single().TryGetProperty("address", out _), Is.False);
    }

    [Test]
    public async Task A_retry_by_hand_on_another_node_moves_on()
    {
        using var world = new JobWorld() { Addresses = Three };
        world.Respond = JobWorld.Always(HttpStatusCode.ServiceUnavailable);
        await world.CreateAsync("pay", "+1s", """ "retry": {"max_attempts": 1} """);
        await world.PassAsync(2);
        await world.RestartAsync(downSeconds: 0);

        await world.DoAsync("retryRun", $$"""{"run_id": "{{world.Calls[0].RunId}}"}""");
        await world.PassAsync(2);

        Assert.That(HostsOf(world), Is.EqualTo("12"));
        foreach (var call in (string[])["listRuns?status=failed", "queryTask?name=pay", "backup"])
            Assert.That(await world.BackupAsync(call), Does.Contain("\"address\":\"10.0.0.2"), call);
    }

    [Test]
    public async Task A_long_job_moves_on_after_a_failure_and_stays_after_silence([Values] bool overtakesThe202)
    {
        using var world = new JobWorld { Addresses = Three };
        await world.CreateAsync("pay", "+1s", """ "async": {"timeout": 10}, "retry": {"max_attempts": 3} """);
        world.Clock.Advance(1000);
        await (overtakesThe202 ? world.SendAndHangAsync() : world.StepAsync());

        await world.StopsAsync(world.Calls[0], "failed");
        await world.PassAsync(120);

        Assert.That(HostsOf(world), Is.EqualTo("122"));
        var run = (await world.RunsAsync("pay")).Single();
        Assert.That(
            run.GetProperty("earlier_attempts").EnumerateArray().Prepend(run)
                .Select(static attempt => attempt.GetProperty("address").GetString()),
            Is.EqualTo(["10.0.0.2", "10.0.0.2", "10.0.0.1"]));
    }

    private static string HostsOf(JobWorld world) =>
        string.Concat(world.Calls.Select(static call => call.Address!.GetAddressBytes()[^1]));
}
