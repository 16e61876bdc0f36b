using System.Buffers;
using System.Globalization;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>Parses the duration of "@every 1h30m" and of AWS's "rate(5 minutes)".</summary>
internal static class IntervalParser
{
    private const int MaxDigits = 12;
    private const int DayMs = 86_400_000;

    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789.");

    /// <summary>Reads numbers with the units w, d, h, m, s and ms, such as 1h30m, 14d or 1.5h.</summary>
    /// <param name="macro">What the duration belongs to, such as "@every".</param>
    /// <param name="durationMs">The duration, if it is right.</param>
    /// <returns>What is wrong, or null.</returns>
    public static ScheduleParse.Refusal? Read(string macro, ReadOnlySpan<char> duration, out long durationMs)
    {
        durationMs = 0;
        var milliseconds = 0m;
        for (var rest = duration; !rest.IsEmpty;)
        {
            var digits = rest.IndexOfAnyExcept(Digits);
            var unitMs = digits < 1 ? 0 : UnitMs(rest[digits..]);
            if (unitMs == 0 || digits > MaxDigits
                || !decimal.TryParse(rest[..digits], NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture,
                    out var number))
            {
                return Refuse(macro, duration, ScheduleRefusals.IntervalUnreadable(HowToWrite(macro)));
            }

            milliseconds += number * unitMs;
            var unitLetters = unitMs == 1 ? 2 : 1; // Only ms has two letters.
            rest = rest[(digits + unitLetters)..];
        }

        return duration.IsEmpty
            ? Refuse(macro, duration, ScheduleRefusals.IntervalMissing(HowToWrite(macro)))
            : Check(macro, duration, milliseconds, out durationMs);
    }

    /// <summary>Reads what is between the parentheses of rate(5 minutes). Returns what is wrong, or null.</summary>
    public static ScheduleParse.Refusal? ReadRate(string[] words, out long durationMs)
    {
        const string Macro = "rate()";
        durationMs = 0;
        var rate = string.Join(' ', words);
        return words is [var number, "minute" or "minutes" or "hour" or "hours" or "day" or "days"]
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                ? Check(Macro, rate, (decimal)count * UnitMs(words[1]), out durationMs)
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

    /// <summary>Returns the milliseconds of the unit that the text begins with; 0 if there is none.</summary>
    private static int UnitMs(ReadOnlySpan<char> text) => text switch
    {
        ['w', ..] => 7 * DayMs,
        ['d', ..] => DayMs,
        ['h', ..] => 3_600_000,
        ['m', 's', ..] => 1,
        ['m', ..] => 60_000,
        ['s', ..] => 1000,
        _ => 0,
    };

    private static Wording HowToWrite(string macro) => ScheduleRefusals.IntervalAdvice(macro);

    private static ScheduleParse.BadExpression Refuse(string macro, ReadOnlySpan<char> duration, Wording what) =>
        new("expression", ScheduleRefusals.OfInterval(ScheduleParse.Quote(duration), macro, what));
}
