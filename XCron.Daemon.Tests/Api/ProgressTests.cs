using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

internal sealed class ProgressTests
{
    [Test]
    public async Task A_bulk_call_shows_its_progress_under_its_id_until_it_ends()
    {
        var running = new RunningHost();
        for (var i = 0; i < 1100; i++)
            await running.CreateAsync($"many/{i}");
        var host = running.Host;
        host.Replica.Gate = new();
        var request = ApiHost.Request("POST", "/xcron/changeTasks", """{"action":"pause","name_prefix":"many/"}""");
        request.Request.Headers[ProgressResponse.Header] = "mine";

        var pausing = host.SendAsync(request);
        var (during, ofOther) = (await AskAsync("mine"), await AskAsync("other"));
        host.Replica.Gate.SetResult();

        using (Assert.EnterMultipleScope())
        {
            Assert.That((await pausing).Data.GetProperty("changed").GetInt32(), Is.EqualTo(1100));
            Assert.That(during, Is.EqualTo("""{"tasks":1000}"""), "the first write waits, and the next is ready");
            Assert.That(ofOther, Is.EqualTo("{}"));
            Assert.That(await AskAsync("mine"), Is.EqualTo("{}"));
        }

        async Task<string> AskAsync(string id) =>
            (await host.GetAsync($"/xcron/queryProgress?id={id}")).Data.GetRawText();
    }
}
