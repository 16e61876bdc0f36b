namespace XCron.Daemon.Tasks;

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

/// <summary>The outcome of a change of the cluster.</summary>
internal abstract record MemberOutcome
{
    private protected MemberOutcome()
    {
    }

    /// <summary>The change is complete.</summary>
    public sealed record Done : MemberOutcome;

    /// <summary>Nothing was changed. The same request will fail again until something else has changed.</summary>
    public sealed record Refused(string Why) : MemberOutcome;

    /// <summary>There was no leader within the request timeout. Nothing was changed.</summary>
    public sealed record NoLeader : MemberOutcome;

    /// <summary>The change was started, but it is unknown whether it was completed.</summary>
    public sealed record Unknown : MemberOutcome;
}
