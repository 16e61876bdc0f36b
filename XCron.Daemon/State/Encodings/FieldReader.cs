using System.Runtime.CompilerServices;
using System.Text;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Reads the fields of a protobuf message in the order of their numbers, in which they were written. Ask for every
/// field in that order, and then call <see cref="RequireEnd"/>. A missing field has its default value.
/// </summary>
internal ref struct FieldReader
{
    private const uint NoTag = 0;

    private WireReader _wire;

    // The tag of the next field, which has been read already.
    private uint _tag;

    public FieldReader(ReadOnlySpan<byte> message)
    {
        _wire = new WireReader(message);
        _tag = NextTag();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long Number(int field) => _tag == WireTag.Of(field, WireTag.Varint) ? ReadNumber() : 0;

    public bool Flag(int field) => Number(field) != 0;

    public string Text(int field) => Has(field) ? Encoding.UTF8.GetString(ReadBytes()) : "";

    /// <summary>For bytes and for nested messages.</summary>
    public ReadOnlySpan<byte> Bytes(int field) => Has(field) ? ReadBytes() : [];

    /// <summary>Whether the next field is this one, with bytes, text or a nested message.</summary>
    public readonly bool Has(int field) => _tag == WireTag.Of(field, WireTag.Bytes);

    /// <exception cref="InvalidDataException">There is a field that was not asked for.</exception>
    public readonly void RequireEnd(string message)
    {
        if (_tag != NoTag)
            throw new InvalidDataException($"Field {_tag >> 3} of {message} is unknown or out of order.");
    }

    private long ReadNumber()
    {
        var value = (long)_wire.ReadVarint();
        _tag = NextTag();
        return value;
    }

    private ReadOnlySpan<byte> ReadBytes()
    {
        var value = _wire.ReadBytes();
        _tag = NextTag();
        return value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private uint NextTag() => _wire.AtEnd ? NoTag : _wire.ReadTag();
}
