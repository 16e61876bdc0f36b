using XCron.Daemon.Schedules;

namespace XCron.Daemon.State.Encodings;

/// <summary>The parts of a task's definition that say how it follows a calendar.</summary>
/// <param name="Name">The name of the calendar.</param>
/// <param name="DayOff">What happens to a due time on a day off.</param>
/// <param name="WorkingDays">
/// On which working days of a month the task runs, or 0 for all working days. Position 1 is the first working day, and
/// -1 the last. Each position is one bit, see <see cref="BitOf"/>.
/// </param>
internal readonly record struct CalendarSpec(string Name, DayOff DayOff, long WorkingDays)
{
    /// <summary>The stored day_off of a task whose request says "skip". It is 0 if the request leaves it out.</summary>
    public const int ChosenSkip = 3;

    private const int MaxPosition = WorkRule.MaxPosition;

    /// <summary>A calendar without days off. It is used where the days do not matter, or are not known yet.</summary>
    public static WorkCalendar EveryDay { get; } = new(0b111_1111, [], [], null);

    /// <summary>Whether a change of the calendar can give a run another time.</summary>
    public bool MovesRuns => DayOff != DayOff.Skip || WorkingDays != 0;

    /// <summary>The bits are in the order 1 to 31, -31 to -1. Returns 0 for any other number.</summary>
    public static long BitOf(int position) => position switch
    {
        > 0 and <= MaxPosition => 1L << (position - 1),
        < 0 and >= -MaxPosition => 1L << ((2 * MaxPosition) + position),
        _ => 0,
    };

    public static int[] PositionsOf(long workingDays) => workingDays == 0 ? [] :
    [
        .. Enumerable.Range(1, MaxPosition).Concat(Enumerable.Range(-MaxPosition, MaxPosition))
            .Where(position => (workingDays & BitOf(position)) != 0),
    ];

    public WorkRule RuleBy(WorkCalendar days) => new(days, DayOff, PositionsOf(WorkingDays));
}
