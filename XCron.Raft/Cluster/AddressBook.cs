using System.Collections.Immutable;

namespace XCron.Raft.Cluster;

/// <summary>
/// The current addresses of members that are not at their address in the log. An entry becomes void when the log has a
/// new address for that member. Thread-safe.
/// </summary>
internal sealed class AddressBook
{
    /// <summary>Stands for a member that has left its address and is not found yet. No one can listen here.</summary>
    public const string Nowhere = "127.0.0.1:0";

    // Replaced as a whole under _gate, read without it.
    private volatile ImmutableDictionary<(NodeId Id, string Address), string> _found =
        ImmutableDictionary<(NodeId Id, string Address), string>.Empty;

    private readonly Lock _gate = new();

    // The members whose addresses in the log are not dialled. Replaced like _found.
    private volatile ImmutableHashSet<(NodeId Id, string Address)> _left = [];

    /// <summary>Returns where to connect to a member.</summary>
    public string Of(Member member) => _found.GetValueOrDefault((member.Id, member.Address), member.Address);

    /// <summary>Returns where to connect to the member that has this address in the log.</summary>
    public string Of(string address)
    {
        foreach (var (known, found) in _found)
        {
            if (known.Address == address)
                return found;
        }

        return address;
    }

    /// <summary>The addresses at which members were found.</summary>
    public IEnumerable<string> FoundHosts =>
        _found.Values.Where(static address => address != Nowhere).Order(StringComparer.Ordinal);

    /// <summary>Whether the member has this address from before <see cref="AllMoved"/>.</summary>
    public bool HasLeft(Member member) => _left.Contains((member.Id, member.Address));

    /// <summary>Keeps this node away from the old addresses, where the originals of copies may start again.</summary>
    public void AllMoved(Membership membership)
    {
        _left = [.. membership.Members.Select(static member => (member.Id, member.Address))];
        foreach (var member in membership.Members)
            Found(member, Nowhere);
    }

    /// <summary>The member has called from its address in the log. An original would not know this node's.</summary>
    public void Stayed(Member member)
    {
        lock (_gate)
            _left = _left.Remove((member.Id, member.Address));
    }

    /// <summary>Records where a member answers. Returns whether the address is new.</summary>
    public bool Found(Member member, string address)
    {
        lock (_gate)
        {
            if (Of(member) == address)
                return false;

            _found = member.Address == address
                ? _found.Remove((member.Id, member.Address))
                : _found.SetItem((member.Id, member.Address), address);
            return true;
        }
    }

    /// <summary>Removes the void entries. Another member may get their addresses.</summary>
    public void Follow(Membership membership)
    {
        lock (_gate)
            (_found, _left) = (_found.RemoveRange(_found.Keys.Where(IsVoid)), _left.Except(_left.Where(IsVoid)));

        bool IsVoid((NodeId Id, string Address) entry) => membership.Find(entry.Id)?.Address != entry.Address;
    }
}
