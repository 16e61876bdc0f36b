using System.Buffers.Binary;
using System.Text;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The offsets in a TZif file (RFC 9636): a list of changes, and a rule for the time after the last one. TimeZoneInfo
/// misreads rules whose time of day is negative or after 24:00, which Jerusalem, Santiago, Cairo and Nuuk have.
/// </summary>
/// <param name="changes">When the offset changes, in Unix seconds, in ascending order.</param>
/// <param name="offsets">The offset before each change, and last the offset after all of them.</param>
/// <param name="rule">Applies from the last change on.</param>
internal sealed class ZoneFile(long[] changes, int[] offsets, ZoneRule? rule)
{
    private const int HeaderBytes = 44;
    private const int TypeBytes = 6;

    /// <summary>Returns null if the file is damaged or counts leap seconds, which Unix time does not.</summary>
    public static ZoneFile? Read(ReadOnlySpan<byte> file)
    {
        if (BlockBytes(file, timeBytes: 4) is not { } firstBytes)
            return null;
        var isVersion1 = file[4] == 0;
        if (isVersion1)
            return ReadBlock(file, timeBytes: 4, rule: null);

        // From version 2 on, a second block with longer times follows, and then the rule between two line ends.
        file = file[firstBytes..];
        if (BlockBytes(file, timeBytes: 8) is not { } secondBytes
            || file[secondBytes..] is not [(byte)'\n', .. var footer, (byte)'\n'])
        {
            return null;
        }

        var rule = ZoneRule.Parse(Encoding.ASCII.GetString(footer));
        return rule is null && !footer.IsEmpty ? null : ReadBlock(file, timeBytes: 8, rule);
    }

    /// <summary>Returns how many seconds local time is ahead of UTC.</summary>
    public int OffsetAt(long unixSeconds)
    {
        var found = Array.BinarySearch(changes, unixSeconds);
        var passed = found >= 0 ? found + 1 : ~found;
        return passed == changes.Length && rule is not null ? rule.OffsetAt(unixSeconds) : offsets[passed];
    }

    /// <summary>Returns the size of the block with its header; null if the block is not complete.</summary>
    private static int? BlockBytes(ReadOnlySpan<byte> block, int timeBytes)
    {
        if (block.Length < HeaderBytes || !block.StartsWith("TZif"u8) || CountOf(block, Counted.LeapSeconds) > 0)
            return null;
        var bytes = HeaderBytes + CountOf(block, Counted.Changes) * (timeBytes + 1)
            + CountOf(block, Counted.Types) * TypeBytes + CountOf(block, Counted.Letters)
            + CountOf(block, Counted.StandardFlags) + CountOf(block, Counted.UniversalFlags);
        return bytes <= block.Length ? (int)bytes : null;
    }

    private static ZoneFile? ReadBlock(ReadOnlySpan<byte> block, int timeBytes, ZoneRule? rule)
    {
        // The header is followed by the time of each change, then by one byte for each change with the number of its
        // type, and then by the types. A type begins with its offset. Type 0 holds before the first change.
        var changes = new long[CountOf(block, Counted.Changes)];
        var times = block[HeaderBytes..];
        var typeNumbers = times[(changes.Length * timeBytes)..];
        var types = typeNumbers[changes.Length..];
        for (var i = 0; i < changes.Length; i++)
        {
            changes[i] = timeBytes == 4
                ? BinaryPrimitives.ReadInt32BigEndian(times[(i * timeBytes)..])
                : BinaryPrimitives.ReadInt64BigEndian(times[(i * timeBytes)..]);
            if (i > 0 && changes[i] <= changes[i - 1])
                return null;
        }

        var offsets = new int[changes.Length + 1];
        for (var i = 0; i < offsets.Length; i++)
        {
            var type = i == 0 ? 0 : typeNumbers[i - 1];
            if (type >= CountOf(block, Counted.Types))
                return null;
            offsets[i] = BinaryPrimitives.ReadInt32BigEndian(types[(type * TypeBytes)..]);
            if (!ZoneClock.IsOffset(offsets[i]))
                return null;
        }

        return new ZoneFile(changes, offsets, rule);
    }

    private static long CountOf(ReadOnlySpan<byte> block, Counted what) =>
        BinaryPrimitives.ReadUInt32BigEndian(block[(20 + 4 * (int)what)..]);

    /// <summary>The numbers at the end of a header, in their order.</summary>
    private enum Counted
    {
        UniversalFlags,
        StandardFlags,
        LeapSeconds,
        Changes,
        Types,
        Letters,
    }
}
