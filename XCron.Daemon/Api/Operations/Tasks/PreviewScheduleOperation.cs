using System.Globalization;
using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>GET /xcron/previewSchedule: shows when an expression runs next, and describes it in words.</summary>
internal sealed class PreviewScheduleOperation(StateAccess state, ApiSettings settings)
    : IQueryOperation<QueryValues, PreviewResponse>
{
    private const int DefaultCount = 10;
    private const int MaxCount = 100;

    private const string Format = "format";
    private const string Timezone = "timezone";
    private const string Count = "count";
    private const string After = "after";

    public static readonly FieldTable Parameters = new(
        "",
        [
            new(Format, FieldType.Text, FieldRefusals.Expression) { IsRequired = true },
            new(Timezone, FieldType.Text, TaskFields.Timezone.Expected)
            {
                Doc = "By default the node's default_timezone.",
            },
            new(Count, FieldType.Integer, FieldRefusals.CountWithDefault(MaxCount, DefaultCount))
            {
                Range = (1, MaxCount),
            },
            Field.OfTime(After, "Shows the runs after this time. By default now."),
            new(TaskFields.Calendar.Name, FieldType.Text, TaskFields.Calendar.Expected) { Holds = TextKind.Name },
            new(TaskFields.DayOff.Name, FieldType.Text, TaskFields.DayOff.Expected)
            {
                Choices = TaskFields.DayOff.Describe(FieldUse.Create).Choices,
                Doc = TaskFields.DayOff.Doc,
            },
            new(TaskFields.WorkingDays.Name, FieldType.Text, FieldRefusals.WorkingDayList(WorkingDaysField.Positions))
            {
                Doc = TaskFields.WorkingDays.Doc,
            },
        ]);

    /// <remarks>The values are checked together with the calendar, which needs a current state.</remarks>
    public ApiError? Read(QueryValues query, out QueryValues request)
    {
        request = query;
        return null;
    }

    public async ValueTask<ApiResult<PreviewResponse>> RunAsync(QueryValues request, ICaller caller)
    {
        if (request[TaskFields.Calendar.Name] is not null && !await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        var error = Preview(request, caller.Audience.Language, out var response);
        return new(response, error);
    }

    /// <summary>An expression that is refused as ambiguous has an error, and a response with its readings.</summary>
    private ApiError? Preview(QueryValues values, Language language, out PreviewResponse? response)
    {
        response = null;
        if (!TryReadCount(values[Count], out var count))
            return values.Refuse(Count, values[Count]!);
        var afterMs = state.NowMs;
        if (values.ReadTime(After, afterMs, ref afterMs, values[Timezone]) is { } badTime)
            return badTime;

        var format = values[Format]!;
        var timezone = values[Timezone] ?? settings.DefaultTimezone;
        var parse = ScheduleParser.RefuseZoneIfNew(timezone)
            ?? ScheduleParser.RefusePrefixIfNew(format)
            ?? ScheduleParser.Parse(format, timezone, afterMs);
        var ambiguity = parse is ScheduleParse.UnknownTimezone ? null : ScheduleParser.FindAmbiguity(format);

        // The preview treats the expression as that of a new task, so RefusedIfNew refuses it too.
        if (ambiguity is { Verdict: not Verdict.Warning })
        {
            response = new PreviewResponse
            {
                Times = [],
                LocalTimes = [],
                Timezone = timezone,
                Description = "",
                Readings = ReadingsOf(ambiguity, language),
            };
            return TaskValidator.Refusal(ambiguity.Refusal);
        }

        if (parse is not ScheduleParse.Parsed parsed)
            return TaskValidator.Refusal(parse);
        if (ScheduleParser.RefuseIfNew(format) is { } onlyForStored)
            return TaskValidator.Refusal(onlyForStored);
        if (values[Timezone] is { } given && given != parsed.Timezone)
            return TaskValidator.TwoZones(given, parsed.Timezone);
        if (FindCalendar(values, parsed, out var calendar) is { } wrong)
            return wrong;
        var schedule = calendar?.Schedule ?? parsed.Schedule;
        var times = TimesOf(schedule, afterMs, count);
        if (times.Count == 0 && parsed.Schedule is not (AfterSchedule or ManualSchedule))
            return new ApiError(ApiCode.BadExpression, ScheduleRefusals.NeverAgain);

        var ofDayOff = values[TaskFields.DayOff.Name] is null ? calendar?.OfDroppedPeriods(afterMs) : null;
        response = new PreviewResponse
        {
            Times = times.Select(static timeMs => new Moment(timeMs)),
            LocalTimes = times.Select(timeMs => LocalTime(timeMs, parsed.Zone)),
            Timezone = parsed.Timezone,
            Description = schedule.Describe(language),
            Readings = ReadingsOf(ambiguity, language),
            DaysOff = calendar?.DaysOff(afterMs, times[^1]) is [_, ..] days ? days : null,
            Warnings =
            [
                .. new[] { ambiguity?.Warning ?? LateDay.FindWarning(format), calendar?.Warning(times[^1]) }
                    .OfType<Wording>(),
                .. ofDayOff ?? [],
            ],
        };
        return null;
    }

    /// <summary>Returns the error, or null. The calendar is null if the request names none.</summary>
    private ApiError? FindCalendar(QueryValues values, ScheduleParse.Parsed parsed, out CalendarPreview? calendar)
    {
        calendar = null;
        if (values[TaskFields.Calendar.Name] is not { } name)
        {
            if (values[TaskFields.WorkingDays.Name] is not null)
                return TaskCalendar.NeedsCalendar(TaskFields.WorkingDays);
            return values[TaskFields.DayOff.Name] is not null ? TaskCalendar.NeedsCalendar(TaskFields.DayOff) : null;
        }

        // The position of the word is its value in DayOff. 0 is the default, Skip, and -1 is an unknown word.
        var dayOff = values[TaskFields.DayOff.Name] is { } word ? TaskFields.DayOff.PositionOf(word) : 0;
        if (dayOff < 0)
            return values.Refuse(TaskFields.DayOff.Name, values[TaskFields.DayOff.Name]!);
        var workingDays = 0L;
        if (values[TaskFields.WorkingDays.Name] is { } list && !WorkingDaysField.TryParse(list, out workingDays))
            return values.Refuse(TaskFields.WorkingDays.Name, list);
        if (state.Tasks.Calendars.Find(name) is not { } stored)
            return StateErrors.MissingCalendar(name);

        var spec = new CalendarSpec(name, (DayOff)dayOff, workingDays);
        calendar = new CalendarPreview(parsed, spec, stored);
        return TaskCalendar.Check(spec, parsed.Schedule);
    }

    private static bool TryReadCount(string? text, out int count)
    {
        count = DefaultCount;
        if (text is null)
            return true;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out count) &&
            count is >= 1 and <= MaxCount;
    }

    private static IEnumerable<ReadingResponse>? ReadingsOf(Ambiguity? ambiguity, Language language) =>
        ambiguity?.Readings.Select(reading => new ReadingResponse
        {
            Dialect = reading.Dialect.Id,
            Format = reading.Format,
            Description = reading.Fields.Describe(language),
        });

    private static List<long> TimesOf(ISchedule schedule, long afterMs, int count)
    {
        var times = new List<long>(count);
        while (times.Count < count)
        {
            // NextAfter returns 0 if there is no further time.
            var nextMs = schedule.NextAfter(afterMs);
            if (nextMs <= afterMs)
                break;
            times.Add(nextMs);
            afterMs = nextMs;
        }

        return times;
    }

    /// <summary>The local time of the zone with its offset (RFC 3339).</summary>
    private static string LocalTime(long unixMs, Zone zone)
    {
        var local = zone.ToLocal(unixMs);
        return local.ToString(
            unixMs % 1000 == 0 ? "yyyy-MM-dd'T'HH:mm:sszzz" : "yyyy-MM-dd'T'HH:mm:ss.fffzzz",
            CultureInfo.InvariantCulture);
    }
}
