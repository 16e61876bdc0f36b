namespace XCron.Daemon.Definitions.Holidays;

/// <summary>One day, or several in a row. Both ends belong to it.</summary>
internal readonly record struct DaySpan(DateOnly First, DateOnly Last)
{
    public const int MaxDays = 366;

    public DaySpan(DateOnly date)
        : this(date, date)
    {
    }

    public int Count => Last.DayNumber - First.DayNumber + 1;

    public IEnumerable<DateOnly> Dates => Enumerable.Range(First.DayNumber, Count).Select(DateOnly.FromDayNumber);

    public bool IsWeekend =>
        Count is 1 or 2 && Dates.All(static date => date.DayOfWeek is DayOfWeek.Saturday or DayOfWeek.Sunday);
}
