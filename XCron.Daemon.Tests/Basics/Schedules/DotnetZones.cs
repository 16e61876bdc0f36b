namespace XCron.Daemon.Tests.Basics.Schedules;

/// <summary>The time zones of .NET, with which tests compare those of xcron.</summary>
internal static class DotnetZones
{
    /// <summary>Skips the test where .NET has no zones of IANA, as on Windows without ICU.</summary>
    public static TimeZoneInfo Find(string timezone)
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById("Asia/Shanghai", out _))
            Assert.Ignore(".NET has no time zones of IANA on this machine.");
        return TimeZoneInfo.FindSystemTimeZoneById(timezone);
    }
}
