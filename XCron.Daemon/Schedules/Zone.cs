using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Schedules;

/// <summary>
/// A time zone by name, whose rules change when its file does. They come from the first of these that exists: the
/// machine's file of this name, its file of the zone's current name (Asia/Kolkata for Asia/Calcutta), and the built-in
/// database. Thread-safe, but only one thread may reload.
/// </summary>
/// <remarks>
/// UTC and the other zones whose name is their offset never take their rules from a file, because it may be wrong. In a
/// container, /etc/localtime is a link to Etc/UTC, so mounting the host's /etc/localtime replaces the file of UTC.
/// </remarks>
internal sealed partial class Zone
{
    // Real files have less than 4 KiB.
    private const int MaxFileBytes = 1 << 20;

    private readonly string _directory;
    private byte[] _file;

    // Written by the thread that reloads, and read by all that compute times.
    private volatile ZoneClock _clock;

    private Zone(string timezone, string directory, byte[] file, ZoneClock clock)
    {
        Timezone = timezone;
        _directory = directory;
        _file = file;
        _clock = clock;
    }

    /// <summary>A default that needs no file.</summary>
    public static Zone Utc { get; } = new("UTC", "", [], new ZoneClock(static _ => 0));

    /// <summary>The IANA name.</summary>
    public string Timezone { get; }

    /// <summary>The rules as they are now. One computation must use one clock from beginning to end.</summary>
    public ZoneClock Clock => _clock;

    /// <summary>Returns whether the name itself states the offset, as UTC and Etc/GMT-8 do.</summary>
    public static bool HasFixedOffset(string timezone) => FixedOffsetOf(timezone) is not null;

    /// <summary>Returns null if there is no such zone.</summary>
    public static Zone? Open(string timezone, string directory)
    {
        if (FixedOffsetOf(timezone) is { } offset)
            return new Zone(timezone, directory, [], new ZoneClock(_ => offset));
        if (Load(timezone, directory) is var (file, rules))
            return new Zone(timezone, directory, file, new ZoneClock(rules.OffsetAt));
        return BuiltInZones.CurrentName(timezone) is null
            ? null
            : new Zone(timezone, directory, [], BuiltInZones.ClockOf(timezone));
    }

    /// <summary>
    /// Reads the file again, and returns whether it has changed. If it is missing or damaged, as it can be during an
    /// update, the rules stay.
    /// </summary>
    public bool Reload()
    {
        if (FixedOffsetOf(Timezone) is not null || Load(Timezone, _directory) is not var (file, rules)
            || file.AsSpan().SequenceEqual(_file))
            return false;
        _file = file;
        _clock = new ZoneClock(rules.OffsetAt);
        return true;
    }

    /// <summary>
    /// Returns the real zone of a machine whose /etc/localtime links to this zone's file. Usually that is this zone.
    /// But a container can have the host's rules, such as Berlin's, mounted over its file of UTC. The result is then
    /// the zone with those rules, or null if no known zone has them.
    /// </summary>
    public string? NameOnMachine()
    {
        if (FixedOffsetOf(Timezone) is not { } offset || Load(Timezone, _directory) is not var (_, rules))
            return Timezone;
        var isFileOfOtherZone = BuiltInZones.PresentWeeks.Any(time => rules.OffsetAt(time) != offset);
        return isFileOfOtherZone ? BuiltInZones.NameOf(rules) : Timezone;
    }

    /// <inheritdoc cref="ZoneClock.FirstReached"/>
    public long FirstReached(long wallSeconds) => Clock.FirstReached(wallSeconds);

    /// <summary>Returns a time with this zone's offset, which .NET limits to whole minutes and 14 hours.</summary>
    public DateTimeOffset ToLocal(long unixMs)
    {
        const int MaxMinutes = 14 * 60;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(unixMs);
        var minutes = Clock.At(time.ToUnixTimeSeconds()).Offset / 60;
        return time.ToOffset(TimeSpan.FromMinutes(Math.Clamp(minutes, -MaxMinutes, MaxMinutes)));
    }

    public DateOnly DateOf(long unixMs) => DateOnly.FromDateTime(ToLocal(unixMs).DateTime);

    /// <summary>Returns the first millisecond of a local date.</summary>
    public long StartOf(DateOnly date) => EndOf(date.AddDays(-1)) + 1;

    /// <summary>Returns the last millisecond of a local date.</summary>
    public long EndOf(DateOnly date)
    {
        var midnight = date.AddDays(1).ToDateTime(TimeOnly.MinValue) - DateTime.UnixEpoch;
        return (FirstReached((long)midnight.TotalSeconds) * 1000) - 1;
    }

    /// <summary>Returns the offset in seconds that the name itself states, or null. Etc/GMT-8 is UTC+8.</summary>
    private static int? FixedOffsetOf(string timezone)
    {
        var name = FixedName().Match(timezone);
        if (!name.Success)
            return null;
        var hours = name.Groups["hours"];
        return hours.Success ? int.Parse(hours.Value, CultureInfo.InvariantCulture) * -3600 : 0;
    }

    [GeneratedRegex(
        "^((Etc/)?(UTC|UCT|Universal|Zulu|Greenwich|GMT([+-]?0)?)|Etc/GMT(?<hours>[+-]([1-9]|1[0-2])|-1[34]))$")]
    private static partial Regex FixedName();

    private static (byte[] File, ZoneFile Rules)? Load(string timezone, string directory) =>
        Load(Path.Combine(directory, timezone))
        ?? (BuiltInZones.CurrentName(timezone) is { } current ? Load(Path.Combine(directory, current)) : null);

    private static (byte[] File, ZoneFile Rules)? Load(string path)
    {
        try
        {
            if (new FileInfo(path) is not { Exists: true, Length: <= MaxFileBytes })
                return null;
            var file = File.ReadAllBytes(path);
            return ZoneFile.Read(file) is { } rules ? (file, rules) : null;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
