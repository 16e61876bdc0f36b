using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The procedures of docs/operate/clusters.md, with API keys and no shared secret.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[NonParallelizable]
internal sealed class LockedClusterTests : KeyedDaemons
{
    [Test]
    [Category("Smoke")]
    public async Task A_single_node_refuses_a_node_on_its_own_machine_until_an_admin_names_it()
    {
        var first = await StartAsync(WithKey(Daemons.Add("--log.audit", "true")));
        var id = await first.CreateOneShotAsync(InAnHour, Receiver.Url);
        var stranger = WithKey(Daemons.Add("--peer.join", first.Address));

        stranger.Start();
        await UntilRefusedAsync(stranger);

        Assert.That(await first.MembersAsync(), Has.Length.EqualTo(1));
        Assert.That(await stranger.HasTaskAsync(id), Is.False);
        Assert.That(await ListAsync(first, "status", "problems"), Is.Empty);
        Assert.That(first.Output, Does.Contain($"{stranger.Address} {NotProved}"));

        await ChangeAsync(first, "addPeer", stranger);

        await UntilVotersAsync(first, first, stranger);
        await stranger.AssertHasTasksAsync([id]);
    }

    [Test]
    [Category("Release")]
    public async Task Three_nodes_refuse_a_node_with_another_key_until_an_admin_names_it_on_a_follower()
    {
        await StartThreeAsync();
        var (leader, _) = await Daemons.LeaderAsync(Daemons[0]);
        var follower = Daemons.All.First(daemon => daemon != leader);
        var fourth = WithKey(Daemons.Add("--peer.join", follower.Address), OtherKey);

        fourth.Start();
        await UntilRefusedAsync(fourth);
        Assert.That(await leader.MembersAsync(), Has.Length.EqualTo(3));
        var shell = new FakeShell(follower.HttpAddress) { Variables = { ["XCRON_API_KEY"] = AdminKey } };
        var added = await shell.RunAsync("node", "add", fourth.Address);

        Assert.That(added.Output, Does.Contain("Added the node"));
        await fourth.WaitUntilReadyAsync();
        await UntilVotersAsync(leader, [.. Daemons.All]);
        Assert.That(await ListAsync(leader, "listChanges", "changes"), Has.Length.EqualTo(1));
    }

    [Test]
    [Category("Release")]
    public async Task A_running_cluster_gets_its_first_secret_without_a_restart()
    {
        var file = Path.GetTempFileName();
        try
        {
            await Daemons.StartThreeAsync(_ => ["--conf", file], prepare: static (daemon, _) => WithKey(daemon));

            await File.WriteAllTextAsync(file, "peer.shared_secret = 'a long random text'");
            foreach (var daemon in Daemons.All)
                await UntilLogHasAsync(daemon, "Changed: [peer] shared_secret");

            var id = await Daemons[0].CreateOneShotAsync(InAnHour, Receiver.Url);
            foreach (var daemon in Daemons.All)
                await daemon.AssertHasTasksAsync([id]);
            var withoutSecret = WithKey(Daemons.Add("--peer.join", Daemons[0].Address));
            withoutSecret.Start();
            await UntilLogHasAsync(withoutSecret, "shared secret is different");
        }
        finally
        {
            File.Delete(file);
        }

        static Task UntilLogHasAsync(DaemonProcess daemon, string text) => Eventually.HoldsAsync(
            () => Task.FromResult(daemon.Output.Contains(text, StringComparison.Ordinal)), () => daemon.Output);
    }

    [Test]
    [Category("Release")]
    public async Task A_node_with_other_keys_takes_the_place_of_a_member_at_its_address()
    {
        await StartThreeAsync();
        var id = await Daemons[0].CreateOneShotAsync(InAnHour, Receiver.Url);
        var former = (await Daemons[0].MembersAsync()).Single(member => member.Host == Daemons[2].Address);
        await Daemons[2].KillAsync();
        Directory.Delete(Daemons[2].Directory, recursive: true);
        Directory.CreateDirectory(Daemons[2].Directory);

        await StartAsync(WithKey(Daemons[2], OtherKey));

        await Daemons[2].AssertHasTasksAsync([id]);
        await UntilJournalSaysAsync(
            Daemons[0], Daemons[2], $"replaced node {former.Id}; it answers at a known address");
    }

    [Test]
    [Category("Release")]
    public async Task One_node_moves_by_the_word_of_an_admin()
    {
        await StartThreeAsync();
        await Daemons[2].KillAsync();
        var moved = WithKey(Daemons.AddCopyOf(Daemons[2].Directory));

        moved.Start();
        await UntilRefusedAsync(moved);
        await ChangeAsync(Daemons[0], "addPeer", moved);

        await moved.WaitUntilReadyAsync();
        await UntilVotersAsync(Daemons[0], Daemons[0], Daemons[1], moved);
    }

    [Test]
    [Category("Release")]
    public async Task All_nodes_move_although_no_two_have_the_same_keys()
    {
        await StartThreeAsync();
        var id = await Daemons[0].CreateOneShotAsync(InAnHour, Receiver.Url);
        await Task.WhenAll(Daemons.All.Select(static daemon => daemon.KillAsync()));

        var moved = await StartWithNewPeerHostsAsync([Ports.Free(), Ports.Free(), Ports.Free()]);

        await UntilVotersAsync(moved[0], moved);
        await moved[1].AssertHasTasksAsync([id]);
    }

    [Test]
    [Category("Release")]
    public async Task Nodes_that_ran_alone_merge_although_no_two_have_the_same_keys()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => StartAsync(WithKey(Daemons.Add()))));
        var id = await Daemons[1].CreateOneShotAsync(InAnHour, Receiver.Url);
        await Task.WhenAll(Daemons.All.Select(static daemon => daemon.KillAsync()));

        var merged = await StartWithNewPeerHostsAsync([.. Daemons.All.Select(static daemon => daemon.Ports)]);

        await UntilVotersAsync(merged[1], merged);
        await merged[0].AssertHasTasksAsync([id]);
    }

    [Test]
    [Category("Release")]
    public async Task A_leader_removes_itself_and_leaves_a_single_node_that_works_and_moves()
    {
        var first = await StartAsync(WithKey(Daemons.Add()));
        var second = WithKey(Daemons.Add("--peer.join", first.Address));
        second.Start();
        await ChangeAsync(first, "addPeer", second);
        await UntilVotersAsync(first, first, second);

        await ChangeAsync(first, "removePeer", first);
        await UntilVotersAsync(second, second);
        await Daemons.LeaderAsync(second);
        var id = await second.CreateOneShotAsync(InAnHour, Receiver.Url);
        Assert.That(second.Output, Does.Not.Contain("There are two clusters"));

        await second.KillAsync();
        var moved = WithKey(Daemons.Add());
        DaemonGroup.ReplaceFiles(moved.Directory, second.Directory);
        await StartAsync(moved);
        await UntilVotersAsync(moved, moved);
        await moved.AssertHasTasksAsync([id]);
    }

    [Test]
    [Category("Release")]
    public async Task A_cluster_of_the_previous_release_is_upgraded_node_by_node_and_grows_meanwhile()
    {
        var old = (await Release.PreviousAsync()).Program;
        await Daemons.StartThreeAsync(prepare: (daemon, _) => WithKey(daemon).Program = old);
        var id = await Daemons[0].CreateOneShotAsync(InAnHour, Receiver.Url);
        await UpgradeAsync(Daemons[0]);
        await ChangeAsync(Daemons[0], "transferLeader", Daemons[0]);

        // The admin can ask an old member.
        var oldNewcomer = WithKey(Daemons.Add("--peer.join", Daemons[1].Address));
        oldNewcomer.Program = old;
        oldNewcomer.Start();
        await UntilRefusedAsync(oldNewcomer);
        await ChangeAsync(Daemons[1], "addPeer", oldNewcomer);
        await UntilVotersAsync(Daemons[0], [.. Daemons.All]);

        foreach (var daemon in Daemons.All.Where(daemon => daemon.Program == old).ToArray())
            await UpgradeAsync(daemon);
        foreach (var daemon in Daemons.All)
            await daemon.AssertHasTasksAsync([id]);

        static async Task UpgradeAsync(DaemonProcess daemon)
        {
            Assert.That(await daemon.StopAsync(Eventually.Limit), Is.Zero);
            daemon.Program = DaemonProcess.ThisVersion;
            await StartAsync(daemon);
        }
    }

    private static Task UntilJournalSaysAsync(DaemonProcess asked, DaemonProcess node, string note) =>
        Eventually.HoldsAsync(
            async () => (await ListAsync(asked, "listChanges", "changes")).Count(change =>
                $"{change.GetProperty("action")} {change.GetProperty("name")}" == $"add {node.Address}"
                && change.TryGetProperty("note", out var said) && said.GetString() == note) == 1,
            () => $"the journal lacks \"{note}\"\n{asked.Output}");

    /// <summary>Starts copies of the three stopped nodes. Each gets a key of its own.</summary>
    private async Task<DaemonProcess[]> StartWithNewPeerHostsAsync(Ports[] ports)
    {
        var hosts = string.Join(",", ports.Select(static port => $"127.0.0.1:{port.Peer}"));
        var started = new DaemonProcess[ports.Length];
        for (var i = 0; i < ports.Length; i++)
        {
            started[i] = Daemons.AddAt(
                ports[i], "--peer.peer_hosts", hosts, "--peer.self", $"127.0.0.1:{ports[i].Peer}");
            DaemonGroup.ReplaceFiles(WithKey(started[i], $"{OtherKey} {i}").Directory, Daemons[i].Directory);
        }

        return await Task.WhenAll(started.Select(StartAsync));
    }
}
