using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>This node's address, as its peers use it.</summary>
internal abstract record SelfAddress
{
    private SelfAddress()
    {
    }

    /// <param name="Address">"host:port".</param>
    internal sealed record Found(string Address) : SelfAddress;

    /// <param name="Message">A text that says why the address is unclear and what to set.</param>
    internal sealed record Unclear(string Message) : SelfAddress;

    /// <param name="peerHosts">Valid "host:port" items; may be empty.</param>
    /// <param name="self">Used as it is, unless it is empty.</param>
    /// <param name="ownAddresses">All addresses of the machine, or the only one on which xcron listens.</param>
    /// <param name="hostName">The machine's name. "node1" also matches node1.example.com.</param>
    /// <param name="peerPort">Distinguishes several nodes on one machine.</param>
    public static SelfAddress Detect(
        IReadOnlyList<string> peerHosts,
        string self,
        IReadOnlyList<IPAddress> ownAddresses,
        string hostName,
        int peerPort)
    {
        if (self.Length > 0)
            return new Found(self);
        if (peerHosts.Count == 0)
            return new Found(new HostPort(Outward(ownAddresses), peerPort).ToString());

        var own = peerHosts.Select(Parse).Where(host => IsOwn(host, ownAddresses, hostName)).ToList();
        var atPort = own.Where(host => host.Port == peerPort).ToList();

        // All of 127.0.0.0/8 belongs to this machine, but a node that listens on one address is reached only there.
        if (ownAddresses is [var only] && atPort.Contains(new(only.ToString(), peerPort)))
            return new Found(new HostPort(only.ToString(), peerPort).ToString());
        return (own.Count, atPort.Count) switch
        {
            (_, 1) => new Found(atPort[0].ToString()),
            (_, > 1) => new Unclear(
                $"{string.Join(" and ", atPort)} in peer_hosts both belong to this machine; set [peer] self to one of "
                + "them."),
            (0, _) => new Unclear(
                $"none of peer_hosts ({string.Join(", ", peerHosts)}) is an address of this machine "
                + $"({Known(ownAddresses, hostName)}); set [peer] self to the one that reaches this machine."),
            _ => new Unclear(
                $"in peer_hosts, {string.Join(" and ", own)} belongs to this machine, but peer_port is {peerPort}; use "
                + "the same port in both, or set [peer] self."),
        };
    }

    /// <summary>Whether other machines can use this address of a machine.</summary>
    public static bool IsOutward(IPAddress address) => !IPAddress.IsLoopback(address) && !IsLinkLocal(address);

    private static bool IsOwn(HostPort host, IReadOnlyList<IPAddress> ownAddresses, string hostName)
    {
        if (host.TryGetAddress(out var address))
            return ownAddresses.Contains(address)
                || (IPAddress.IsLoopback(address) && ownAddresses.Any(IPAddress.IsLoopback));
        if (host.Host == "localhost")
            return ownAddresses.Any(IPAddress.IsLoopback);

        var isFullName = hostName.Contains('.');
        return hostName.Length > 0 && string.Equals(
            isFullName ? host.Host : host.Host.Split('.')[0], hostName, StringComparison.OrdinalIgnoreCase);
    }

    private static string Outward(IReadOnlyList<IPAddress> ownAddresses) =>
        ownAddresses
            .Where(IsOutward)
            .OrderBy(address => address.AddressFamily == AddressFamily.InterNetwork ? 0 : 1)
            .Append(IPAddress.Loopback)
            .First()
            .ToString();

    private static bool IsLinkLocal(IPAddress address) =>
        address.IsIPv6LinkLocal || IPNetwork.Parse("169.254.0.0/16").Contains(address);

    private static string Known(IReadOnlyList<IPAddress> ownAddresses, string hostName) =>
        string.Join(", ", ownAddresses.Select(address => address.ToString()).Append(hostName));

    private static HostPort Parse(string text) =>
        HostPort.TryParse(text, out var host) ? host : throw new UnreachableException($"{text} was checked before.");
}
