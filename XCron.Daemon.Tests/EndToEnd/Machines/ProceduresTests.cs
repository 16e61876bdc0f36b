using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd.Machines;

/// <summary>The procedures of docs/operate/clusters.md, on separate machines and without a shared secret.</summary>
internal sealed class ProceduresTests : MachinesFixture
{
    [Test]
    public async Task One_node_grows_to_three_when_an_admin_names_the_others([Values] bool hasKeys)
    {
        string[] keys = hasKeys ? ["--auth.api_keys", AdminEntry] : [];
        A.ApiKey = B.ApiKey = C.ApiKey = AdminKey;
        Start(A, keys);
        await CreateOrderAsync(A);

        Start(B, [.. Join(A), .. keys]);
        await B.UntilNotReadyAsync("xcron node add");
        await AddNodeAsync(A, B);
        await UntilClusterAsync(A, B);

        // C knows only B, which is neither the leader nor the node that the admin asks.
        Start(C, [.. Join(B), .. keys]);
        await C.UntilNotReadyAsync("xcron node add");
        await AddNodeAsync(A, C);

        await UntilClusterAsync(A, B, C);
        await UntilHasOrderAsync(C);
        Assert.That($"{await A.CallAsync("status")}", Does.Not.Contain("addresses_refused"));
    }

    [Test]
    public async Task A_node_that_has_lost_its_disk_is_replaced()
    {
        await StartThreeAsync();

        await C.Node.KillAsync();
        Start(C, PeerHosts(A, B, C));

        await UntilHasOrderAsync(C);
        await UntilClusterAsync(A, B, C);
    }

    [Test]
    public async Task A_first_node_that_has_lost_its_disk_and_knows_no_other_takes_no_tasks()
    {
        Start(A);
        Start(B, Join(A));
        await B.UntilNotReadyAsync("xcron node add");
        await AddNodeAsync(A, B);
        await UntilClusterAsync(A, B);

        await A.Node.KillAsync();
        Start(A);

        await A.UntilNotReadyAsync("second cluster");
        Assert.That(await A.StatusFromAsync(A), Is.EqualTo(503));
    }

    [Test]
    public async Task One_node_moves_when_an_admin_names_its_new_address()
    {
        await StartThreeAsync();

        await C.Node.KillAsync();
        StartWith(D, C.Node, [.. PeerHosts(A, B, C), "--peer.self", D.Peer]);
        await D.UntilNotReadyAsync("To move this node", "xcron node add");
        await A.UntilReadyAsync();
        await AddNodeAsync(A, D);

        await UntilClusterAsync(D, A, B);
        await UntilHasOrderAsync(D);
    }

    [Test]
    public async Task Copies_of_all_nodes_wait_while_the_originals_run_and_then_take_over()
    {
        await StartThreeAsync();
        TestMachine[] originals = [A, B, C];
        TestMachine[] copies = [D, await Network.AddAsync(5), await Network.AddAsync(6)];
        await Task.WhenAll(originals.Select(static original => original.Node.KillAsync()));
        var directories = Array.ConvertAll(originals, static original => original.Node);
        foreach (var original in originals)
            StartWith(original, original.Node, PeerHosts(originals));
        await UntilClusterAsync(originals);

        foreach (var (copy, directory) in copies.Zip(directories))
            StartWith(copy, directory, PeerHosts(copies));
        foreach (var copy in copies)
            await copy.UntilNotReadyAsync("may be a copy");

        await Task.WhenAll(originals.Select(static original => original.Node.KillAsync()));
        await UntilClusterAsync(copies);
        await UntilHasOrderAsync(D);
    }

    [Test]
    public async Task A_single_node_starts_elsewhere_only_when_its_original_is_gone()
    {
        Start(A);
        await CreateOrderAsync(A);
        await A.Node.KillAsync();
        var data = A.Node;
        StartWith(A, data, []);
        await A.UntilReadyAsync();

        StartWith(B, data, []);
        await B.UntilNotReadyAsync("may be a copy");

        // As when containers swap their addresses: a node of another cluster is at the old one.
        await A.Node.KillAsync();
        await B.Node.KillAsync();
        Start(A);
        await A.UntilReadyAsync();
        StartWith(B, data, []);
        await UntilClusterAsync(B);
        await UntilHasOrderAsync(B);
    }

    [Test]
    public async Task Nodes_that_ran_alone_merge()
    {
        TestMachine[] all = [A, B, C];
        foreach (var machine in all)
            Start(machine);
        await Task.WhenAll(all.Select(static machine => machine.UntilReadyAsync()));
        await CreateOrderAsync(B);

        await Task.WhenAll(all.Select(static machine => machine.Node.KillAsync()));
        foreach (var machine in all)
            StartWith(machine, machine.Node, PeerHosts(all));

        await UntilClusterAsync(all);
        await UntilHasOrderAsync(A);
    }

    [Test]
    public async Task A_node_that_was_down_follows_a_leader_that_has_joined_meanwhile()
    {
        await StartThreeAsync();
        await C.Node.KillAsync();
        Start(D, Join(A));
        await D.UntilNotReadyAsync("xcron node add");
        await A.UntilReadyAsync();
        await B.UntilReadyAsync();
        await AddNodeAsync(B, D);
        await ChangeAsync(A, "transferLeader", D);

        StartWith(C, C.Node, PeerHosts(A, B, C));

        await UntilClusterAsync(C, A, B, D);
        await C.UntilAnswersAsync("cluster", $"\"leader\":\"{D.Peer}\"");
    }

    [Test]
    public async Task A_name_gets_a_new_address_and_the_cluster_outlives_dns()
    {
        await Network.SetNamesAsync($"{A.Ip} a", $"{B.Ip} b", $"{C.Ip} c");
        foreach (var (machine, name) in new[] { (A, "a"), (B, "b"), (C, "c") })
            Start(machine, Named(name));
        await CreateOrderAsync(C);

        await C.Node.KillAsync();
        await Network.SetNamesAsync($"{A.Ip} a", $"{B.Ip} b", $"{D.Ip} c");
        StartWith(D, C.Node, Named("c"));
        await D.UntilReadyAsync();
        await D.CallAsync("pauseTask", """{"name": "order"}""");
        await Eventually.HoldsAsync(async () => await C.StatusFromAsync(A) == 403, () => A.Node.Output);

        // The neighbour's calls make the node look the names up again.
        await Network.SetNamesAsync();
        for (var second = 0; second < 3; second++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
            Assert.That((await C.StatusFromAsync(A), await D.StatusFromAsync(A)), Is.EqualTo((403, 200)));
        }

        await B.Node.KillAsync();
        await D.CallAsync("resumeTask", """{"name": "order"}""");

        static string[] Named(string self) =>
            ["--peer.peer_hosts", "a:8899,b:8899,c:8899", "--peer.self", $"{self}:8899"];
    }

    [Test]
    public async Task Nodes_from_before_a_recovery_stop_although_their_addresses_are_unknown_by_now()
    {
        await StartThreeAsync();
        await UntilHasOrderAsync(C);
        await Task.WhenAll(A.Node.KillAsync(), B.Node.KillAsync(), C.Node.KillAsync());
        var (code, output) = await C.Node.RunAsync("recover", "--force-new-cluster", "--yes");
        Assert.That(code, Is.Zero, output);
        StartWith(C, C.Node, []);
        await UntilClusterAsync(C);

        StartWith(A, A.Node, PeerHosts(A, B, C));

        Assert.That(await A.Node.WaitForExitAsync(Eventually.Limit), Is.EqualTo(1));
        Assert.That(A.Node.Output, Does.Contain("recovered"));
    }

    [Test]
    public async Task A_cluster_of_the_previous_release_is_upgraded_node_by_node([Values] bool hasSecret)
    {
        var old = await Release.PreviousAsync();
        TestMachine[] all = [A, B, C, D];
        string[] secret = hasSecret ? ["--peer.shared_secret", "a long random text"] : [];
        foreach (var machine in all)
            StartWith(machine, data: null, OptionsOf(machine), old.Program);

        // Without a secret, a cluster takes in only the nodes that an admin adds.
        if (!hasSecret)
        {
            await UntilClusterAsync(A, B, C);
            await AddNodeAsync(A, D);
        }

        await UntilClusterAsync(all);

        foreach (var machine in all)
        {
            Assert.That(await machine.Node.StopAsync(Eventually.Limit), Is.Zero);
            StartWith(machine, machine.Node, OptionsOf(machine));
            await UntilClusterAsync(all);
            await ChangeAsync(machine, "transferLeader", machine);
            await machine.CallAsync("createTask", $$"""
                {"name": "by/{{machine.Ip}}", "format": "+1h", "callback": {"url": "http://127.0.0.1:9/"} }
                """);
        }

        await A.UntilAnswersAsync("listTasks", [.. all.Select(static machine => $"by/{machine.Ip}")]);
        Assert.That($"{await A.CallAsync("status")}", Does.Not.Contain("addresses_refused"));

        // D has joined later, so no other node has it in its file.
        string[] OptionsOf(TestMachine machine) => [.. machine == D ? Join(A) : PeerHosts(A, B, C), .. secret];
    }
}
