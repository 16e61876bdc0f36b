using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

[Category("Slow")]
[Category("EndToEnd")]
[Platform(Exclude = "Win", Reason = "Windows deletes no open files.")]
internal sealed class DeletedDirectoryTests : DaemonFixture
{
    private static long InAnHour => (NowMs / 1000) + 3600;

    [Test]
    public async Task A_single_node_refuses_writes_and_its_backup_brings_the_tasks_back()
    {
        var node = await Daemons.StartOneAsync();
        var id = await node.CreateOneShotAsync(InAnHour, Receiver.Url);

        Directory.Delete(node.Directory, recursive: true);

        await Eventually.HoldsAsync(
            async () => (await node.ReadinessAsync()).Contains("raft_dir was deleted", StringComparison.Ordinal),
            () => node.Output);
        var refused = await node.PostAsync("/xcron/deleteTask", $$"""{"task_id":"{{id}}"}""");
        var status = await node.GetAsync("/xcron/status");
        Assert.That(refused.GetProperty("code").GetInt32(), Is.EqualTo(ApiCode.NoLeader));
        Assert.That((string[])[$"{refused}", $"{status}"], Has.All.Contain("raft_dir was deleted"));
        Assert.That(status.GetProperty("data").GetProperty("ok").GetBoolean(), Is.False);

        var backup = await node.SaveAsync("backup");
        await node.StopAsync(TimeSpan.FromSeconds(60));
        await node.StartAsync(DaemonProcess.ThisVersion);
        await node.CallAsync("import?paused=false", backup);
        await node.AssertHasTasksAsync([id]);
    }

    [Test]
    [Category("Release")]
    public async Task A_member_exits_and_gets_the_data_again_at_its_next_start()
    {
        await Daemons.StartThreeAsync();
        var id = await Daemons[0].CreateOneShotAsync(InAnHour, Receiver.Url);

        Directory.Delete(Daemons[2].Directory, recursive: true);

        Assert.That(await Daemons[2].WaitForExitAsync(TimeSpan.FromSeconds(30)), Is.EqualTo(1));
        Assert.That(Daemons[2].Output, Does.Contain("raft_dir was deleted"));
        await Daemons[2].StartAsync(DaemonProcess.ThisVersion);
        await Daemons[2].AssertHasTasksAsync([id]);
    }
}
