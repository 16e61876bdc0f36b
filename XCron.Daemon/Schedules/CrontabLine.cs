using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Schedules;

/// <summary>The words of a cron expression as one dialect reads them.</summary>
/// <param name="Words">Always seven, from the second to the year.</param>
/// <param name="HasNumberedWeekday">Whether a weekday is written as a number.</param>
/// <param name="HasNewSyntax">Whether it has L, W, # or seven fields, which xcron 0.2 did not accept.</param>
internal sealed record CrontabLine(CrontabFields Fields, string[] Words, bool HasNumberedWeekday, bool HasNewSyntax)
{
    // Indexes into Words.
    public const int Second = 0;
    public const int Minute = 1;
    public const int Hour = 2;
    public const int DayOfMonth = 3;
    public const int Month = 4;
    public const int DayOfWeek = 5;
    public const int Year = 6;

    /// <summary>Kept, because many tasks share one line. Threads that race make equal values.</summary>
    public CrontabUnion LocalTimes => field ??= new([Fields]);

    /// <summary>If the dialect does not accept the words, returns null and the refusal.</summary>
    public static CrontabLine? Read(string[] written, Dialect dialect, out ScheduleParse.Refusal? refusal)
    {
        if (Complete(written, dialect) is not { } words)
        {
            refusal = RefuseCount(written, dialect);
            return null;
        }

        var weekday = dialect.IsLikeQuartz ? FieldSpec.DayOfWeekFromOne : FieldSpec.DayOfWeek;
        FieldValues? years = null;
        if (FieldParser.Parse(FieldSpec.Second, dialect, words[Second], out refusal) is not { } seconds
            || FieldParser.Parse(FieldSpec.Minute, dialect, words[Minute], out refusal) is not { } minutes
            || FieldParser.Parse(FieldSpec.Hour, dialect, words[Hour], out refusal) is not { } hours
            || FieldParser.Parse(FieldSpec.DayOfMonth, dialect, words[DayOfMonth], out refusal) is not { } ofMonth
            || FieldParser.Parse(FieldSpec.Month, dialect, words[Month], out refusal) is not { } months
            || FieldParser.Parse(weekday, dialect, words[DayOfWeek], out refusal) is not { } ofWeek
            || (words[Year] != "*"
                && (years = FieldParser.Parse(FieldSpec.Year, dialect, words[Year], out refusal)) is null))
        {
            return null;
        }

        // Exactly one of the two day fields must be "?".
        if (dialect.IsLikeQuartz && (words[DayOfMonth] == "?") == (words[DayOfWeek] == "?"))
        {
            refusal = ScheduleParse.Refuse(
                ScheduleRefusals.NeedsQuestionMark(
                    ScheduleParse.Quote(words[DayOfMonth]), ScheduleParse.Quote(words[DayOfWeek]), dialect.Name));
            return null;
        }

        // A field that lists all years from Low to High is stored like "*", as null.
        var isEveryYear = years?.Years!.Count > FieldSpec.Year.High - FieldSpec.Year.Low;
        var fields = new CrontabFields
        {
            Seconds = seconds.Set,
            Minutes = minutes.Set,
            Hours = (uint)hours.Set,
            DaysOfMonth = (uint)ofMonth.Set,
            Months = (ushort)months.Set,
            DaysOfWeek = (byte)ofWeek.Set,
            Signs = ofMonth.Signs with { Last = ofWeek.Signs.Last, Nth = ofWeek.Signs.Nth },
            Years = isEveryYear ? null : years?.Years,

            // Only in plain cron can one day field be enough: "0 0 13 * FRI" is due on each 13th and on each Friday.
            DayMatchesBoth = dialect != Dialect.Cron
                || FieldParser.BeginsWithStar(words[DayOfMonth]) || FieldParser.BeginsWithStar(words[DayOfWeek]),
            FollowsClock = FieldParser.BeginsWithStar(words[Minute]) || FieldParser.BeginsWithStar(words[Hour]),
        };
        return new CrontabLine(fields, words, ofWeek.HasNumber, written.Length == 7 || !fields.Signs.AreNone);
    }

    /// <summary>Adds the fields that the dialect leaves out. Returns null if the number of words is wrong.</summary>
    private static string[]? Complete(string[] words, Dialect dialect) => words.Length switch
    {
        5 when dialect == Dialect.Cron => ["0", .. words, "*"],
        6 when dialect == Dialect.Aws => ["0", .. words],
        6 => [.. words, "*"],
        7 when dialect == Dialect.Cron || dialect == Dialect.Quartz => words,
        _ => null,
    };

    private static ScheduleParse.BadExpression RefuseCount(string[] words, Dialect dialect)
    {
        var had = ScheduleRefusals.HasFields(EnglishWords.Counted(words.Length, "field"), words.Length);
        if (dialect == Dialect.Cron)
        {
            return ScheduleParse.Refuse(ScheduleRefusals.WrongFieldCount(had, ScheduleRefusals.FiveFields));
        }

        var fields = dialect == Dialect.Aws
            ? ScheduleRefusals.WithYear(ScheduleRefusals.FiveFields)
            : ScheduleRefusals.WithSecond(ScheduleRefusals.FiveFields);
        var year = dialect == Dialect.Quartz ? ScheduleRefusals.OrSeven : Wording.None;
        var crontab = words.Length == 5 ? ScheduleRefusals.WithoutWrapper : Wording.None;
        return ScheduleParse.Refuse(ScheduleRefusals.WrongWrappedCount(had, dialect.Wrapper, fields, year, crontab));
    }
}
