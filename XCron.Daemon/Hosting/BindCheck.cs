using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Notices that this node does not listen at the address that the other nodes use for it. That is no error, because a
/// proxy may forward the connections. So the node warns, and adds the cause to its reason until it is ready.
/// </summary>
/// <param name="self">This node's address, as its peers use it.</param>
/// <param name="machine">The addresses of this machine.</param>
internal sealed class BindCheck(IPAddress bind, string self, IReadOnlyList<IPAddress> machine)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    // Written by the loop, and read by requests.
    private volatile string? _fault;

    /// <summary>Puts the fault before the reason why the node is not ready. Null stays null.</summary>
    public string? Explain(string? whyNotReady) =>
        whyNotReady is not null && _fault is { } fault ? $"{fault}; {whyNotReady}" : whyNotReady;

    public string? FindFaultWithoutLookup() =>
        IPEndPoint.TryParse(self, out var own) ? FindFault([own.Address]) : null;

    /// <summary>Checks at least once, and until the node is ready, because its name may not exist at first.</summary>
    public async Task RunAsync(
        NameLookups names, Func<bool> isReady, TimeProvider time, ILogger logger, CancellationToken stopping)
    {
        do
        {
            var fault = FindFault(await ResolveAsync(names, stopping));
            if (fault is not null && fault != _fault)
                logger.NotListeningAtSelf(fault);
            _fault = fault;
            await Task.Delay(PollInterval, time, stopping);
        }
        while (!isReady());

        _fault = null;
    }

    /// <param name="addresses">What the node's address stands for. Empty if that is unknown.</param>
    /// <returns>What is wrong and what to set, or null.</returns>
    private string? FindFault(IPAddress[] addresses)
    {
        // The name is not resolved, but it can only lead to an address of this machine, so those are checked. This
        // finds a node that listens on IPv4 while its machine can be reached only by IPv6.
        if (addresses.Length == 0 && bind.Equals(IPAddress.Any))
            addresses = [.. machine.Where(SelfAddress.IsOutward)];
        if (addresses is not [var address, ..] || addresses.Any(MayLeadToBind))
            return null;

        var isEverywhere = bind.Equals(IPAddress.Any);
        var anyOfFamily = address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any;
        var advised = !isEverywhere && IsOwn(address) ? address : anyOfFamily;
        return $"this node listens only on {(isEverywhere ? "IPv4" : "one address")} (bind = \"{bind}\"), so other "
            + $"nodes cannot reach it at {self}{(self.Contains($"{address}") ? "" : $" ({address})")}; set bind = "
            + $"\"{advised}\" or XCRON_BIND={advised}, unless a proxy forwards the connections";
    }

    private async Task<IPAddress[]> ResolveAsync(NameLookups names, CancellationToken stopping)
    {
        if (!HostPort.TryParse(self, out var host) || bind.Equals(IPAddress.IPv6Any))
            return [];
        if (host.TryGetAddress(out var literal))
            return [literal.IsIPv4MappedToIPv6 ? literal.MapToIPv4() : literal];
        try
        {
            // Many machines have their own name in /etc/hosts with a loopback address, which other nodes do not get.
            var found = await names.FindAsync(host.Host, stopping);
            return host.IsLoopback ? found : Array.FindAll(found, static one => !IPAddress.IsLoopback(one));
        }
        catch (Exception unknown) when (unknown is SocketException or ResourceExhaustedException)
        {
            return [];
        }
    }

    /// <summary>
    /// Whether a connection to this address can arrive where the node listens. An address of another machine may be
    /// forwarded here, as by NAT, but only within IPv4 or IPv6, and not to the loopback.
    /// </summary>
    private bool MayLeadToBind(IPAddress address)
    {
        if (bind.Equals(IPAddress.IPv6Any) || bind.Equals(address))
            return true;
        if (bind.AddressFamily != address.AddressFamily)
            return false;
        if (bind.Equals(IPAddress.Any))
            return true;
        return !IPAddress.IsLoopback(bind) && !IsOwn(address);
    }

    private bool IsOwn(IPAddress address) => IPAddress.IsLoopback(address) || machine.Contains(address);
}
