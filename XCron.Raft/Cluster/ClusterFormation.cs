using System.Diagnostics;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Determines the first log entry of a node whose directory is empty. It asks all peer hosts in rounds and decides from
/// the answers of one round. Meanwhile, the node answers the same question of the others with its <see
/// cref="PeerIdentity"/>.
/// </summary>
internal sealed class ClusterFormation(
    PeerIdentity identity,
    IMemberDialer dialer,
    MemberOptions options,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace)
{
    private static readonly TimeSpan RemindInterval = TimeSpan.FromMinutes(1);

    private readonly RoundWaits _backoff = new(options, random);
    private FormationDecision? _told;
    private long _toldAt;

    /// <summary>Called after each round with what somebody must correct, or null if this node only waits.</summary>
    public Action<string?> Disagreeing { get; init; } = static _ => { };

    /// <summary>
    /// Returns the configuration for the first entry of this node's log. <see cref="Membership.Encode"/> returns the
    /// same bytes for it on every node. If this node is not in it, it is the configuration of an existing cluster,
    /// which must add this node.
    /// </summary>
    /// <exception cref="FormationException">Asking again cannot help.</exception>
    public async Task<Membership> RunAsync(CancellationToken cancellationToken)
    {
        if (identity.PeerHosts.Count == 0)
            return Alone();

        while (true)
        {
            switch (await AskRoundAsync(cancellationToken))
            {
                case FormationDecision.Adopt adopt:
                    trace.ClusterAdopted(adopt.Membership.ClusterId, adopt.Membership);
                    return adopt.Membership;
                case FormationDecision.Form form:
                    trace.ClusterFormed(form.Membership.ClusterId, form.Membership);
                    return form.Membership;
                case FormationDecision.LeftOut leftOut:
                    trace.LeftOutOfCluster(identity.Self, leftOut.Known.ClusterId, leftOut.Address);
                    return leftOut.Known;
                case FormationDecision.Impossible impossible:
                    throw new FormationException(impossible.Why);
                case var undecided:
                    Disagreeing((undecided as FormationDecision.Disagree)?.Why);
                    Remind(undecided);
                    break;
            }

            await Task.Delay(_backoff.Next(), timeProvider, cancellationToken);
        }
    }

    private Membership Alone()
    {
        Span<byte> clusterId = stackalloc byte[16];
        random.NextBytes(clusterId);
        var membership = new Membership(new Guid(clusterId), [new Member(identity.Self, identity.Address)]);
        trace.ClusterFormed(membership.ClusterId, membership);
        return membership;
    }

    /// <summary>
    /// Decides after each answer, so it does not wait for an unreachable peer when another one already has a cluster.
    /// </summary>
    private async Task<FormationDecision> AskRoundAsync(CancellationToken cancellationToken)
    {
        var replies = new Dictionary<string, IdentifyReply>(StringComparer.Ordinal);
        using var round = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var asked = identity.PeerHosts
            .Where(address => address != identity.Address)
            .Select(address => AskAsync(address, round.Token))
            .ToList();
        var decision = Decide(replies);

        // WhenEach and CancelAsync would go on in the thread pool, where a simulation cannot follow.
        while (asked.Count > 0)
        {
            var answered = await Task.WhenAny(asked);
            asked.Remove(answered);
            var (address, reply) = await answered;
            if (reply is null || IsFinal(decision))
                continue;

            replies[address] = reply;
            decision = Decide(replies);
            if (IsFinal(decision))
                EndRound();
        }

        cancellationToken.ThrowIfCancellationRequested();
        return decision;

        void EndRound() => round.Cancel();
    }

    private static bool IsFinal(FormationDecision decision) =>
        decision is FormationDecision.Adopt or FormationDecision.Form or FormationDecision.LeftOut
            or FormationDecision.Impossible;

    private FormationDecision Decide(Dictionary<string, IdentifyReply> replies) =>
        FormationDecision.Decide(identity.Self, identity.Address, identity.PeerHosts, replies, options.Terms);

    /// <summary>The reply is null if no answer came in time. Throws nothing unless there is a bug.</summary>
    private async Task<(string Address, IdentifyReply? Reply)> AskAsync(
        string address, CancellationToken cancellationToken)
    {
        try
        {
            return (address, await dialer.ProbeAsync(address, identity.Self, options, timeProvider, cancellationToken));
        }
        catch (PeerCallException failure) when (failure.Refused)
        {
            trace.SecretRefused(address, failure.Message);
            return (address, null);
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            return (address, null);
        }
    }

    /// <summary>Logs what this node waits for: at once if that is of a new kind, and otherwise once a minute.</summary>
    private void Remind(FormationDecision undecided)
    {
        if (_told?.GetType() == undecided.GetType() && timeProvider.GetElapsedTime(_toldAt) < RemindInterval)
            return;

        _told = undecided;
        _toldAt = timeProvider.GetTimestamp();
        switch (undecided)
        {
            case FormationDecision.Wait wait:
                trace.WaitingForPeers(string.Join(", ", wait.Unheard));
                break;
            case FormationDecision.Disagree disagree:
                trace.PeersDisagree(disagree.Why);
                break;
            default:
                throw new UnreachableException("every other decision ends the asking");
        }
    }
}
