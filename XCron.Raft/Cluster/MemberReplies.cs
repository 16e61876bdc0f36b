using System.Diagnostics;
using Google.Protobuf;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>The replies to changes of the cluster, as they are sent over the network.</summary>
internal static class MemberReplies
{
    public static MemberReply Done => new() { Status = MemberReply.Types.Status.Done };

    /// <summary>Nothing was changed. Ask again: another node leads, or this one will.</summary>
    public static MemberReply NotLeader => new() { Status = MemberReply.Types.Status.NotLeader };

    public static MemberReply Refused(string why) =>
        new() { Status = MemberReply.Types.Status.Refused, Message = why };

    public static MemberReply OldCopy(string host, NodeId id, ClusterTerms terms) => new()
    {
        Status = MemberReply.Types.Status.Refused,
        Message = $"{host} lacks entries that node {id} has acknowledged, so its {terms.Directory} is an old copy",
        OldCopy = true,
    };

    /// <summary>The leader vouches for the data of the cluster. A majority has just confirmed that it leads.</summary>
    public static MemberReply Vouched(Membership membership, long epoch) => new()
    {
        Status = MemberReply.Types.Status.Done,
        Membership = UnsafeByteOperations.UnsafeWrap(membership.WithEpoch(epoch).Encode()),
    };

    public static MemberReply Of(ChangeOutcome outcome) => outcome switch
    {
        ChangeOutcome.Changed => Done,
        ChangeOutcome.Unknown => new MemberReply { Status = MemberReply.Types.Status.Unknown },
        ChangeOutcome.Refused refused => Of(refused.Reason),
        _ => throw new UnreachableException($"No outcome: {outcome}."),
    };

    public static MemberReply Of(MemberOutcome outcome) => outcome switch
    {
        MemberOutcome.Done => Done,
        MemberOutcome.Refused refused => Refused(refused.Why),
        MemberOutcome.NoLeader => NotLeader,
        MemberOutcome.Unknown => new MemberReply { Status = MemberReply.Types.Status.Unknown },
        _ => throw new UnreachableException($"No outcome: {outcome}."),
    };

    public static MemberOutcome Read(MemberReply reply) => reply.Status switch
    {
        MemberReply.Types.Status.Done => new MemberOutcome.Done(),
        MemberReply.Types.Status.NotLeader => new MemberOutcome.NoLeader(),
        MemberReply.Types.Status.Refused => new MemberOutcome.Refused(reply.Message),
        _ => new MemberOutcome.Unknown(), // includes values of newer versions
    };

    private static MemberReply Of(ChangeRefusal reason) => reason switch
    {
        ChangeRefusal.Unchanged => Done,
        ChangeRefusal.NoVoters => Refused("the cluster would have no voter left"),
        ChangeRefusal.NoMajority => Refused(
            "the cluster would stop, because too many of the remaining voters are down or cannot write to their disks, "
            + "or cannot reach each other; repair or remove those first"),
        ChangeRefusal.NotCaughtUp => Refused("it has not caught up yet"),
        ChangeRefusal.UnknownMember => Refused("it is not a member"),
        ChangeRefusal.TooManyMembers => Refused("the cluster already has the highest number of members"),
        ChangeRefusal.DiskFull => Refused("the leader's disk is full"),
        ChangeRefusal.NotLeader or ChangeRefusal.NotReady or ChangeRefusal.InProgress or
            ChangeRefusal.WrongConfiguration or ChangeRefusal.Transferring or ChangeRefusal.Stopping => NotLeader,
        _ => throw new UnreachableException($"No reason: {reason}."),
    };
}
