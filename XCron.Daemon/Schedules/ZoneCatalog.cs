using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Schedules;

/// <summary>The time zones by IANA name. Thread-safe.</summary>
internal static partial class ZoneCatalog
{
    private const int LongestName = 64;

    private static readonly string Directory =
        Environment.GetEnvironmentVariable("TZDIR") is { Length: > 0 } given ? given : "/usr/share/zoneinfo";

    // Bounded, because it contains only existing zones.
    private static readonly ConcurrentDictionary<string, Zone> Zones = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The zones that have been found so far.</summary>
    public static IEnumerable<Zone> InUse => Zones.Values;

    /// <summary>
    /// Ignores the case of the name on every system, because a node on macOS may have stored "asia/shanghai". For a
    /// name that a user has just written, also see <see cref="IsInWrongCase"/>.
    /// </summary>
    public static bool TryFind(string timezone, [NotNullWhen(true)] out Zone? zone)
    {
        if (Zones.TryGetValue(timezone, out zone))
            return true;
        if (!IsIanaName(timezone) || SpellingOf(timezone) is not { } name)
            return false;
        if (Zone.Open(name, Directory) is not { } opened)
            return false;
        zone = Zones.GetOrAdd(name, opened);
        return true;
    }

    /// <summary>Nodes before 0.10 on Linux, and most other programs, would not find the zone by such a name.</summary>
    public static bool IsInWrongCase(string timezone) => TryFind(timezone, out var zone) && zone.Timezone != timezone;

    /// <summary>
    /// Returns the zone that a setting or the machine names; null if there is none. Such names can also have the
    /// prefix "posix/", or be those of Windows.
    /// </summary>
    public static Zone? FindConfigured(string name)
    {
        const string Posix = "posix/";
        if (name.StartsWith(Posix, StringComparison.Ordinal))
            name = name[Posix.Length..];
        else if (OperatingSystem.IsWindows())
            name = BuiltInZones.OfWindowsName(name) ?? name;
        return TryFind(name, out var zone) ? zone : null;
    }

    /// <summary>
    /// Returns the machine's zone, given .NET's name for it; null if there is none. The name can be wrong: a container
    /// may have Berlin's rules mounted over its file of UTC. The result is then the zone that has those rules.
    /// </summary>
    public static Zone? FindOfMachine(string name) =>
        FindConfigured(name)?.NameOnMachine() is { } actual ? FindConfigured(actual) : null;

    /// <summary>Returns the zone that was probably meant; null if no name is similar.</summary>
    public static string? FindNear(string timezone)
    {
        if (timezone.Length > LongestName)
            return null;
        timezone = timezone.Trim();
        if (Offset().Match(timezone) is { Success: true } offset)
            return OfOffset(offset.Groups["sign"].Value, offset.Groups["hours"].Value, offset.Groups["minutes"].Value);

        var written = timezone.Replace(' ', '_');
        var city = written[(written.LastIndexOf('/') + 1)..];
        return BuiltInZones.OfWindowsName(timezone)
            ?? (TryFind(written, out var zone) ? zone.Timezone : null)
            ?? BuiltInZones.Names.FirstOrDefault(name => name.EndsWith($"/{city}", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>
    /// Returns the name in its right case, or null. That a file opens proves nothing where file names ignore case. The
    /// files are listed only for a zone that is newer than the built-in ones.
    /// </summary>
    private static string? SpellingOf(string timezone)
    {
        if (Zone.HasFixedOffset(timezone))
            return timezone;
        if (BuiltInZones.Names.FirstOrDefault(IsSame) is { } builtIn)
            return builtIn;
        if (!File.Exists(Path.Combine(Directory, timezone)))
            return null;

        const int MaxDepth = 3;
        var everyFile = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = MaxDepth };
        return System.IO.Directory.EnumerateFiles(Directory, "*", everyFile)
            .Select(static file => Path.GetRelativePath(Directory, file).Replace('\\', '/'))
            .FirstOrDefault(IsSame);

        bool IsSame(string name) => name.Equals(timezone, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Returns a zone that has this offset all year. The names in Etc have the opposite sign, so -05:00 is Etc/GMT+5.
    /// They exist only for whole hours.
    /// </summary>
    private static string? OfOffset(string sign, string hours, string minutes)
    {
        // Of "+00", only the sign remains.
        hours = hours.TrimStart('0');
        var name = (sign + hours, minutes) switch
        {
            ("+" or "-", "" or "00") => "UTC",
            ("+8", "" or "00") => "Asia/Shanghai",
            (_, "" or "00") => $"Etc/GMT{(sign == "+" ? '-' : '+')}{hours}",
            ("+3", "30") => "Asia/Tehran",
            ("+4", "30") => "Asia/Kabul",
            ("+5", "30") => "Asia/Kolkata",
            ("+5", "45") => "Asia/Kathmandu",
            ("+6", "30") => "Asia/Yangon",
            ("+9", "30") => "Australia/Darwin",
            _ => "",
        };
        return TryFind(name, out _) ? name : null;
    }

    /// <summary>
    /// Returns whether the name consists of words of letters, digits, '_', '-' and '+' with slashes between them, and
    /// is not a file that is not a time zone.
    /// </summary>
    private static bool IsIanaName(string timezone)
    {
        // These depend on the settings of this machine, or count leap seconds, so other nodes could compute different
        // times.
        if (timezone.Length is 0 or > LongestName || OfThisMachine().IsMatch(timezone))
            return false;

        var before = '/';
        foreach (var letter in timezone)
        {
            var fits = before == '/'
                ? char.IsAsciiLetter(letter)
                : char.IsAsciiLetterOrDigit(letter) || letter is '/' or '_' or '-' or '+';
            if (!fits)
                return false;
            before = letter;
        }

        return before != '/';
    }

    [GeneratedRegex("^(localtime$|posixrules$|right/|posix/)", RegexOptions.IgnoreCase)]
    private static partial Regex OfThisMachine();

    [GeneratedRegex(
        "^(UTC|GMT)? ?(?<sign>[+-])(?<hours>[0-9]{1,2}?):?(?<minutes>[0-9]{2})?$", RegexOptions.IgnoreCase)]
    private static partial Regex Offset();
}
