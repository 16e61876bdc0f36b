namespace XCron.Raft.Cluster;

/// <summary>A stream that a node of another cluster has tried to open to one of its members.</summary>
/// <param name="Cluster">The caller's cluster.</param>
/// <param name="Caller">The caller's address. Empty if the caller does not know it.</param>
/// <param name="Seat">The address that it has for that member.</param>
internal sealed record ForeignCall(Guid Cluster, string Caller, string Seat)
{
    /// <summary>Whether this node has refused the caller's address, so that anybody may have made the call.</summary>
    public bool IsFromStranger { get; init; }
}

/// <summary>
/// Notices that another cluster has a member at this node's address. Usually this node is that member, has lost its
/// disk, and has formed a second cluster. Thread-safe.
/// </summary>
internal sealed class ForeignCalls(MemberOptions options, TimeProvider time, ClusterTrace trace)
{
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    // Written by the calls, read by health checks.
    private volatile Heard? _last;

    /// <summary>What is wrong and what to do. Null if there was no call for a minute.</summary>
    public string? Problem => _last is { } last && time.GetElapsedTime(last.Timestamp) < Memory ? last.Problem : null;

    /// <param name="call">The call.</param>
    /// <param name="isAlone">Whether this node has never had another member. Other nodes count only calls for their
    /// very address, because an old entry in DNS can lead any caller here.</param>
    public void Note(ForeignCall call, bool isAlone)
    {
        if (!isAlone && call.Seat != options.Address)
            return;

        // The nodes of a cluster call in turns, and the text should not change with each call.
        if (Problem is not null && _last is { } last && last.Cluster == call.Cluster)
        {
            _last = last with { Timestamp = time.GetTimestamp() };
            return;
        }

        var terms = options.Terms;
        var caller = Member.IsAddress(call.Caller) ? call.Caller : "a node of that cluster";
        var problem = $"cluster {call.Cluster} has a member at this node's address, but this node belongs to a second "
            + $"cluster. If this node has no data that you need, stop it, {terms.HowToRejoin}, and start it with "
            + $"{caller} in {terms.Join}. To merge the clusters, keep one. {terms.HowToMerge}";
        if (Problem is null)
            trace.SecondCluster(problem);
        _last = new Heard(call.Cluster, problem, time.GetTimestamp());
    }

    private sealed record Heard(Guid Cluster, string Problem, long Timestamp);
}
