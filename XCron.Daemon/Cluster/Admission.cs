using Google.Protobuf;
using XCron.Daemon.Timing;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

/// <summary>
/// Keeps this node's membership right. A node that was never a member asks to become one. A member whose address has
/// changed asks for the change in the log. A node that was removed only logs that, and does not join again by itself,
/// because its operator removed it.
/// </summary>
internal sealed class Admission(
    IMemberAccess raft,
    IPeerDialer dialer,
    PeerOptions options,
    IReadOnlyList<string> hosts,
    TimeProvider timeProvider,
    Random random,
    PeersTrace trace,
    Func<MemberRequest, CancellationToken, Task<MemberReply>>? askHere = null)
{
    private readonly Backoff _backoff = new(options.LeastBackoff, options.MostBackoff, random);
    private string? _told;
    private bool _isMoveTold;

    /// <param name="wasMember">Whether this node was already a member before this process started.</param>
    /// <param name="noteTakenIn">Stores that this node is a member. Called again later if it returns false.</param>
    /// <param name="stopping">Stops the loop.</param>
    public async Task RunAsync(bool wasMember, Func<bool> noteTakenIn, CancellationToken stopping)
    {
        var changed = new ChangeSignal();
        raft.Changed += changed.Set;
        try
        {
            var isTold = false;
            var isNoted = wasMember;
            while (!stopping.IsCancellationRequested)
            {
                var own = raft.CommittedMembership?.Find(raft.Self);
                var isMember = own is not null;
                var hasMoved = own is not null && own.Address != options.Address;
                var isAsking = !isMember && !wasMember;
                if (hasMoved)
                    await TellOfMoveAsync(own!, stopping);
                else if (isAsking)
                    await AskAsync(stopping);
                else if (!isMember && !isTold && raft.CommittedMembership is { } others)
                    trace.Removed(raft.Self, others);
                isTold = !isMember && !isAsking && raft.CommittedMembership is not null;
                wasMember |= isMember;
                isNoted = isNoted || (isMember && noteTakenIn());

                // No event tells that a change was committed, so look again after a while.
                var mustLook = isAsking || hasMoved || (wasMember && !isNoted) || raft.CommittedMembership is null;
                await changed.WaitAsync(mustLook ? _backoff.Next() : Timeout.InfiniteTimeSpan, timeProvider, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
        finally
        {
            raft.Changed -= changed.Set;
        }
    }

    /// <summary>
    /// Asks through this node's own <see cref="MemberChanges"/>, because this node may be the leader. If it is not, it
    /// may not know the leader, which still looks for it at the former address. Then it asks the other nodes. This is
    /// an ordinary change of the members, and this node keeps its vote. If another change is in progress, it asks again
    /// later.
    /// </summary>
    private async Task TellOfMoveAsync(Member own, CancellationToken stopping)
    {
        if (askHere is null)
            return;
        if (!_isMoveTold)
            trace.OwnAddressChanged(options.Address, own.Address);
        _isMoveTold = true;
        var reply = await askHere(Request(), stopping);
        if (reply.Status == MemberReply.Types.Status.Refused)
            Tell(options.Address, reply.Message);
        else if (reply.Status != MemberReply.Types.Status.Done)
            await AskAsync(stopping);
    }

    /// <summary>
    /// Asks the known nodes one by one until one says that it is done. Every member forwards the request to the leader.
    /// </summary>
    public async Task AskAsync(CancellationToken stopping)
    {
        var request = Request();
        var known = raft.Membership.Members.Where(member => member.Id != raft.Self).Select(member => member.Address);
        foreach (var address in known.Concat(hosts).Distinct().Where(address => address != options.Address))
        {
            using var late = new CancellationTokenSource(options.ConnectTimeout + options.RequestTimeout, timeProvider);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
            try
            {
                var reply = await dialer.ChangeMembersAsync(address, request, either.Token);
                if (reply.Status == MemberReply.Types.Status.Done)
                    return;

                Tell(address, reply.Status == MemberReply.Types.Status.Refused ? reply.Message : "nobody leads");
            }
            catch (PeerCallException failure)
            {
                Tell(address, failure.Message);
            }
            catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
            {
                Tell(address, "no answer");
            }
        }
    }

    private MemberRequest Request() => new()
    {
        SharedSecret = options.SharedSecret,
        Action = MemberRequest.Types.Action.TakeIn,
        Host = options.Address,
        NodeId = raft.Self.Value,
        Epoch = raft.Epoch,
        ClusterId = UnsafeByteOperations.UnsafeWrap(raft.Membership.ClusterId.ToByteArray()),
    };

    private void Tell(string address, string why)
    {
        if (_told == why)
            return;

        _told = why;
        trace.NotTakenIn(address, why);
    }
}

/// <summary>
/// Asks the given hosts one by one until one of them returns the members of the cluster. After each round, it waits a
/// little longer. When a host gives a different reason than before for not returning the members, the reason is
/// reported.
/// </summary>
/// <param name="hosts">The addresses to ask.</param>
/// <param name="limit">How long each host may take to answer.</param>
/// <param name="options">The pauses.</param>
/// <param name="timeProvider">The clock.</param>
/// <param name="random">Spreads the asking.</param>
/// <param name="tell">Called with an address and the reason why it did not return the members.</param>
internal sealed class AskAround(
    IReadOnlyList<string> hosts,
    TimeSpan limit,
    PeerOptions options,
    TimeProvider timeProvider,
    Random random,
    Action<string, string> tell)
{
    private readonly Backoff _backoff = new(options.LeastBackoff, options.MostBackoff, random);
    private readonly Dictionary<string, string> _said = []; // by address; at most one entry per host
    private volatile string _heard = "No node was asked yet."; // written by RunAsync, read by any thread

    /// <summary>The last answers of all hosts, as text. Thread-safe.</summary>
    public string Heard => _heard;

    /// <summary>Returns the first membership that a host returns.</summary>
    /// <param name="ask">Asks one host. It may throw <see cref="PeerCallException"/>, and the exceptions for a
    /// membership that cannot be read.</param>
    /// <param name="stopping">Ends the asking.</param>
    public async Task<Membership> RunAsync(
        Func<string, CancellationToken, Task<HostAnswer>> ask, CancellationToken stopping)
    {
        while (true)
        {
            foreach (var address in hosts)
            {
                var answer = await AskAsync(ask, address, stopping);
                if (answer.Members is { } members)
                    return members;

                Heed(address, answer.Instead);
            }

            await Task.Delay(_backoff.Next(), timeProvider, stopping);
        }
    }

    private async Task<HostAnswer> AskAsync(
        Func<string, CancellationToken, Task<HostAnswer>> ask, string address, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(limit, timeProvider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        try
        {
            return await ask(address, either.Token);
        }
        catch (PeerCallException failure)
        {
            return HostAnswer.Not(failure.Message);
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return HostAnswer.Not("no answer");
        }
        catch (Exception damage) when (damage is FormatException or ArgumentException)
        {
            return HostAnswer.Not($"this version cannot read its membership: {damage.Message}");
        }
    }

    private void Heed(string address, string said)
    {
        if (_said.GetValueOrDefault(address) == said)
            return;

        _said[address] = said;
        _heard = string.Join("; ", hosts.Where(_said.ContainsKey).Select(host => $"{host} says: {_said[host]}"));
        tell(address, said);
    }
}

/// <param name="Members">The members, or null if the host does not know them.</param>
/// <param name="Instead">Why the host does not know them; empty if it does.</param>
internal readonly record struct HostAnswer(Membership? Members, string Instead)
{
    public static HostAnswer Of(Membership members) => new(members, "");

    public static HostAnswer Not(string why) => new(null, why);
}

/// <summary>
/// Finds the cluster that a new node was configured to join: asks the configured hosts until one belongs to a cluster.
/// </summary>
internal sealed class ClusterSearch(
    PeerIdentity identity,
    IReadOnlyList<string> hosts,
    IPeerDialer dialer,
    PeerOptions options,
    TimeProvider timeProvider,
    Random random,
    PeersTrace trace)
{
    /// <summary>Returns the members of the cluster as one of its nodes knows them, without this node.</summary>
    public Task<Membership> RunAsync(CancellationToken stopping) =>
        new AskAround(
            [.. hosts.Where(address => address != identity.Address)],
            options.ConnectTimeout,
            options,
            timeProvider,
            random,
            trace.NoClusterYet).RunAsync(AskAsync, stopping);

    private async Task<HostAnswer> AskAsync(string address, CancellationToken cancellationToken)
    {
        var request = new IdentifyRequest
        {
            NodeId = identity.Self.Value, Address = identity.Address, SharedSecret = options.SharedSecret,
        };
        var reply = await dialer.IdentifyAsync(address, request, cancellationToken);
        if (KnownMembership.Read(reply, identity.Self) is not { } known)
            return HostAnswer.Not("it belongs to no cluster yet");

        trace.ClusterFound(known.ClusterId, address, known);
        return HostAnswer.Of(known);
    }
}

/// <summary>
/// Finds silent members whose addresses have changed. They may be at hosts that are in the configuration but not in the
/// log. If a member answers there, this node uses that address, so that the cluster can elect a leader even if all
/// addresses have changed. The member then asks for the change in the log itself (<see cref="Admission"/>).
/// </summary>
internal sealed class MemberSearch(
    IRaftAccess raft,
    IPeerDialer dialer,
    Liveness members,
    AddressBook addresses,
    IReadOnlyList<string> hosts,
    PeerOptions options,
    TimeProvider timeProvider,
    Random random,
    PeersTrace trace)
{
    private readonly Backoff _backoff = new(options.LeastBackoff, options.MostBackoff, random);

    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                await LookAsync(stopping);
                await Task.Delay(_backoff.Next(), timeProvider, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
    }

    /// <summary>Asks every host where a missing member may be, once.</summary>
    public async Task LookAsync(CancellationToken cancellationToken)
    {
        var membership = raft.Membership;
        var isAnybodyMissing = membership.Members.Any(
            member => member.Id != raft.Self && members.IsSilent(member.Id));
        if (!isAnybodyMissing)
            return;

        var strange = hosts.Where(
            host => host != options.Address && membership.Members.All(member => member.Address != host));
        await Task.WhenAll(strange.Select(host => AskAsync(host, membership, cancellationToken)));
    }

    private async Task AskAsync(string host, Membership membership, CancellationToken cancellationToken)
    {
        try
        {
            var reply = await dialer.ProbeAsync(host, raft.Self, options, timeProvider, cancellationToken);
            var isOurs = reply.ClusterId.Length == 16 && new Guid(reply.ClusterId.Span) == membership.ClusterId;
            if (isOurs && membership.Find(new NodeId(reply.NodeId)) is { } member && member.Id != raft.Self
                && addresses.Found(member, host, membership))
            {
                trace.MemberFound(member.Id, member.Address, host);
            }
        }
        catch (PeerCallException failure) when (failure.Refused)
        {
            trace.SecretRefused(host, failure.Message);
        }
        catch (PeerCallException)
        {
            // Nobody is there yet. The host is asked again later.
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // No answer in time. The host is asked again later.
        }
    }
}
