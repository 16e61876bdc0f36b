namespace XCron.Daemon.Planning.Proposals;

/// <summary>A change of the cluster's members or leader that a node can ask for.</summary>
internal enum MemberAction
{
    /// <summary>Adds a node that wants to join. It becomes a voter when it has caught up.</summary>
    Add,

    /// <summary>Removes a member permanently.</summary>
    Remove,

    /// <summary>Makes another member the leader.</summary>
    TransferLeader,
}
