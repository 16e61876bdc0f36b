using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>Writes counts and times for the messages of status and alerts.</summary>
internal static class InWords
{
    /// <summary>Such as "1 run" or "1,200 runs".</summary>
    public static string Count(long count, string one, string several) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : several)}");

    /// <summary>Such as "Fri 1 Jan 01:00", with the seconds if there are any.</summary>
    public static Wording Time(long unixMs, Zone zone)
    {
        var local = zone.ToLocal(unixMs);
        var clock = local.ToString(local.Second == 0 ? "HH:mm" : "HH:mm:ss", CultureInfo.InvariantCulture);
        return new(
            $"{local.ToString("ddd d MMM", CultureInfo.InvariantCulture)} {clock}",
            $"{local.Month} 月 {local.Day} 日周{"日一二三四五六"[(int)local.DayOfWeek]} {clock}");
    }

    /// <summary>Such as "Fri 1 Jan 01:00 (Asia/Shanghai)". A message names its zone once.</summary>
    public static Wording TimeInZone(long unixMs, Zone zone)
    {
        var time = Time(unixMs, zone);
        var name = zone.Timezone.Contains('/') || zone.Timezone == Zone.Utc.Timezone
            ? zone.Timezone
            : zone.ToLocal(unixMs).ToString("'UTC'zzz", CultureInfo.InvariantCulture);
        return new($"{time.English} ({name})", $"{time.Chinese}（{name}）");
    }
}
