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

    /// <summary>Whether all members have left their addresses in the log. Set before the node starts.</summary>
    public bool HaveAllMoved { get; private set; }

    /// <summary>Keeps this node away from the old addresses, where the originals of copies may start again.</summary>
    public void AllMoved(Membership membership)
    {
        HaveAllMoved = true;
        foreach (var member in membership.Members)
            Found(member, Nowhere, membership);
    }

    /// <summary>Records where a member answers, and removes void entries. Returns whether the address is new.</summary>
    public bool Found(Member member, string address, Membership membership)
    {
        lock (_gate)
        {
            if (Of(member) == address)
                return false;

            var current = _found.RemoveRange(
                _found.Keys.Where(known => membership.Find(known.Id)?.Address != known.Address));
            _found = member.Address == address
                ? current.Remove((member.Id, member.Address))
                : current.SetItem((member.Id, member.Address), address);
            return true;
        }
    }
}
