using Google.Protobuf.Collections;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// A set of exact times, as rows with even gaps. So a schedule takes one row for as long as it keeps its rhythm.
/// Invariant: each row begins after the last time of the row before it.
/// </summary>
internal static class EvenTimeList
{
    public static long LastMs(this EvenTimes row) => row.FirstMs + (row.StepMs * row.More);

    public static bool Has(this RepeatedField<EvenTimes> rows, long timeMs) =>
        IndexAt(rows, timeMs) is >= 0 and var index && rows[index] is var row && timeMs <= row.LastMs()
        && (row.More == 0 || (timeMs - row.FirstMs) % row.StepMs == 0);

    /// <summary>The times from one up to and including another, oldest first.</summary>
    public static IEnumerable<long> Between(this RepeatedField<EvenTimes> rows, long firstMs, long lastMs)
    {
        foreach (var row in rows.Skip(Math.Max(0, IndexAt(rows, firstMs))).TakeWhile(row => row.FirstMs <= lastMs))
        {
            var end = CountUpTo(row, lastMs);
            for (var number = CountUpTo(row, firstMs - 1); number < end; number++)
                yield return row.FirstMs + (number * row.StepMs);
        }
    }

    public static void Include(this RepeatedField<EvenTimes> rows, long timeMs)
    {
        if (rows.Has(timeMs))
            return;
        var index = SplitAfter(rows, timeMs);
        rows.Insert(index, new EvenTimes { FirstMs = timeMs });

        // The parts of a row that was split may fit their other neighbours now.
        var at = Math.Max(0, index - 2);
        for (var joins = 0; joins < 4 && at + 1 < rows.Count; joins++)
            at += TryJoin(rows, at) ? 0 : 1;
    }

    /// <summary>Takes out the times from one up to and including another.</summary>
    public static void Exclude(this RepeatedField<EvenTimes> rows, long firstMs, long lastMs)
    {
        if (!rows.Between(firstMs, lastMs).Any())
            return;
        var first = SplitAfter(rows, firstMs - 1);
        for (var end = SplitAfter(rows, lastMs); end > first; end--)
            rows.RemoveAt(end - 1);
    }

    public static bool AreValid(RepeatedField<EvenTimes> rows, long maxMs) =>
        rows.All(row => row is { FirstMs: > 0, More: >= 0 } && (row.More == 0 ? row.StepMs == 0 : row.StepMs > 0)
            && row.FirstMs + ((Int128)row.StepMs * row.More) <= maxMs)
        && rows.Zip(rows.Skip(1)).All(static pair => pair.First.LastMs() < pair.Second.FirstMs);

    /// <summary>The last row that begins at this time or before it, or -1.</summary>
    private static int IndexAt(RepeatedField<EvenTimes> rows, long timeMs)
    {
        var index = rows.Count - 1;
        while (index >= 0 && rows[index].FirstMs > timeMs)
            index--;
        return index;
    }

    private static long CountUpTo(EvenTimes row, long timeMs) => timeMs < row.FirstMs ? 0
        : timeMs >= row.LastMs() ? row.More + 1L
        : ((timeMs - row.FirstMs) / row.StepMs) + 1;

    /// <summary>Lets no row reach across a time. Returns the index of the first row after it.</summary>
    private static int SplitAfter(RepeatedField<EvenTimes> rows, long timeMs)
    {
        var index = IndexAt(rows, timeMs);
        if (index >= 0 && rows[index] is var row && CountUpTo(row, timeMs) is var count && count <= row.More)
        {
            rows[index] = RowOf(row.FirstMs, row.StepMs, count - 1);
            rows.Insert(index + 1, RowOf(row.FirstMs + (count * row.StepMs), row.StepMs, row.More - count));
        }

        return index + 1;
    }

    private static bool TryJoin(RepeatedField<EvenTimes> rows, int index)
    {
        var one = rows[index];
        var next = rows[index + 1];
        var gapMs = next.FirstMs - one.LastMs();
        var more = one.More + 1L + next.More;
        if ((one.More != 0 && one.StepMs != gapMs) || (next.More != 0 && next.StepMs != gapMs) || more > int.MaxValue)
            return false;
        rows[index] = RowOf(one.FirstMs, gapMs, more);
        rows.RemoveAt(index + 1);
        return true;
    }

    private static EvenTimes RowOf(long firstMs, long stepMs, long more) =>
        new() { FirstMs = firstMs, StepMs = more == 0 ? 0 : stepMs, More = (int)more };
}
