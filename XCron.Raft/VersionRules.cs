using System.Net;
using XCron.Raft.Cluster;

namespace XCron.Raft;

/// <summary>
/// Adds the rules for an <see cref="IVersionedStateMachine"/> to those of the application. The leader raises the
/// version to the newest one that all members know, and admits no node that is older than the version. Thread-safe.
/// </summary>
/// <remarks>
/// No answer is remembered: all members must answer in the same round, and the raise follows at once. So a member that
/// is down prevents it, and so does one that went back to an old program. Only the leader raises and admits, and the
/// raise is bound to its term. So one lock decides whether a raise or the admission of an old node comes first.
/// </remarks>
internal sealed class VersionRules(
    IVersionedStateMachine state, ClusterRules application, ClusterNode node, RaftOptions options, ClusterTrace trace)
    : ClusterRules
{
    private static readonly TimeSpan RoundInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    // Guarded by the gate. The nodes that were admitted and may not be in the membership yet, and the highest raise
    // that this node has proposed in its last term as the leader.
    private readonly Dictionary<NodeId, (NodeDescription Node, long Timestamp)> _admitted = [];
    private (Term Term, uint Version) _proposed;

    public override uint Version => state.NewestVersion;

    public override ReadOnlyMemory<byte> Details => application.Details;

    public override bool IsEmpty => application.IsEmpty;

    public override bool IsLocked => application.IsLocked;

    public override bool ServesWhile(RejectReason reason) => application.ServesWhile(reason);

    public override bool Trusts(IPAddress address) => application.Trusts(address);

    public override void Judged(IPAddress address, bool isTrusted) => application.Judged(address, isTrusted);

    public override bool MayVote(NodeId learner) => application.MayVote(learner);

    public override void Arrived(MemberArrival arrival) => application.Arrived(arrival);

    public override async Task<MemberOutcome> AdmitAsync(NodeDescription joining, CancellationToken cancellationToken)
    {
        var outcome = await application.AdmitAsync(joining, cancellationToken).ConfigureAwait(false);
        if (outcome is not MemberOutcome.Done || joining.Version >= Version)
            return outcome;

        // A new leader may not have applied the last raise yet.
        if (!await node.ReadBarrierAsync(cancellationToken).ConfigureAwait(false)
            || node.Node?.Leadership is not { Role: RaftRole.Leader, Term: var term })
            return new MemberOutcome.NoLeader();

        var version = state.Version;
        lock (_gate)
        {
            version = Math.Max(version, _proposed.Term == term ? _proposed.Version : 0);
            if (joining.Version < version)
            {
                return new MemberOutcome.Refused(
                    $"{joining.Address} knows version {joining.Version}, but the cluster uses version {version}; "
                    + "upgrade the node first");
            }

            _admitted[joining.Id] = (joining, node.Time.GetTimestamp());
            return outcome;
        }
    }

    /// <summary>Ends when the state has the newest version of this program.</summary>
    public async Task RunAsync(RaftNode raft, IMemberAccess access, CancellationToken stopping)
    {
        using var changed = new MemberWatch(access, node.Time);
        string? told = null;
        while (state.Version < Version)
        {
            if (await RaiseAsync(raft, stopping).ConfigureAwait(false) is { } why && why != told)
                trace.VersionStays(state.Version, told = why);
            await changed.WaitAsync(access.IsLeader ? RoundInterval : null, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt, if this node leads.</summary>
    /// <returns>The nodes that prevent the newest version, as text for an operator, or null.</returns>
    public async Task<string?> RaiseAsync(RaftNode raft, CancellationToken cancellationToken)
    {
        // After the barrier, this node knows all raises and members of earlier leaders.
        if (state.Version >= Version || raft.Leadership is not { Role: RaftRole.Leader, Term: var term }
            || !await raft.ReadBarrierAsync(cancellationToken).ConfigureAwait(false))
            return null;

        var asked = raft.Status.Membership;
        var answers = await Task.WhenAll(
            asked.Members.Where(member => member.Id != raft.Id).Select(member => AskAsync(member, cancellationToken)))
            .ConfigureAwait(false);
        var inForce = state.Version;
        Answer[] older;
        uint version;
        lock (_gate)
        {
            if (!raft.Status.Membership.Members.SequenceEqual(asked.Members) || raft.Leadership.Term != term)
                return null;

            older = [.. answers.Concat(Joining(asked)).Where(answer => (answer.Version ?? 0) < Version)];
            version = older.Select(static answer => answer.Version ?? 0).Append(Version).Min();
            if (version > inForce && (_proposed.Term != term || _proposed.Version < version))
                _proposed = (term, version);
        }

        if (version > inForce && await raft.ProposeVersionAsync(version, term).ConfigureAwait(false)
            is ProposeOutcome.Applied)
            trace.VersionRaised(version);
        return older.Length > 0 ? string.Join("; ", older.Select(static answer => answer.Obstacle)) : null;
    }

    private async Task<Answer> AskAsync(Member member, CancellationToken cancellationToken)
    {
        try
        {
            // A node that has lost its data answers at the address of a member, but is none.
            var found = await node.IdentifyAsync(member.Address, cancellationToken).ConfigureAwait(false);
            return new Answer(member.Address, found.Id == member.Id ? found.Version : null);
        }
        catch (PeerCallException)
        {
            return new Answer(member.Address, null);
        }
    }

    /// <summary>
    /// The admitted nodes that can still become members. The change that follows an admission ends within one request
    /// timeout. Call this with the lock.
    /// </summary>
    private IEnumerable<Answer> Joining(Membership asked)
    {
        foreach (var (id, (_, timestamp)) in _admitted)
        {
            if (asked.Find(id) is not null || node.Time.GetElapsedTime(timestamp) > 2 * options.RequestTimeout)
                _admitted.Remove(id);
        }

        return _admitted.Values.Select(static one => new Answer(one.Node.Address, one.Node.Version));
    }

    /// <param name="Address">The node that was asked.</param>
    /// <param name="Version">The newest version that it knows, or null if it does not respond.</param>
    private sealed record Answer(string Address, uint? Version)
    {
        public string Obstacle => Version is null
            ? $"{Address} does not respond (start or remove it)"
            : $"{Address} knows only version {Version} (upgrade it)";
    }
}
