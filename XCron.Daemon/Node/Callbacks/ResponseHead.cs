using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Repairs the head of a response before .NET reads it.
/// <para>
/// It drops a line that is no header. PHP writes its start-up warnings among the headers, and does not check the names
/// that a script gives to header(). IIS can repeat the status line. .NET would refuse such a response, and a run that
/// has succeeded would be sent again.
/// </para>
/// <para>
/// It adds "Connection: close" to a response after which the target closes the connection without saying so. Python's
/// http.server does that in HTTP/1.0, and after a request that asked for it (RFC 9112, 9.3 and 9.6). .NET looks only at
/// that header. It would send the next callback on the closing connection, where it is lost.
/// </para>
/// </summary>
internal static partial class ResponseHead
{
    /// <summary>The size of the status line and all headers.</summary>
    public const int MaxBytes = 32 * 1024;

    private static readonly SearchValues<byte> NameBytes =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"u8);

    /// <param name="start">The first bytes of a response.</param>
    /// <param name="isLast">Whether the request asked to close the connection.</param>
    public static bool MayNeedRepair(ReadOnlySpan<byte> start, bool isLast) =>
        MayBeHttp(start) && (isLast || !start.StartsWith("HTTP/1.1"u8) || !HasWholeValidHead(start));

    /// <summary>Reads until the headers are complete. Returns all bytes, from the first one of the response.</summary>
    public static async Task<byte[]> ReadAsync(
        Stream connection, ReadOnlyMemory<byte> start, bool isLast, CancellationToken cancellationToken)
    {
        var bytes = start.ToArray();
        var length = bytes.Length;
        while (MayBeHttp(bytes.AsSpan(0, length)) && length < MaxBytes)
        {
            var text = Encoding.Latin1.GetString(bytes, 0, length);
            if (End().Match(text) is { Success: true, Index: var end })
                return Encoding.Latin1.GetBytes(Repair(text[..end], isLast) + text[end..]);

            if (length == bytes.Length)
                Array.Resize(ref bytes, Math.Max(1024, 2 * length));
            var read = await connection.ReadAsync(bytes.AsMemory(length), cancellationToken);
            if (read == 0)
                break;
            length += read;
        }

        return bytes[..length];
    }

    private static bool MayBeHttp(ReadOnlySpan<byte> start) =>
        start.StartsWith("HTTP/1."u8) || "HTTP/1."u8.StartsWith(start);

    /// <summary>Whether each line after the status line begins with "Name:", up to an empty line.</summary>
    private static bool HasWholeValidHead(ReadOnlySpan<byte> rest)
    {
        while (rest.IndexOf((byte)'\n') is >= 0 and var end)
        {
            rest = rest[(end + 1)..];
            if (rest.StartsWith("\r\n"u8))
                return true;
            if (rest.IndexOfAnyExcept(NameBytes) is not (> 0 and var colon) || rest[colon] != ':')
                break;
        }

        return false;
    }

    /// <summary>A dropped line may have said where the body ends, so its connection is not used again.</summary>
    private static string Repair(string head, bool isLast)
    {
        var valid = NoHeader().Replace(head, "");
        var keepsConnection = !isLast && valid.Length == head.Length
            && (!head.StartsWith("HTTP/1.0", StringComparison.Ordinal) || KeepAlive().IsMatch(head));

        // The head stops right before the "\n" of its last line, so the new line begins with "\n" and ends with "\r".
        return keepsConnection ? head : $"{valid}\nConnection: close\r";
    }

    /// <summary>Matches a line that does not begin with "Name:", and the indented lines that continue it.</summary>
    [GeneratedRegex(@"\n(?![ \t]|[-!#$%&'*+.^_`|~0-9A-Za-z]+ *:).*(\n[ \t].*)*")]
    private static partial Regex NoHeader();

    /// <summary>Matches the line break and the empty line that end the head.</summary>
    [GeneratedRegex(@"\n\r?\n")]
    private static partial Regex End();

    [GeneratedRegex(@"\nConnection:[^\n]*\bkeep-alive\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex KeepAlive();
}
