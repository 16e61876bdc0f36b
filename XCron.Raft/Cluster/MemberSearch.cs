namespace XCron.Raft.Cluster;

/// <summary>
/// Finds unreachable members whose addresses have changed. They may be at hosts that are in the configuration but not
/// in the log, or at hosts that they have reported. If a member answers there, this node uses that address, so that the
/// cluster can elect a leader. The member then asks for the change in the log itself (<see cref="Admission"/>).
/// </summary>
internal sealed class MemberSearch(
    IMemberAccess raft,
    IMemberDialer dialer,
    AddressBook addresses,
    ReportedMoves moves,
    IReadOnlyList<string> hosts,
    MemberOptions options,
    TimeProvider timeProvider,
    Random random,
    ClusterTrace trace)
{
    private readonly RoundWaits _backoff = new(options, random);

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
            member => member.Id != raft.Self && raft.CannotReach(member.Id));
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
