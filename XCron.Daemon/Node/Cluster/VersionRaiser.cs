using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Raises the cluster version when every member knows the newest one. It asks them outside the log, because an old node
/// stops at a command that it does not know. Every node does this; a second raise changes nothing. Thread-safe.
/// </summary>
/// <remarks>
/// No answer is remembered: all members must answer in the same round, and the raise follows at once. So a member that
/// is down prevents the raise, and so does one that went back to the old version. A node that goes back or joins in the
/// moment between the round and the raise stops at that entry, with its data intact, and continues after its upgrade.
/// </remarks>
internal sealed class VersionRaiser(
    IRaftAccess raft, ITaskReader tasks, IPeerDialer dialer, PeerOptions options, TimeProvider time, PeersTrace trace)
{
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Completes when the cluster has the newest version, or this process has found that it cannot have it yet.
    /// </summary>
    public Task Settled => _settled.Task;

    private bool IsRaised => tasks.Version == ClusterVersions.Newest;

    /// <summary>Ends when the cluster has the newest version.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        MemberOutcome? lastRefusal = null;
        while (await RaiseAsync(stopping) is not MemberOutcome.Done and var answer)
        {
            if (answer is MemberOutcome.Refused refused && refused != lastRefusal)
            {
                trace.VersionStays(tasks.Version.Name(), refused.Why);
                lastRefusal = refused;
                _settled.TrySetResult();
            }

            // A missing leader is soon replaced. A refusal usually lasts until a person acts, so the wait is longer.
            await Task.Delay(lastRefusal is null ? options.LeastBackoff : options.MostBackoff, time, stopping);
        }

        trace.VersionInForce(tasks.Version.Name());
        _settled.TrySetResult();
    }

    /// <summary>Makes one attempt. It is done at once if the cluster already has the newest version.</summary>
    public async Task<MemberOutcome> RaiseAsync(CancellationToken cancellationToken)
    {
        // This node may be behind, and know neither of a raise nor of the newest members.
        if (!IsRaised && !await raft.ReadBarrierAsync(cancellationToken))
            return new MemberOutcome.NoLeader();
        if (IsRaised)
            return new MemberOutcome.Done();

        var obstacles = await AskMembersAsync(cancellationToken);
        var raise = TaskCommands.EncodeRaise(time.GetUtcNow().ToUnixTimeMilliseconds());
        var outcome = obstacles.Count == 0 ? await raft.ProposeAsync(raise) : null;

        // Whatever the outcome is, another node may have raised the version meanwhile.
        if (IsRaised)
            return new MemberOutcome.Done();
        return outcome switch
        {
            // Nothing was proposed.
            null => new MemberOutcome.Refused(string.Join("; ", obstacles)),
            ProposeOutcome.Rejected { Reason: RejectReason.DiskFull } => new MemberOutcome.Refused("the disk is full"),
            _ => new MemberOutcome.NoLeader(),
        };
    }

    /// <summary>
    /// Returns one text for each member that prevents the raise. If the members change meanwhile, all are asked again.
    /// </summary>
    private async Task<List<string>> AskMembersAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var members = raft.Membership.Members;
            var answers = await Task.WhenAll(
                members.Where(member => member.Id != raft.Self).Select(member => AskAsync(member, cancellationToken)));
            if (raft.Membership.Members.SequenceEqual(members))
                return [.. answers.OfType<string>()];
        }
    }

    private async Task<string?> AskAsync(Member member, CancellationToken cancellationToken)
    {
        if (await dialer.FindAsync(member, cancellationToken) is not { } reply)
            return $"{member.Address} does not respond (start or remove it)";
        return reply.Version < (uint)ClusterVersions.Newest
            ? $"{member.Address} runs {((ClusterVersion)reply.Version).Name()} (upgrade it)"
            : null;
    }
}
