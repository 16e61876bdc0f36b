using System.Globalization;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// The field plan of backfill. It has the number of the first new run, so a plan that is sent again after a restore
/// gives the same ids.
/// </summary>
internal readonly record struct BackfillPlan(long FirstSequence, ulong Hash)
{
    public static BackfillPlan Of(Backfill backfill) => new(backfill.FirstSequence, backfill.Plan);

    public static BackfillPlan? Parse(string text) => text.Split('-') is [var first, var second]
        && long.TryParse(first, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var sequence)
        && ulong.TryParse(second, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var hash)
        && sequence is >= 0 and < 1L << 52
            ? new BackfillPlan(sequence, hash)
            : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{FirstSequence:x}-{Hash:x16}");
}
