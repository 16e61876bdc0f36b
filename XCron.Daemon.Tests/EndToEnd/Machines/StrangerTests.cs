namespace XCron.Daemon.Tests.EndToEnd.Machines;

/// <summary>Who gets into nodes that have no credential. D is a neighbour in their private network.</summary>
internal sealed class StrangerTests : MachinesFixture
{
    [Test]
    public async Task A_node_without_settings_serves_only_its_own_machine()
    {
        Start(A);
        await CreateOrderAsync(A);

        var (status, refusal) = await D.CurlAsync($"http://{A.Ip}:8000/xcron/queryTask?name=order");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(status, Is.EqualTo(403));
            Assert.That(refusal, Does.Contain(D.Ip).And.Contain("api_keys").And.Contain("trusted_networks"));
            Assert.That((await D.CurlAsync($"http://{A.Ip}:8000/")).Body, Does.Contain("trusted_networks"));
            Assert.That((await D.CurlAsync($"http://{A.Ip}:8000/xcron/reportRun", "-d", "{}")).Status, Is.EqualTo(400));
            Assert.That(await A.StatusFromAsync(A), Is.EqualTo(200));
            Assert.That(await A.StatusFromAsync(A, "--header", "X-Forwarded-For: 203.0.113.7"), Is.EqualTo(403));
        }

        await A.UntilAnswersAsync("status", "\"ok\":true", "addresses_refused", D.Ip, "203.0.113.7");
    }

    [Test]
    public async Task A_callback_gets_the_console_and_cannot_use_the_api()
    {
        Start(A);
        await CreateOrderAsync(A);

        await A.CallAsync("createTask", """
            {"name": "first", "format": "+0s", "callback": {"url": "http://localhost:8000/", "method": "GET"}}
            """);
        await A.CallAsync("createTask", """
            {"name": "delete", "format": "+0s", "retry": {"max_attempts": 1},
             "callback": {"url": "http://localhost:8000/xcron/deleteTask", "body": {"name": "order"}}}
            """);

        await A.UntilAnswersAsync("queryTask?name=first", "\"http_status\":200");
        await A.UntilAnswersAsync("queryTask?name=delete", "\"http_status\":403");
        await UntilHasOrderAsync(A);
    }

    [Test]
    public async Task A_neighbour_joins_neither_one_node_nor_three([Values] bool isSingle)
    {
        if (isSingle)
            Start(A);
        else
            await StartThreeAsync();
        await CreateOrderAsync(A);

        Start(D, isSingle ? Join(A) : PeerHosts(A, B, C, D));

        await D.UntilNotReadyAsync($"refuses this node: {D.Ip}", "xcron node add", "shared_secret");
        await A.UntilAnswersAsync("status", "\"ok\":true", "addresses_refused", D.Ip);
        await UntilClusterAsync(isSingle ? [A] : [A, B, C]);
        Assert.That(await D.StatusFromAsync(A), Is.EqualTo(403));
        Assert.That(await B.StatusFromAsync(A), Is.EqualTo(isSingle ? 403 : 200));
    }

    [Test]
    public async Task The_gateway_and_a_trusted_network_get_in()
    {
        await TestNetwork.IpAsync($"-n {A.Namespace} route add default via {B.Ip}");

        Start(A, "--auth.trusted_networks", $"gateway,{C.Ip}");
        Start(C, Join(A));

        await UntilClusterAsync(A, C);
        Assert.That(await B.StatusFromAsync(A), Is.EqualTo(200));
        Assert.That(await D.StatusFromAsync(A), Is.EqualTo(403));
    }

    [Test]
    public async Task Where_packets_come_from_another_address_both_sides_say_to_set_a_secret()
    {
        await TestNetwork.IpAsync($"-n {B.Namespace} address add 10.77.0.99/24 dev eth0");
        await TestNetwork.IpAsync($"-n {B.Namespace} route add {A.Ip} dev eth0 src 10.77.0.99");

        Start(A, PeerHosts(A, B));
        Start(B, PeerHosts(A, B));

        await A.UntilLogHasAsync("10.77.0.99", "behind NAT", "shared_secret");
        await B.UntilLogHasAsync("10.77.0.99", "behind NAT", "shared_secret");
        await B.UntilNotReadyAsync("shared_secret");
        foreach (var machine in (TestMachine[])[A, B])
        {
            await machine.Node.KillAsync();
            StartWith(machine, machine.Node, [.. PeerHosts(A, B), "--peer.shared_secret", "a long random text"]);
        }

        await UntilClusterAsync(A, B);
    }

    [Test]
    public async Task Keys_are_switched_on_node_by_node_and_a_member_that_starts_without_them_is_shut()
    {
        string[] trusting = [.. PeerHosts(A, B, C), "--auth.trusted_networks", D.Ip];
        await StartThreeAsync("--auth.trusted_networks", D.Ip);
        Assert.That(await D.StatusFromAsync(B), Is.EqualTo(200));

        await RestartAsync(A, [.. trusting, "--auth.api_keys", AdminEntry]);
        await B.UntilAnswersAsync("status", "keys_missing");
        Assert.That(await D.StatusFromAsync(A), Is.EqualTo(401));
        Assert.That(await D.StatusFromAsync(B), Is.EqualTo(200), "it was already running");

        await C.Node.KillAsync();
        StartWith(C, C.Node, trusting);
        var status = 0;
        await Eventually.HoldsAsync(async () => (status = await D.StatusFromAsync(C)) is 200 or 403, () => $"{status}");
        Assert.That(status, Is.EqualTo(403), "from its first request on");
        await UntilHasOrderAsync(C);

        await RestartAsync(B, [.. trusting, "--auth.api_keys", AdminEntry]);
        await RestartAsync(C, [.. trusting, "--auth.api_keys", AdminEntry]);
        Assert.That(await D.StatusFromAsync(C, "--header", $"X-Api-Key: {AdminKey}"), Is.EqualTo(200));

        async Task RestartAsync(TestMachine machine, string[] options)
        {
            Assert.That(await machine.Node.StopAsync(Eventually.Limit), Is.Zero);
            StartWith(machine, machine.Node, options);
            await machine.UntilReadyAsync();
        }
    }
}
