using System.Net;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>An item of [auth] trusted_networks.</summary>
/// <param name="Network">Null for the word "gateway".</param>
internal readonly record struct TrustedNetwork(IPNetwork? Network)
{
    /// <summary>When a host calls a published port, its container sees one of these addresses.</summary>
    public const string Gateway = "gateway";

    public IEnumerable<IPNetwork> Resolve(ProcessEnvironment machine) => Network is { } network
        ? [network]
        : GatewaysOf(machine).Distinct().Select(static one => new IPNetwork(one, one.GetAddressBytes().Length * 8));

    public override string ToString() => Network?.ToString() ?? Gateway;

    private static IEnumerable<IPAddress> GatewaysOf(ProcessEnvironment machine) =>
    [
        // Docker on Linux, Docker Desktop, and rootless Podman, in this order.
        .. machine.FindGateways(),
        .. machine.LookUp("gateway.docker.internal"),
        .. machine.Addresses.Where(own => machine.IsInContainer && !IPAddress.IsLoopback(own)),
    ];
}
