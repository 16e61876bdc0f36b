using System.Runtime.CompilerServices;
using System.Text;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Writes the fields of a protobuf message in one pass, with the same bytes as the generated classes. It goes on
/// counting when the room is full, so the same code also measures a message.
/// </summary>
internal ref struct FieldWriter(Span<byte> room)
{
    private readonly Span<byte> _room = room;

    /// <summary>The length of all fields so far. They are complete in the room only if this fits into it.</summary>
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
        if ((Length += bytes) <= _room.Length)
            Encoding.UTF8.GetBytes(value, _room[(Length - bytes)..]);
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
        if ((Length += value.Length) <= _room.Length)
            value.CopyTo(_room[(Length - value.Length)..]);
    }

    /// <summary>Begins a nested message. Write its fields, and then pass the result to <see cref="End"/>.</summary>
    public int Begin(int field)
    {
        Length = Put(Length, WireTag.Of(field, WireTag.Bytes));
        return Begin();
    }

    /// <summary>Begins a message that has a length and no tag.</summary>
    public int Begin() => ++Length;

    /// <summary>Writes the length before a message. If one byte is not enough for it, the message is moved.</summary>
    public void End(int start)
    {
        var bytes = Length - start;
        var moreBytes = WireWriter.SizeOfVarint((ulong)bytes) - 1;
        if ((Length += moreBytes) > _room.Length)
            return;
        if (moreBytes > 0)
            _room.Slice(start, bytes).CopyTo(_room[(start + moreBytes)..]);
        Put(start - 1, (ulong)bytes);
    }

    private void WriteNumber(uint tag, ulong value) => Length = Put(Put(Length, tag), value);

    /// <summary>Writes a varint, as far as it fits. Returns where it ends.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly int Put(int offset, ulong value)
    {
        var room = _room;
        for (; value >= 0x80; value >>= 7, offset++)
        {
            if ((uint)offset < (uint)room.Length)
                room[offset] = (byte)(value | 0x80);
        }

        if ((uint)offset < (uint)room.Length)
            room[offset] = (byte)value;
        return offset + 1;
    }
}
