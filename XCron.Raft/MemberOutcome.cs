namespace XCron.Raft;

/// <summary>How a change of the members ended that was asked of a <see cref="ClusterNode"/>.</summary>
public abstract record MemberOutcome
{
    private protected MemberOutcome()
    {
    }

    /// <summary>The change is complete.</summary>
    public sealed record Done : MemberOutcome;

    /// <summary>Nothing was changed. The same request will fail again until something else has changed.</summary>
    /// <param name="Why">The reason, as text for the operator.</param>
    public sealed record Refused(string Why) : MemberOutcome;

    /// <summary>There was no leader within the request timeout. Nothing was changed.</summary>
    public sealed record NoLeader : MemberOutcome;

    /// <summary>The change was started, but it is unknown whether it was completed.</summary>
    public sealed record Unknown : MemberOutcome;
}
