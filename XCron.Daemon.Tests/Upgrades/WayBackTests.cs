using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>Each case starts up to four servers. Side by side, they would starve each other on two cores.</summary>
[Category("Slow")]
[Category("EndToEnd")]
[Category("Release")]
[NonParallelizable]
internal sealed class WayBackTests
{
    [Test]
    public async Task The_previous_release_can_use_all_that_a_new_node_wrote_before_the_switch() =>
        await WayBack.CheckAsync(await Release.PreviousAsync());

    [Test]
    public async Task Two_of_three_nodes_can_go_back() =>
        await WayBack.CheckAsync(await Release.PreviousAsync(), upgradedNodes: 2);

    [Test]
    public async Task Old_and_new_nodes_form_a_cluster_and_replace_each_other()
    {
        var old = await Release.PreviousAsync();
        await using var daemons = new DaemonGroup();
        await daemons.StartThreeAsync(
            prepare: (daemon, place) => daemon.Program = place == 1 ? old.Program : DaemonProcess.ThisVersion);
        var inAnHour = TimeProvider.System.GetUtcNow().AddHours(1).ToUnixTimeSeconds();
        var id = await daemons[0].CreateOneShotAsync(inAnHour, "http://127.0.0.1:9/");

        // A new leader takes an old node in, and then an old leader a new one.
        foreach (var (leader, program) in new[] { (daemons[0], old.Program), (daemons[1], DaemonProcess.ThisVersion) })
        {
            var former = (await leader.MembersAsync()).Single(member => member.Host == daemons[2].Address);
            await daemons[2].KillAsync();
            await Eventually.HoldsAsync(
                async () => (await leader.PostAsync("/xcron/transferLeader", $$"""{"host":"{{leader.Address}}"}"""))
                    .GetProperty("code").GetInt32() == 0,
                () => leader.Output);
            Directory.Delete(daemons[2].Directory, recursive: true);
            Directory.CreateDirectory(daemons[2].Directory);

            await daemons[2].StartAsync(program);

            await leader.UntilMembersAsync(members =>
                members.Length == 3 && members.All(member => member.IsVoter && member.Id != former.Id));
            await daemons[2].AssertHasTasksAsync([id]);
        }
    }
}
