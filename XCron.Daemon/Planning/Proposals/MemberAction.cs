namespace XCron.Daemon.Planning.Proposals;

/// <summary>A change of the cluster.</summary>
internal enum MemberAction
{
    /// <summary>Adds a node that wants to join. It becomes a voter when it has caught up.</summary>
    Add,

    /// <summary>A member goes for good.</summary>
    Remove,

    /// <summary>A member is to lead.</summary>
    TransferLeader,
}
