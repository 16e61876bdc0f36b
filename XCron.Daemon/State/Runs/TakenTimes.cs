using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The times that another task has run before a restore replaced it by this one. Those runs had other ids, so no
/// receiver could recognise a second one, and they are no due times of this task. The history cannot say this, because
/// it forgets. Immutable.
/// </summary>
/// <param name="ranges">Invariant: <see cref="AreValid"/>. Do not modify them.</param>
internal sealed class TakenTimes(TimeRange[] ranges)
{
    public const int MaxRanges = 1000;

    public IReadOnlyList<TimeRange> Ranges => ranges;

    /// <summary>Whether the ranges are sorted and do not overlap.</summary>
    public static bool AreValid(IReadOnlyList<TimeRange> ranges) => ranges.Count <= MaxRanges
        && ranges.All(static range => range.FirstMs > 0 && range.FirstMs <= range.LastMs)
        && ranges.Zip(ranges.Skip(1)).All(static pair => pair.First.LastMs < pair.Second.FirstMs);

    /// <summary>The range that has this time, or null.</summary>
    public TimeRange? Find(long timeMs) =>
        Array.Find(ranges, range => range.FirstMs <= timeMs && timeMs <= range.LastMs);
}
