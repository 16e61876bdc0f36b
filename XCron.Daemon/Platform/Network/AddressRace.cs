using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Platform.Network;

/// <summary>
/// Connects to the address of a host that responds first (Happy Eyeballs, RFC 8305). Only one connection is returned,
/// so a request is still sent once.
/// </summary>
internal static class AddressRace
{
    /// <summary>
    /// How many addresses are tried at the same time, because each needs a file descriptor. To try a further one, the
    /// oldest is given up.
    /// </summary>
    public const int MaxAtOnce = 4;

    /// <summary>How long an address can be silent before the next one is tried too. A failure does not wait.</summary>
    public static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Takes at least one address, the preferred address first. A preference can choose another order, as for a retry.
    /// </summary>
    /// <exception cref="SocketException">All addresses have failed.</exception>
    /// <exception cref="IOException">All have failed, and connect has thrown this for one of them, which means that
    /// this machine is at fault.</exception>
    public static async Task<Stream> RunAsync(
        IPAddress[] addresses, IAddressOrder? preference, Func<IPAddress, CancellationToken, Task<Stream>> connect,
        TimeProvider time, CancellationToken cancellationToken)
    {
        if (addresses is [var only])
            return await connect(only, cancellationToken);

        var waiting = new Queue<IPAddress>(preference?.Order(addresses) ?? Interleave(addresses));
        List<Entrant> racing = [];
        List<Exception> failures = [];
        try
        {
            while (waiting.Count + racing.Count > 0)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (waiting.TryDequeue(out var address))
                {
                    if (racing.Count == MaxAtOnce)
                        await Leave(racing, racing[0]).GiveUpAsync();
                    racing.Add(new Entrant(address, connect));
                }

                // Wait until an address connects or fails, or until the head start of the newest address is over.
                var any = (Task)Task.WhenAny(racing.Select(static entrant => entrant.Connecting));
                var headStart = waiting.TryPeek(out var next)
                    ? preference?.HeadStartOf(address!, next) ?? HeadStart
                    : Timeout.InfiniteTimeSpan;
                await any.WaitAsync(headStart, time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                while (racing.Find(static entrant => entrant.Connecting.IsCompleted) is { } ended)
                {
                    try
                    {
                        using (Leave(racing, ended))
                            return await ended.Connecting;
                    }
                    catch (Exception failure) when (failure is SocketException or IOException)
                    {
                        failures.Add(failure);
                    }
                }
            }
        }
        finally
        {
            foreach (var loser in racing)
                await loser.GiveUpAsync();
        }

        throw failures.MaxBy(Weight)!;
    }

    /// <summary>RFC 8305, section 4: IPv6 and IPv4 take turns, so that a broken family costs one head start.</summary>
    private static IEnumerable<IPAddress> Interleave(IPAddress[] addresses) => addresses
        .GroupBy(static address => address.AddressFamily)
        .SelectMany(static family => family.Index())
        .OrderBy(static one => one.Index)
        .Select(static one => one.Item);

    /// <summary>
    /// Ranks failures, so that the most useful one is thrown. A missing route, as on a machine without IPv6, ranks
    /// lowest. A failure at the address ranks higher, and a lack of resources on this machine ranks highest.
    /// </summary>
    private static int Weight(Exception failure) => failure switch
    {
        SocketException
        {
            SocketErrorCode: SocketError.NetworkUnreachable or SocketError.AddressNotAvailable
                or SocketError.AddressFamilyNotSupported,
        } => 0,
        SocketException
        {
            SocketErrorCode: not (SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable),
        } => 1,
        _ => 2,
    };

    private static Entrant Leave(List<Entrant> racing, Entrant entrant)
    {
        racing.Remove(entrant);
        return entrant;
    }

    private sealed class Entrant : IDisposable
    {
        private readonly CancellationTokenSource _givenUp = new();

        public Entrant(IPAddress address, Func<IPAddress, CancellationToken, Task<Stream>> connect) =>
            Connecting = connect(address, _givenUp.Token);

        public Task<Stream> Connecting { get; }

        /// <summary>Also closes the connection if it was made in the meantime.</summary>
        public async Task GiveUpAsync()
        {
            await _givenUp.CancelAsync();
            await ((Task)Connecting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Connecting.IsCompletedSuccessfully)
                await (await Connecting).DisposeAsync();
            Dispose();
        }

        public void Dispose() => _givenUp.Dispose();
    }
}

/// <summary>The order in which an <see cref="AddressRace"/> tries the addresses of a host.</summary>
internal interface IAddressOrder
{
    IPAddress[] Order(IPAddress[] addresses);

    /// <summary>How long an address can be silent before the next one is tried too.</summary>
    TimeSpan HeadStartOf(IPAddress address, IPAddress next);
}
