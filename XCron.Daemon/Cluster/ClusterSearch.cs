using XCron.Daemon.Timing;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Cluster;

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
        if (reply.IsUndecided)
            return HostAnswer.Not("it is still forming its cluster; its /readyz says more");

        trace.ClusterFound(known.ClusterId, address, known);
        return HostAnswer.Of(known);
    }
}

/// <summary>
/// Finds silent members whose addresses have changed. They may be at hosts that are in the configuration but not in the
/// log, or at hosts that they have reported. If a member answers there, this node uses that address, so that the
/// cluster can elect a leader. The member then asks for the change in the log itself (<see cref="Admission"/>).
/// </summary>
internal sealed class MemberSearch(
    IRaftAccess raft,
    IPeerDialer dialer,
    Liveness members,
    AddressBook addresses,
    ReportedMoves moves,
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
        moves.NoteProgress();
        string[] reported = [.. moves.Take()];
        var membership = raft.Membership;
        var isAnybodyMissing = membership.Members.Any(
            member => member.Id != raft.Self && members.IsSilent(member.Id));
        if (!isAnybodyMissing)
            return;

        // What was found elsewhere may have been a copy.
        foreach (var member in membership.Members.Where(member => addresses.Of(member) != member.Address))
        {
            if (await StillAnswersAsync(member, cancellationToken))
                addresses.Found(member, member.Address, membership);
        }

        var strange = hosts.Where(
            host => host != options.Address && membership.Members.All(member => member.Address != host));
        await Task.WhenAll(strange.Union(reported).Select(host => AskAsync(host, membership, cancellationToken)));
    }

    private async Task<bool> StillAnswersAsync(Member member, CancellationToken cancellationToken) =>
        !addresses.HaveAllMoved
        && await dialer.StillAnswersAsync(member, raft.Self, options, timeProvider, cancellationToken);

    private async Task AskAsync(string host, Membership membership, CancellationToken cancellationToken)
    {
        try
        {
            var reply = await dialer.ProbeAsync(host, raft.Self, options, timeProvider, cancellationToken);
            var isOurs = reply.ClusterId.Length == 16 && new Guid(reply.ClusterId.Span) == membership.ClusterId;
            if (isOurs && membership.Find(new NodeId(reply.NodeId)) is { } member && member.Id != raft.Self
                && addresses.Of(member) != host && !await StillAnswersAsync(member, cancellationToken)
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
