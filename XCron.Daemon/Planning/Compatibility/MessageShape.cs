using System.Text;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>What a release knows of a message or an enum, and of the messages and enums in it.</summary>
/// <param name="last">The number of the last field or value.</param>
/// <param name="unused">The numbers below it that the release did not have.</param>
internal sealed class MessageShape(uint last, ulong[]? unused = null)
{
    private readonly MessageShape?[] _fields = new MessageShape?[last + 1];

    /// <summary>Only for a text: whether it says something that the release cannot read.</summary>
    public Func<string, bool>? IsNewText { get; init; }

    /// <summary>The shape of a field that the release did not have yet is dropped.</summary>
    public MessageShape? this[int field]
    {
        get => _fields[field];
        init
        {
            if (field <= last)
                _fields[field] = value;
        }
    }

    public bool Fits(ReadOnlySpan<byte> message)
    {
        if (IsNewText is not null)
            return !IsNewText(Encoding.UTF8.GetString(message));

        var reader = new WireReader(message);
        while (!reader.AtEnd)
        {
            var tag = reader.ReadTag();
            if (!Has(tag >> 3))
                return false;
            if (this[(int)(tag >> 3)] is not { } inner)
                reader.Skip(tag);
            else if ((tag & 7) == WireTag.Bytes ? !inner.Fits(reader.ReadBytes()) : !inner.Has(reader.ReadVarint()))
                return false;
        }

        return true;
    }

    private bool Has(ulong number) => number <= last && !unused.AsSpan().Contains(number);
}
