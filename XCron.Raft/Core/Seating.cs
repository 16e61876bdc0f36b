namespace XCron.Raft.Core;

/// <summary>How much the vote or the acknowledgement of a process counts.</summary>
internal enum Weight : byte
{
    /// <summary>It has not answered, or it is the old process of a member that has moved.</summary>
    None = 0,

    /// <summary>It counts only together with every other voter.</summary>
    Moved = 1,

    /// <summary>It counts towards a majority.</summary>
    Unmoved = 2,
}

/// <summary>
/// Says which process fills the seat of each member. docs/internals/raft.md explains why this is safe. Immutable.
/// </summary>
internal sealed class Seating
{
    private readonly Dictionary<NodeId, (string Address, bool IsCommitted)> _seats = [];

    /// <param name="current">The newest configuration.</param>
    /// <param name="committed">The newest configuration that is known to be committed.</param>
    public Seating(Membership current, Membership committed)
    {
        foreach (var member in current.Members)
        {
            var hasMoved = committed.Find(member.Id) is { } before && before.Address != member.Address;
            _seats[member.Id] = (member.Address, !hasMoved);
            HasOpenMove |= hasMoved;
        }
    }

    /// <summary>Whether the newest configuration moves a member, and is not known to be committed.</summary>
    public bool HasOpenMove { get; }

    /// <param name="id">The node.</param>
    /// <param name="origin">Its process. Null if the address is not known, so that only the id can count.</param>
    public Weight WeightOf(NodeId id, Origin? origin)
    {
        if (origin is null || origin.IsTrusted || !_seats.TryGetValue(id, out var seat))
            return Weight.Unmoved;
        if (seat.Address == origin.Address)
            return seat.IsCommitted ? Weight.Unmoved : Weight.Moved;
        return origin.IsMoving ? Weight.Moved : Weight.None;
    }
}
