using System.Globalization;

namespace XCron.Daemon.Cli.Apply;

/// <summary>Shows the dates of a calendar, with a holiday of several days as one range.</summary>
internal static class DateRanges
{
    /// <summary>Such as "2026-10-01 Thu to 2026-10-07 Wed (7 days)", in order.</summary>
    public static IEnumerable<string> Of(IEnumerable<string> dates) =>
        // For dates in a row, the day's number minus its index is the same.
        from day in dates.Select(Parse).Order().Index()
        group day.Item by day.Item.DayNumber - day.Index into days
        select days.Count() == 1
            ? Text(days.First())
            : $"{Text(days.First())} to {Text(days.Last())} ({days.Count()} days)";

    public static DateOnly Parse(string date) => DateOnly.Parse(date, CultureInfo.InvariantCulture);

    private static string Text(DateOnly date) => date.ToString("yyyy-MM-dd ddd", CultureInfo.InvariantCulture);
}
