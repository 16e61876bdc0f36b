using System.Globalization;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>Parses the duration of "@every 1h30m" and of AWS's "rate(5 minutes)".</summary>
internal static class IntervalParser
{
    /// <summary>Reads numbers with the units w, d, h, m, s and ms, such as 1h30m, 14d or 1.5h.</summary>
    /// <param name="macro">What the duration belongs to, such as "@every".</param>
    /// <param name="durationMs">The duration, if it is right.</param>
    /// <returns>What is wrong, or null.</returns>
    public static ScheduleParse.Refusal? Read(string macro, ReadOnlySpan<char> duration, out long durationMs)
    {
        durationMs = 0;
        if (duration.IsEmpty)
            return Refuse(macro, duration, ScheduleRefusals.IntervalMissing(HowToWrite(macro)));
        return DurationParser.TryParseInterval(duration, out var milliseconds)
            ? Check(macro, duration, milliseconds, out durationMs)
            : Refuse(macro, duration, ScheduleRefusals.IntervalUnreadable(HowToWrite(macro)));
    }

    /// <summary>Reads what is between the parentheses of rate(5 minutes). Returns what is wrong, or null.</summary>
    public static ScheduleParse.Refusal? ReadRate(string[] words, out long durationMs)
    {
        const string Macro = "rate()";
        durationMs = 0;
        var rate = string.Join(' ', words);
        return words is [var number, "minute" or "minutes" or "hour" or "hours" or "day" or "days"]
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            && DurationParser.TryParseInterval($"{count}{words[1][0]}", out var milliseconds)
                ? Check(Macro, rate, milliseconds, out durationMs)
                : Refuse(Macro, rate, ScheduleRefusals.RateUnreadable);
    }

    private static ScheduleParse.BadExpression? Check(
        string macro, ReadOnlySpan<char> duration, decimal milliseconds, out long durationMs)
    {
        durationMs = 0;
        if (milliseconds != decimal.Truncate(milliseconds))
            return Refuse(macro, duration, ScheduleRefusals.IntervalNotWhole);
        if (milliseconds is < IntervalSchedule.ShortestMs or > IntervalSchedule.LongestMs)
            return Refuse(macro, duration, ScheduleRefusals.IntervalOutOfRange);
        durationMs = (long)milliseconds;
        return null;
    }

    private static Wording HowToWrite(string macro) => ScheduleRefusals.IntervalAdvice(macro);

    private static ScheduleParse.BadExpression Refuse(string macro, ReadOnlySpan<char> duration, Wording what) =>
        new("expression", ScheduleRefusals.OfInterval(ScheduleParse.Quote(duration), macro, what));
}
