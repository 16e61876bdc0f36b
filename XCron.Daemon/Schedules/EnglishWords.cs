using System.Diagnostics;
using System.Globalization;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Describes a crontab line in English: first the time of day, then the days. Two lines with different times always
/// have different descriptions, except for daylight saving time, which <see cref="CrontabSchedule"/> describes.
/// </summary>
internal static class EnglishWords
{
    private static readonly string[] Nth = ["last", "first", "second", "third", "fourth", "fifth"];

    public static string Describe(IReadOnlyList<CrontabFields> lines, WorkRule? rule)
    {
        var words = string.Join(' ', lines.Select(fields => Sentence(fields, rule)).Distinct().Select(
            static (line, index) => index == 0 ? line : $"Also {char.ToLowerInvariant(line[0])}{line[1..]}"));
        return rule is null || Outline.AreSaidByDays(lines, rule) ? words : $"{words} {OnDaysOff(rule.DayOff)}";
    }

    public static string OnDaysOff(DayOff dayOff) => dayOff switch
    {
        DayOff.Next => "A run on a day off moves to the next working day.",
        DayOff.Previous => "A run on a day off moves to the working day before.",
        _ => "Days off are skipped.",
    };

    /// <summary>"a", "a and b", "a, b and c".</summary>
    public static string Join(IEnumerable<string> parts) =>
        parts.ToList() is [_, .., var last] all ? $"{string.Join(", ", all[..^1])} and {last}" : string.Concat(parts);

    /// <summary>"1 day", "2 days".</summary>
    public static string Counted(long count, string unit) => $"{count} {unit}{(count == 1 ? "" : "s")}";

    /// <summary>"1st", "12th", "23rd".</summary>
    private static string Ordinal(int value) => value + (value / 10 == 1 ? 0 : value % 10) switch
    {
        1 => "st",
        2 => "nd",
        3 => "rd",
        _ => "th",
    };

    private static string Sentence(CrontabFields fields, WorkRule? rule)
    {
        var outline = new Outline(fields);
        var days = Days(fields, outline, rule) + Years(fields);

        // "Every 5 minutes" already implies every day.
        var isAroundTheClock = outline.IsEveryHour || outline.Rhythm is { Windows: [] };
        return isAroundTheClock && days == "every day" ? $"{Times(outline)}." : $"{Times(outline)}, {days}.";
    }

    private static string Times(Outline outline)
    {
        if (outline.Times is { } times)
            return $"At {Join(times)}";
        if (outline.Rhythm is not { } rhythm)
            return (outline.IsOnTheMinute ? Minutes(outline) : Seconds(outline)) + Hours(outline);

        var every = Every(rhythm.Step, rhythm.Unit.ToString().ToLowerInvariant());
        if (rhythm.Start is { } start)
            return $"{every}, starting at {start}";
        return rhythm.Windows is [] ? every : $"{every} {Windows(rhythm.Windows)}";
    }

    private static string Every(int step, string unit) => step == 1 ? $"Every {unit}" : $"Every {step} {unit}s";

    private static string Windows(List<(string From, string To)> windows) =>
        Join(windows.Select(static window => $"from {window.From} to {window.To}"));

    private static string Minutes(Outline outline)
    {
        var minutes = outline.Minutes;
        if (minutes is [0])
            return outline.IsEveryHour ? "Every hour, on the hour" : "On the hour";

        // StepAround finds a step that goes on evenly into the next hour: 20 for 0, 20, 40, but none for 0, 25, 50.
        if (minutes[0] == 0 && Sets.StepAround(minutes, 60) is > 0 and var evenStep)
            return Every(evenStep, "minute");

        var past = $"{(minutes is [1] ? "minute" : "minutes")} past {(outline.IsEveryHour ? "every" : "the")} hour";
        return minutes.Count > 4 && Sets.StepOf(minutes) is > 0 and var step
            ? $"{Every(step, "minute")} from {minutes[0]} to {minutes[^1]} {past}"
            : $"At {Numbers(minutes)} {past}";
    }

    private static string Seconds(Outline outline)
    {
        var seconds = outline.Seconds;
        var minutes = outline.Minutes;
        if (minutes[0] == 0 && Sets.StepAround(minutes, 60) is > 0 and var evenStep && seconds is [var second])
            return $"{Every(evenStep, "minute")} at second {second}";

        var step = seconds[0] == 0 ? Sets.StepAround(seconds, 60) : 0;
        if (outline.IsEveryMinute)
            return step > 0 ? Every(step, "second") : $"At {Values(seconds, "second")} of every minute";
        var ofHour = $"{Values(minutes, "minute")} of {(outline.IsEveryHour ? "every" : "the")} hour";
        return step > 0 ? $"{Every(step, "second")} during {ofHour}" : $"At {Values(seconds, "second")} of {ofHour}";
    }

    private static string Hours(Outline outline)
    {
        if (outline.IsEveryHour)
            return "";
        if (outline.HourWindows is { } windows)
            return $", {Windows(windows)}";
        return Sets.StepAround(outline.Hours, 24) == 2
            ? $", in {(outline.Hours[0] == 0 ? "even" : "odd")} hours"
            : $", in the hours that begin at {Join(Sets.Runs(outline.Hours, static hour => $"{hour:00}:00", " to "))}";
    }

    /// <summary>"minute 5", "minutes 0, 10 and 15 to 20".</summary>
    private static string Values(List<int> values, string unit) =>
        $"{unit}{(values.Count == 1 ? "" : "s")} {Numbers(values)}";

    /// <summary>"0, 10 and 15 to 20". Many values with one step above 1 give "1, 3, 5 and so on up to 11".</summary>
    private static string Numbers(List<int> values) => Sets.StepToSay(values) > 0
        ? $"{values[0]}, {values[1]}, {values[2]} and so on up to {values[^1]}"
        : Join(Sets.Runs(values, static value => $"{value}", " to "));

    private static string Days(CrontabFields fields, Outline outline, WorkRule? rule)
    {
        var names = CultureInfo.InvariantCulture.DateTimeFormat;
        var months = fields.Months == CrontabFields.AllMonths
            ? null
            : Join(Sets.Runs(Sets.Members(fields.Months), names.GetMonthName, " to "));
        var (ofMonths, inMonths) = months is null ? (" of every month", "") : ($" of {months}", $" in {months}");
        return outline.Days switch
        {
            DayRule.All when rule is { Positions: [_, ..] positions } =>
                $"on {Join(positions.Select(Position))} working day{ofMonths}",
            DayRule.All when rule?.DayOff == DayOff.Skip => $"every working day{inMonths}",
            DayRule.All => $"every day{inMonths}",
            DayRule.OfMonth when months is null && fields.SkipsShortMonths =>
                $"{DaysOfMonth(fields)}, only in months that have such a day",
            DayRule.OfMonth => DaysOfMonth(fields) + ofMonths,
            DayRule.OfWeek => DaysOfWeek(outline, ofMonths, inMonths),
            DayRule.Either => $"{DaysOfMonth(fields)}{ofMonths} and also {DaysOfWeek(outline, ofMonths, inMonths)}",
            DayRule.Both => $"{DaysOfMonth(fields)}{ofMonths}, but only {DaysOfWeek(outline, "", "")}",
            _ => throw new UnreachableException($"No words for {outline.Days}."),
        };
    }

    private static string Position(int position) => position switch
    {
        1 => "the first",
        -1 => "the last",
        > 0 => $"the {Ordinal(position)}",
        _ => $"the {Ordinal(-position)}-to-last",
    };

    private static string DaysOfMonth(CrontabFields fields)
    {
        var days = Sets.Members(fields.DaysOfMonth);
        List<string> parts = [];
        if (Sets.StepToSay(days) is > 0 and var step)
            parts.Add($"every {step} days from the {Ordinal(days[0])} to the {Ordinal(days[^1])}");
        else if (days.Count > 0)
            parts.Add($"on the {Join(Sets.Runs(days, Ordinal, " to "))}");

        // The days that are written with W or L: first those like 15W, then LW and L-2W, and then L and L-2.
        parts.AddRange(Sets.Members(fields.Signs.Nearest).Select(static day =>
            $"on the weekday nearest the {Ordinal(day)}"));
        parts.AddRange(Sets.Members(fields.Signs.NearestBeforeLast).Select(static before => before == 0
            ? "on the last weekday"
            : $"on the weekday nearest {Counted(before, "day")} before the last day"));
        parts.AddRange(Sets.Members(fields.Signs.BeforeLast).OrderDescending().Select(static before => before == 0
            ? "on the last day"
            : $"{Counted(before, "day")} before the last day"));
        return Join(parts);
    }

    private static string DaysOfWeek(Outline outline, string ofMonths, string inMonths)
    {
        List<string> parts = [];
        var weekdays = outline.Weekdays;
        if (weekdays.Count > 2 && Sets.StepOf(weekdays) == 1)
            parts.Add($"{Weekday(weekdays[0])} to {Weekday(weekdays[^1])}{inMonths}");
        else if (weekdays.Count > 0)
            parts.Add($"on {Join(weekdays.Select(static day => $"{Weekday(day)}s"))}{inMonths}");
        if (outline.MonthlyWeekdays is [_, ..] monthly)
        {
            var days = monthly.Select(static day => $"the {Nth[day.Nth]} {Weekday(day.Weekday)}");
            parts.Add($"on {Join(days)}{ofMonths}");
        }

        return Join(parts);
    }

    private static string Weekday(int day) =>
        CultureInfo.InvariantCulture.DateTimeFormat.GetDayName((DayOfWeek)(day % 7));

    private static string Years(CrontabFields fields) => fields.Years switch
    {
        null => "",
        { Count: > 2 } years when years.Max - years.Min < years.Count => $", from {years.Min} to {years.Max}",
        var years => $", in {Numbers([.. years])}",
    };
}
