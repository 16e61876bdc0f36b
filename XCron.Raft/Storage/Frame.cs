using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace XCron.Raft.Storage;

/// <summary>
/// The head of a frame, 40 bytes, little-endian: magic u32, body length u32, sequence u64, durable-up-to u64, checksum
/// of the frame before u32, kind u32, records u32, checksum of this head u32. Then the body, padded with zeros to a
/// multiple of 8, the end marker u32, and the checksum of it all u32. Both checksums are seeded with that of the
/// segment, so that old content of a reused file never looks valid. Frames start at multiples of 8.
/// </summary>
internal readonly record struct FrameHeader
{
    public const int Bytes = 40;
    public const int TrailerBytes = 8;
    public const uint Magic = 0x4D52_4658; // "XFRM"

    private const uint EndMark = 0x444E_4558; // "XEND"
    private const int CrcOffset = 36;

    public required int BodyBytes { get; init; }

    public required long Sequence { get; init; }

    /// <summary>The newest frame that was known to be durable when this one was written. It cannot be torn.</summary>
    public required long DurableUpTo { get; init; }

    /// <summary>
    /// The checksum of the previous frame, or of the segment's header. This links the frames into a chain.
    /// </summary>
    public required uint Previous { get; init; }

    public required FrameKind Kind { get; init; }

    public required int Records { get; init; }

    /// <summary>Length of the whole frame.</summary>
    public long FrameBytes => FrameBytesFor(BodyBytes);

    public static long FrameBytesFor(long bodyBytes) => Bytes + Padded(bodyBytes) + TrailerBytes;

    public static long Padded(long bytes) => (bytes + 7) & ~7L;

    /// <summary>Completes a frame whose body is already in place. Returns its checksum.</summary>
    public uint Seal(Span<byte> frame, uint seed)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(frame[4..], BodyBytes);
        BinaryPrimitives.WriteInt64LittleEndian(frame[8..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(frame[16..], DurableUpTo);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[24..], Previous);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[28..], (uint)Kind);
        BinaryPrimitives.WriteInt32LittleEndian(frame[32..], Records);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[CrcOffset..], Checksum.Continue(seed, frame[..CrcOffset]));

        var end = Bytes + (int)Padded(BodyBytes);
        frame[(Bytes + BodyBytes)..end].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(frame[end..], EndMark);
        var crc = Checksum.Continue(seed, frame[..(end + 4)]);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[(end + 4)..], crc);
        return crc;
    }

    /// <summary>Whether there is a valid head of this segment here.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> head, uint seed, out FrameHeader header)
    {
        header = default;
        if (head.Length < Bytes || BinaryPrimitives.ReadUInt32LittleEndian(head) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(head[CrcOffset..]) != Checksum.Continue(seed, head[..CrcOffset]))
        {
            return false;
        }

        header = new()
        {
            BodyBytes = BinaryPrimitives.ReadInt32LittleEndian(head[4..]),
            Sequence = BinaryPrimitives.ReadInt64LittleEndian(head[8..]),
            DurableUpTo = BinaryPrimitives.ReadInt64LittleEndian(head[16..]),
            Previous = BinaryPrimitives.ReadUInt32LittleEndian(head[24..]),
            Kind = (FrameKind)BinaryPrimitives.ReadUInt32LittleEndian(head[28..]),
            Records = BinaryPrimitives.ReadInt32LittleEndian(head[32..]),
        };
        return header.BodyBytes >= 0;
    }

    /// <summary>Whether the whole frame is valid.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> frame, uint seed, out uint crc)
    {
        crc = BinaryPrimitives.ReadUInt32LittleEndian(frame[^4..]);
        return BinaryPrimitives.ReadUInt32LittleEndian(frame[^8..]) == EndMark
            && Checksum.Continue(seed, frame[..^4]) == crc;
    }
}

/// <summary>The kind of a frame.</summary>
internal enum FrameKind : uint
{
    /// <summary>A batch of records, written by one flush.</summary>
    Batch = 1,

    /// <summary>
    /// The first frame of a segment. It repeats the state of the log, so that older segments can be deleted.
    /// </summary>
    Opening = 2,

    /// <summary>
    /// The last frame of a segment. The log continues in the segment with this sequence, which was durable before.
    /// </summary>
    Continued = 3,
}

/// <summary>
/// Reads the frames of a segment through a buffer, so that many small frames need only a few reads. For one thread at a
/// time. Results are valid until the next call.
/// </summary>
internal sealed class FrameReader(IDiskFile file, long fileBytes, uint seed, int windowBytes)
{
    private byte[] _window = [];
    private long _start;
    private int _filled;

    /// <summary>Whether there is a valid frame of this segment at the offset. Does not check the chain.</summary>
    public bool TryRead(long offset, out FrameHeader header, out uint crc, out ReadOnlySpan<byte> body)
    {
        crc = 0;
        body = default;
        if (!TryReadHead(offset, out header) || header.FrameBytes > fileBytes - offset)
            return false;

        var frame = Bytes(offset, (int)header.FrameBytes);
        if (frame.Length < header.FrameBytes || !FrameHeader.IsWhole(frame, seed, out crc))
            return false;

        body = frame.Slice(FrameHeader.Bytes, header.BodyBytes);
        return true;
    }

    /// <summary>Whether there is the head of a frame at the offset.</summary>
    public bool TryReadHead(long offset, out FrameHeader header) =>
        FrameHeader.TryDecode(Bytes(offset, FrameHeader.Bytes), seed, out header);

    /// <summary>The bytes at an offset, or fewer at the end of the file.</summary>
    public ReadOnlySpan<byte> Bytes(long offset, int count)
    {
        var wanted = (int)Math.Min(count, Math.Max(0, fileBytes - offset));
        if (offset < _start || offset + wanted > _start + _filled)
            Fill(offset, wanted);
        var at = (int)(offset - _start);
        return _window.AsSpan(at, Math.Min(wanted, _filled - at));
    }

    private void Fill(long offset, int wanted)
    {
        var bytes = (int)Math.Min(Math.Max(wanted, windowBytes), fileBytes - offset);
        if (_window.Length < bytes)
            _window = new byte[bytes];
        _start = offset;
        _filled = file.Read(offset, _window.AsSpan(0, bytes));
    }
}

/// <summary>CRC-32C (Castagnoli). Uses the processor's instruction if there is one.</summary>
internal static class Checksum
{
    /// <summary>The normal checksum of some bytes.</summary>
    public static uint Of(ReadOnlySpan<byte> content) => Continue(0, content);

    /// <summary>
    /// Continues a checksum with more bytes: Continue(Of(a), b) equals Of(a followed by b). With a different seed, the
    /// same bytes have a different checksum. This ties a batch to its segment.
    /// </summary>
    public static uint Continue(uint before, ReadOnlySpan<byte> content)
    {
        var crc = ~before;
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(content))
            crc = BitOperations.Crc32C(crc, BitConverter.IsLittleEndian ? word : ReverseBytes(word));
        foreach (var octet in content[(content.Length & ~7)..])
            crc = BitOperations.Crc32C(crc, octet);
        return ~crc;
    }

    private static ulong ReverseBytes(ulong word) => BinaryPrimitives.ReverseEndianness(word);
}
