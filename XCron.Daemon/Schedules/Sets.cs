using System.Numerics;

namespace XCron.Daemon.Schedules;

/// <summary>Finds the patterns in the values of a field that descriptions speak of.</summary>
internal static class Sets
{
    /// <summary>With fewer values than this, a list is easier to read than "every N".</summary>
    private const int FewestInSteps = 5;

    /// <summary>Returns the values of a set that has value n as bit n, in ascending order.</summary>
    public static List<int> Members(ulong set)
    {
        List<int> members = [];
        for (var rest = set; rest != 0; rest &= rest - 1)
            members.Add(BitOperations.TrailingZeroCount(rest));
        return members;
    }

    /// <summary>Returns the distance of two or more values if it is always the same; otherwise 0.</summary>
    public static int StepOf(List<int> values)
    {
        var step = values.Count < 2 ? 0 : values[1] - values[0];
        return values.Index().All(value => value.Item == values[0] + value.Index * step) ? step : 0;
    }

    /// <summary>
    /// Returns the step if it also leads from the last value around to the first; otherwise 0. With a size of 60, the
    /// values 0, 20, 40 give 20, and the values 0, 25, 50 give 0.
    /// </summary>
    public static int StepAround(List<int> values, int size)
    {
        var step = StepOf(values);
        return step * values.Count == size ? step : 0;
    }

    /// <summary>Returns the distance if "every N" says the values better than a list or a range; otherwise 0.</summary>
    public static int StepToSay(List<int> values) =>
        values.Count >= FewestInSteps && StepOf(values) is > 1 and var step ? step : 0;

    /// <summary>Returns the first and last value of each group of consecutive values.</summary>
    public static List<(int First, int Last)> Ranges(List<int> values)
    {
        List<(int First, int Last)> ranges = [];
        foreach (var value in values)
        {
            if (ranges.Count > 0 && ranges[^1].Last == value - 1)
                ranges[^1] = (ranges[^1].First, value);
            else
                ranges.Add((value, value));
        }

        return ranges;
    }

    /// <summary>Returns the names of the values. Three or more consecutive values become "a to c".</summary>
    public static IEnumerable<string> Runs(List<int> values, Func<int, string> name, string upTo) =>
        Ranges(values).SelectMany(range => (range.Last - range.First) switch
        {
            0 => (string[])[name(range.First)],
            1 => [name(range.First), name(range.Last)],
            _ => [$"{name(range.First)}{upTo}{name(range.Last)}"],
        });

    /// <summary>
    /// Returns the weekdays in the order in which a description names them. Sunday comes last, as 7. It comes first, as
    /// 0, only if it begins a range: the set has Sunday to Tuesday, and lacks Saturday.
    /// </summary>
    public static List<int> Weekdays(ulong set)
    {
        const ulong SundayToTuesday = 0b111, Saturday = 1 << 6;
        var beginsRange = (set & (SundayToTuesday | Saturday)) == SundayToTuesday;
        return Members(beginsRange ? set : set & ~1UL | (set & 1) << 7);
    }
}
