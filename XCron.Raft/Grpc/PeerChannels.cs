using System.Collections.Concurrent;
using System.Net;
using Grpc.Core;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Grpc;

/// <summary>
/// One HTTP/2 connection to each peer's address, for all calls outside the log. Before the first call to a member on a
/// connection, it asks who is there. Thread-safe.
/// </summary>
internal sealed class PeerChannels(
    MemberOptions options, GrpcTransportOptions transport, AddressBook addresses, ClusterTrace trace)
    : IMemberDialer, IDisposable
{
    /// <summary>The error code of HTTP/2 with which a server refuses callers without TLS (RFC 9113).</summary>
    private const long InadequateSecurity = 0xc;

    private static readonly TimeSpan RemindInterval = TimeSpan.FromMinutes(1);

    /// <summary>A node that is refused tries again within 2 s, so an older refusal no longer holds.</summary>
    private static readonly TimeSpan RefusalMemory = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    // Guarded by the gate. One entry for each address in a membership, in the configuration or in a request.
    private readonly Dictionary<string, PeerConnection> _connections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _toldAt = new(StringComparer.Ordinal);

    // By address. Written by calls, read by health checks.
    private readonly ConcurrentDictionary<string, (string Why, long Timestamp)> _refusals = new(StringComparer.Ordinal);

    /// <summary>The words of a node that does not trust the address of this one, or null.</summary>
    public string? WhyUntrusted => _refusals
        .Where(refusal => transport.TimeProvider.GetElapsedTime(refusal.Value.Timestamp) < RefusalMemory)
        .Select(static refusal => $"{refusal.Key} refuses this node: {refusal.Value.Why}").Min(StringComparer.Ordinal);

    /// <summary>Returns the members that are expected at their addresses, or null if none are known.</summary>
    public Func<Membership?> Members { get; init; } = static () => null;

    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) => UseAsync(
        address,
        address,
        async connection =>
        {
            var node = await connection.IdentifyAsync(request, cancellationToken).ConfigureAwait(false);
            _refusals.TryRemove(address, out _);
            if (node.Address != address)
                Drop(address, connection);
            return node;
        },
        cancellationToken);

    /// <summary>Any node of the cluster may answer, because the caller's list of members can be old.</summary>
    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) => CallAsync(
        address,
        isForAnyNode: true,
        (invoker, call) => new ClusterPeer.ClusterPeerClient(invoker).ChangeMembersAsync(request, call),
        cancellationToken);

    /// <summary>Calls the member that has this address in the log, even if it has moved.</summary>
    public Task<T> CallAsync<T>(
        string address, Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellationToken) =>
        CallAsync(address, isForAnyNode: false, start, cancellationToken);

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var connection in _connections.Values)
                connection.Dispose();
            _connections.Clear();
        }
    }

    private Task<T> CallAsync<T>(
        string address, bool isForAnyNode, Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> start,
        CancellationToken cancellationToken)
    {
        var location = addresses.Of(address);
        return UseAsync(address, location, CheckAndCallAsync, cancellationToken);

        async Task<T> CheckAndCallAsync(PeerConnection connection)
        {
            if (Members() is { } members)
            {
                var request = new IdentifyRequest { SharedSecret = options.Secrets.Presented };
                var node = connection.Node
                    ?? await connection.IdentifyAsync(request, cancellationToken).ConfigureAwait(false);
                if (KnownMembership.StrangerOf(node, members, isForAnyNode ? null : address) is { } stranger)
                {
                    Drop(location, connection);
                    throw PeerCallException.OfStranger(address, stranger);
                }
            }

            return await start(connection.Invoker, new CallOptions(cancellationToken: cancellationToken))
                .ConfigureAwait(false);
        }
    }

    private async Task<T> UseAsync<T>(
        string address, string location, Func<PeerConnection, Task<T>> use, CancellationToken cancellationToken)
    {
        try
        {
            try
            {
                return await UseOnceAsync(location, use).ConfigureAwait(false);
            }
            catch (RpcException failure) when (PeerConnection.HadEnded(failure))
            {
                return await UseOnceAsync(location, use).ConfigureAwait(false);
            }
        }
        catch (RpcException failure)
        {
            var difference = TlsDifferenceOf(failure);
            if (difference is not null && IsTimeToRemind(address))
                trace.TlsDiffers(address, difference);
            var distrust = PeerGate.DistrustOf(failure);
            if (distrust != Distrust.None)
                NoteRefusal(address, failure.Status.Detail);
            throw PeerCallException.Of(address, failure, difference, distrust);
        }
        catch (OperationCanceledException failure) when (!cancellationToken.IsCancellationRequested)
        {
            // This is how gRPC reports the connect timeout, and a call that the peer has cancelled.
            throw new PeerCallException($"{address}: no answer", refused: false, failure);
        }
        catch (UriFormatException failure)
        {
            throw new PeerCallException($"{address}: {failure.Message}", refused: false, failure);
        }
    }

    private async Task<T> UseOnceAsync<T>(string location, Func<PeerConnection, Task<T>> use)
    {
        PeerConnection connection;
        lock (_gate)
        {
            var former = _connections.GetValueOrDefault(location);
            if (former is { HasEnded: false })
            {
                connection = former;
            }
            else
            {
                // The dialer remembers the addresses of the name, in case DNS fails.
                connection = _connections[location] =
                    new PeerConnection(location, former?.Dialer ?? new PeerDialer(transport), options, transport);
                former?.Release();
            }

            connection.Hold();
        }

        try
        {
            return await use(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Release();
        }
    }

    /// <summary>The name may have led to the wrong node, so the next call looks it up again.</summary>
    private void Drop(string location, PeerConnection connection)
    {
        lock (_gate)
        {
            if (_connections.GetValueOrDefault(location) == connection && _connections.Remove(location))
                connection.Release();
        }
    }

    private string? TlsDifferenceOf(RpcException failure) => failure.Status.DebugException?.GetBaseException() switch
    {
        HttpProtocolException { ErrorCode: InadequateSecurity } =>
            $"it uses TLS, and this node does not; set {options.Terms.Tls} on all nodes or on none",
        ProtocolViolationException =>
            $"it does not use TLS, and this node does; set {options.Terms.Tls} on all nodes or on none",
        _ => null,
    };

    private void NoteRefusal(string address, string why)
    {
        _refusals[address] = (why, transport.TimeProvider.GetTimestamp());
        if (IsTimeToRemind(address))
            trace.NotTrusted(address, why);
    }

    private bool IsTimeToRemind(string address)
    {
        var time = transport.TimeProvider;
        if (_toldAt.TryGetValue(address, out var told) && time.GetElapsedTime(told) < RemindInterval)
            return false;

        _toldAt[address] = time.GetTimestamp();
        return true;
    }
}
