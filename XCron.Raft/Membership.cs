using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;

namespace XCron.Raft;

/// <summary>
/// The members of a cluster. During a change of voters (joint consensus, Raft §6), <see cref="Outgoing"/> has the
/// voters of the old configuration, and decisions need a majority of both. Immutable.
/// </summary>
public sealed class Membership
{
    internal const int MaxMembers = 255;

    // The first byte. The short form leaves out the epoch, which is 0 unless the cluster was recovered.
    private const byte ShortFormat = 1;
    private const byte Format = 2;

    /// <param name="clusterId">The id of the cluster: random, not empty, and never changed.</param>
    /// <param name="members">1 to 255 members in any order, with different ids and at least one voter.</param>
    /// <exception cref="ArgumentException">An argument does not follow these rules.</exception>
    public Membership(Guid clusterId, IEnumerable<Member> members)
        : this(clusterId, members, [])
    {
    }

    internal Membership(Guid clusterId, IEnumerable<Member> members, IEnumerable<NodeId> outgoing)
    {
        ArgumentNullException.ThrowIfNull(members);
        ClusterId = clusterId;
        Members = [.. members.OrderBy(member => member.Id)];
        Outgoing = [.. outgoing.Order()];
        Voters = [.. Members.Where(member => member.Suffrage == Suffrage.Voter).Select(member => member.Id)];
        if (clusterId == Guid.Empty)
            throw new ArgumentException("The cluster id is empty.", nameof(clusterId));
        if (Members.Select(member => member.Id).Distinct().Count() != Members.Length)
            throw new ArgumentException("Two members have one id.", nameof(members));
        if (Voters.Length == 0)
            throw new ArgumentException("There is no voter.", nameof(members));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Members.Length, MaxMembers, nameof(members));
    }

    /// <summary>The id of the cluster, which never changes.</summary>
    public Guid ClusterId { get; }

    /// <summary>
    /// How often this cluster was recovered from a lost majority (<see cref="RaftRecovery.ForceNewCluster"/>). Nodes
    /// with a lower epoch are rejected. The default is 0.
    /// </summary>
    public long Epoch
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            field = value;
        }
    }

    /// <summary>All members, by id.</summary>
    public ImmutableArray<Member> Members { get; }

    /// <summary>The ids of the voters, in ascending order.</summary>
    public ImmutableArray<NodeId> Voters { get; }

    /// <summary>
    /// The ids of the voters in the old configuration, in ascending order. Empty if no change is in progress.
    /// </summary>
    public ImmutableArray<NodeId> Outgoing { get; }

    /// <summary>The member with this id, or null.</summary>
    public Member? Find(NodeId id) => Members.FirstOrDefault(member => member.Id == id);

    /// <summary>Whether the node votes in the new or the old configuration.</summary>
    public bool IsVoter(NodeId id) => Voters.Contains(id) || Outgoing.Contains(id);

    /// <summary>The bytes of a configuration entry; equal memberships have equal bytes.</summary>
    public byte[] Encode()
    {
        using var stream = new MemoryStream();
        Span<byte> number = stackalloc byte[8];
        stream.WriteByte(Epoch == 0 ? ShortFormat : Format);
        stream.Write(ClusterId.ToByteArray());
        if (Epoch > 0)
        {
            BinaryPrimitives.WriteInt64LittleEndian(number, Epoch);
            stream.Write(number);
        }

        stream.WriteByte((byte)Members.Length);
        foreach (var member in Members)
        {
            WriteId(member.Id, number);
            stream.WriteByte((byte)member.Suffrage);
            var address = Encoding.UTF8.GetBytes(member.Address);
            BinaryPrimitives.WriteUInt16LittleEndian(number, checked((ushort)address.Length));
            stream.Write(number[..2]);
            stream.Write(address);
        }

        stream.WriteByte((byte)Outgoing.Length);
        foreach (var id in Outgoing)
            WriteId(id, number);
        return stream.ToArray();

        void WriteId(NodeId id, Span<byte> buffer)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(buffer, id.Value);
            stream.Write(buffer);
        }
    }

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    /// <exception cref="FormatException">The bytes are not a membership, or have a newer format.</exception>
    public static Membership Decode(ReadOnlySpan<byte> encoded)
    {
        var rest = encoded;
        var format = Take(ref rest, 1)[0];
        if (format is < ShortFormat or > Format)
            throw new FormatException($"Membership of format {format}; this version reads up to {Format}.");

        var clusterId = new Guid(Take(ref rest, 16));
        var epoch = format == ShortFormat ? 0 : BinaryPrimitives.ReadInt64LittleEndian(Take(ref rest, 8));
        if (epoch < 0 || (epoch == 0) != (format == ShortFormat))
            throw new FormatException($"A membership of format {format} with epoch {epoch}.");

        var members = new Member[Take(ref rest, 1)[0]];
        for (var i = 0; i < members.Length; i++)
        {
            var id = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(Take(ref rest, 8)));
            var suffrage = (Suffrage)Take(ref rest, 1)[0];
            var addressBytes = BinaryPrimitives.ReadUInt16LittleEndian(Take(ref rest, 2));
            members[i] = new Member(id, Encoding.UTF8.GetString(Take(ref rest, addressBytes)), suffrage);
        }

        var outgoing = new NodeId[Take(ref rest, 1)[0]];
        for (var i = 0; i < outgoing.Length; i++)
            outgoing[i] = new NodeId(BinaryPrimitives.ReadUInt64LittleEndian(Take(ref rest, 8)));
        return new Membership(clusterId, members, outgoing) { Epoch = epoch };
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(", ", Members.Select(member => $"{member.Id}@{member.Address} {member.Suffrage}"));

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> rest, int count)
    {
        if (rest.Length < count)
            throw new FormatException("The bytes of a membership end too early.");

        var taken = rest[..count];
        rest = rest[count..];
        return taken;
    }
}
