using System.Text.RegularExpressions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using static XCron.Daemon.Schedules.ScheduleParse;

namespace XCron.Daemon.Schedules;

/// <summary>
/// Parses the "format" of a periodic task: a bare cron expression, an expression in a wrapper such as "quartz(…)", a
/// macro such as @daily, an interval, or an <see cref="ExpressionList"/>. A time zone can be in front of it.
/// </summary>
internal static partial class ScheduleParser
{
    private const int LongestExpression = 1024;

    private static readonly char[] Spaces = [' ', '\t'];

    /// <summary>
    /// Reads an expression as a stored task means it. For one that a user has just written, also see
    /// <see cref="FindAmbiguity"/>.
    /// </summary>
    /// <param name="defaultTimezone">The IANA time zone for expressions without one.</param>
    /// <param name="startUnixMs">The start of the task. Intervals count from here, and the first due time is after
    /// it.</param>
    public static ScheduleParse Parse(string expression, string defaultTimezone, long startUnixMs)
    {
        if (expression.Length > LongestExpression)
            return Refuse(ScheduleRefusals.TooLong(expression.Length, LongestExpression));

        var rest = expression.AsSpan().Trim(Spaces);
        var prefix = TakeZonePrefix(ref rest);
        var timezone = prefix.IsEmpty ? defaultTimezone : ZoneOf(prefix);
        return ZoneCatalog.TryFind(timezone, out var zone)
            ? Parse(rest, zone, startUnixMs, prefix)
            : RefuseTimezone(timezone);
    }

    /// <summary>Reads what follows the time zone. Messages repeat its prefix.</summary>
    public static ScheduleParse Parse(
        ReadOnlySpan<char> rest, Zone zone, long startUnixMs, ReadOnlySpan<char> prefix = default)
    {
        if (rest.IsEmpty)
        {
            return Refuse(ScheduleRefusals.NoExpression(ScheduleRefusals.FiveFields, ScheduleRefusals.Macros));
        }

        var parse = ParseForm(rest, zone, startUnixMs, prefix);
        if (parse is not Refusal)
            return parse;

        // A line break or a pasted command is the real cause of whatever the parser has refused.
        if (rest.ContainsAny('\n', '\r'))
            return Refuse(ScheduleRefusals.HasLineBreak);
        return HasCommand(WordsOf(rest)) ? Refuse(ScheduleRefusals.HasCommand) : parse;
    }

    /// <summary>Returns the meanings of an expression that other schedulers read differently; otherwise null.</summary>
    public static Ambiguity? FindAmbiguity(string expression)
    {
        var rest = expression.AsSpan().Trim(Spaces);
        var prefix = TakeZonePrefix(ref rest);
        if (expression.Length > LongestExpression)
            return null;
        if (rest.Contains(ExpressionList.Separator))
            return new ExpressionList(rest.ToString()).FindAmbiguity(prefix.ToString());
        return rest is ['@', ..] ? null : BareExpression.Of(rest, prefix).Ambiguity;
    }

    /// <summary>
    /// Returns the refusal of an expression that only tasks which already have it may keep, or null. Such an expression
    /// was probably written for AWS or Quartz, and then has a "?". Or it has a step that is longer than its field.
    /// </summary>
    public static BadExpression? RefuseIfNew(string expression)
    {
        if (expression.Contains('?') && FindAmbiguity(expression) is { Verdict: Verdict.RefusedIfNew } ambiguity)
            return ambiguity.Refusal;
        return LongStep.FindWarning(expression) is { } text ? new("expression", text) : null;
    }

    /// <summary>Refuses a zone in the wrong case, which only tasks that already have it may keep.</summary>
    public static UnknownTimezone? RefuseZoneIfNew(string timezone) =>
        ZoneCatalog.IsInWrongCase(timezone) ? RefuseTimezone(timezone) : null;

    /// <summary>The same for a zone with which the expression begins.</summary>
    public static UnknownTimezone? RefusePrefixIfNew(string expression)
    {
        var rest = expression.AsSpan().Trim(Spaces);
        var prefix = TakeZonePrefix(ref rest);
        return prefix.IsEmpty ? null : RefuseZoneIfNew(ZoneOf(prefix));
    }

    /// <summary>Returns whether the expression begins with a time zone.</summary>
    public static bool NamesTimezone(string expression)
    {
        var rest = expression.AsSpan().Trim(Spaces);
        return !TakeZonePrefix(ref rest).IsEmpty;
    }

    /// <summary>Returns whether the due times depend on the start, so that tasks cannot share the schedule.</summary>
    public static bool CountsFromStart(string expression) =>
        expression.Contains("@every", StringComparison.OrdinalIgnoreCase)
        || expression.Contains("@delay", StringComparison.OrdinalIgnoreCase)
        || expression.Contains("rate(", StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns null unless the expression is a valid @after. Needs no time zone.</summary>
    public static AfterSchedule? ReadAfter(string expression) =>
        TryTakeMacro(expression, "@after", out var rest) ? AfterSchedule.Of(WordsOf(rest)) : null;

    /// <summary>Returns whether the expression is a valid @manual. Needs no time zone.</summary>
    public static bool IsManual(string expression) => TryTakeMacro(expression, "@manual", out var rest) && rest.IsEmpty;

    /// <summary>Like <see cref="Frequency.IsAtMostDaily"/>. Needs no time zone.</summary>
    public static bool IsAtMostDaily(string expression)
    {
        var rest = expression.AsSpan().Trim(Spaces);
        TakeZonePrefix(ref rest);
        return Parse(rest, Zone.Utc, startUnixMs: 0) is Parsed parsed && Frequency.IsAtMostDaily(parsed.Schedule);
    }

    /// <summary>Returns 0 unless the expression is a valid @delay. Needs no time zone.</summary>
    public static long ReadDelayMs(string expression) =>
        TryTakeMacro(expression, "@delay", out var rest) && IntervalParser.Read("@delay", rest, out var delayMs) is null
            ? delayMs
            : 0;

    public static UnknownTimezone RefuseTimezone(string timezone)
    {
        var zones = ZoneCatalog.FindNear(timezone) is { } near ? [near] : ZoneAbbreviations.ZonesOf(timezone);
        var hint = zones.Length > 0
            ? ScheduleRefusals.NearZone(zones.Cast<object>().Aggregate(ScheduleRefusals.OrZone))
            : ScheduleRefusals.ZoneExample;
        return new UnknownTimezone(timezone, ScheduleRefusals.UnknownZone(Quote(timezone), hint));
    }

    public static string[] WordsOf(ReadOnlySpan<char> text) =>
        text.ToString().Split(Spaces, StringSplitOptions.RemoveEmptyEntries);

    private static string ZoneOf(ReadOnlySpan<char> prefix) => prefix[(prefix.IndexOf('=') + 1)..].ToString();

    private static ScheduleParse ParseForm(
        ReadOnlySpan<char> rest, Zone zone, long startUnixMs, ReadOnlySpan<char> prefix)
    {
        if (rest.Contains(ExpressionList.Separator))
            return new ExpressionList(rest.ToString()).Parse(zone, startUnixMs);
        if (rest[0] == '@')
            return ParseMacro(rest, zone, startUnixMs);
        return WrapperOf(rest) is { } wrapper
            ? ParseWrapped(wrapper, rest, zone, startUnixMs)
            : ParseBare(BareExpression.Of(rest, prefix), zone, startUnixMs);
    }

    private static bool TryTakeMacro(string expression, string macro, out ReadOnlySpan<char> rest)
    {
        rest = expression.AsSpan().Trim(Spaces);
        TakeZonePrefix(ref rest);
        return TakeWord(ref rest).Equals(macro, StringComparison.OrdinalIgnoreCase);
    }

    private static ScheduleParse ParseMacro(ReadOnlySpan<char> rest, Zone zone, long startUnixMs)
    {
        var macro = TakeWord(ref rest).ToString();
        var lower = macro.ToLowerInvariant();
        switch (lower)
        {
            case "@every":
                return (ScheduleParse?)IntervalParser.Read(lower, rest, out var intervalMs)
                    ?? new Parsed(new IntervalSchedule(startUnixMs, intervalMs), zone);
            case "@delay":
                return (ScheduleParse?)IntervalParser.Read(lower, rest, out var delayMs)
                    ?? new Parsed(new DelaySchedule(startUnixMs, delayMs), zone);
            case "@after":
                return AfterSchedule.Of(WordsOf(rest)) is { } after
                    ? new Parsed(after, zone)
                    : Refuse(ScheduleRefusals.WrongAfter(Quote(rest)));
            case "@manual":
                return rest.IsEmpty ? new Parsed(new ManualSchedule(), zone) : RefuseRest(rest, macro);
            case "@reboot":
                return Refuse(ScheduleRefusals.Reboot);
        }

        if (FieldsOfMacro(lower) is not { } fields)
            return Refuse(ScheduleRefusals.UnknownMacro(Quote(macro), ScheduleRefusals.Macros));
        return rest.IsEmpty ? ParseBare(BareExpression.Of(fields, ""), zone, startUnixMs) : RefuseRest(rest, macro);
    }

    private static BadExpression RefuseRest(ReadOnlySpan<char> rest, string macro) =>
        Refuse(ScheduleRefusals.TextAfterMacro(Quote(rest), macro));

    private static string? FieldsOfMacro(string macro) => macro switch
    {
        "@yearly" or "@annually" => "0 0 1 1 *",
        "@monthly" => "0 0 1 * *",
        "@weekly" => "0 0 * * 0",
        "@daily" or "@midnight" => "0 0 * * *",
        "@hourly" => "0 * * * *",
        _ => null,
    };

    /// <summary>Returns the word before a parenthesis, in lower case. The "H(0-29)" of Jenkins is no wrapper.</summary>
    private static string? WrapperOf(ReadOnlySpan<char> text) =>
        text.IndexOf('(') is > 1 and var open && char.IsAsciiLetter(text[0]) && !text[..open].ContainsAny(Spaces)
            ? text[..open].ToString().ToLowerInvariant()
            : null;

    private static ScheduleParse ParseWrapped(string wrapper, ReadOnlySpan<char> text, Zone zone, long startUnixMs)
    {
        var dialect = Dialect.Wrapped.FirstOrDefault(known => known.Wrapper == wrapper);
        if (wrapper == "at")
            return Refuse(ScheduleRefusals.AtRunsOnce);
        if (dialect is null && wrapper != "rate")
        {
            return Refuse(ScheduleRefusals.UnknownWrapper(Quote(text[..wrapper.Length])));
        }

        if (text[^1] != ')')
            return Refuse(ScheduleRefusals.NotClosed(wrapper));

        var words = WordsOf(text[(wrapper.Length + 1)..^1]);

        // Only "rate(…)" gets here without a dialect.
        if (dialect is null)
        {
            return (ScheduleParse?)IntervalParser.ReadRate(words, out var intervalMs)
                ?? new Parsed(new IntervalSchedule(startUnixMs, intervalMs), zone);
        }

        if (dialect == Dialect.Spring && words is [['@', ..] macro])
        {
            return IsManual(macro) ? Refuse(ScheduleRefusals.WrappedManual) : ParseMacro(macro, zone, startUnixMs);
        }

        return CrontabLine.Read(words, dialect, out var refusal) is { } line
            ? ScheduleOf(line, zone, startUnixMs)
            : refusal!;
    }

    private static ScheduleParse ParseBare(BareExpression expression, Zone zone, long startUnixMs)
    {
        var line = expression.Line;
        var refusal = expression.Refusal;

        // A stored task may have any expression that xcron 0.2 accepted, so such an expression is never refused here.
        var wasAlwaysValid = line is { HasNewSyntax: false };
        if (!wasAlwaysValid && expression.Ambiguity is { Verdict: Verdict.Refused } ambiguity)
            return refusal is NeverFires ? new NeverFires(ambiguity.Text) : ambiguity.Refusal;
        return line is null ? refusal! : ScheduleOf(line, zone, startUnixMs);
    }

    /// <summary>Returns whether this looks like a whole line of a crontab.</summary>
    private static bool HasCommand(string[] words) =>
        words.Length > 5 && Command().IsMatch(string.Join(' ', words[5..]))
        && CrontabLine.Read(words[..5], Dialect.Cron, out _) is not null;

    /// <summary>A path, a URL or an option; or a word with an argument, which is no weekday with a year.</summary>
    [GeneratedRegex(@"(^| )[/.~][^0-9 ]|://| -+[A-Za-z]|^[a-z][\w.]* [^0-9*?; ]|^[a-z][\w-]*\.[a-z]+$")]
    private static partial Regex Command();

    private static ScheduleParse ScheduleOf(CrontabLine line, Zone zone, long startUnixMs)
    {
        // An expression is refused if it is never due. One with years is searched from 1970 and not from the start,
        // because a stored task must still be readable after its last year.
        var schedule = new CrontabSchedule(line.LocalTimes, zone);
        if (schedule.NextAfter(line.Fields.Years is null ? startUnixMs : 0) != 0)
            return new Parsed(schedule, zone);

        var year = line.Fields.Years is null ? Wording.None : ScheduleRefusals.InYear(Word(CrontabLine.Year));
        return new NeverFires(
            ScheduleRefusals.NoSuchDay(
                zone.Timezone, Word(CrontabLine.DayOfMonth), Word(CrontabLine.Month), Word(CrontabLine.DayOfWeek),
                year, Word(CrontabLine.Minute), Word(CrontabLine.Hour)));

        string Word(int index) => Quote(line.Words[index]);
    }

    /// <summary>Removes and returns a first word such as "TZ=Asia/Tokyo"; empty if there is none.</summary>
    private static ReadOnlySpan<char> TakeZonePrefix(scoped ref ReadOnlySpan<char> rest) =>
        rest.StartsWith("CRON_TZ=") || rest.StartsWith("TZ=") ? TakeWord(ref rest) : [];

    /// <summary>Removes and returns the first word, and removes the spaces after it.</summary>
    private static ReadOnlySpan<char> TakeWord(scoped ref ReadOnlySpan<char> rest)
    {
        var end = rest.IndexOfAny(' ', '\t');
        var word = end < 0 ? rest : rest[..end];
        rest = rest[word.Length..].TrimStart(Spaces);
        return word;
    }
}
