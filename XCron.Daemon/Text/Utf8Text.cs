using System.Text;
using System.Text.Unicode;

namespace XCron.Daemon.Text;

/// <summary>Fits text that others wrote into a limit that is given in bytes.</summary>
internal static class Utf8Text
{
    /// <summary>As many whole characters as fit. Half of a surrogate pair becomes U+FFFD.</summary>
    public static string Cut(string text, int maxBytes)
    {
        var bytes = new byte[maxBytes];
        _ = Utf8.FromUtf16(text, bytes, out _, out var length);
        return Encoding.UTF8.GetString(bytes, 0, length);
    }

    /// <summary>Like <see cref="Cut"/>, but keeps the end.</summary>
    public static string CutToEnd(string text, int maxBytes)
    {
        var bytes = Encoding.UTF8.GetBytes(text).AsSpan();
        var start = Math.Max(0, bytes.Length - maxBytes);

        // The bytes that continue a character begin with the bits 10.
        while (start < bytes.Length && (bytes[start] & 0xC0) == 0x80)
            start++;
        return Encoding.UTF8.GetString(bytes[start..]);
    }

    /// <summary>Like <see cref="Cut"/>, with a sign at the end if something is missing.</summary>
    public static string CutVisibly(string text, int maxBytes) => Encoding.UTF8.GetByteCount(text) <= maxBytes
        ? text
        : Cut(text, maxBytes - "…"u8.Length) + "…";
}
