namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Daemons that are started again at other addresses, with the data they had.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class MovedClusterTests : DaemonFixture
{
    [Test]
    public async Task All_addresses_change_at_once_and_the_data_is_there()
    {
        await Daemons.StartThreeAsync();
        var inAnHour = (NowMs / 1000) + 3600;
        var id = await Daemons[0].CreateOneShotAsync(inAnHour, "http://127.0.0.1:9/");

        await Daemons.MoveAllAsync();
        await Daemons[1].AssertHasTasksAsync([id]);
        var later = await Daemons[2].CreateOneShotAsync(inAnHour, "http://127.0.0.1:9/");
        var addresses = Daemons.All.Select(static daemon => daemon.Address).Order().ToArray();
        await Daemons[0].UntilMembersAsync(members =>
            members.Select(static member => member.Host).Order().SequenceEqual(addresses)
            && members.All(static member => member.IsVoter && member.IsUp));

        // From now on by the log alone: the configuration of whoever starts again may have the addresses of old.
        await Daemons[0].KillAsync();
        Daemons[0].Start();
        await Daemons[0].WaitUntilReadyAsync();
        await Daemons[0].AssertHasTasksAsync([id, later]);
    }

    [Test]
    public async Task A_copy_does_not_take_the_seat_of_a_node_that_is_down_and_stops_when_the_node_is_back()
    {
        await Daemons.StartThreeAsync();
        var (original, ports) = (Daemons[0], Ports.Free());
        var self = $"127.0.0.1:{ports.Peer}";
        var copy = Daemons.AddAt(ports, "--peer.peer_hosts", self, "--peer.self", self);
        await original.KillAsync();
        DaemonGroup.ReplaceFiles(copy.Directory, original.Directory);

        copy.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(copy.Output.Contains("may be a copy")), () => copy.Output);
        original.Start();

        Assert.That(await copy.WaitForExitAsync(Eventually.Limit), Is.EqualTo(1));
        Assert.That(copy.Output, Does.Contain($"still answers at {original.Address}"));
        await original.WaitUntilReadyAsync();
        await original.UntilMembersAsync(members => members.All(member => member.IsUp && member.Host != self));
    }

    [Test]
    public async Task A_move_beside_a_dead_node_waits_and_names_the_way_out()
    {
        await Daemons.StartThreeAsync();
        var (leader, _) = await Daemons.LeaderAsync(Daemons[0]);
        var moving = leader == Daemons[0] ? 1 : 0;
        await Daemons[moving].KillAsync();
        var id = await leader.CreateOneShotAsync((NowMs / 1000) + 3600, "http://127.0.0.1:9/");
        var dead = Daemons.All.Single(daemon => daemon.IsRunning && daemon != leader);
        await dead.KillAsync();

        await Daemons.MoveAsync(moving);

        var moved = Daemons[moving];
        await leader.UntilStatusSaysAsync($"It waits for {dead.Address}.", "recover --moved");
        Assert.That(await moved.HasTaskAsync(id), Is.False);
        await moved.KillAsync();
        var (refused, risk) = await moved.RunAsync("recover", "--moved");
        Assert.That((refused, risk.Contains("two leaders", StringComparison.Ordinal)), Is.EqualTo((1, true)), risk);
        Assert.That((await moved.RunAsync("recover", "--moved", "--yes")).Code, Is.Zero);
        moved.Start();
        await moved.WaitUntilReadyAsync();
        await moved.AssertHasTasksAsync([id]);
        await leader.UntilMembersAsync(members => members.Any(member => member.Host == moved.Address));
        Assert.That(moved.Output, Does.Not.Contain("old copy"));
    }

    [Test]
    public async Task Nodes_that_move_tell_the_others([Values] bool isTogether)
    {
        await Daemons.StartThreeAsync();

        await Daemons.MoveAsync(0);
        if (!isTogether)
            await Daemons[0].WaitUntilReadyAsync();
        await Daemons.MoveAsync(1);

        var addresses = Daemons.All.Select(static daemon => daemon.Address).Order().ToArray();
        await Daemons[2].UntilMembersAsync(members =>
            members.Select(static member => member.Host).Order().SequenceEqual(addresses)
            && members.All(static member => member.IsVoter && member.IsUp));
    }
}
