using System.Net;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Decides which addresses callbacks can reach. If several networks contain an address, the smallest one decides, and a
/// denied network wins over an allowed one of the same size. If any network is allowed, all other addresses are denied.
/// Link-local addresses, which give access to cloud credentials, and tunnels to IPv4 are denied unless a rule allows
/// them. The host of a Podman container is the only exception.
/// </summary>
internal sealed class CallbackRules(IReadOnlyList<IPNetwork> allowed, IReadOnlyList<IPNetwork> denied)
{
    private static readonly IPNetwork[] Closed =
    [
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("fe80::/10"),
        IPNetwork.Parse("fd00:ec2::254/128"),

        // Networks that tunnel to IPv4 addresses: 6to4, Teredo and local translators.
        IPNetwork.Parse("2002::/16"),
        IPNetwork.Parse("2001::/32"),
        IPNetwork.Parse("64:ff9b:1::/48"),
    ];

    /// <summary>
    /// Networks whose addresses end in an IPv4 address: translators (RFC 6052, RFC 7915) and an older form.
    /// </summary>
    private static readonly IPNetwork[] Embedding =
    [
        IPNetwork.Parse("64:ff9b::/96"), IPNetwork.Parse("::ffff:0:0:0/96"), IPNetwork.Parse("::/96"),
    ];

    /// <summary>Since version 5.3, Podman gives this link-local address to the host of a container.</summary>
    private static readonly IPAddress PodmanHost = IPAddress.Parse("169.254.1.2");

    public bool Allows(IPAddress address)
    {
        // An address that leads to another one needs that one to be allowed, and must not be denied itself.
        if (Reached(address) is { } reached)
            return Allows(reached) && SmallestBits(denied, address) < 0;

        // More bits mean a smaller network, which wins. -1 means that no network of the list has the address.
        var allowedBits = SmallestBits(allowed, address);
        if (SmallestBits(denied, address) is var deniedBits and >= 0 && deniedBits >= allowedBits)
            return false;

        // Only an allowed network that is at least as small opens a closed one. So 0.0.0.0/0 does not open
        // 169.254.0.0/16, but 169.254.1.0/24 opens that part of it.
        var staysClosed = allowedBits < SmallestBits(Closed, address) && !address.Equals(PodmanHost);
        return !staysClosed && (allowed.Count == 0 || allowedBits >= 0);
    }

    /// <summary>
    /// The reason why a URL is not allowed, or null. Only checks URLs with an IP address, when a task is created. All
    /// addresses, also those of host names, are checked when the callback connects.
    /// </summary>
    public string? Refusal(Uri target) => IPAddress.TryParse(target.IdnHost, out var address) && !Allows(address)
        ? $"{address} is not allowed by [callback] allow and deny"
        : null;

    /// <summary>The other address to which a connection to this one really goes, or null.</summary>
    private static IPAddress? Reached(IPAddress address)
    {
        // A connection to the unspecified address reaches this machine.
        if (address.Equals(IPAddress.Any))
            return IPAddress.Loopback;
        if (address.Equals(IPAddress.IPv6Any))
            return IPAddress.IPv6Loopback;
        if (address.IsIPv4MappedToIPv6)
            return address.MapToIPv4();
        var isEmbedding = !IPAddress.IsLoopback(address) && SmallestBits(Embedding, address) >= 0;
        return isEmbedding ? new IPAddress(address.GetAddressBytes()[12..]) : null;
    }

    /// <summary>The prefix length of the smallest network that contains the address, or -1.</summary>
    private static int SmallestBits(IReadOnlyList<IPNetwork> networks, IPAddress address)
    {
        var bits = -1;
        foreach (var network in networks)
        {
            if (network.PrefixLength > bits && network.Contains(address))
                bits = network.PrefixLength;
        }

        return bits;
    }
}
