using Google.Protobuf.Collections;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Treats a list of <see cref="EvenTimes"/> as a set of times, for <see cref="SettledTimes"/>. Each row has a first
/// time, a step, and the number of times that follow the first (<c>More</c>). Invariant: each row begins after the last
/// time of the row before it.
/// <para>
/// Example: Monday to Friday at 06:00 is one row, with a step of one day and 4 more times. Without Wednesday, it is two
/// rows: Monday and Tuesday, and Thursday and Friday.
/// </para>
/// </summary>
internal static class EvenTimeList
{
    public static long LastMs(this EvenTimes row) => row.FirstMs + (row.StepMs * row.More);

    public static bool Has(this RepeatedField<EvenTimes> rows, long timeMs)
    {
        var index = IndexAt(rows, timeMs);
        if (index < 0)
            return false;
        var row = rows[index];
        if (timeMs > row.LastMs())
            return false;
        return row.More == 0 || (timeMs - row.FirstMs) % row.StepMs == 0;
    }

    /// <summary>The times of the set within a range, which includes both ends. Oldest first.</summary>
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

        // The new row may fit its neighbours, and the parts of a split row may now fit their other neighbours. So try
        // the four boundaries between the two rows before the new row and the two rows after it.
        var left = Math.Max(0, index - 2);
        for (var boundary = 0; boundary < 4 && left + 1 < rows.Count; boundary++)
        {
            if (!TryJoin(rows, left))
                left++;
        }
    }

    /// <summary>Removes the times within a range, which includes both ends.</summary>
    public static void Exclude(this RepeatedField<EvenTimes> rows, long firstMs, long lastMs)
    {
        if (!rows.Between(firstMs, lastMs).Any())
            return;
        var first = SplitAfter(rows, firstMs - 1);
        for (var end = SplitAfter(rows, lastMs); end > first; end--)
            rows.RemoveAt(end - 1);
    }

    public static bool AreValid(RepeatedField<EvenTimes> rows, long maxMs) =>
        rows.All(row => IsValid(row, maxMs))
        && rows.Zip(rows.Skip(1)).All(static pair => pair.First.LastMs() < pair.Second.FirstMs);

    private static bool IsValid(EvenTimes row, long maxMs)
    {
        if (row.FirstMs <= 0 || row.More < 0)
            return false;
        var hasValidStep = row.More == 0 ? row.StepMs == 0 : row.StepMs > 0;
        return hasValidStep && row.FirstMs + ((Int128)row.StepMs * row.More) <= maxMs;
    }

    /// <summary>The index of the last row that begins at this time or before it, or -1.</summary>
    private static int IndexAt(RepeatedField<EvenTimes> rows, long timeMs)
    {
        var index = rows.Count - 1;
        while (index >= 0 && rows[index].FirstMs > timeMs)
            index--;
        return index;
    }

    /// <summary>How many times of the row are at this time or before it.</summary>
    private static long CountUpTo(EvenTimes row, long timeMs)
    {
        if (timeMs < row.FirstMs)
            return 0;
        if (timeMs >= row.LastMs())
            return row.More + 1L;
        return ((timeMs - row.FirstMs) / row.StepMs) + 1;
    }

    /// <summary>
    /// Splits the row that goes on past this time, if any. Returns the index of the first row after the time.
    /// </summary>
    private static int SplitAfter(RepeatedField<EvenTimes> rows, long timeMs)
    {
        var index = IndexAt(rows, timeMs);
        if (index < 0)
            return 0;

        var row = rows[index];
        var count = CountUpTo(row, timeMs);
        var hasLaterTimes = count <= row.More;
        if (hasLaterTimes)
        {
            rows[index] = RowOf(row.FirstMs, row.StepMs, count - 1);
            rows.Insert(index + 1, RowOf(row.FirstMs + (count * row.StepMs), row.StepMs, row.More - count));
        }

        return index + 1;
    }

    /// <summary>Joins a row with the next row, if all their times have the same gap.</summary>
    private static bool TryJoin(RepeatedField<EvenTimes> rows, int index)
    {
        var row = rows[index];
        var next = rows[index + 1];
        var gapMs = next.FirstMs - row.LastMs();
        var more = row.More + 1L + next.More;
        if (!FitsStep(row, gapMs) || !FitsStep(next, gapMs) || more > int.MaxValue)
            return false;
        rows[index] = RowOf(row.FirstMs, gapMs, more);
        rows.RemoveAt(index + 1);
        return true;
    }

    /// <summary>A row with a single time fits any step.</summary>
    private static bool FitsStep(EvenTimes row, long stepMs) => row.More == 0 || row.StepMs == stepMs;

    private static EvenTimes RowOf(long firstMs, long stepMs, long more) =>
        new() { FirstMs = firstMs, StepMs = more == 0 ? 0 : stepMs, More = (int)more };
}
