using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Adds "Connection: close" to a response after which the target closes the connection without saying so: one in
/// HTTP/1.0 without keep-alive, or one to a request that asked for it (RFC 9112, 9.3 and 9.6). .NET looks only at that
/// header. It would send the next callback on the closing connection, where it is lost.
/// </summary>
internal static partial class ResponseHead
{
    /// <summary>The size of the status line and all headers.</summary>
    public const int MaxBytes = 32 * 1024;

    /// <param name="start">The first bytes of a response.</param>
    /// <param name="isLast">Whether the request asked to close the connection.</param>
    public static bool MayEndConnection(ReadOnlySpan<byte> start, bool isLast)
    {
        var version = isLast ? "HTTP/1."u8 : "HTTP/1.0"u8;
        return start.StartsWith(version) || version.StartsWith(start);
    }

    /// <summary>Reads until the headers are complete. Returns all bytes, from the first one of the response.</summary>
    public static async Task<byte[]> ReadAsync(
        Stream connection, ReadOnlyMemory<byte> start, bool isLast, CancellationToken cancellationToken)
    {
        var bytes = start.ToArray();
        var length = bytes.Length;
        while (MayEndConnection(bytes.AsSpan(0, length), isLast) && length < MaxBytes)
        {
            var text = Encoding.Latin1.GetString(bytes, 0, length);
            if (End().Match(text) is { Success: true, Index: var end })
            {
                return !isLast && KeepAlive().IsMatch(text.AsSpan(0, end))
                    ? bytes[..length]
                    : Encoding.Latin1.GetBytes(text.Insert(end + 1, "Connection: close\r\n"));
            }

            if (length == bytes.Length)
                Array.Resize(ref bytes, Math.Max(1024, 2 * length));
            var read = await connection.ReadAsync(bytes.AsMemory(length), cancellationToken);
            if (read == 0)
                break;
            length += read;
        }

        return bytes[..length];
    }

    [GeneratedRegex(@"\n\r?\n")]
    private static partial Regex End();

    [GeneratedRegex(@"\nConnection:[^\n]*\bkeep-alive\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex KeepAlive();
}
