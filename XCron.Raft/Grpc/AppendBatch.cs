using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;
using XCron.Raft.Core;
using XCron.Raft.Grpc.Wire;

namespace XCron.Raft.Grpc;

/// <summary>
/// Combines consecutive appends to a peer into one message. It contains everything that arrived while the last message
/// was being written, and never waits for more. For the follower, the result is the same as with separate messages.
/// Owned by the task that writes the stream.
/// </summary>
internal sealed class AppendBatch
{
    /// <summary>The highest number of entries in a message, unless a single append has more.</summary>
    public const int MaxBytes = 1 << 20;

    private readonly List<Message.AppendRequest> _appends = [];
    private int _bytes;
    private byte[]? _block;

    private Message.AppendRequest First => _appends[0];

    private Message.AppendRequest Last => _appends[^1];

    public void Begin(Message.AppendRequest first)
    {
        _appends.Clear();
        _appends.Add(first);
        _bytes = EntryBlock.BytesOf(first.Entries);
    }

    /// <summary>False if the message is not the next append, or if it does not fit. It is then not added.</summary>
    public bool TryAdd(Message message)
    {
        if (message is not Message.AppendRequest next || !Follows(next))
            return false;

        var bytes = EntryBlock.BytesOf(next.Entries);
        if (_bytes + bytes > MaxBytes)
            return false;

        _appends.Add(next);
        _bytes += bytes;
        return true;
    }

    /// <summary>Creates the message. It uses a rented buffer until <see cref="Return"/>.</summary>
    public Envelope Encode()
    {
        var block = _block = ArrayPool<byte>.Shared.Rent(_bytes);
        var rest = block.AsSpan(0, _bytes);
        foreach (var append in _appends)
            rest = EntryBlock.Write(append.Entries, rest);
        return new Envelope
        {
            From = First.From.Value,
            To = First.To.Value,
            Term = First.Term.Value,
            AppendRequest = new AppendRequest
            {
                PrevIndex = First.PrevIndex.Value,
                PrevTerm = First.PrevTerm.Value,
                PrevLeadership = First.PrevLeadership,
                Commit = Last.Commit.Value,
                Entries = UnsafeByteOperations.UnsafeWrap(block.AsMemory(0, _bytes)),
            },
        };
    }

    /// <summary>Returns the buffer when the message has been serialized.</summary>
    public void Return()
    {
        if (_block is { } block)
            ArrayPool<byte>.Shared.Return(block);
        _block = null;
    }

    // All appends must have the same term, and so come from the same leader.
    private bool Follows(Message.AppendRequest next)
    {
        var last = Last;
        var lastTerm = last.Entries.Length == 0 ? last.PrevTerm : last.Entries[^1].Term;
        return next.Term == last.Term
            && next.PrevIndex == last.PrevIndex + last.Entries.Length
            && next.PrevTerm == lastTerm;
    }
}

/// <summary>
/// The entries of an append as one block of bytes: for each its term (8 bytes), kind (1) and length (4), the node,
/// process and number of its proposal (8 each), little-endian, and its payload. The indexes follow from that of the
/// append. When the block is read, the payloads are slices of it, so there is no array for each entry. In "bench raft"
/// with three nodes, this reduces the allocated memory per proposal from 2,300 to 1,500 bytes.
/// </summary>
internal static class EntryBlock
{
    private const int HeadBytes = 8 + 1 + 4 + (3 * 8);

    public static int BytesOf(LogEntry[] entries)
    {
        var bytes = 0;
        foreach (var entry in entries)
            bytes += HeadBytes + entry.Payload.Length;
        return bytes;
    }

    /// <returns>The rest of the destination.</returns>
    public static Span<byte> Write(LogEntry[] entries, Span<byte> destination)
    {
        foreach (var entry in entries)
        {
            BinaryPrimitives.WriteInt64LittleEndian(destination, entry.Term.Value);
            destination[8] = (byte)entry.Kind;
            BinaryPrimitives.WriteInt32LittleEndian(destination[9..], entry.Payload.Length);
            BinaryPrimitives.WriteUInt64LittleEndian(destination[13..], entry.Proposal.Node.Value);
            BinaryPrimitives.WriteInt64LittleEndian(destination[21..], entry.Proposal.Process);
            BinaryPrimitives.WriteInt64LittleEndian(destination[29..], entry.Proposal.Number);
            entry.Payload.Span.CopyTo(destination[HeadBytes..]);
            destination = destination[(HeadBytes + entry.Payload.Length)..];
        }

        return destination;
    }

    /// <summary>The entries, or null if this version does not know the kind of one of them.</summary>
    /// <param name="block">The block. It must not be changed, because the entries refer to it.</param>
    /// <param name="first">Where the first entry stands.</param>
    /// <exception cref="IOException">The bytes are not a valid block, so the stream cannot be trusted.</exception>
    public static LogEntry[]? Read(ReadOnlyMemory<byte> block, LogIndex first)
    {
        var entries = new LogEntry[Count(block.Span, out var isKnown)];
        if (!isKnown)
            return null;

        for (var i = 0; i < entries.Length; i++)
        {
            var head = block.Span[..HeadBytes];
            var term = new Term(BinaryPrimitives.ReadInt64LittleEndian(head));
            var length = BinaryPrimitives.ReadInt32LittleEndian(head[9..]);
            entries[i] = new LogEntry(first + i, term, (EntryKind)head[8], block.Slice(HeadBytes, length))
            {
                Proposal = new(
                    new(BinaryPrimitives.ReadUInt64LittleEndian(head[13..])),
                    BinaryPrimitives.ReadInt64LittleEndian(head[21..]),
                    BinaryPrimitives.ReadInt64LittleEndian(head[29..])),
            };
            block = block[(HeadBytes + length)..];
        }

        return entries;
    }

    private static int Count(ReadOnlySpan<byte> block, out bool isKnown)
    {
        isKnown = true;
        var count = 0;
        for (; !block.IsEmpty; count++)
        {
            var length = block.Length < HeadBytes ? -1 : BinaryPrimitives.ReadInt32LittleEndian(block[9..]);
            if (length < 0 || length > block.Length - HeadBytes)
                throw new IOException("a block of entries ends within an entry");
            isKnown &= block[8] <= (byte)EntryKind.Configuration;
            block = block[(HeadBytes + length)..];
        }

        return count;
    }
}
