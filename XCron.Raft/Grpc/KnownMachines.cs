using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace XCron.Raft.Grpc;

/// <summary>
/// Knows the IP addresses of this machine and of the machines of its cluster. Before it says no, it looks names up
/// again, and asks the known nodes for their members. Thread-safe.
/// </summary>
/// <param name="knownHosts">Returns the "host:port" of each member and each configured node.</param>
/// <param name="askForMembers">Returns the hosts that the node at a host lists, or null if it does not answer.</param>
/// <param name="options">The lookup of names, and the clock.</param>
internal sealed class KnownMachines(
    Func<IEnumerable<string>> knownHosts, Func<string, Task<string[]?>> askForMembers, GrpcTransportOptions options)
{
    /// <summary>However often strangers call, no name is looked up and no node is asked more often than this.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1);

    /// <summary>An address that a name or a list has lost stops counting after this time.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private readonly Renewable<IPAddress> _own =
        new(() => Task.FromResult(options.FindOwnAddresses()), options.TimeProvider);

    // By host. Only the configuration and nodes of the cluster can add a key.
    private readonly ConcurrentDictionary<string, Renewable<IPAddress>> _addresses = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Renewable<string>> _lists = new(StringComparer.Ordinal);

    /// <summary>A socket that listens on IPv6 reports a caller on IPv4 in another form.</summary>
    public static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>Returns null if they cannot be read.</summary>
    public static IPAddress[]? OwnAddresses()
    {
        try
        {
            return
            [
                .. from card in NetworkInterface.GetAllNetworkInterfaces()
                   from own in card.GetIPProperties().UnicastAddresses
                   select own.Address,
            ];
        }
        catch (NetworkInformationException)
        {
            return null; // a sandbox hides the network cards
        }
    }

    public async ValueTask<bool> IncludeAsync(IPAddress address)
    {
        address = Unmapped(address);
        if (IPAddress.IsLoopback(address))
            return true;

        // Rootless Podman forwards a published port from the container's own address, whoever has called.
        if (options.IsInContainer)
        {
            await _own.RenewAsync(MaxAge).ConfigureAwait(false);
            if (_own.Value.Contains(address))
                return false;
        }

        string[] hosts = [.. knownHosts().Distinct()];
        Renewable<IPAddress>[] own = options.IsInContainer ? [] : [_own];
        if (await LeadToAsync([.. own, .. hosts.Select(AddressesOf)], address).ConfigureAwait(false))
            return true;

        // This node may have been down while the caller joined.
        var lists = Array.ConvertAll(hosts, ListOf);
        await Task.WhenAll(lists.Select(static list => list.RenewAsync(MinInterval))).ConfigureAwait(false);
        var listed = lists.SelectMany(static list => list.ValueWithin(MaxAge)).Except(hosts);
        return await LeadToAsync([.. listed.Select(AddressesOf)], address).ConfigureAwait(false);
    }

    private static async ValueTask<bool> LeadToAsync(Renewable<IPAddress>[] machines, IPAddress address)
    {
        // A machine that had the address comes first, so that its calls do not wait for the names of the others.
        foreach (var machine in machines.Where(HasAddress))
        {
            await machine.RenewAsync(MaxAge).ConfigureAwait(false);
            if (HasAddress(machine))
                return true;
        }

        await Task.WhenAll(machines.Select(static machine => machine.RenewAsync(MinInterval))).ConfigureAwait(false);
        return machines.Any(HasAddress);

        bool HasAddress(Renewable<IPAddress> machine) => machine.Value.Contains(address);
    }

    private Renewable<string> ListOf(string host) =>
        _lists.GetOrAdd(host, asked => new(() => askForMembers(asked), options.TimeProvider));

    private Renewable<IPAddress> AddressesOf(string host) =>
        _addresses.GetOrAdd(host, named => new(() => LookUpAsync(named), options.TimeProvider));

    /// <summary>Returns null while DNS is down.</summary>
    private async Task<IPAddress[]?> LookUpAsync(string host)
    {
        if (!Uri.TryCreate($"http://{host}", UriKind.Absolute, out var url))
            return [];
        if (IPAddress.TryParse(url.IdnHost, out var literal))
            return [Unmapped(literal)];

        try
        {
            var found = await PeerDialer.OnOwnThreadAsync(() => options.LookUp(url.IdnHost)).ConfigureAwait(false);
            return Array.ConvertAll(found, Unmapped);
        }
        catch (SocketException failure)
        {
            return PeerDialer.IsNameGone(failure) ? [] : null;
        }
    }
}
