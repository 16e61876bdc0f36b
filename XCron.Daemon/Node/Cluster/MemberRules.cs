using System.Net;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>The settings that a new node must have if the members have them. Sent to other nodes as one byte.</summary>
[Flags]
internal enum Protection : byte
{
    None = 0,

    /// <summary>The node has API keys, or a sign-in through [auth.oidc].</summary>
    ApiKeys = 1,

    SigningSecrets = 2,
}

/// <summary>
/// Decides which nodes may join and vote. It keeps out a node that is too old for the cluster's version, and one that
/// lacks the API keys or signing secrets that the members have. Such a node would give all data to any client, or
/// send unsigned callbacks.
/// </summary>
internal sealed class MemberRules(
    IRaftAccess raft, ITaskReader tasks, IPeerDialer dialer, AddressTrust trust, ArrivalJournal arrivals)
    : ClusterRules
{
    private static readonly (string Name, Protection Flag)[] Settings =
    [
        ("[auth] api_keys or [auth.oidc]", Protection.ApiKeys),
        ("[callback] signing_secrets", Protection.SigningSecrets),
    ];

    // Replaced by reloads of the configuration.
    private volatile Protection _protection;

    public Protection Protection
    {
        set => _protection = value;
    }

    public override uint Version => (uint)ClusterVersions.Newest;

    public override ReadOnlyMemory<byte> Details => new[] { (byte)_protection };

    public override bool IsEmpty => tasks.IsEmpty;

    public override bool IsLocked => trust.IsPeerPortLocked;

    /// <summary>Null for a node that is down.</summary>
    public static Protection? ProtectionOf(NodeDescription? node) =>
        node is { Details.Length: > 0 } ? (Protection)node.Details.Span[0] : null;

    /// <summary>
    /// The tasks of a node must still run, and a backup must be able to read them. The API refuses what would do harm.
    /// </summary>
    public override bool ServesWhile(RejectReason reason) => reason != RejectReason.RestoreUnfinished;

    public override bool Trusts(IPAddress address) => trust.IsInTrustedNetwork(address);

    public override void Judged(IPAddress address, bool isTrusted) => trust.Note(address, isTrusted);

    public override void Arrived(MemberArrival arrival) => arrivals.Add(arrival);

    /// <summary>A learner gets a vote once it has a session, unless its renewal says that it stays a learner.</summary>
    public override bool MayVote(NodeId learner) =>
        tasks.Ownership.Find(learner) is { LastRenewal.StaysLearner: false };

    public override async Task<MemberOutcome> AdmitAsync(NodeDescription node, CancellationToken cancellationToken)
    {
        // The node is older than this one, so the cluster version decides. A new leader may not have applied the latest
        // raise of that version yet.
        if (node.Version < Version && !await raft.ReadBarrierAsync(cancellationToken))
            return new MemberOutcome.NoLeader();
        if (node.Version < (uint)tasks.Version)
        {
            return new MemberOutcome.Refused(
                $"{node.Address} runs xcron {((ClusterVersion)node.Version).Name()}, but the cluster uses "
                + $"{tasks.Version.Name()}; upgrade the node first");
        }

        var missing = await MissingAsync(node, cancellationToken);
        var names = Settings.Where(each => missing.HasFlag(each.Flag)).Select(static each => each.Name);
        return missing == Protection.None
            ? new MemberOutcome.Done()
            : new MemberOutcome.Refused(
                $"{node.Address} has no {string.Join(" and no ", names)}, but the members have them; copy them from "
                + "the configuration of a member");
    }

    /// <summary>
    /// The protections that the new node lacks and all members have. A member that does not report its protections is
    /// left out.
    /// </summary>
    private async Task<Protection> MissingAsync(NodeDescription node, CancellationToken cancellationToken)
    {
        // Begin with what this node has and the new one lacks. That is nothing if the new node reports no protections.
        var missing = (_protection & ~ProtectionOf(node)) ?? Protection.None;
        if (missing == Protection.None)
            return missing;

        // Of those, keep only what each other member has too.
        var others = await Task.WhenAll(raft.Membership.Members.Where(member => member.Id != raft.Self)
            .Select(member => dialer.FindAsync(member, cancellationToken)));
        return others.Aggregate(missing, static (kept, other) => kept & (ProtectionOf(other) ?? kept));
    }
}
