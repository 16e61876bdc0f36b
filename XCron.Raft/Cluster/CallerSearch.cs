using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Finds the cluster of a node that has lost its directory, if the configured hosts are out of date. That cluster still
/// calls its member at this address, so this node asks the caller. Thread-safe.
/// </summary>
internal sealed class CallerSearch(
    PeerIdentity identity, IMemberDialer dialer, MemberOptions options, TimeProvider time, ClusterTrace trace)
{
    private readonly TaskCompletionSource _called = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // The latest caller of each kind. Written by the calls.
    private volatile string? _trusted;
    private volatile string? _stranger;

    public void Note(ForeignCall call)
    {
        // A configured host is asked anyway, and its answer counts together with those of the others.
        if (call.Seat != identity.Address || !Member.IsAddress(call.Caller) || identity.Origin is not null
            || identity.PeerHosts.Contains(call.Caller) || options.Join.Contains(call.Caller))
            return;

        if (call.IsFromStranger)
        {
            _stranger = call.Caller;
            return;
        }

        _trusted = call.Caller;
        _called.TrySetResult();
    }

    /// <summary>Anybody can claim to be the cluster, so only an operator may follow a stranger's call.</summary>
    public string AddAdvice(string stage) => _stranger is { } caller && identity.Reply().ClusterId.IsEmpty
        ? $"{stage}. {caller} says that its cluster has a member at this node's address. If that is right, start this "
            + $"node with {caller} in {options.Terms.Join}, and without {options.Terms.Peers}"
        : stage;

    /// <summary>Returns the result of the configured search, or the cluster of a caller if that comes first.</summary>
    public async Task<Membership> RaceAsync(
        Func<CancellationToken, Task<Membership>> configured, CancellationToken stopping)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var search = configured(over.Token);
        while (await Task.WhenAny(search, _called.Task) != search)
        {
            if (await AskAsync(_trusted!, stopping) is { } known && !search.IsCompleted)
            {
                await over.CancelAsync();
                await ((Task)search).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return known;
            }

            await Task.WhenAny(search, Task.Delay(options.MinBackoff * 5, time, stopping));
        }

        return await search;
    }

    /// <summary>
    /// Joining cannot be undone, so the cluster must have a leader. A forgotten node of a former cluster has none.
    /// </summary>
    private async Task<Membership?> AskAsync(string caller, CancellationToken stopping)
    {
        var reply = await dialer.TryProbeAsync(caller, identity.Self, options, time, stopping);
        if (reply is not { KnowsLeader: true, Standing: Standing.NotAlone }
            || KnownMembership.Of(reply.Membership) is not { } known
            || known.FindAt(identity.Address) is null || known.Find(identity.Self) is not null)
            return null;

        trace.ClusterFound(known.ClusterId, caller, known);
        return known;
    }
}
