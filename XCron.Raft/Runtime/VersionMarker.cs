using System.Buffers.Binary;

namespace XCron.Raft.Runtime;

/// <summary>
/// A version of an <see cref="IVersionedStateMachine"/> as bytes: a fixed prefix, and the number in little-endian
/// order. As a command, it raises the version. Every snapshot of a version above 0 begins with it.
/// </summary>
internal static class VersionMarker
{
    public const int Bytes = 16 + sizeof(uint);

    // Arbitrary bytes. Neither JSON nor a Protobuf message begins with 0, so a program of 0.5 fails to parse them.
    private static ReadOnlySpan<byte> Prefix =>
        [0x00, 0xc1, 0x5e, 0x93, 0x7a, 0xd4, 0x4f, 0x0b, 0xa6, 0x38, 0xe2, 0x71, 0x9d, 0xf5, 0x2c, 0x86];

    public static byte[] Encode(uint version)
    {
        var mark = new byte[Bytes];
        Prefix.CopyTo(mark);
        BinaryPrimitives.WriteUInt32LittleEndian(mark.AsSpan(Prefix.Length), version);
        return mark;
    }

    /// <summary>Null if the bytes are anything else.</summary>
    public static uint? Decode(ReadOnlySpan<byte> bytes) => bytes.Length == Bytes && bytes.StartsWith(Prefix)
        ? BinaryPrimitives.ReadUInt32LittleEndian(bytes[Prefix.Length..])
        : null;
}
