namespace XCron.Daemon.Text;

/// <summary>
/// Writes the hexadecimal ids of requests and callbacks. In a native build, .NET's own methods are several times
/// slower, because they emulate an instruction that the oldest x64 processors lack.
/// </summary>
internal static class HexText
{
    private const string Digits = "0123456789abcdef";

    /// <summary>Writes two digits for each byte.</summary>
    public static void Write(ReadOnlySpan<byte> bytes, Span<char> text)
    {
        for (var i = 0; i < bytes.Length; i++)
        {
            text[2 * i] = Digits[bytes[i] >> 4];
            text[(2 * i) + 1] = Digits[bytes[i] & 0xf];
        }
    }

    /// <summary>The same as <see cref="Guid.ToString()"/>.</summary>
    public static string Of(Guid id) => string.Create(36, id, static (text, id) =>
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        Write(bytes[..4], text);
        Write(bytes[4..6], text[9..]);
        Write(bytes[6..8], text[14..]);
        Write(bytes[8..10], text[19..]);
        Write(bytes[10..], text[24..]);
        text[8] = text[13] = text[18] = text[23] = '-';
    });
}
