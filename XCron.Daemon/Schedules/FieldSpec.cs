using System.Globalization;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>One field of a crontab line: its name and the allowed values.</summary>
internal sealed class FieldSpec
{
    private FieldSpec(Wording label, int low, int high, params string[] names)
    {
        Label = label;
        Low = low;
        High = high;
        Names = names;
    }

    public static FieldSpec Second { get; } = new(new("second", "秒"), 0, 59);

    public static FieldSpec Minute { get; } = new(new("minute", "分钟"), 0, 59);

    public static FieldSpec Hour { get; } = new(new("hour", "小时"), 0, 23);

    public static FieldSpec DayOfMonth { get; } = new(new("day-of-month", "日期"), 1, 31);

    public static FieldSpec Month { get; } = new(
        new("month", "月份"), 1, 12, "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec");

    /// <summary>0 and 7 are both Sunday.</summary>
    public static FieldSpec DayOfWeek { get; } = new(
        new("day-of-week", "星期"), 0, 7, "sun", "mon", "tue", "wed", "thu", "fri", "sat") { IsDayOfWeek = true };

    /// <summary>As Quartz and AWS number the weekdays: 1 is Sunday.</summary>
    public static FieldSpec DayOfWeekFromOne { get; } =
        new(DayOfWeek.Label, 1, 7, DayOfWeek.Names) { IsDayOfWeek = true };

    public static FieldSpec Year { get; } = new(new("year", "年份"), 1970, 2199);

    public string Name => Label.English;

    public Wording Label { get; }

    public int Low { get; }

    public int High { get; }

    /// <summary>The names of the values, beginning with <see cref="Low"/>; empty if they have no names.</summary>
    public string[] Names { get; }

    public bool IsDayOfWeek { get; private init; }

    /// <summary>
    /// Where a step without a range, such as "5/15", ends. For weekdays, this is Saturday, because 7 is the same as 0.
    /// </summary>
    public int LastDistinct => this == DayOfWeek ? 6 : High;

    /// <summary>The allowed values as text for messages.</summary>
    public Wording Takes => Names.Length == 0
        ? ScheduleRefusals.Range(Low, High)
        : ScheduleRefusals.RangeOrNames(Low, High, Names[0], Names[^1]);
}

/// <summary>
/// The message for a range such as 22-2. In crontab, it is empty, but the user probably meant 22 to 2 across midnight.
/// </summary>
internal static class BackwardRange
{
    public static string Show(int first, int last, int step) =>
        $"{Text(first)}-{Text(last)}{(step > 1 ? "/" + Text(step) : "")}";

    /// <summary>
    /// Returns the intended values in valid crontab syntax: one range up to the highest value, and one from the lowest.
    /// The hours 22-2 become "22-23,0-2". With a step, the values are listed: 22-2/2 becomes "22,0,2".
    /// </summary>
    public static string Forward(FieldSpec spec, int first, int last, int step)
    {
        // Sunday can also be the last day of the week.
        if (spec == FieldSpec.DayOfWeek && last == 0 && step == 1)
            return Part(first, 7);
        if (spec == FieldSpec.DayOfWeek && first == 7)
            return step == 1 ? Part(0, last) : Show(0, last, step);

        // Years do not wrap around, so the two ends were only swapped.
        if (spec == FieldSpec.Year)
            return Show(last, first, step);
        if (step == 1)
            return Part(first, spec.LastDistinct) + "," + Part(spec.Low, last);

        var size = spec.LastDistinct - spec.Low + 1;
        List<string> values = [];
        for (var value = first; value <= last + size; value += step)
            values.Add(Text(value > spec.LastDistinct ? value - size : value));
        return string.Join(",", values);
    }

    private static string Part(int first, int last) => first == last ? Text(first) : Show(first, last, 1);

    private static string Text(int value) => value.ToString(CultureInfo.InvariantCulture);
}
