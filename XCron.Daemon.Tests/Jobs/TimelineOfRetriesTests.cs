using System.Net;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The counts from which the page Now is made.</summary>
internal sealed class TimelineOfRetriesTests
{
    [Test]
    public async Task A_run_counts_once_however_often_a_person_retries_it([Values("+1s", "1 * * * * *")] string format)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.BadGateway) };
        await world.CreateAsync("job", format, """ "retry": {"max_attempts": 1} """);
        await world.PassAsync(2);

        Assert.That(await RetryAsync(), Is.EqualTo("0 ok, 1 failed"));
        world.Respond = JobWorld.Always(HttpStatusCode.OK);
        Assert.That(await RetryAsync(), Is.EqualTo("1 ok, 0 failed"));
        Assert.That(world.Calls, Has.Count.EqualTo(3));

        async Task<string> RetryAsync()
        {
            await world.DoAsync("retryRun", $$"""{"run_id": "{{world.Calls[0].RunId}}"}""");
            await world.PassAsync(1);
            const long From = JobWorld.StartMs / 1000;
            var step = (await world.GetAsync($"timeline?from={From}&to={From + 60}&step=60")).GetProperty("steps")[0];
            return $"{CountOf("ok")} ok, {CountOf("failed")} failed";

            int CountOf(string status) => step.TryGetProperty(status, out var runs) ? runs.GetInt32() : 0;
        }
    }
}
