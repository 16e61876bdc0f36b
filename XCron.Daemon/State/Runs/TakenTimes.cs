using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// A restore can replace a task by another task with the same name. These are the times that the replaced task has
/// already run. The new task does not treat them as due: its runs would have other ids, so no receiver could recognise
/// the duplicates. The history cannot store this, because it drops old runs. Immutable.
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
