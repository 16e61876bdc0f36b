using System.Runtime.CompilerServices;
using System.Text;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Writes the fields of a protobuf message in one pass, with the same bytes as the generated classes. When the
/// destination is full, it stops writing but goes on counting. So the same code also measures a message.
/// </summary>
internal ref struct FieldWriter(Span<byte> destination)
{
    private readonly Span<byte> _destination = destination;

    /// <summary>
    /// The length of all fields so far. The destination has all of them only if it is at least this long.
    /// </summary>
    public int Length { get; private set; }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Number(int field, long value)
    {
        if (value != 0)
            WriteNumber(WireTag.Of(field, WireTag.Varint), (ulong)value);
    }

    public void Flag(int field, bool value) => Number(field, value ? 1 : 0);

    public void Text(int field, string value)
    {
        if (value.Length == 0)
            return;
        var bytes = Encoding.UTF8.GetByteCount(value);
        WriteNumber(WireTag.Of(field, WireTag.Bytes), (ulong)bytes);
        if ((Length += bytes) <= _destination.Length)
            Encoding.UTF8.GetBytes(value, _destination[(Length - bytes)..]);
    }

    public void Bytes(int field, scoped ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty)
            PresentBytes(field, value);
    }

    /// <summary>For a field that is written even if it is empty.</summary>
    public void PresentBytes(int field, scoped ReadOnlySpan<byte> value)
    {
        WriteNumber(WireTag.Of(field, WireTag.Bytes), (ulong)value.Length);
        if ((Length += value.Length) <= _destination.Length)
            value.CopyTo(_destination[(Length - value.Length)..]);
    }

    /// <summary>Begins a nested message. Write its fields, and then pass the result to <see cref="End"/>.</summary>
    public int Begin(int field)
    {
        Length = PutVarint(Length, WireTag.Of(field, WireTag.Bytes));
        return Begin();
    }

    /// <summary>Begins a message that has a length and no tag. Reserves one byte for the length.</summary>
    public int Begin() => ++Length;

    /// <summary>Writes the length before a message. If one byte is not enough for it, the message is moved.</summary>
    public void End(int start)
    {
        var bytes = Length - start;
        var moreBytes = WireWriter.SizeOfVarint((ulong)bytes) - 1;
        if ((Length += moreBytes) > _destination.Length)
            return;
        if (moreBytes > 0)
            _destination.Slice(start, bytes).CopyTo(_destination[(start + moreBytes)..]);
        PutVarint(start - 1, (ulong)bytes);
    }

    private void WriteNumber(uint tag, ulong value) => Length = PutVarint(PutVarint(Length, tag), value);

    /// <summary>Writes a varint, as far as it fits. Returns where it ends.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly int PutVarint(int offset, ulong value)
    {
        var destination = _destination;
        for (; value >= 0x80; value >>= 7, offset++)
        {
            if ((uint)offset < (uint)destination.Length)
                destination[offset] = (byte)(value | 0x80);
        }

        if ((uint)offset < (uint)destination.Length)
            destination[offset] = (byte)value;
        return offset + 1;
    }
}
