using System.Globalization;
using System.Text;

namespace XCron.Daemon.Text;

/// <summary>
/// Finds the encoding that a name or a byte order mark stands for. Nothing is guessed from the content. The encodings
/// throw a <see cref="DecoderFallbackException"/> for invalid bytes.
/// </summary>
internal static class TextEncodings
{
    public const int MaxMarkBytes = 4;

    public static readonly Encoding Utf8 = new UTF8Encoding(false, throwOnInvalidBytes: true);

    /// <summary>Takes a name such as gbk, or a code page such as cp936. Null if there is no such encoding.</summary>
    public static Encoding? Find(string name)
    {
        var pages = CodePagesEncodingProvider.Instance;
        var encoder = EncoderFallback.ExceptionFallback;
        var decoder = DecoderFallback.ExceptionFallback;
        try
        {
            return ushort.TryParse(name.TrimStart('c', 'C', 'p', 'P'), CultureInfo.InvariantCulture, out var page)
                ? pages.GetEncoding(page, encoder, decoder)
                : pages.GetEncoding(name, encoder, decoder) ?? Encoding.GetEncoding(name, encoder, decoder);
        }
        catch (Exception unknown) when (unknown is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>The encoding of the byte order mark that the bytes begin with. Null without a mark.</summary>
    /// <remarks>The reader only names the encoding, because after a mark it would replace invalid bytes.</remarks>
    public static Encoding? OfMark(ReadOnlySpan<byte> bytes)
    {
        var start = new MemoryStream(bytes[..Math.Min(bytes.Length, MaxMarkBytes)].ToArray());
        using var reader = new StreamReader(start, Encoding.Latin1, detectEncodingFromByteOrderMarks: true, 128);
        reader.Peek();
        return reader.CurrentEncoding == Encoding.Latin1 ? null : Find(reader.CurrentEncoding.WebName);
    }

    /// <summary>Reads invalid bytes as U+FFFD.</summary>
    public static string DecodeLossy(Encoding encoding, ReadOnlySpan<byte> bytes)
    {
        var lossy = (Encoding)encoding.Clone();
        lossy.DecoderFallback = new DecoderReplacementFallback("\uFFFD");
        return lossy.GetString(bytes);
    }
}
