using System.Buffers.Binary;

namespace XCron.Raft;

/// <summary>
/// What the payload of an <see cref="EntryKind.NoOp"/> can say. Its first byte is the kind. Versions before 0.7 store
/// and send these bytes without reading them.
/// </summary>
internal static class NoOps
{
    private const byte LeadershipKind = 1;
    private const byte DigestKind = 2;
    private const int LeadershipBytes = 1 + sizeof(ulong);

    /// <summary>The payload of an entry at which every node computes the digest of its state.</summary>
    public static ReadOnlyMemory<byte> OfDigest { get; } = new[] { DigestKind };

    public static bool AsksForDigest(LogEntry entry) => entry is { Kind: EntryKind.NoOp, Payload.Span: [DigestKind] };

    /// <summary>The payload of a leader's first entry. Empty for the id 0.</summary>
    public static byte[] OfLeadership(ulong id)
    {
        if (id == 0)
            return [];

        var payload = new byte[LeadershipBytes];
        payload[0] = LeadershipKind;
        BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(1), id);
        return payload;
    }

    /// <summary>The id of the leadership that begins with this entry, or 0.</summary>
    public static ulong LeadershipOf(LogEntry entry) =>
        entry is { Kind: EntryKind.NoOp, Payload: { Length: LeadershipBytes, Span: [LeadershipKind, .. var id] } }
            ? BinaryPrimitives.ReadUInt64LittleEndian(id)
            : 0;
}
