using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Reads the wire format of protobuf without creating objects. Used for creates, because the generated classes would
/// copy the definition twice. All methods throw <see cref="InvalidDataException"/> if the bytes end too early.
/// </summary>
/// <remarks>
/// Every member is inlined or static, so that the reader stays in registers. Without inlining, the members took 40 % of
/// the time of a restart in the benchmark "bench scale".
/// </remarks>
internal ref struct WireReader(ReadOnlySpan<byte> bytes)
{
    private const int MaxVarintBytes = 10;

    private ReadOnlySpan<byte> _rest = bytes;

    public readonly bool AtEnd => _rest.IsEmpty;

    /// <summary>The bytes that have not been read yet.</summary>
    public readonly ReadOnlySpan<byte> Rest => _rest;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public uint ReadTag()
    {
        var tag = ReadVarint();
        return tag is 0 or > uint.MaxValue ? throw NoTag(tag) : (uint)tag;
    }

    /// <summary>Reads the next tag only if it is this one. For fields with a number below 16.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryReadTag(uint tag) => !AtEnd && _rest[0] == tag && ReadTag() == tag;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong ReadVarint()
    {
        if (_rest is [< 0x80 and var only, ..])
        {
            _rest = _rest[1..];
            return only;
        }

        var (value, length) = DecodeVarint(_rest);
        _rest = _rest[length..];
        return value;
    }

    /// <summary>Reads a sint64, whose lowest bit is its sign.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long ReadSigned()
    {
        var value = ReadVarint();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    /// <summary>Returns the bytes of a number without decoding them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadEncodedVarint() => Take((ulong)(_rest.IndexOfAnyInRange<byte>(0, 0x7f) + 1));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadBytes() => Take(ReadVarint());

    /// <summary>Skips the value of a field.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Skip(uint tag)
    {
        if ((tag & 7) == WireTag.Varint)
            _rest = _rest[LengthOfVarint(_rest)..];
        else
            Take((tag & 7) == WireTag.Bytes ? ReadVarint() : FixedBytesOf(tag));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int LengthOfVarint(ReadOnlySpan<byte> bytes)
    {
        for (var i = 0; i < bytes.Length && i < MaxVarintBytes; i++)
        {
            if (bytes[i] < 0x80)
                return i + 1;
        }

        throw NoEnd();
    }

    private static (ulong Value, int Length) DecodeVarint(ReadOnlySpan<byte> bytes)
    {
        // Each byte has 7 bits of the number. The first byte below 0x80 is the last one. Times and ids are long, so
        // the first eight bytes are read at once if there are that many. endMarkers then has a bit for each byte below
        // 0x80, and varintMask covers all bytes up to the first such byte.
        var value = 0UL;
        var i = 0;
        if (BinaryPrimitives.TryReadUInt64LittleEndian(bytes, out var word))
        {
            var endMarkers = ~word & 0x8080_8080_8080_8080;
            var varintMask = endMarkers ^ (endMarkers - 1);
            value = JoinSevenBitGroups(word & varintMask);
            i = sizeof(ulong);
            if (endMarkers != 0)
                return (value, (int)((uint)BitOperations.TrailingZeroCount(endMarkers) / 8) + 1);
        }

        for (; i < bytes.Length && i < MaxVarintBytes; i++)
        {
            value |= (ulong)(bytes[i] & 0x7f) << (7 * i);
            if (bytes[i] < 0x80)
                return (value, i + 1);
        }

        throw NoEnd();
    }

    /// <summary>Drops the highest bit of each byte, and closes the gaps: in pairs, in fours, then all.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong JoinSevenBitGroups(ulong word)
    {
        word = (word & 0x007f_007f_007f_007f) | ((word & 0x7f00_7f00_7f00_7f00) >> 1);
        word = (word & 0x0000_3fff_0000_3fff) | ((word & 0x3fff_0000_3fff_0000) >> 2);
        return (word & 0x0000_0000_0fff_ffff) | ((word & 0x0fff_ffff_0000_0000) >> 4);
    }

    private static ulong FixedBytesOf(uint tag) => (tag & 7) switch
    {
        WireTag.Fixed64 => sizeof(ulong),
        WireTag.Fixed32 => sizeof(uint),
        _ => throw new InvalidDataException($"Field {tag >> 3} has the unknown wire type {tag & 7}."),
    };

    private static InvalidDataException NoEnd() => new("A number has no end.");

    private static InvalidDataException NoTag(ulong tag) => new($"{tag} is no tag of a field.");

    private static InvalidDataException TooShort(ulong count, int left) =>
        new($"A field of {count} bytes begins {left} bytes before the end.");

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<byte> Take(ulong count)
    {
        if (count > (ulong)_rest.Length)
            throw TooShort(count, _rest.Length);

        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }
}

/// <summary>
/// Writes the wire format of protobuf into an array of the right size. Like the generated code, it leaves out fields
/// with default values, so that each message has only one encoding.
/// </summary>
internal ref struct WireWriter(Span<byte> destination)
{
    private readonly Span<byte> _destination = destination;

    public int Written { get; private set; }

    public static int SizeOfVarint(ulong value) => value < 0x80 ? 1 : (BitOperations.Log2(value) / 7) + 1;

    /// <summary>For fields with a number below 16, whose tag has one byte.</summary>
    public static int SizeOfNumber(ulong value) => value == 0 ? 0 : 1 + SizeOfVarint(value);

    /// <summary>For fields with any number.</summary>
    public static int SizeOfNumber(int field, ulong value) =>
        value == 0 ? 0 : SizeOfVarint((ulong)field << 3) + SizeOfVarint(value);

    /// <summary>For fields with a number below 16. Written even if the value is empty.</summary>
    public static int SizeOfBytes(int length) => 1 + SizeOfVarint((ulong)length) + length;

    /// <summary>For fields with any number. An empty value is left out.</summary>
    public static int SizeOfText(int field, int length) => SizeOfNumber(field, (ulong)length) + length;

    public void WriteNumber(int field, ulong value)
    {
        if (value == 0)
            return;

        WriteVarint(((uint)field << 3) | WireTag.Varint);
        WriteVarint(value);
    }

    /// <summary>The head of a nested message or of bytes, which follow.</summary>
    public void WriteLength(int field, int length)
    {
        WriteVarint(((uint)field << 3) | WireTag.Bytes);
        WriteVarint((ulong)length);
    }

    /// <summary>Unlike <see cref="WriteText"/>, this writes the field even if the value is empty.</summary>
    public void WriteBytes(int field, ReadOnlySpan<byte> value)
    {
        WriteLength(field, value.Length);
        Write(value);
    }

    /// <summary>An empty value is left out.</summary>
    public void WriteText(int field, ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
            WriteBytes(field, value);
    }

    public void Write(scoped ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_destination[Written..]);
        Written += bytes.Length;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void WriteVarint(ulong value)
    {
        if (value < 0x80)
            _destination[Written++] = (byte)value;
        else
            WriteLongVarint(value);
    }

    /// <summary>Writes a sint64, whose lowest bit is its sign.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void WriteSigned(long value) => WriteVarint((ulong)((value << 1) ^ (value >> 63)));

    private void WriteLongVarint(ulong value)
    {
        var room = _destination[Written..];
        var length = 0;
        for (; value >= 0x80; value >>= 7)
            room[length++] = (byte)(value | 0x80);
        room[length] = (byte)value;
        Written += length + 1;
    }
}

/// <summary>The wire types of protobuf. The tag of a field is its number times eight plus the wire type.</summary>
internal static class WireTag
{
    public const uint Varint = 0;
    public const uint Fixed64 = 1;
    public const uint Bytes = 2;
    public const uint Fixed32 = 5;

    public static uint Of(int field, uint wireType) => ((uint)field << 3) | wireType;
}
