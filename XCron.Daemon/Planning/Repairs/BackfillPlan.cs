using System.Globalization;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// The value of the API's field <c>plan</c> in a backfill: two hexadecimal numbers with a hyphen between them. The hash
/// identifies what the backfill will run. The sequence is that of its first new run, so a plan that is sent again after
/// a restore gives the runs the same ids.
/// </summary>
internal readonly record struct BackfillPlan(long FirstSequence, ulong Hash)
{
    private const long SequenceLimit = 1L << 52;

    public static BackfillPlan Of(Backfill backfill) => new(backfill.FirstSequence, backfill.Plan);

    /// <summary>Returns null if the text is not a plan.</summary>
    public static BackfillPlan? Parse(string text)
    {
        if (text.Split('-') is not [var first, var second])
            return null;
        if (!long.TryParse(first, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var sequence))
            return null;
        if (!ulong.TryParse(second, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var hash))
            return null;
        return sequence is >= 0 and < SequenceLimit ? new BackfillPlan(sequence, hash) : null;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{FirstSequence:x}-{Hash:x16}");
}
