using System.Net;
using XCron.Daemon.Platform.Network;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Follows one attempt into the pool of connections, and learns which address it went to.</summary>
/// <param name="maySend">The last check, called right before the first byte is written.</param>
internal sealed class AttemptRoute(Func<bool> maySend)
{
    // Belongs to the request, not to its connection, which many requests use.
    private static readonly AsyncLocal<AttemptRoute?> Flowing = new();

    // Set by the connector, which can go on after another connection has become free and has taken the request.
    private volatile IPAddress? _dialed;
    private IPAddress? _written;

    /// <summary>That of the request that the caller sends next.</summary>
    public static AttemptRoute? Current { get => Flowing.Value; set => Flowing.Value = value; }

    /// <summary>Null if no address was tried, or if a proxy has chosen it.</summary>
    public IPAddress? Address => _written ?? _dialed;

    public void NoteDialed(IPAddress address) => _dialed = address;

    public bool MayWriteTo(IPAddress? address)
    {
        _written = address;
        return maySend();
    }
}

/// <summary>
/// The request of an attempt. It carries its route, because the connector may run in the execution context of another
/// request, where <see cref="AttemptRoute.Current"/> would be the wrong one.
/// </summary>
internal sealed class AttemptRequest(HttpMethod method, Uri url) : HttpRequestMessage(method, url)
{
    public AttemptRoute? Route { get; } = AttemptRoute.Current;

    public required TaskDefinition Definition { get; init; }

    public required bool IsRetry { get; init; }

    public required AddressPreference? Preference { get; init; }
}

/// <summary>Where a retry should go. It follows from the stored run, so it is the same on every node.</summary>
/// <param name="Last">The address of the last failed attempt.</param>
/// <param name="IsKept">
/// Whether the retry should go to that address again, because the instance there may be working on the run.
/// Otherwise, the other addresses come first.
/// </param>
/// <param name="Patience">How long the wanted addresses can be silent before an unwanted one is tried too.</param>
internal sealed record AddressPreference(IPAddress Last, bool IsKept, TimeSpan Patience) : IAddressOrder
{
    /// <summary>TCP repeats a lost first packet after a second.</summary>
    private const int MaxPatienceMs = 1500;

    public static AddressPreference? Of(OpenRun run, long timeoutMs)
    {
        if (run.LastAttempt is not { } last || !IPAddress.TryParse(last.Address, out var address))
            return null;

        // Work.Unknown or higher means that an attempt got no verdict, as after a timeout, so its work may go on.
        var isKept = (HttpStatusCode)last.HttpStatus switch
        {
            // The instance behind the gateway is gone, whatever it has done.
            HttpStatusCode.BadGateway => false,

            // This is how services say that they are still working on the same idempotency key. Stay if an earlier
            // attempt may have begun that work at this address, or at an unknown one.
            HttpStatusCode.Conflict or HttpStatusCode.Locked => run.DecidingAttempt is { Work: >= Work.Unknown } earlier
                && (earlier.Address.Length == 0 || earlier.Address == last.Address),
            _ => last.Work >= Work.Unknown,
        };
        return new(address, isKept, TimeSpan.FromMilliseconds(Math.Min(MaxPatienceMs, timeoutMs / 4)));
    }

    /// <summary>DNS shuffles addresses, so retries go round them in sorted order. Then each gets its turn.</summary>
    public IPAddress[] Order(IPAddress[] addresses)
    {
        var ring = addresses.Append(Last).Distinct().OrderBy(static one => $"{one}", StringComparer.Ordinal).ToArray();
        var first = Array.IndexOf(ring, Last) + (IsKept ? 0 : 1);
        return [.. ring[first..].Concat(ring[..first]).Where(one => addresses.Contains(one))];
    }

    /// <summary>Last is the only wanted address if it is kept, and otherwise the only unwanted one.</summary>
    public TimeSpan HeadStartOf(IPAddress address, IPAddress next)
    {
        var goesOnToUnwanted = IsKept ? Last.Equals(address) : Last.Equals(next);
        return goesOnToUnwanted ? Patience : AddressRace.HeadStart;
    }
}
