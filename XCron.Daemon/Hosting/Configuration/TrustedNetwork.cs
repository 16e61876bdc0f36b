using System.Net;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>An item of [auth] trusted_networks.</summary>
/// <param name="Network">Null for the word "gateway".</param>
internal readonly record struct TrustedNetwork(IPNetwork? Network)
{
    /// <summary>In a container, calls from the host to a published port come from the gateway.</summary>
    public const string Gateway = "gateway";

    /// <param name="gateways">Those of this machine.</param>
    public IEnumerable<IPNetwork> Resolve(IEnumerable<IPAddress> gateways) => Network is { } network
        ? [network]
        : gateways.Select(static gateway => new IPNetwork(gateway, gateway.GetAddressBytes().Length * 8));

    public override string ToString() => Network?.ToString() ?? Gateway;
}
