using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Hosting;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Hosting;

[CancelAfter(120_000)]
internal sealed class BindCheckTests
{
    private const string BothFamilies = "127.0.0.1 10.0.0.1 10.1.0.1 fd00::1";
    private const string OnlyIPv6 = "127.0.0.1 fe80::1 fd00::1";

    [TestCase("0.0.0.0", "[fd00::1]:8899", "", OnlyIPv6, "::")]
    [TestCase("0.0.0.0", "a.test:8899", "fd00::1", BothFamilies, "::")]
    [TestCase("0.0.0.0", "a.test:8899", "", OnlyIPv6, "::", Description = "The name does not exist yet")]
    [TestCase("0.0.0.0", "a.test:8899", "127.0.1.1", OnlyIPv6, "::", Description = "As in Debian's /etc/hosts")]
    [TestCase("127.0.0.1", "10.0.0.1:8899", "", BothFamilies, "10.0.0.1")]
    [TestCase("127.0.0.1", "a.test:8899", "192.0.2.1", BothFamilies, "0.0.0.0")]
    [TestCase("10.1.0.1", "10.0.0.1:8899", "", BothFamilies, "10.0.0.1")]
    [TestCase("fd00::1", "10.0.0.1:8899", "", BothFamilies, "10.0.0.1")]
    [TestCase("::", "10.0.0.1:8899", "", BothFamilies, null)]
    [TestCase("fd00::1", "[fd00::1]:8899", "", OnlyIPv6, null)]
    [TestCase("0.0.0.0", "a.test:8899", "fd00::1 10.0.0.1", BothFamilies, null)]
    [TestCase("0.0.0.0", "a.test:8899", "", BothFamilies, null)]
    [TestCase("0.0.0.0", "127.0.0.1:8899", "", OnlyIPv6, null)]
    [TestCase("10.0.0.1", "a.test:8899", "127.0.1.1", BothFamilies, null)]
    [TestCase("10.0.0.1", "192.0.2.1:8899", "", BothFamilies, null, Description = "Behind NAT")]
    [TestCase("127.0.0.1", "localhost:8899", "::1 127.0.0.1", BothFamilies, null)]
    public async Task Until_the_node_is_ready_its_reason_names_the_right_bind(
        string bind, string self, string resolved, string machine, string? right, CancellationToken token)
    {
        var clock = new ManualClock(0);
        var check = new BindCheck(IPAddress.Parse(bind), self, AddressesOf(machine));
        var names = new NameLookups(
            _ => resolved == "" ? throw new SocketException((int)SocketError.HostNotFound) : AddressesOf(resolved),
            new ManualClock(0), NullLogger.Instance);

        var running = check.RunAsync(names, static () => true, clock, NullLogger.Instance, token);
        await clock.TimerWithinAsync(5000).WaitAsync(token);
        var reason = check.Explain("waiting");
        clock.Advance(5000);
        await running;

        Assert.That(reason, right is null ? Is.EqualTo("waiting") : Does.Contain($"set bind = \"{right}\""));
        Assert.That((check.Explain("no leader"), check.Explain(null)), Is.EqualTo(("no leader", (string?)null)));
    }

    [Test]
    [Category("EndToEnd")]
    [Category("Slow")]
    public async Task A_node_with_an_IPv6_address_that_listens_on_IPv4_says_so_in_its_log_and_its_reason()
    {
        await using var daemons = new DaemonGroup();
        var (ports, other) = (Ports.Free(), Ports.Free());
        var node = daemons.AddAt(
            ports, "--peer.self", $"[::1]:{ports.Peer}", "--peer.peer_hosts", $"[::1]:{ports.Peer},[::1]:{other.Peer}");

        node.Start();
        await node.WaitUntilLiveAsync();

        await Eventually.HoldsAsync(
            async () => (await node.ReadinessAsync()).Contains("set bind = \"::1\"", StringComparison.Ordinal)
                && node.Output.Contains("Check the setting bind", StringComparison.Ordinal),
            () => node.Output);
    }

    private static IPAddress[] AddressesOf(string list) => [.. list.Split(' ').Select(IPAddress.Parse)];
}
