using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli;

[Category("EndToEnd")]
internal sealed class NodeCommandTests : CommandFixture
{
    [Test]
    public async Task The_journal_has_a_drain_and_a_resume_but_no_refused_removal()
    {
        var drain = await Pipe.RunAsync("node", "drain", "127.0.0.1", "--note", "new kernel");
        await Pipe.RunAsync("node", "resume", Node.Address, "--dry-run");
        var list = await Pipe.RunAsync("node", "list");
        await Pipe.RunAsync("node", "resume", Node.Address);
        var unasked = await Pipe.RunAsync("node", "remove", Node.Address);
        var refused = await Pipe.RunAsync("node", "remove", Node.Address, "--yes");

        var changes = (await Pipe.RunAsync("changes")).Output;
        Assert.That(drain.Errors, Does.Contain("keeps sending"));
        Assert.That(unasked.Errors, Does.Contain("Add --yes"));
        Assert.That(refused.Exit, Is.EqualTo(ExitCode.Failed));
        Assert.That(changes, Does.Match(@"resume\s+node .*\n.*drain.*new kernel").And.Not.Contain("remove"));
        Assert.That(list.Output, Does.Contain("up, drained"));
    }

    [Test]
    public async Task An_address_is_completed_and_a_near_miss_is_named()
    {
        var host = Node.Address;

        Assert.That((await Pipe.RunAsync("__complete", "--", "node", "lead", "127")).Lines, Is.EqualTo([host]));
        foreach (var wrong in (string[])[$"{host}0", new Uri(Node.HttpAddress).Authority])
            Assert.That((await Pipe.RunAsync("node", "lead", wrong)).Errors, Does.Contain($"did you mean \"{host}\""));
    }
}
