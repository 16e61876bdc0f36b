using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Contract;

/// <summary>Formats times as strings of Unix seconds, and durations as numbers of seconds.</summary>
internal static class UnixTime
{
    private const int MsPerSecond = 1000;

    /// <summary>The latest time with 10 digits.</summary>
    public const long LastMs = 9_999_999_999_999;

    /// <summary>
    /// The latest time that can be read back. A schedule can have due times after the latest time with 10 digits.
    /// </summary>
    public const long LastDueMs = 99_999_999_999_999;

    /// <summary>Unix seconds, with three decimals where the milliseconds are not zero.</summary>
    public static string Format(long unixMs)
    {
        var seconds = Math.DivRem(unixMs, MsPerSecond, out var milliseconds);
        return milliseconds == 0
            ? seconds.ToString(CultureInfo.InvariantCulture)
            : string.Create(CultureInfo.InvariantCulture, $"{seconds}.{milliseconds:D3}");
    }

    /// <summary>Writes a duration as a number of seconds without superfluous zeros.</summary>
    public static void WriteSeconds(this Utf8JsonWriter json, string name, long milliseconds)
    {
        if (milliseconds % MsPerSecond == 0)
            json.WriteNumber(name, milliseconds / MsPerSecond);
        else
            json.WriteNumber(name, (double)milliseconds / MsPerSecond);
    }
}
