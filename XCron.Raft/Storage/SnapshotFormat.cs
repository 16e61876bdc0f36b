using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Globalization;

namespace XCron.Raft.Storage;

/// <summary>
/// The header of a snapshot file: magic, format u32, block bytes u32, cluster id, index i64, term i64, membership index
/// i64, length of what follows i32, CRC-32C u32, number of proposals i32, for each its node u64, process i64 and number
/// i64, the membership, for each leadership its index i64, term i64 and id u64, CRC-32C u32. Versions before 0.7 write
/// no leaderships, and skip them. Nothing else in the file depends on the node that wrote it. So equal states at the
/// same index usually result in equal files, and a transfer can continue from another node.
/// </summary>
internal sealed record SnapshotHeader
{
    public const uint Format = 2;
    public const int BlockBytes = 64 * 1024;

    private const ulong Magic = 0x504E_534E_4F52_4358; // "XCRONSNP"
    private const int FixedBytes = 64;
    private const int CrcOffset = 60;
    private const int ProposalBytes = 24;
    private const int LeadershipBytes = 24;
    private const int MaxVariableBytes = 1 << 20;

    /// <summary>Decodes what is between the two checksums.</summary>
    public delegate (ImmutableArray<ProposalId> Proposals, Membership Membership, Lineage Lineage) VariablePart(
        ReadOnlySpan<byte> bytes);

    public required SnapshotMark Mark { get; init; }

    /// <summary>Where the blocks begin.</summary>
    public required int Bytes { get; init; }

    /// <summary>The start of the chain of checksums.</summary>
    public required uint Seed { get; init; }

    public static byte[] Encode(Guid clusterId, SnapshotMark mark, out uint seed)
    {
        var membership = mark.Membership.Encode();
        var membershipOffset = FixedBytes + 4 + (mark.Proposals.Length * ProposalBytes);
        var lineageOffset = membershipOffset + membership.Length;
        var bytes = new byte[lineageOffset + (mark.Lineage.Starts.Length * LeadershipBytes) + 4];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Format);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), BlockBytes);
        clusterId.TryWriteBytes(bytes.AsSpan(16));
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(32), mark.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(40), mark.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(48), mark.MembershipIndex.Value);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(56), bytes.Length - FixedBytes - 4);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(CrcOffset), Checksum.Of(bytes.AsSpan(0, CrcOffset)));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(FixedBytes), mark.Proposals.Length);
        var target = bytes.AsSpan(FixedBytes + 4);
        foreach (var id in mark.Proposals)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(target, id.Node.Value);
            BinaryPrimitives.WriteInt64LittleEndian(target[8..], id.Process);
            BinaryPrimitives.WriteInt64LittleEndian(target[16..], id.Number);
            target = target[ProposalBytes..];
        }

        membership.CopyTo(bytes, membershipOffset);
        target = bytes.AsSpan(lineageOffset);
        foreach (var start in mark.Lineage.Starts)
        {
            BinaryPrimitives.WriteInt64LittleEndian(target, start.Index.Value);
            BinaryPrimitives.WriteInt64LittleEndian(target[8..], start.Term.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(target[16..], start.Id);
            target = target[LeadershipBytes..];
        }

        seed = Checksum.Of(bytes.AsSpan(0, bytes.Length - 4));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(bytes.Length - 4), seed);
        return bytes;
    }

    /// <exception cref="LogDamagedException">The header is invalid or belongs to another cluster.</exception>
    /// <exception cref="UnsupportedFormatException">Another version wrote it.</exception>
    public static SnapshotHeader Read(IDiskFile file, string name, Guid clusterId) =>
        Read(file, name, clusterId, Format, DecodeVariablePart);

    /// <summary>Reads a header of the given format.</summary>
    public static SnapshotHeader Read(IDiskFile file, string name, Guid clusterId, uint expected, VariablePart decode)
    {
        var head = new byte[FixedBytes];
        if (file.Read(0, head) < FixedBytes)
            throw new LogDamagedException(name, 0, "the file is shorter than a snapshot's header.");

        if (!IsWhole(head))
            throw new LogDamagedException(name, 0, "the snapshot's header fails its check.");

        var format = BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(8));
        if (format != expected)
            throw new UnsupportedFormatException(name, format, expected);

        var owner = new Guid(head.AsSpan(16, 16));
        if (owner != clusterId)
        {
            throw new LogDamagedException(
                name, 16, $"the snapshot is of cluster {owner}; this node belongs to cluster {clusterId}.");
        }

        var variableBytes = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(56));
        if (variableBytes is < 4 or > MaxVariableBytes)
            throw new LogDamagedException(name, 56, $"proposals and a membership of {variableBytes} bytes.");

        var whole = new byte[FixedBytes + variableBytes + 4];
        var seed = file.Read(0, whole) < whole.Length ? 0 : Checksum.Of(whole.AsSpan(0, whole.Length - 4));
        if (BinaryPrimitives.ReadUInt32LittleEndian(whole.AsSpan(whole.Length - 4)) != seed)
            throw new LogDamagedException(name, FixedBytes, "its proposals and membership fail their check.");

        return new() { Mark = Decode(name, whole, decode), Bytes = whole.Length, Seed = seed };
    }

    /// <summary>The cluster of the snapshot, or null if the header is invalid.</summary>
    public static Guid? TryReadCluster(IDiskFile file)
    {
        Span<byte> head = stackalloc byte[FixedBytes];
        return file.Read(0, head) == FixedBytes && IsWhole(head) ? new Guid(head[16..32]) : null;
    }

    private static bool IsWhole(ReadOnlySpan<byte> head) =>
        BinaryPrimitives.ReadUInt64LittleEndian(head) == Magic
        && Checksum.Of(head[..CrcOffset]) == BinaryPrimitives.ReadUInt32LittleEndian(head[CrcOffset..]);

    private static SnapshotMark Decode(string name, ReadOnlySpan<byte> whole, VariablePart decode)
    {
        try
        {
            var (proposals, membership, lineage) = decode(whole[FixedBytes..^4]);
            return new(
                new(BinaryPrimitives.ReadInt64LittleEndian(whole[32..])),
                new(BinaryPrimitives.ReadInt64LittleEndian(whole[40..])),
                membership,
                new(BinaryPrimitives.ReadInt64LittleEndian(whole[48..])))
            {
                Proposals = proposals,
                Lineage = lineage,
            };
        }
        catch (Exception malformed) when (malformed is FormatException or ArgumentException)
        {
            throw new LogDamagedException(name, FixedBytes, malformed.Message);
        }
    }

    private static (ImmutableArray<ProposalId>, Membership, Lineage) DecodeVariablePart(ReadOnlySpan<byte> bytes)
    {
        var count = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        var rest = bytes[4..];
        if (count < 0 || count > rest.Length / ProposalBytes)
            throw new FormatException($"{count} proposals.");

        var proposals = ImmutableArray.CreateBuilder<ProposalId>(count);
        for (; proposals.Count < count; rest = rest[ProposalBytes..])
        {
            proposals.Add(new(
                new(BinaryPrimitives.ReadUInt64LittleEndian(rest)),
                BinaryPrimitives.ReadInt64LittleEndian(rest[8..]),
                BinaryPrimitives.ReadInt64LittleEndian(rest[16..])));
        }

        var membership = Membership.Decode(rest);
        return (proposals.MoveToImmutable(), membership, DecodeLineage(rest[membership.Encode().Length..]));
    }

    private static Lineage DecodeLineage(ReadOnlySpan<byte> rest)
    {
        if (rest.Length % LeadershipBytes != 0)
            throw new FormatException($"leaderships of {rest.Length} bytes.");

        var starts = ImmutableArray.CreateBuilder<LeadershipStart>(rest.Length / LeadershipBytes);
        for (; !rest.IsEmpty; rest = rest[LeadershipBytes..])
        {
            starts.Add(new(
                new(BinaryPrimitives.ReadInt64LittleEndian(rest)),
                new(BinaryPrimitives.ReadInt64LittleEndian(rest[8..])),
                BinaryPrimitives.ReadUInt64LittleEndian(rest[16..])));
        }

        return starts.Count == 0 ? Lineage.Empty : new(starts.MoveToImmutable());
    }
}

/// <summary>
/// The footer of a snapshot file, 48 bytes: a block length of zero, magic u32, bytes of content i64, blocks i64, index
/// i64, term i64, the last block's checksum, which the whole content's chain leads to, u32, CRC-32C u32.
/// </summary>
internal readonly record struct SnapshotFooter(long ContentBytes, long Blocks, LogIndex Index, Term Term, uint Chain)
{
    public const int Bytes = 48;

    private const uint Magic = 0x444E_4558; // "XEND"
    private const int CrcOffset = 44;

    public void Encode(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, 0);
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], Magic);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], ContentBytes);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Blocks);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(target[40..], Chain);
        BinaryPrimitives.WriteUInt32LittleEndian(target[CrcOffset..], Checksum.Of(target[..CrcOffset]));
    }

    /// <exception cref="LogDamagedException">The footer of this snapshot is missing or not at the end.</exception>
    public static SnapshotFooter Read(IDiskFile file, string name, long offset, SnapshotMark mark)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        if (offset < 0 || file.Length - offset != Bytes || file.Read(offset, bytes) < Bytes)
            throw new LogDamagedException(name, Math.Max(0, offset), "the snapshot does not end with a footer.");
        if (BinaryPrimitives.ReadInt32LittleEndian(bytes) != 0
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcOffset..]) != Checksum.Of(bytes[..CrcOffset]))
        {
            throw new LogDamagedException(name, offset, "the snapshot's footer fails its check.");
        }

        var footer = new SnapshotFooter(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            new(BinaryPrimitives.ReadInt64LittleEndian(bytes[24..])),
            new(BinaryPrimitives.ReadInt64LittleEndian(bytes[32..])),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[40..]));
        if (footer.Index != mark.Index || footer.Term != mark.Term)
            throw new LogDamagedException(name, offset, "the footer is of another snapshot than the header.");

        return footer;
    }
}

/// <summary>
/// The names of snapshot files: <c>snapshot-index-term</c>, 16 hex digits each. Suffixed while it is being written
/// (.tmp) or received (.part).
/// </summary>
internal static class SnapshotName
{
    public const string Prefix = "snapshot-";
    public const string BeingWritten = ".tmp";
    public const string BeingReceived = ".part";

    private const int Digits = 16;

    public static string For(LogIndex index, Term term) =>
        string.Create(CultureInfo.InvariantCulture, $"{Prefix}{index.Value:x16}-{term.Value:x16}");

    /// <summary>Whether this is exactly the name of a snapshot with this suffix.</summary>
    public static bool TryParse(string name, string suffix, out LogIndex index, out Term term)
    {
        index = default;
        term = default;
        if (name.Length != Prefix.Length + (2 * Digits) + 1 + suffix.Length
            || !TryParseHex(name.AsSpan(Prefix.Length, Digits), out var indexValue)
            || !TryParseHex(name.AsSpan(Prefix.Length + Digits + 1, Digits), out var termValue))
        {
            return false;
        }

        index = new(indexValue);
        term = new(termValue);
        return name == For(index, term) + suffix;
    }

    private static bool TryParseHex(ReadOnlySpan<char> digits, out long value) =>
        long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);
}

/// <summary>Reads and checks the blocks of a snapshot file in order, and checks the footer at the end.</summary>
/// <remarks>
/// A block: length i32 (1 to 65536), checksum u32, content. The checksum covers length and content. It is seeded with
/// that of the previous block, so that misplaced blocks are detected too.
/// </remarks>
internal sealed class SnapshotBlocks(IDiskFile file, string name, SnapshotHeader header)
{
    public const int HeadBytes = 8;

    private readonly byte[] _block = new byte[HeadBytes + SnapshotHeader.BlockBytes];
    private uint _chain = header.Seed;
    private long _blocks;
    private long _contentBytes;

    /// <summary>The end of the last block that was read, or of the footer.</summary>
    public long Position { get; private set; } = header.Bytes;

    /// <summary>The content of the next block, or empty at the end. Valid until the next call.</summary>
    /// <exception cref="LogDamagedException">The block or the footer is damaged.</exception>
    public ReadOnlyMemory<byte> Next()
    {
        var filled = file.Read(Position, _block);
        var length = filled < HeadBytes ? -1 : BinaryPrimitives.ReadInt32LittleEndian(_block);
        if (length == 0)
        {
            CheckFooter();
            return default;
        }

        if (length is < 0 or > SnapshotHeader.BlockBytes || HeadBytes + length > filled)
            throw new LogDamagedException(name, Position, "the snapshot ends within a block.");

        var crc = Seal(_block.AsSpan(0, HeadBytes + length), _chain);
        if (crc != BinaryPrimitives.ReadUInt32LittleEndian(_block.AsSpan(4)))
            throw new LogDamagedException(name, Position, "a block of the snapshot fails its check.");

        _chain = crc;
        _blocks++;
        _contentBytes += length;
        Position += HeadBytes + length;
        return _block.AsMemory(HeadBytes, length);
    }

    /// <summary>The checksum of a block, without the checksum field itself.</summary>
    public static uint Seal(ReadOnlySpan<byte> block, uint chain) =>
        Checksum.Continue(Checksum.Continue(chain, block[..4]), block[HeadBytes..]);

    private void CheckFooter()
    {
        var footer = SnapshotFooter.Read(file, name, Position, header.Mark);
        if (footer.Blocks != _blocks || footer.ContentBytes != _contentBytes || footer.Chain != _chain)
            throw new LogDamagedException(name, Position, "the snapshot has other content than its footer says.");

        Position += SnapshotFooter.Bytes;
    }
}

/// <summary>Reads a whole snapshot file to check it.</summary>
internal static class SnapshotCheck
{
    /// <returns>The position in the log that the snapshot covers.</returns>
    /// <exception cref="LogDamagedException">The file is damaged.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version wrote it.</exception>
    public static SnapshotMark Verify(IDisk disk, string name, Guid clusterId)
    {
        using var file = disk.Open(name);
        var header = SnapshotHeader.Read(file, name, clusterId);
        _ = SnapshotName.TryParse(name, "", out var index, out var term);
        if (header.Mark.Index != index || header.Mark.Term != term)
            throw new LogDamagedException(name, 32, $"this is a copy of the snapshot up to {header.Mark.Index}.");

        var blocks = new SnapshotBlocks(file, name, header);
        while (!blocks.Next().IsEmpty)
        {
            // Reading checks each block and the footer.
        }

        return header.Mark;
    }
}
