using System.Text;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>
/// What an older release knows of one protobuf message, enum or text, and of everything nested in it.
/// <see cref="ReleasedCommands"/> builds a tree of these shapes, and checks encoded commands against the tree.
/// </summary>
/// <param name="last">The number of the last field or value.</param>
/// <param name="unused">The numbers below it that the release did not have.</param>
internal sealed class MessageShape(int last, ulong[]? unused = null)
{
    private readonly MessageShape?[] _fields = new MessageShape?[last + 1];

    /// <summary>Says whether a text has a form that the release cannot read. Null for a message or an enum.</summary>
    public Func<string, bool>? IsNewText { get; init; }

    /// <summary>
    /// The shape of a field's value, or null if any value will do. Setting a shape has no effect if the release did not
    /// have the field yet.
    /// </summary>
    public MessageShape? this[int field]
    {
        get => _fields[field];
        init
        {
            if (field <= last)
                _fields[field] = value;
        }
    }

    /// <summary>Whether the release understands all fields and values in these bytes.</summary>
    public bool Fits(ReadOnlySpan<byte> message)
    {
        if (IsNewText is not null)
            return !IsNewText(Encoding.UTF8.GetString(message));

        var reader = new WireReader(message);
        while (!reader.AtEnd)
        {
            var tag = reader.ReadTag();
            var fieldNumber = tag >> 3;
            if (!Has(fieldNumber))
                return false;
            if (this[(int)fieldNumber] is not { } inner)
            {
                reader.Skip(tag);
                continue;
            }

            // Only enums, messages and texts have a shape, and of these only an enum is not sent as bytes. The lowest
            // three bits of a tag are its wire type.
            var isEnum = (tag & 7) != WireTag.Bytes;
            var isUnderstood = isEnum ? inner.Has(reader.ReadVarint()) : inner.Fits(reader.ReadBytes());
            if (!isUnderstood)
                return false;
        }

        return true;
    }

    private bool Has(ulong number) => number <= (ulong)last && !unused.AsSpan().Contains(number);
}
