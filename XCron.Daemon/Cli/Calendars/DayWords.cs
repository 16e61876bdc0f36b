using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>What the words beside a date say about the day.</summary>
internal enum DayMark
{
    /// <summary>Nothing, or only the name of a holiday.</summary>
    None,
    Off,
    Working,
    PartOfDay,
    Unclear,
}

/// <summary>
/// Tells the name of a holiday from words that change what a date means. It is the same for a list, a table and the
/// title of an event. All texts have passed <see cref="WrittenDates.Plain"/>.
/// </summary>
internal static partial class DayWords
{
    private const RegexOptions AnyCase = WrittenDates.AnyCase;

    // The edges of a word in Latin letters, and those of a cell, which separators, quotes or brackets enclose.
    private const string Start = "(?<![a-z])";
    private const string End = "(?![a-z])";
    private const string CellStart = @"(?<=(^|[\t,;|、:=/""'(\[【]|\s-)\s?\s?)";
    private const string CellEnd = @"(?= *($|[\t,;|、:=/""'()\[\]【】]))";
    private const string WorkingKinds = "(work(ing)?|trading|business)";

    private const string WorkingWords = "[补補上加]班|工作日|交易日|[开開][市盘盤]|[营營営][业業]|出勤"
        + $@"|(?<!\p{{L}})班(?!\p{{L}})|[节節休]班|{Start}({WorkingKinds}[-_ ]?(day|saturday|sunday|weekend)s?"
        + $"|make[-_ ]?up[-_ ]?work|arbeitstag|werktag|jour ouvré|рабочий день){End}"
        + $"|{CellStart}(on|open|work|working|trading){CellEnd}|(?<= )on[ .]*$";

    public static DayMark MarkOf(string text, DaySpan days)
    {
        // A mark at the beginning decides, so users can correct any line: the rest of "on, half a day" is a remark.
        if (FirstWord().Match(text) is { Success: true } first)
        {
            var saysWorking = first.Groups["working"].Success;
            var last = LastWord().Match(text, first.Length);
            if (last.Success && last.Groups["working"].Success != saysWorking)
                return DayMark.Unclear;
            return saysWorking ? DayMark.Working : DayMark.Off;
        }

        if (PartOfDay().IsMatch(text))
            return DayMark.PartOfDay;

        // Each match is removed before the next search, so that "non-working day" does not also count as "working day".
        text = NothingMoved().Replace(text, " ");
        var isOff = Off().IsMatch(text);
        text = Off().Replace(text, " ");
        var works = Working().IsMatch(text);
        if ((isOff && works) || Uncertain().IsMatch(Working().Replace(text, " ")))
            return DayMark.Unclear;
        if (works)
            return DayMark.Working;
        if (isOff)
            return DayMark.Off;

        // 调休 names both days of an exchange: the free weekday, and the weekend on which people work for it.
        return days.IsWeekend && Exchange().IsMatch(text) ? DayMark.Unclear : DayMark.None;
    }

    /// <summary>Whether the text says "working day", and nothing else.</summary>
    public static bool IsWorkingMark(string text) => Working().Match(text) is { Success: true } mark
        && !text.Remove(mark.Index, mark.Length).Any(static sign => char.IsLetterOrDigit(sign) && sign != '日');

    /// <summary>Whether the text says "day off", and nothing else.</summary>
    public static bool IsOffMark(string text) =>
        Off().Match(text) is { Success: true } mark && mark.Length == text.Length;

    /// <summary>Returns why the text must not be taken as a mark or a name, or null.</summary>
    public static string? Refusal(string text, DaySpan days)
    {
        var mark = MarkOf(text, days);
        var shown = Shown.Text(text.Trim(' ', '\t', ',', ';', '"', '|'));
        if (mark is DayMark.PartOfDay or DayMark.Unclear)
        {
            return $"{shown} {(mark == DayMark.Unclear ? "can mean a day off or a working day" : "is no whole day")}; "
                + "write on or off before it";
        }

        var rest = NumberOfName().Replace(text, number => Fits(number, days) ? " " : number.Value);
        return Value().IsMatch(rest) || (days.Count == 1 && SeveralDays().IsMatch(text))
            ? $"{shown} can be a flag, a time or more days; write whole dates with on or off, or begin the file with "
                + "a header such as date,is_open or date,is_holiday. Begin a remark with #"
            : null;
    }

    /// <summary>
    /// Whether a number in the name of a holiday only repeats its dates: "7 days" beside a range of seven days, or
    /// "10.1" beside 1 October. Any other number may be meant as more days.
    /// </summary>
    private static bool Fits(Match number, DaySpan days)
    {
        return Is("count", days.Count) && Is("month", days.First.Month) && Is("day", days.First.Day);

        bool Is(string part, int value) => number.Groups[part] is not { Success: true } digits
            || int.Parse(digits.Value, CultureInfo.InvariantCulture) == value;
    }

    /// <summary>"on", "off" or a Chinese word for them, at the beginning. "on leave" is no such mark.</summary>
    [GeneratedRegex(
        @"^[\s,;|、""'\[\]]*((?<working>on(?! (leave|holiday|vacation))|班|[补補上]班)|off|休)(?=$|[\s,;|、""'\[\]])",
        AnyCase)]
    private static partial Regex FirstWord();

    [GeneratedRegex(@"[\s,;|""]((?<working>on|班|[补補上]班)|off|休|放假)[\s,;|""]*$", AnyCase)]
    private static partial Regex LastWord();

    [GeneratedRegex(
        $"半[天日]|[上下]午|提[前早](收|休|闭)市|{Start}(half[-_ ]?days?|half|early[-_ ]clos[a-z]+|clos[a-z]+ early"
        + $"|afternoon|morning only){End}",
        AnyCase)]
    private static partial Regex PartOfDay();

    /// <summary>Words that say that no day is exchanged, such as 不调休. They are no mark.</summary>
    [GeneratedRegex("[不无無](需|用)?([调調]休|[补補]班)")]
    private static partial Regex NothingMoved();

    /// <summary>Words for a day off, such as "closed", "non-working day" and 放假.</summary>
    [GeneratedRegex(
        @"[不非无無](需|用)?(上班|工作日?|交易日?|[开開][市盘盤]|[营營営][业業])|(?<!不)(放假|[补補]假(?!期)|休[息市假业業])"
        + $@"|(?<!\p{{L}})休(?!\p{{L}})|{Start}((non?|not( an?)?)[-_ ]?({WorkingKinds}([-_ ]?day)?|open)"
        + $"|trading[-_ ]holiday|(?<!not )(closed|off)){End}|нерабочий день",
        AnyCase)]
    private static partial Regex Off();

    [GeneratedRegex(WorkingWords, AnyCase)]
    private static partial Regex Working();

    /// <summary>Words that may change what a date means, such as "not", "except" and "cancelled".</summary>
    [GeneratedRegex(
        "班|不放?假|不休|非[节節假休]|取消|照常|正常|平日|工作|交易|除外"
        + $"|{Start}(not|no holiday|non[-_ ]?holiday|except|cancell?ed|observance|(re)?opens?|work|working|trading"
        + $"|make[-_ ]?up|weekday(?! after| following)|normal|regular(?! holiday)|as usual|in (the )?office){End}",
        AnyCase)]
    private static partial Regex Uncertain();

    [GeneratedRegex(@"[调調][休班]|[补補](?!\p{L})")]
    private static partial Regex Exchange();

    /// <summary>A duration in words, such as "for two days" and 三天.</summary>
    [GeneratedRegex("(?<!第)[两二三四五六七八九十]天|for (a|one|two|three) (week|day)s?(?<! day)", AnyCase)]
    private static partial Regex SeveralDays();

    /// <summary>As in "Day 2", "2nd day", "July 4", "25 de Abril", "New Year 2027" and "第1天/共7天".</summary>
    [GeneratedRegex(
        $@"(?<!({WrittenDates.RangeSign}|&|and) ?)({WrittenDates.MonthName} [0-9]{{1,2}}(?![0-9])"
        + $"|(?<![0-9])[0-9]{{1,2}} {WrittenDates.MonthName})|{Start}(day|term) [0-9]{{1,2}}(?![0-9])"
        + "|第[0-9]{1,3}[天日](/共[0-9]{1,3}天)?|[补補][0-9]{1,2}月[0-9]{1,2}日|https?://[^ \t,;]+"
        + "|(?<![0-9])((1[0-9]|20)[0-9][0-9]年?(?![-/.]?[0-9])|(?<count>[0-9]{1,3}) ?(天|days?)"
        + @"|([0-9]{1,2}(\.|e|er|º)|(?<day>[2-9]|[1-3][0-9]|1(?= de | ma))) (?=\p{L})"
        + @"|(?<month>[1-9])(?<day>[0-9][0-9])(?=\p{L})"
        + "|(?<month>[0-9]{1,2})[-/.·月](?<day>[0-9]{1,2})(?![0-9])日?)",
        AnyCase)]
    private static partial Regex NumberOfName();

    /// <summary>A number, a flag, a single letter, or words for more days than the date has.</summary>
    [GeneratedRegex(
        @"(?<![a-z0-9])[0-9]+(?![0-9]|st|nd|rd|th|周年|週年)|[✓✔√×✗✘]|(?<!\p{L})[是否](?!\p{L})"
        + $@"|{Start}(true(?! cross)|false){End}|(?<!\S)(yes|no|y|n) *$"
        + $@"|{CellStart}(?<!\p{{L}}')(yes|no|[a-z])(?!'\p{{L}}){CellEnd}"
        + $"|每[年月周]|{Start}every (year|month|week){End}"
        + @"|^\s*(\.\.|[~〜至到起→…]|(to|through|thru|until|till|onwards?)(?![a-z]))",
        AnyCase)]
    private static partial Regex Value();
}
