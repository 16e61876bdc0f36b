using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The result of parsing an expression. Each message names the field, its value and what would be right.
/// </summary>
internal abstract record ScheduleParse
{
    private protected ScheduleParse()
    {
    }

    /// <summary>Refuses the expression as a whole.</summary>
    /// <param name="what">The sentence that follows the word "expression", without a period.</param>
    public static BadExpression Refuse(Wording what) => new("expression", ScheduleRefusals.OfExpression(what));

    /// <summary>Returns a part of the user's text for a message.</summary>
    public static string Quote(ReadOnlySpan<char> text)
    {
        const int Longest = 40;
        return text.Length <= Longest
            ? $"'{text}'"
            : $"'{text[..(char.IsHighSurrogate(text[Longest - 1]) ? Longest - 1 : Longest)]}...'";
    }

    /// <param name="Zone">Its time zone: the one in the expression (CRON_TZ=), or the default.</param>
    public sealed record Parsed(ISchedule Schedule, Zone Zone) : ScheduleParse
    {
        public string Timezone => Zone.Timezone;
    }

    public abstract record Refusal(Wording Text) : ScheduleParse
    {
        public string Message => Text.English;
    }

    /// <param name="Field">The wrong field, such as "minute" or "day-of-week", or "expression" for other
    /// mistakes.</param>
    /// <param name="Text">What is wrong and what would be right.</param>
    public sealed record BadExpression(string Field, Wording Text) : Refusal(Text);

    public sealed record NeverFires(Wording Text) : Refusal(Text);

    public sealed record UnknownTimezone(string Timezone, Wording Text) : Refusal(Text);
}
