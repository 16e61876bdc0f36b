using NodaTime;

namespace XCron.Daemon.Tests.Schedules;

/// <summary>The time zones of .NET, with which tests compare those of xcron.</summary>
internal static class DotnetZones
{
    /// <summary>False on Windows without ICU.</summary>
    private static bool HasIanaZones => TimeZoneInfo.TryFindSystemTimeZoneById("Asia/Shanghai", out _);

    /// <summary>Skips the test where .NET has no zones of IANA.</summary>
    public static TimeZoneInfo Find(string timezone)
    {
        if (!HasIanaZones)
            Assert.Ignore(".NET has no time zones of IANA on this machine.");
        return TimeZoneInfo.FindSystemTimeZoneById(timezone);
    }

    /// <summary>The offset at a time in UTC. Where .NET has no zones of IANA, NodaTime answers.</summary>
    public static Func<DateTime, TimeSpan> OffsetsOf(string timezone) => HasIanaZones
        ? Find(timezone).GetUtcOffset
        : utc => DateTimeZoneProviders.Tzdb[timezone].GetUtcOffset(Instant.FromDateTimeUtc(utc)).ToTimeSpan();
}
