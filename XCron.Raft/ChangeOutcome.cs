namespace XCron.Raft;

/// <summary>How a change of the members ended: one of three cases.</summary>
public abstract record ChangeOutcome
{
    private protected ChangeOutcome()
    {
    }

    /// <summary>
    /// The change is committed and complete. The old configuration no longer takes part in decisions.
    /// </summary>
    /// <param name="Index">The index of the new configuration, which you can pass as <c>expected</c> to the next
    /// change.</param>
    /// <param name="Membership">The new configuration.</param>
    public sealed record Changed(LogIndex Index, Membership Membership) : ChangeOutcome;

    /// <summary>Nothing was changed, and this request will not change anything later.</summary>
    /// <param name="Reason">Why.</param>
    /// <param name="Leader">The leader, if this node knows it, or <see cref="NodeId.None"/>.</param>
    public sealed record Refused(ChangeRefusal Reason, NodeId Leader) : ChangeOutcome;

    /// <summary>
    /// The change was started, but the node does not know whether it was completed: the leader changed, the node
    /// stopped, or the time ran out. Look at the current membership to find out.
    /// </summary>
    public sealed record Unknown : ChangeOutcome;
}

/// <summary>Why the members were not changed.</summary>
public enum ChangeRefusal : byte
{
    /// <summary>Another node leads, or none.</summary>
    NotLeader = 1,

    /// <summary>The leader is new and has not committed an entry of its own term in time. Try again.</summary>
    NotReady = 2,

    /// <summary>Another change is still in progress.</summary>
    InProgress = 3,

    /// <summary>The current configuration is not the one that the caller expected.</summary>
    WrongConfiguration = 4,

    /// <summary>The membership already has this change.</summary>
    Unchanged = 5,

    /// <summary>The cluster would have no voter left.</summary>
    NoVoters = 6,

    /// <summary>A new voter is not a learner yet, or has not caught up with the leader in time.</summary>
    NotCaughtUp = 7,

    /// <summary>The member does not exist.</summary>
    UnknownMember = 8,

    /// <summary>There would be more than 255 members, including those that are leaving.</summary>
    TooManyMembers = 9,

    /// <summary>A transfer of leadership is in progress.</summary>
    Transferring = 10,

    /// <summary>The node is stopping.</summary>
    Stopping = 11,

    /// <summary>There is no disk space for the log. This ends when space is freed.</summary>
    DiskFull = 12,

    /// <summary>Too many of the remaining voters are silent, cannot write, or cannot reach each other.</summary>
    NoMajority = 13,
}

/// <summary>How a transfer of leadership ended: one of three cases.</summary>
public abstract record TransferOutcome
{
    private protected TransferOutcome()
    {
    }

    /// <summary>The target is now the leader.</summary>
    /// <param name="Leader">The target.</param>
    /// <param name="Term">The term in which it leads.</param>
    public sealed record Transferred(NodeId Leader, Term Term) : TransferOutcome;

    /// <summary>Not begun.</summary>
    /// <param name="Reason">Why.</param>
    /// <param name="Leader">The leader, if this node knows it, or <see cref="NodeId.None"/>.</param>
    public sealed record Refused(TransferRefusal Reason, NodeId Leader) : TransferOutcome;

    /// <summary>
    /// The target did not take over within an election timeout. This node is still the leader, unless another one was
    /// elected.
    /// </summary>
    /// <param name="Leader">The leader, if this node knows it, or <see cref="NodeId.None"/>.</param>
    public sealed record Failed(NodeId Leader) : TransferOutcome;
}

/// <summary>Why a transfer of leadership was not started.</summary>
public enum TransferRefusal : byte
{
    /// <summary>Another node leads, or none.</summary>
    NotLeader = 1,

    /// <summary>The target is not a voter: it is a learner, was removed, or is unknown.</summary>
    NotVoter = 2,

    /// <summary>The target is already the leader.</summary>
    AlreadyLeader = 3,

    /// <summary>No target was given, and no other voter has been heard recently.</summary>
    NoTarget = 4,

    /// <summary>A transfer to another target is in progress.</summary>
    InProgress = 5,

    /// <summary>The node is stopping.</summary>
    Stopping = 6,

    /// <summary>The target has no connection to or from voters that work with this leader.</summary>
    BrokenLink = 7,
}
