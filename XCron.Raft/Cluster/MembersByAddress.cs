namespace XCron.Raft.Cluster;

/// <summary>Finds members by their address, which is how operators know them.</summary>
internal static class MembersByAddress
{
    /// <summary>Returns null also for a member that is being removed.</summary>
    public static Member? FindAt(this Membership membership, string host) =>
        membership.Members.FirstOrDefault(member => member.Address == host && member.Suffrage != Suffrage.Leaving);

    /// <summary>Whether the member at this address is being removed.</summary>
    public static bool IsLeaving(this Membership membership, string host) =>
        membership.Members.Any(member => member.Address == host && member.Suffrage == Suffrage.Leaving);

    /// <summary>The text of a refusal, with the addresses that would be right.</summary>
    public static string NoMember(this Membership membership, string host)
    {
        var addresses = membership.Members
            .Where(static member => member.Suffrage != Suffrage.Leaving).Select(static member => member.Address);
        return $"{host} is not a member; the members are {string.Join(", ", addresses)}";
    }
}
