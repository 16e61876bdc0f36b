using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Json;

namespace XCron.Daemon.Contract;

/// <summary>Formats times as strings of Unix seconds, and durations as numbers of seconds.</summary>
internal static class UnixTime
{
    private const int MsPerSecond = 1000;
    private const int MaxBytes = 32;

    /// <summary>The latest time with 10 digits.</summary>
    public const long LastMs = 9_999_999_999_999;

    /// <summary>
    /// The latest time that can be read back. A schedule can have due times after the latest time with 10 digits.
    /// </summary>
    public const long LastDueMs = 99_999_999_999_999;

    /// <summary>Unix seconds, with three decimals where the milliseconds are not zero.</summary>
    public static string Format(long unixMs) => Encoding.UTF8.GetString(Format(unixMs, stackalloc byte[MaxBytes]));

    /// <summary>Writes <see cref="Format(long)"/> as a value, without making a string.</summary>
    public static void WriteTimeValue(this Utf8JsonWriter json, long unixMs) =>
        json.WriteStringValue(Format(unixMs, stackalloc byte[MaxBytes]));

    /// <summary>Writes a duration as a number of seconds without superfluous zeros.</summary>
    public static void WriteSeconds(this Utf8JsonWriter json, string name, long milliseconds)
    {
        json.WritePropertyName(name);
        json.WriteSecondsValue(milliseconds);
    }

    /// <inheritdoc cref="WriteSeconds"/>
    public static void WriteSecondsValue(this Utf8JsonWriter json, long milliseconds)
    {
        if (milliseconds % MsPerSecond == 0)
            json.WriteNumberValue(milliseconds / MsPerSecond);
        else
            json.WriteNumberValue((double)milliseconds / MsPerSecond);
    }

    private static Span<byte> Format(long unixMs, Span<byte> utf8)
    {
        var seconds = Math.DivRem(unixMs, MsPerSecond, out var milliseconds);
        Utf8Formatter.TryFormat(seconds, utf8, out var length);
        if (milliseconds == 0)
            return utf8[..length];
        utf8[length++] = (byte)'.';
        Utf8Formatter.TryFormat(milliseconds, utf8[length..], out var decimals, new StandardFormat('D', 3));
        return utf8[..(length + decimals)];
    }
}
