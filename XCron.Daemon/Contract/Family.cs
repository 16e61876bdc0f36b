using System.Buffers;
using System.Text;

namespace XCron.Daemon.Contract;

/// <summary>
/// The family of a task is its name with * in place of each id, such as order/*/cancel. A task without a name goes by
/// its URL, whose host stays as it is. Families are derived whenever they are needed, and never stored.
/// </summary>
internal static class Family
{
    /// <summary>Every list of runs keeps this much of a URL, so a run has the family of its task.</summary>
    public const int MaxBytes = 128;

    private const int ShortestCode = 8;
    private const int UuidBytes = 36;

    private static readonly SearchValues<byte> WordEnds = SearchValues.Create("/:._-?&=#"u8);
    private static readonly SearchValues<byte> HexDigits = SearchValues.Create("0123456789abcdefABCDEF"u8);

    public static bool IsValid(string family) => family.Length is > 0 and <= MaxBytes;

    public static string Of(string name, string url)
    {
        Span<byte> family = stackalloc byte[MaxBytes];
        return Encoding.UTF8.GetString(Of(Encoding.UTF8.GetBytes(name), Encoding.UTF8.GetBytes(url), family));
    }

    /// <summary>Writes the family into a buffer of <see cref="MaxBytes"/>, and returns that part of it.</summary>
    public static ReadOnlySpan<byte> Of(ReadOnlySpan<byte> name, ReadOnlySpan<byte> url, Span<byte> buffer)
    {
        var text = name.IsEmpty ? url : name;
        // A long URL is cut after its last whole word, and a * stands for the rest.
        var isCut = name.IsEmpty && url.Length >= MaxBytes;
        if (isCut)
            text = text[..(text[..(MaxBytes - 1)].LastIndexOfAny(WordEnds) + 1)];

        // The origin of a URL is copied as it is. The length counts the bytes in the buffer.
        var length = name.IsEmpty ? OriginBytes(text) : 0;
        text[..length].CopyTo(buffer);
        text = text[length..];

        // Each pass moves one word and the separator after it to the buffer. A UUID is one word despite its hyphens.
        while (!text.IsEmpty)
        {
            var isUuid = BeginsWithUuid(text);
            var end = isUuid ? UuidBytes : text.IndexOfAny(WordEnds);
            if (end < 0)
                end = text.Length;
            var word = isUuid || IsId(text[..end]) ? "*"u8 : text[..end];
            word.CopyTo(buffer[length..]);
            length += word.Length;
            if (end < text.Length)
                buffer[length++] = text[end++];
            text = text[end..];
        }

        if (isCut)
            buffer[length++] = (byte)'*';
        return buffer[..length];
    }

    /// <summary>The length of the scheme, the host and the port.</summary>
    public static int OriginBytes(ReadOnlySpan<byte> url)
    {
        var host = url.IndexOf("//"u8) is >= 0 and var slashes ? slashes + 2 : 0;
        return url[host..].IndexOfAny("/?#"u8) is >= 0 and var end ? host + end : url.Length;
    }

    /// <summary>
    /// A long word is an id if it has a digit, and a short word if it has only digits. So "a1b2c3d4" and "42" are ids,
    /// and "v2" is not.
    /// </summary>
    private static bool IsId(ReadOnlySpan<byte> word) => word.Length >= ShortestCode
        ? word.ContainsAnyInRange((byte)'0', (byte)'9')
        : !word.IsEmpty && !word.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    private static bool BeginsWithUuid(ReadOnlySpan<byte> text)
    {
        if (text.Length < UuidBytes || (text.Length > UuidBytes && !WordEnds.Contains(text[UuidBytes])))
            return false;
        for (var i = 0; i < UuidBytes; i++)
        {
            if (i is 8 or 13 or 18 or 23 ? text[i] != '-' : !HexDigits.Contains(text[i]))
                return false;
        }

        return true;
    }
}
