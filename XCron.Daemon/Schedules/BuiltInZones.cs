using NodaTime;
using NodaTime.TimeZones;

namespace XCron.Daemon.Schedules;

/// <summary>
/// The copy of the IANA database in the library Noda Time, for the spelling of names, and for zones that the machine
/// has no file for. It is unpacked on first use.
/// </summary>
internal static class BuiltInZones
{
    public static IEnumerable<string> Names => Source.GetIds().Order(StringComparer.Ordinal);

    /// <summary>A time in each week of the years in which rules must agree, in Unix seconds.</summary>
    public static IEnumerable<long> PresentWeeks => Weeks(2025, 2035);

    private static TzdbDateTimeZoneSource Source => TzdbDateTimeZoneSource.Default;

    /// <summary>Returns today's name of a zone, such as Asia/Kolkata for Asia/Calcutta; null if unknown.</summary>
    public static string? CurrentName(string timezone) =>
        Source.CanonicalIdMap.TryGetValue(timezone, out var name) ? name : null;

    /// <summary>Returns the IANA name for a name such as "China Standard Time"; null if it is unknown.</summary>
    public static string? OfWindowsName(string name) => Source.WindowsToTzdbIds
        .FirstOrDefault(zone => zone.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

    public static ZoneClock ClockOf(string timezone)
    {
        var zone = Source.ForId(timezone);
        return new ZoneClock(unixSeconds => zone.GetUtcOffset(Instant.FromUnixTimeSeconds(unixSeconds)).Seconds);
    }

    /// <summary>Of the zones with these rules today, returns the one with the most similar past, or null.</summary>
    public static string? NameOf(ZoneFile rules)
    {
        return Names.Where(static name => CurrentName(name) == name).Select(Source.ForId)
            .Where(zone => PresentWeeks.All(time => Agrees(zone, time)))
            .MaxBy(zone => Weeks(1910, 2025).Count(time => Agrees(zone, time)))?.Id;

        bool Agrees(DateTimeZone zone, long time) =>
            zone.GetUtcOffset(Instant.FromUnixTimeSeconds(time)).Seconds == rules.OffsetAt(time);
    }

    private static IEnumerable<long> Weeks(int firstYear, int endYear) =>
        from week in Enumerable.Range(0, (endYear - firstYear) * 52)
        select (Instant.FromUtc(firstYear, 1, 1, 0, 0) + Duration.FromDays(week * 7)).ToUnixTimeSeconds();
}
