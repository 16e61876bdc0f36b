namespace XCron.Daemon.Schedules;

/// <summary>
/// A time zone by name, whose rules change when its file does. They come from the first of these that exists: the
/// machine's file of this name, its file of the zone's current name, and the built-in database. Thread-safe, but only
/// one thread may reload.
/// </summary>
internal sealed class Zone
{
    // Real files have less than 4 KiB.
    private const int MaxFileBytes = 1 << 20;

    private readonly string _directory;
    private byte[] _file;

    // Written by the thread that reloads, and read by all that compute times.
    private volatile ZoneClock _clock;

    private Zone(string timezone, string directory, byte[] file, ZoneClock clock) =>
        (Timezone, _directory, _file, _clock) = (timezone, directory, file, clock);

    /// <summary>A default that needs no file.</summary>
    public static Zone Utc { get; } = new("UTC", "", [], new ZoneClock(static _ => 0));

    /// <summary>The IANA name.</summary>
    public string Timezone { get; }

    /// <summary>The rules as they are now. One computation must use one clock from beginning to end.</summary>
    public ZoneClock Clock => _clock;

    /// <summary>Returns null if there is no such zone.</summary>
    public static Zone? Open(string timezone, string directory)
    {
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
        if (Load(Timezone, _directory) is not var (file, rules) || file.AsSpan().SequenceEqual(_file))
            return false;
        (_file, _clock) = (file, new ZoneClock(rules.OffsetAt));
        return true;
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

    /// <summary>Returns the last millisecond of a local date.</summary>
    public long EndOf(DateOnly date)
    {
        var midnight = date.AddDays(1).ToDateTime(TimeOnly.MinValue) - DateTime.UnixEpoch;
        return (FirstReached((long)midnight.TotalSeconds) * 1000) - 1;
    }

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
