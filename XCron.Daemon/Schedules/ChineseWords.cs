using System.Diagnostics;
using System.Numerics;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Describes a crontab line in Chinese: first the days, then the time of day. As in English, two lines with different
/// times always have different descriptions, except for daylight saving time.
/// </summary>
internal static class ChineseWords
{
    // The W of "15W" knows no holidays, which the word for "working day" alone would suggest. So this adds "Monday to
    // Friday".
    private const string Workday = "工作日（周一至周五）";

    private static readonly string[] Weekdays = ["周日", "周一", "周二", "周三", "周四", "周五", "周六", "周日"];
    private static readonly string[] Nth = ["最后一", "第一", "第二", "第三", "第四", "第五"];

    public static string Describe(IReadOnlyList<CrontabFields> lines, WorkRule? rule)
    {
        var sentences =
            from fields in lines
            let outline = new Outline(fields)
            select WithTimes(Days(fields, outline, rule), outline);
        var words = string.Join('；', sentences.Distinct());
        if (rule is null || Outline.AreSaidByDays(lines, rule))
            return words;
        if (lines.Count == 1)
            return words + OnDaysOff(rule.DayOff);

        // The clause about days off follows "all of the above", so it loses the comma with which it begins.
        return $"{words}；以上各项{OnDaysOff(rule.DayOff)[1..]}";
    }

    public static string OnDaysOff(DayOff dayOff) => dayOff switch
    {
        DayOff.Next => "，遇休息日顺延至下一个工作日",
        DayOff.Previous => "，遇休息日提前至上一个工作日",
        _ => "，休息日不执行",
    };

    /// <summary>Adds the times of day to a description of the days.</summary>
    private static string WithTimes(string days, Outline outline)
    {
        if (outline.Times is { } times)
            return Concat(days, Join(times));

        string hours, rest;
        if (outline.Rhythm is { } rhythm)
        {
            var every = Every(rhythm.Step, rhythm.Unit switch
            {
                TimeUnit.Second => "秒",
                TimeUnit.Minute => "分钟",
                _ => "小时",
            });
            hours = Windows(rhythm.Windows);
            if (rhythm.Start is { } start)
                rest = $"从 {start} 起，{every}一次";
            else
                rest = hours.Length > 0 ? $"{every}一次" : every;
        }
        else
        {
            hours = Hours(outline);
            rest = outline.IsOnTheMinute ? Minutes(outline) : Seconds(outline);
        }

        return hours.Length == 0 && days == "每天" ? rest : $"{Concat(days, hours)}，{rest}";
    }

    /// <summary>Joins the parts: "周一和周五", "9、10 和 11".</summary>
    private static string Join(IEnumerable<string> parts) => parts.ToList() is [_, .., var last] all
        ? Concat(string.Join('、', all[..^1]), "和", last)
        : string.Concat(parts);

    /// <summary>Puts the parts together, with a space between a Chinese character and a digit.</summary>
    private static string Concat(params string[] parts) => parts.Aggregate(static (left, right) =>
        left is [.., var last] && right is [var first, ..] && char.IsLetterOrDigit(last)
        && (char.IsAsciiDigit(last) || char.IsAsciiDigit(first))
            ? $"{left} {right}"
            : left + right);

    private static string Every(int step, string unit) => step == 1 ? $"每{unit}" : $"每 {step} {unit}";

    private static string Windows(List<(string From, string To)> windows) =>
        Join(windows.Select(static window => $"{window.From} 至 {window.To}"));

    private static string Hours(Outline outline)
    {
        if (outline.IsEveryHour)
            return "";
        if (outline.HourWindows is { } windows)
            return Windows(windows);
        return Sets.StepAround(outline.Hours, 24) == 2
            ? $"的{(outline.Hours[0] == 0 ? "偶数" : "奇数")}小时内"
            : $"{Numbers(outline.Hours)} 点的各小时内";
    }

    private static string Minutes(Outline outline)
    {
        if (outline.Minutes is [0])
            return "每小时整点";
        return outline.Minutes[0] == 0 && Sets.StepAround(outline.Minutes, 60) is > 0 and var step
            ? Every(step, "分钟")
            : $"每小时第 {Numbers(outline.Minutes)} 分";
    }

    private static string Seconds(Outline outline)
    {
        var step = outline.Seconds[0] == 0 ? Sets.StepAround(outline.Seconds, 60) : 0;
        if (step > 0 && outline.IsEveryMinute)
            return Every(step, "秒");
        var ofHour = $"每小时第 {Numbers(outline.Minutes)} 分";
        return step > 0
            ? $"{ofHour}内{Every(step, "秒")}"
            : $"{(outline.Minutes is [0] ? ofHour : Minutes(outline))}的第 {Numbers(outline.Seconds)} 秒";
    }

    private static string Numbers(List<int> values) => Sets.StepToSay(values) > 0
        ? $"{values[0]}、{values[1]}、{values[2]}……{values[^1]}"
        : Join(Sets.Runs(values, static value => $"{value}", " 至 "));

    private static string Days(CrontabFields fields, Outline outline, WorkRule? rule)
    {
        var years = fields.Years is { } given ? $"{Numbers([.. given])} 年" : "";
        var months = fields.Months == CrontabFields.AllMonths
            ? null
            : Join(Sets.Runs(Sets.Members(fields.Months), static month => $"{month} 月", "至 "));

        // period comes before a day of the week: "每年 3 月", or nothing if years and months are not limited.
        // month comes before a day of the month: "每月", "每年 3 月", or for several months "每年 3 月和 6 月的".
        var isOneMonth = BitOperations.IsPow2((uint)fields.Months);
        var period = months is null ? years : Concat(years.Length == 0 ? "每年" : years, months);
        var ofGivenMonths = isOneMonth ? period : $"{period}的";
        var month = months is null ? $"{years}每月" : ofGivenMonths;
        return outline.Days switch
        {
            // "The first working day of each month", "every working day", and "every day".
            DayRule.All when rule is { Positions: [_, ..] positions } =>
                $"{month}{Join(positions.Select(Position))}工作日",
            DayRule.All when rule?.DayOff == DayOff.Skip => $"{period}每个工作日",
            DayRule.All => $"{period}每天",

            // "The 31st of each month (not in months without that day)", and "the 1st of each month".
            DayRule.OfMonth when months is null && fields.SkipsShortMonths =>
                Concat(month, DaysOfMonth(fields), "（没有这一天的月份不执行）"),
            DayRule.OfMonth => Concat(month, DaysOfMonth(fields)),

            // "Every Monday", "the 1st of each month and every Monday", and "the 13th of each month (only Fridays)".
            DayRule.OfWeek => DaysOfWeek(outline, $"{period}每", month),
            DayRule.Either => Concat(month, DaysOfMonth(fields), "以及", DaysOfWeek(outline, $"{period}每", month)),
            DayRule.Both => Concat(month, DaysOfMonth(fields), $"（仅限{DaysOfWeek(outline, "", "")}）"),
            _ => throw new UnreachableException($"No words for {outline.Days}."),
        };
    }

    private static string Position(int position) =>
        position > 0 ? $"第 {position} 个" : position == -1 ? "最后一个" : $"倒数第 {-position} 个";

    private static string DaysOfMonth(CrontabFields fields)
    {
        var days = Sets.Members(fields.DaysOfMonth);
        return Join([
            .. Sets.StepToSay(days) > 0 ? [$"{Numbers(days)} 日"] : Sets.Runs(days, static day => $"{day} 日", "至 "),
            .. Sets.Members(fields.Signs.Nearest).Select(static day => $"离 {day} 日最近的{Workday}"),
            .. Sets.Members(fields.Signs.NearestBeforeLast).Select(static before =>
                before == 0 ? $"最后一个{Workday}" : $"离倒数第 {before + 1} 天最近的{Workday}"),
            .. Sets.Members(fields.Signs.BeforeLast).OrderDescending().Select(static before =>
                before == 0 ? "最后一天" : $"倒数第 {before + 1} 天"),
        ]);
    }

    private static string DaysOfWeek(Outline outline, string beforeWeekly, string beforeMonthly)
    {
        List<string> parts = [];
        if (outline.Weekdays is [_, ..] weekdays)
            parts.Add(beforeWeekly + Join(Sets.Runs(weekdays, static day => Weekdays[day], "至")));
        if (outline.MonthlyWeekdays is [_, ..] monthly)
            parts.Add(beforeMonthly + Join(monthly.Select(static day => $"{Nth[day.Nth]}个{Weekdays[day.Weekday]}")));
        return Join(parts);
    }
}
