namespace XCron.Raft;

/// <summary>A node that has joined the cluster, or a member that has got a new address.</summary>
public sealed class MemberArrival
{
    internal MemberArrival(NodeId id, string address, AdmissionReason reason)
    {
        Id = id;
        Address = address;
        Reason = reason;
    }

    /// <summary>The id in its directory.</summary>
    public NodeId Id { get; }

    /// <summary>Its address from now on.</summary>
    public string Address { get; }

    /// <summary>Why the leader has accepted it.</summary>
    public AdmissionReason Reason { get; }

    /// <summary>Where the member was before it moved. Null for a new node.</summary>
    public string? FormerAddress { get; internal init; }

    /// <summary>The member that had this address and has lost its data, or <see cref="NodeId.None"/>.</summary>
    public NodeId Replaced { get; internal init; }
}

/// <summary>Why a leader accepts a new member or a new address.</summary>
public enum AdmissionReason
{
    /// <summary>The leader is not <see cref="ClusterRules.IsLocked">locked</see>, so it needs no reason.</summary>
    Unlocked = 0,

    /// <summary>The application has named the address in <see cref="ClusterNode.AddAsync"/>.</summary>
    Invited = 1,

    /// <summary>It answers at a member's address, or at one of <see cref="ClusterOptions.Peers"/>.</summary>
    KnownAddress = 3,

    /// <summary>The leader has changed its own address.</summary>
    OwnAddress = 4,
}
