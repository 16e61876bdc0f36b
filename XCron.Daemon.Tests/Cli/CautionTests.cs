namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class CautionTests : CommandFixture
{
    [Test]
    public async Task No_command_drops_that_the_service_may_have_done_the_work()
    {
        const string Caution = "The service may have done the work";
        for (var number = 0; number < 5; number++)
        {
            await CreateAsync($"pay/{number}", "/timeout");
            await Pipe.RunAsync("run", $"pay/{number}", "--wait");
        }

        var status = await Terminal.RunAsync("status");
        var task = await Pipe.RunAsync("get", "pay/0");
        var retry = await Terminal.RunAsync("retry", "pay/0");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(status.Lines, Has.Exactly(5).Contains(Caution), status.Output);
        Assert.That(task.Output, Does.Contain(Caution));
        Assert.That(retry.Errors, Does.Contain(Caution).And.Not.Contain("[y/N]"));
        Assert.That(retry.Output, Does.StartWith("Started"));
    }
}
