using System.Globalization;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>A text in both languages.</summary>
internal sealed record Phrase(string English, string Chinese)
{
    public static Phrase None { get; } = Same("");

    /// <summary>A name, or what somebody else wrote.</summary>
    public static Phrase Same(string text) => new(text, text);

    public static Phrase Sentences(params Phrase?[] all) => Join(new(" ", ""), all);

    /// <summary>Leaves out those that are null or empty.</summary>
    public static Phrase Join(Phrase separator, IEnumerable<Phrase?> all)
    {
        Phrase[] some = [.. all.OfType<Phrase>().Where(static one => one.English.Length > 0)];
        return new(
            string.Join(separator.English, some.Select(static one => one.English)),
            string.Join(separator.Chinese, some.Select(static one => one.Chinese)));
    }

    /// <summary>Such as "1 run" or "1,200 runs".</summary>
    public static string Count(long count, string one, string several) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : several)}");

    /// <summary>Such as "Fri 1 Jan 01:00", with the seconds if there are any.</summary>
    public static Phrase Time(long unixMs, Zone zone)
    {
        var local = zone.ToLocal(unixMs);
        var clock = local.ToString(local.Second == 0 ? "HH:mm" : "HH:mm:ss", CultureInfo.InvariantCulture);
        return new(
            $"{local.ToString("ddd d MMM", CultureInfo.InvariantCulture)} {clock}",
            $"{local.Month} 月 {local.Day} 日周{"日一二三四五六"[(int)local.DayOfWeek]} {clock}");
    }

    /// <summary>Such as "Fri 1 Jan 01:00 (Asia/Shanghai)". A message names its zone once.</summary>
    public static Phrase TimeInZone(long unixMs, Zone zone)
    {
        var time = Time(unixMs, zone);
        var name = zone.Timezone.Contains('/') || zone.Timezone == Zone.Utc.Timezone
            ? zone.Timezone
            : zone.ToLocal(unixMs).ToString("'UTC'zzz", CultureInfo.InvariantCulture);
        return new($"{time.English} ({name})", $"{time.Chinese}（{name}）");
    }

    /// <summary>A title, for a place where other sentences follow on the same line.</summary>
    public Phrase WithFullStop() => new($"{English.TrimEnd('.')}.", $"{Chinese}。");

    public string In(Language language) => language == Language.Chinese ? Chinese : English;
}
