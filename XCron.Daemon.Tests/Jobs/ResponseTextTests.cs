using System.Net;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Jobs;

internal sealed class ResponseTextTests
{
    [TestCase("@every 1s", "booked with ***")]
    [TestCase("+1s", "")]
    public async Task The_log_gets_the_answer_of_a_periodic_success(string format, string text)
    {
        using var world = new JobWorld() { Respond = JobWorld.Always(HttpStatusCode.OK) };
        world.Content = static _ => new StringContent("booked with token-of-a-header");
        await world.CreateAsync("job", format);
        await world.DoAsync("updateTask", """{"name": "job", "callback": {"headers": {"X": "token-of-a-header"}}}""");

        await world.PassAsync(1.5);

        var results = world.Log.Entries
            .Select(static entry => TaskCommand.Parser.ParseFrom(entry.Payload.Span).Finish);
        Assert.That(results.Single(static finish => finish is not null).Attempts.Single().Answer, Is.EqualTo(text));
    }

    [Test]
    public async Task An_expected_text_survives_a_backup()
    {
        using var world = new JobWorld();
        using var restored = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        restored.Content = static _ => new StringContent("成功\n\"1\"\n");
        await world.CreateAsync("job", "+1s");
        await world.DoAsync("updateTask", """{"name": "job", "callback": {"expect": "\u6210功\n\"1\""}}""");

        await restored.DoAsync("import?paused=false", await world.BackupAsync());
        await restored.PassAsync(2);

        var callback = (await restored.GetAsync("queryTask?name=job")).GetProperty("callback");
        Assert.That(callback.GetProperty("expect").GetString(), Is.EqualTo("成功\n\"1\""));
        Assert.That(await restored.StatusesAsync("job"), Is.EqualTo("ok"));
    }

    [TestCase("OK\\n", 1)]
    [TestCase("a", 1025)]
    public async Task A_text_that_cannot_be_expected_is_refused(string text, int times)
    {
        using var world = new JobWorld();
        var expect = string.Concat(Enumerable.Repeat(text, times));

        var answer = await world.PostAsync("createTask", $$"""{"callback": {"expect": "{{expect}}"} }""");

        Assert.That(answer.Text, Does.Contain("at most 1024 bytes without white space around it"));
    }
}
