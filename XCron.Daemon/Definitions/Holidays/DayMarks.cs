using System.Text.RegularExpressions;

namespace XCron.Daemon.Definitions.Holidays;

/// <summary>What a listed day becomes.</summary>
internal enum DayMeaning
{
    /// <summary>A person must choose one of the others.</summary>
    Undecided,
    On,
    Off,

    /// <summary>The day stays as the calendar has it.</summary>
    Skip,
}

/// <summary>
/// Finds the marks of a day: on, off, and the Chinese marks for work and rest. No other word means anything to xcron.
/// All texts have passed <see cref="WrittenDates.Plain"/>.
/// </summary>
internal static partial class DayMarks
{
    private const string Work = "([补補上加]班|工作日|交易日|[开開][市盘盤]|[营營][业業])";
    private const string Rest = "(放假|[补補]假(?!期)|休[息市假业業])";

    /// <summary>Null without a mark. Marks that disagree leave the day undecided.</summary>
    public static DayMeaning? Of(IEnumerable<string> texts, DaySpan days) =>
        Combine(texts.Select(text => Of(text, days)));

    public static DayMeaning? Combine(IEnumerable<DayMeaning?> marks) =>
        marks.OfType<DayMeaning>().Distinct().ToArray() switch
        {
            [] => null,
            [var only] => only,
            _ => DayMeaning.Undecided,
        };

    /// <summary>The meaning of a text that is a mark and nothing else. Null for any other text.</summary>
    public static DayMeaning? Only(string text)
    {
        var mark = WholeMark().Match(text);
        if (!mark.Success)
            return null;
        return mark.Groups["on"].Success ? DayMeaning.On : DayMeaning.Off;
    }

    /// <summary>
    /// A mark of work among other words counts only on a weekend. On a weekday, the words may be about another day.
    /// </summary>
    public static DayMeaning WorkAmongWords(DaySpan days) => days.IsWeekend ? DayMeaning.On : DayMeaning.Undecided;

    private static DayMeaning? Of(string text, DaySpan days)
    {
        if (Only(text) is { } only)
            return only;

        // Each match is removed before the next search, so that a negated mark does not also count as that mark.
        text = NothingMoved().Replace(text, " ");
        var rests = RestMark().IsMatch(text);
        var others = RestMark().Replace(text, " ");
        var works = WorkMark().IsMatch(others);
        if ((rests && works) || Limited().IsMatch(WorkMark().Replace(others, " ")))
            return DayMeaning.Undecided;
        if (works)
            return WorkAmongWords(days);
        if (rests)
            return DayMeaning.Off;
        if (Exchange().IsMatch(text))
            return days.IsWeekend ? DayMeaning.Undecided : DayMeaning.Off;
        return Holiday().IsMatch(text) ? DayMeaning.Off : null;
    }

    [GeneratedRegex($"^((?<on>on|班|{Work})|off|休|{Rest}日?)$", WrittenDates.AnyCase)]
    private static partial Regex WholeMark();

    [GeneratedRegex($@"{Work}|(?<!\p{{L}})班(?!\p{{L}})|[节節休]班")]
    private static partial Regex WorkMark();

    [GeneratedRegex($@"[不非无無][需用]?({Work}|工作|交易)|(?<![不非]){Rest}|(?<!\p{{L}})休(?!\p{{L}})")]
    private static partial Regex RestMark();

    /// <summary>Says that no day is exchanged, which is no mark.</summary>
    [GeneratedRegex("[不无無][需用]?([调調]休|[补補]班)")]
    private static partial Regex NothingMoved();

    /// <summary>A mark that is negated, withdrawn, incomplete, or for a part of the day.</summary>
    [GeneratedRegex(@"[不非][放节節]?[假休]|取消|半[天日]|[上下]午|班|工作|交易|[补補](?!\p{L})")]
    private static partial Regex Limited();

    /// <summary>Names both days of an exchange: the free weekday, and the working weekend.</summary>
    [GeneratedRegex("[调調]休")]
    private static partial Regex Exchange();

    /// <summary>These mean rest only without a mark of work, because the name of a working day can have them.</summary>
    [GeneratedRegex("假[期日]|(?<!非)法定|[周週]末|[双雙公]休")]
    private static partial Regex Holiday();
}
