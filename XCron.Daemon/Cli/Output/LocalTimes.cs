using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Output;

/// <summary>Times and durations for people, in the local time zone.</summary>
/// <param name="time">The clock, and the zone of this machine.</param>
/// <param name="tz">The variable TZ, or null.</param>
/// <param name="warn">Is told when a time is shown in UTC, because TZ has no meaning.</param>
internal sealed class LocalTimes(TimeProvider time, string? tz, Action<string> warn)
{
    /// <summary>The largest offset that a DateTimeOffset can have.</summary>
    private const int MaxOffsetMinutes = 14 * 60;

    private readonly ZoneClock? _zone = LocalZone.Find(tz, time);
    private readonly string _name = tz?.TrimStart(':') ?? time.LocalTimeZone.Id;

    /// <summary>For the zone of a task.</summary>
    public LocalTimes(TimeProvider time, Zone zone)
        : this(time, tz: null, static _ => { })
    {
        _zone = zone.Clock;
        _name = zone.Timezone;
        IsOfTask = true;
    }

    /// <summary>
    /// Whether times are shown in a task's zone. They then show their offset, because a time that is copied into a
    /// command without one would be read in this machine's zone.
    /// </summary>
    public bool IsOfTask { get; }

    /// <summary>Why local times cannot be read, or null.</summary>
    public string? Problem => _zone is null
        ? $"TZ is \"{tz}\", which is not a zone such as Asia/Shanghai, a rule such as CST-8, or the file of a zone"
        : null;

    /// <summary>Such as "Europe/Berlin". A rule or a file has no such name, and gives "UTC+01:00".</summary>
    public string ZoneName
    {
        get
        {
            if (_zone is null || _name is "" or "UTC" or "Etc/UTC")
                return "UTC";
            var isName = _name.Contains('/') && !Path.IsPathRooted(_name) && !_name.Contains(',');
            return isName ? _name : Format(Now, "'UTC'zzz");
        }
    }

    /// <summary>The zone that a table must name. Null if each time shows its offset.</summary>
    public string? ZoneOfTable => IsOfTask ? null : ZoneName;

    public DateOnly Today => DateOnly.FromDateTime(Local(Now).Date);

    public Moment Now => new(time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>
    /// When the local clock shows a time, or null if there is a <see cref="Problem"/>. As in schedules, a time that the
    /// clock repeats means the first one, and one that it skips means the end of the gap.
    /// </summary>
    /// <param name="localMs">The date and time as if its zone were UTC, from 1970 on.</param>
    public Moment? Find(long localMs) =>
        _zone is null ? null : new Moment((_zone.FirstReached(localMs / 1000) * 1000) + (localMs % 1000));

    /// <summary>The times of a task's zone. These times if it has none, or if this machine does not know it.</summary>
    public LocalTimes In(string? zone) =>
        zone is not null && ZoneCatalog.TryFind(zone, out var found) ? new(time, found) : this;

    /// <summary>For previews: the time in a task's zone, and then the reader's if it differs.</summary>
    public string Beside(LocalTimes ofTask, Moment moment) => ofTask.WithOffset(moment) == WithOffset(moment)
        ? WithOffset(moment)
        : $"{ofTask.WithOffset(moment)}, your time {WithOffset(moment)}";

    /// <summary>Such as "2026-12-24 08:00:00". Only for a table that names its zone.</summary>
    public string WithoutZone(Moment moment) => Format(moment, "yyyy-MM-dd HH:mm:ss");

    /// <summary>Such as "08:00:00 +08:00" or "Dec 24 08:00 +08:00".</summary>
    public string ShortWithOffset(Moment moment) => $"{Short(moment)} {Format(moment, "zzz")}";

    /// <summary>Such as "2026-12-24 08:00:00 +08:00".</summary>
    public string WithOffset(Moment moment) => Format(moment, "yyyy-MM-dd HH:mm:ss zzz");

    /// <summary>Such as "2026-12-24 08:00:00 +08:00 (in 3h 5m)".</summary>
    public string Full(Moment moment) => $"{WithOffset(moment)} ({Relative(moment)})";

    /// <summary>For tables: "08:00:00" today, "Dec 24 08:00" within half a year, and otherwise "2027-12-24".</summary>
    public string Short(Moment moment)
    {
        if (Local(moment).Date == Local(Now).Date)
            return Format(moment, "HH:mm:ss");

        var isWithinHalfYear = (Local(moment) - Local(Now)).Duration().TotalDays < 183;
        return Format(moment, isWithinHalfYear ? "MMM dd HH:mm" : "yyyy-MM-dd");
    }

    /// <summary>Such as "in 3h 5m" or "12s ago".</summary>
    public string Relative(Moment moment) => ((moment.UnixMs - Now.UnixMs) / 1000) switch
    {
        0 => "now",
        > 0 and var seconds => $"in {Duration(TimeSpan.FromSeconds(seconds))}",
        var seconds => $"{Duration(TimeSpan.FromSeconds(-seconds))} ago",
    };

    /// <summary>The two largest units, such as "1h 5m".</summary>
    public static string Duration(TimeSpan span) => span switch
    {
        { Days: > 0 } => TwoUnits(span.Days, "d", span.Hours, "h"),
        { Hours: > 0 } => TwoUnits(span.Hours, "h", span.Minutes, "m"),
        { Minutes: > 0 } => TwoUnits(span.Minutes, "m", span.Seconds, "s"),
        { Seconds: >= 10 } => $"{span.Seconds}s",
        { Seconds: > 0 } => string.Create(CultureInfo.InvariantCulture, $"{span.TotalSeconds:0.#}s"),
        { Milliseconds: > 0 } => $"{span.Milliseconds}ms",
        _ => "0s",
    };

    public string Format(Moment moment, string format) => Local(moment).ToString(format, CultureInfo.InvariantCulture);

    private static string TwoUnits(int large, string largeUnit, int small, string smallUnit) =>
        small == 0 ? $"{large}{largeUnit}" : $"{large}{largeUnit} {small}{smallUnit}";

    private DateTimeOffset Local(Moment moment)
    {
        if (Problem is { } problem)
            warn($"{problem}; times are shown in UTC");
        var utc = DateTimeOffset.FromUnixTimeMilliseconds(moment.UnixMs);
        var minutes = (_zone?.At(utc.ToUnixTimeSeconds()).Offset ?? 0) / 60;
        return utc.ToOffset(TimeSpan.FromMinutes(Math.Clamp(minutes, -MaxOffsetMinutes, MaxOffsetMinutes)));
    }
}
