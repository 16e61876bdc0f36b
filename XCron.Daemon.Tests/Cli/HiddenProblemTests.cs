namespace XCron.Daemon.Tests.Cli;

/// <summary>Problems that no failed run tells of.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class HiddenProblemTests : CommandFixture
{
    [Test]
    public async Task A_follower_without_its_predecessor_is_a_problem_until_that_is_created()
    {
        var callback = $$"""{"url": "{{Receiver.Url}}"}""";
        var file = $$"""
            {"task_id": "1", "has_followers": true,
             "task": {"type": 1, "format": "@daily", "name": "a", "queue": "gone", "callback": {{callback}} } }
            {"task_id": "2",
             "task": {"type": 1, "format": "@after a", "name": "pay/b", "callback": {{callback}} } }
            """;
        var team = Pipe with { Variables = new() { ["XCRON_API_KEY"] = TeamKey } };
        await PostAsync("import?paused=false", file, isRefused: true);

        var (broken, own) = (await Pipe.RunAsync("status"), await team.RunAsync("status"));
        await CreateAsync("a");

        Assert.That((broken.Exit, own.Exit, (await Pipe.RunAsync("status")).Exit), Is.EqualTo((1, 1, 0)));
        Assert.That(broken.Output, Does.Contain("Affected task: pay/b (@after a)"));
    }

    [Test]
    public async Task A_run_whose_response_never_ends_fails()
    {
        // On a busy machine, even the status can come too late. The run is then retried.
        Receiver.KeepsOpen = static callback => callback.Path == "/open";
        await PostAsync("createTask", $$"""
            {"type": 2, "format": "+1h", "name": "script", "retry": {"max_attempts": 100, "max_backoff": 1},
             "callback": {"url": "{{Receiver.Url}}/open", "timeout": 1} }
            """);

        var run = await Pipe.RunAsync("run", "script", "--extra", "--wait");

        Assert.That(run.Exit, Is.Not.Zero, run.Output);
        Assert.That((await Pipe.RunAsync("runs", "script")).Output, Does.Contain("xcron hung up"));
    }
}
