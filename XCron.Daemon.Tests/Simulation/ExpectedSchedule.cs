using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The due times of one definition by one version of its calendar. It shares no code with what it judges.
/// </summary>
internal sealed class ExpectedSchedule
{
    private const string Every = "@every ";

    private readonly TaskDefinition _definition;
    private readonly List<long> _plain;

    /// <param name="definition">An interval is in seconds. A zone with a calendar has no daylight saving.</param>
    /// <param name="expected">The naive cron.</param>
    /// <param name="anyDueMs">Any due time of an interval, which gives its rhythm.</param>
    public ExpectedSchedule(TaskDefinition definition, ExpectedTimes expected, long anyDueMs)
    {
        _definition = definition;
        if (IsInterval)
        {
            var everyMs = 1000 * long.Parse(definition.Format[Every.Length..^1], CultureInfo.InvariantCulture);
            var firstMs = anyDueMs - ((anyDueMs - expected.FromMs) / everyMs * everyMs);
            _plain = expected.Of(TimeSpan.FromMilliseconds(everyMs), firstMs);
        }
        else
        {
            _plain = expected.Of(definition.Format, definition.Timezone);
        }
    }

    public bool IsInterval => _definition.Format.StartsWith(Every, StringComparison.Ordinal);

    /// <summary>Whether a time on a day off moves to another day.</summary>
    public bool Moves => (DayOff)_definition.DayOff != DayOff.Skip;

    /// <summary>Each due time, in order, with the time of the expression that it comes from.</summary>
    public List<(long DueMs, long PlainMs)> By(CalendarMessage? calendar) =>
    [
        .. from plainMs in _plain
        let dueMs = calendar is null ? plainMs : Move(plainMs, calendar)
        where dueMs != 0 && (_definition.EndAtMs == 0 || dueMs <= _definition.EndAtMs)
        select (dueMs, plainMs),
    ];

    private long Move(long timeMs, CalendarMessage calendar)
    {
        const long DayMs = 86_400_000;
        while (!IsWorkingDay(timeMs, calendar))
        {
            if (!Moves)
                return 0;
            timeMs += (DayOff)_definition.DayOff == DayOff.Next ? DayMs : -DayMs;
        }

        return timeMs;
    }

    private bool IsWorkingDay(long timeMs, CalendarMessage calendar)
    {
        var day = DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(timeMs).AddHours(_definition.Timezone switch
        {
            "UTC" => 0,
            "Asia/Shanghai" => 8,
            var other => throw new NotSupportedException($"The checker knows no dates of {other}."),
        }));
        return calendar.On.Contains(day.DayNumber)
            || (((calendar.Weekdays >> (int)day.DayOfWeek) & 1) == 1 && !calendar.Off.Contains(day.DayNumber));
    }
}
