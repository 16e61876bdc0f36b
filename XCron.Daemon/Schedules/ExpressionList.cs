using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using static XCron.Daemon.Schedules.ScheduleParse;

namespace XCron.Daemon.Schedules;

/// <summary>Cron expressions that are joined by ";". Each is read as if it were alone.</summary>
/// <param name="text">The format after its time zone.</param>
internal sealed class ExpressionList(string text)
{
    public const char Separator = ';';

    private readonly string[] _expressions = [.. text.Split(Separator).Select(static one => one.Trim(' ', '\t'))];

    public ScheduleParse Parse(Zone zone, long startUnixMs)
    {
        if (_expressions.Length > CrontabUnion.MaxLines)
            return Refuse(ScheduleRefusals.TooManyParts(_expressions.Length, CrontabUnion.MaxLines));

        List<CrontabFields> lines = [];
        foreach (var (index, expression) in _expressions.Index())
        {
            var parse = ParsePart(expression, zone, startUnixMs);
            if (parse is not Parsed { Schedule: CrontabSchedule crontab })
            {
                var refusal = parse as Refusal
                    ?? Refuse(ScheduleRefusals.PartNotCron(Quote(expression)));
                return refusal with { Text = FieldRefusals.At(PlaceOf(index), refusal.Text) };
            }

            lines.AddRange(crontab.Lines);
        }

        return new Parsed(new CrontabSchedule(new CrontabUnion(lines), zone), zone);
    }

    /// <summary>
    /// Returns the ambiguity of the first expression with the hardest verdict, or null. Its readings are whole formats,
    /// so that each can replace the one that was written.
    /// </summary>
    /// <param name="zonePrefix">The word before the expressions that names a time zone; empty for none.</param>
    public Ambiguity? FindAmbiguity(string zonePrefix)
    {
        if (_expressions.Length > CrontabUnion.MaxLines)
            return null;
        var found = _expressions.Select(ScheduleParser.FindAmbiguity).Index()
            .Where(static one => one.Item is not null).OrderByDescending(static one => one.Item!.Verdict).ToList();
        if (found is not [(var index, { } ambiguity), .. var others])
            return null;

        var more = others.Count == 0
            ? Wording.None
            : ScheduleRefusals.AlsoCheck(EnglishWords.Join(others.Select(static other => $"part {other.Index + 1}")));
        return ambiguity with
        {
            Cause = ScheduleRefusals.AmbiguousPart(PlaceOf(index), ambiguity.Cause, more),
            Readings = [.. ambiguity.Readings.Select(reading => reading with { Format = With(reading.Format) })],
        };

        string With(string expression) =>
            $"{zonePrefix} {string.Join("; ", _expressions.Select((one, at) => at == index ? expression : one))}"
                .TrimStart();
    }

    private static ScheduleParse ParsePart(string expression, Zone zone, long startUnixMs)
    {
        if (expression.Length == 0)
            return Refuse(ScheduleRefusals.EmptyPart);
        if (ScheduleParser.NamesTimezone(expression))
            return Refuse(ScheduleRefusals.PartWithZone);
        return ScheduleParser.Parse(expression, zone, startUnixMs);
    }

    private Wording PlaceOf(int index) => ScheduleRefusals.Part(index + 1, _expressions.Length);
}
