using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>
/// An expression of six or seven fields that other schedulers read differently, and that has no wrapper such as
/// "quartz(…)". For example, "0 0 9 ? * 2" is Tuesday in xcron, and Monday in Quartz. xcron never guesses which reading
/// the author had in mind: it warns or refuses, and says how to write each.
/// </summary>
/// <param name="Cause">The first sentences of the message.</param>
/// <param name="Readings">No two readings have the same times. If xcron has a reading, it is first.</param>
internal sealed record Ambiguity(Verdict Verdict, Wording Cause, IReadOnlyList<Reading> Readings)
{
    public Wording Text => Wording.Sentences([Cause, .. Readings.Select(AdviceFor)]);

    public ScheduleParse.BadExpression Refusal => new("expression", Text);

    public Wording Warning => ScheduleRefusals.OfFormat(Text);

    /// <param name="zonePrefix">The word before the expression that names a time zone; empty for none.</param>
    public static Ambiguity? Of(BareExpression expression, ReadOnlySpan<char> zonePrefix)
    {
        if (expression.Words.Length is not (6 or 7) || Judge(expression) is not { } found)
            return null;
        var prefix = zonePrefix.IsEmpty ? "" : $"{zonePrefix} ";
        return found with { Readings = [.. found.Readings.Select(one => one with { Format = prefix + one.Format })] };
    }

    /// <summary>
    /// AWS has no seconds, so its two day fields stand where xcron has the hour and the month. A "?" there shows that
    /// the words were written for AWS.
    /// </summary>
    private static bool LookLikeAws(string[] words) =>
        words.Length == 6 && (words[CrontabLine.Hour] == "?" || words[CrontabLine.Month] == "?");

    private Wording AdviceFor(Reading reading, int index)
    {
        var meaning = new Wording(
            "{0}", "{1}",
            reading.Fields.Describe(Language.English).TrimEnd('.'), reading.Fields.Describe(Language.Chinese));

        // "xcron reads it as" is said only of the first reading, and only if a task can have the expression. The first
        // reading is that of AWS if xcron's own never matches.
        var isOwnReading = index == 0 && Verdict != Verdict.Refused && reading.Dialect != Dialect.Aws;
        return isOwnReading
            ? ScheduleRefusals.OwnReading(meaning, reading.Format)
            : ScheduleRefusals.OtherReading(meaning, reading.Dialect.Name, reading.Format);
    }

    private static Ambiguity? Judge(BareExpression expression)
    {
        var words = expression.Words;
        if (expression.Line is not { } own)
        {
            return OtherReadings(words, own: null) switch
            {
                [] => null,
                [var only] when only.Dialect == Dialect.Aws =>
                    new(Verdict.Refused, ScheduleRefusals.FromAws(ScheduleRefusals.AwsOrder), [only]),
                var readings => new(Verdict.Refused, expression.Refusal!.Text, readings),
            };
        }

        if (LookLikeAws(words))
        {
            // 0.2 accepted such words unless they have new syntax, so stored tasks can have them.
            return Found(
                own.HasNewSyntax ? Verdict.Refused : Verdict.RefusedIfNew,
                ScheduleRefusals.ProbablyAws(words[CrontabLine.Hour] == "?", ScheduleRefusals.AwsOrder),
                OtherReadings(words, own));
        }

        if (own.HasNewSyntax && own.HasNumberedWeekday)
        {
            // L, W, # or a year suggest Quartz, where weekday 2 is Monday. Quartz needs a "?" for the day of the month,
            // but an author who writes "*" there may still mean its numbers.
            var asQuartz = words[CrontabLine.DayOfMonth] == "*" ? With(words, CrontabLine.DayOfMonth, "?") : words;
            return Found(Verdict.Refused, ScheduleRefusals.NumberedWeekday, OtherReadings(asQuartz, own));
        }

        if (OtherReadings(words, own) is not [_, ..] others)
            return null;

        // A "?" suggests Quartz or xxl-job, whose "2-6" would run from Tuesday to Saturday here.
        return own.HasNumberedWeekday && words.Contains("?")
            ? Found(Verdict.RefusedIfNew, ScheduleRefusals.NumberedWeekday, others)
            : Found(Verdict.Warning, ScheduleRefusals.Ambiguous, others);

        Ambiguity Found(Verdict verdict, Wording what, List<Reading> readings) =>
            new(verdict, ScheduleRefusals.OfExpression(what),
                own.Fields.EverMatch ? [OwnReading(words, own), .. readings] : readings);
    }

    /// <summary>Returns the readings of the dialects that accept the words and run at other times than xcron.</summary>
    private static List<Reading> OtherReadings(string[] words, CrontabLine? own)
    {
        List<Reading> readings = [];
        foreach (var dialect in Dialect.Wrapped)
        {
            // Without a "?", Quartz and AWS would read all fields only to refuse them.
            if (dialect.IsLikeQuartz && !words.Contains("?"))
                continue;
            if (CrontabLine.Read(words, dialect, out _)?.Fields is not { } fields)
                continue;

            var isKnown = (own is not null && own.Fields.HasTimesOf(fields))
                || readings.Exists(earlier => earlier.Fields.HasTimesOf(fields));
            if (!isKnown && fields.EverMatch)
                readings.Add(new Reading(dialect, dialect.Wrap(words), fields));
        }

        return readings;
    }

    /// <summary>Returns xcron's reading, written so that it has no other one, if that is possible.</summary>
    private static Reading OwnReading(string[] written, CrontabLine own)
    {
        // Outside the two day fields, a "?" becomes "*", so that the words no longer look like those of AWS.
        string[] words =
        [
            .. written.Select(static (word, index) =>
                word == "?" && index is not (CrontabLine.DayOfMonth or CrontabLine.DayOfWeek) ? "*" : word),
        ];

        // If the words are still ambiguous and Spring reads them as xcron does, "spring(…)" around them is enough.
        if (!IsClear(words) && CrontabLine.Read(words, Dialect.Spring, out _)?.Fields.HasTimesOf(own.Fields) == true)
            return new Reading(Dialect.Spring, Dialect.Spring.Wrap(words), own.Fields);

        // Try the words as they are, then with named weekdays, and then without the second and the year.
        string[][] forms = [words, With(words, CrontabLine.DayOfWeek, WeekdayNames(own.Fields)), words[1..6]];
        return new Reading(Dialect.Cron, string.Join(' ', forms.FirstOrDefault(IsClear, words)), own.Fields);

        // Whether the form has xcron's times, and no other reading.
        bool IsClear(string[] form) =>
            CrontabLine.Read(form, Dialect.Cron, out _) is { } line && line.Fields.HasTimesOf(own.Fields)
            && (form.Length == 5
                || (!(line.HasNewSyntax && line.HasNumberedWeekday) && OtherReadings(form, line) is []));
    }

    private static string WeekdayNames(CrontabFields fields)
    {
        var names = FieldSpec.DayOfWeek.Names;
        return string.Join(',', [
            .. Sets.Runs(Sets.Members(fields.DaysOfWeek), day => names[day], "-"),
            .. Sets.Members(fields.Signs.Nth).Select(bit => $"{names[bit % 7]}#{bit / 7 + 1}"),
            .. Sets.Members(fields.Signs.Last).Select(day => $"{names[day]}L"),
        ]);
    }

    private static string[] With(string[] words, int index, string word) =>
        [.. words[..index], word, .. words[(index + 1)..]];
}

/// <summary>What happens to an ambiguous expression.</summary>
internal enum Verdict
{
    /// <summary>It runs by xcron's reading.</summary>
    Warning,

    /// <summary>Only tasks that already have it run by the reading of xcron, which is rarely what was meant.</summary>
    RefusedIfNew,

    /// <summary>No task can have it.</summary>
    Refused,
}

/// <summary>One meaning of an ambiguous expression.</summary>
/// <param name="Format">The expression that the user should write to get this meaning.</param>
internal sealed record Reading(Dialect Dialect, string Format, CrontabFields Fields);
