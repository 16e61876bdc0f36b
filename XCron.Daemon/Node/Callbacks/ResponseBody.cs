using System.Buffers;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>What was read of the body of a response.</summary>
internal sealed partial record ResponseBody
{
    /// <summary>How much is kept for callback.expect, before and after unpacking.</summary>
    public const int MaxBytes = 64 * 1024;

    /// <summary>How much is shown to users.</summary>
    public const int MaxShownBytes = 1024;

    /// <summary>The <see cref="WhyUnknown"/> of a body that cannot be unpacked.</summary>
    public const string Compressed = "is compressed in a form that xcron cannot read";

    private const int BufferBytes = 8 * 1024;

    /// <summary>A fast target always has more bytes ready, and must not keep a thread to itself.</summary>
    private const int MaxReadsInTurn = 128;

    private static readonly Encoding Utf8 = new UTF8Encoding(false, throwOnInvalidBytes: true);
    private static readonly ResponseBody NothingKept = new();

    public ResponseEnd End { get; init; }

    /// <summary>The beginning that was kept, unpacked.</summary>
    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>The header. If it has no charset, HTML and XML can declare theirs in the body.</summary>
    public string ContentType { get; init; } = "";

    /// <summary>Why <see cref="Bytes"/> is not the whole content, as a text after "the response". Or null.</summary>
    public string? WhyUnknown { get; init; }

    /// <summary>Whether a body that is cut off would look complete, for example because it has no length.</summary>
    public bool MayBeCut { get; init; }

    /// <summary>Whether <see cref="Bytes"/> may still be packed.</summary>
    public bool HasUnknownCoding { get; init; }

    /// <summary>Reads to the end, or until an error or the cancellation. Keeps only the beginning.</summary>
    public static async ValueTask<ResponseBody> ReadAsync(
        HttpResponseMessage response, int maxKeptBytes, CancellationToken cancellationToken)
    {
        // Each further read overwrites what the buffer has behind the kept bytes.
        var buffer = ArrayPool<byte>.Shared.Rent(maxKeptBytes + BufferBytes);
        var keptBytes = 0;
        var totalBytes = 0L;
        var end = ResponseEnd.Complete;
        try
        {
            var stream = await response.Content.ReadAsStreamAsync(cancellationToken);
            for (var reads = 1L; ; reads++)
            {
                var read = await stream.ReadAsync(buffer.AsMemory(keptBytes, BufferBytes), cancellationToken);
                if (read == 0)
                    break;
                totalBytes += read;
                keptBytes = (int)Math.Min(maxKeptBytes, totalBytes);
                if (reads % MaxReadsInTurn == 0)
                    await Task.Yield();
            }
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException
            or OperationCanceledException)
        {
            // The connection is closed with the response. A timeout just after its last byte has cut nothing off.
            if (totalBytes != LengthOf(response))
                end = cancellationToken.IsCancellationRequested ? ResponseEnd.Abandoned : ResponseEnd.Broken;
        }

        var kept = buffer.AsSpan(0, keptBytes).ToArray();
        ArrayPool<byte>.Shared.Return(buffer);
        if (maxKeptBytes == 0)
            return end == ResponseEnd.Complete ? NothingKept : new ResponseBody { End = end };

        var headers = response.Content.Headers.NonValidated;
        var body = new ResponseBody
        {
            End = end,
            Bytes = kept,
            ContentType = headers.TryGetValues("Content-Type", out var type) ? type.ToString() : "",
            WhyUnknown = totalBytes > keptBytes ? TooLarge(maxKeptBytes)
                : end == ResponseEnd.Complete ? null : "is cut off",
            MayBeCut = response.StatusCode != HttpStatusCode.NoContent
                && !headers.Contains("Content-Length") && response.Headers.TransferEncodingChunked != true,
        };
        return ContentCodings.Undo(body, response, maxKeptBytes);
    }

    /// <summary>The <see cref="WhyUnknown"/> of a body of which only the beginning was kept.</summary>
    public static string TooLarge(int maxBytes) => $"has more than {maxBytes} bytes";

    /// <summary>
    /// The beginning, to show to users. Empty if it is not text: invalid, or with control characters other than tabs
    /// and line breaks.
    /// </summary>
    public string Show()
    {
        var shown = Bytes.Span[..Math.Min(Bytes.Length, MaxShownBytes)];
        var isCut = WhyUnknown is not null || shown.Length < Bytes.Length;
        var text = shown.IsEmpty ? null : TryDecode(shown, isCut);
        return text is null || Control().IsMatch(text) ? "" : text;
    }

    /// <summary>All that was kept. Bytes that are invalid in its charset are replaced.</summary>
    public string Decode() => TryDecode(Bytes.Span, isCut: false) ?? Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>Returns null if the bytes are valid neither in the declared charset nor in UTF-8.</summary>
    /// <param name="isCut">Whether the bytes may end in the middle of a character.</param>
    private string? TryDecode(ReadOnlySpan<byte> body, bool isCut)
    {
        var declared = body switch
        {
            [0xEF, 0xBB, 0xBF, ..] => Utf8,
            [0xFF, 0xFE, ..] => FindOrUtf8("utf-16le"),
            [0xFE, 0xFF, ..] => FindOrUtf8("utf-16be"),
            _ => DeclaredIn(ContentType)
                ?? (body.TrimStart(" \t\r\n"u8) is [(byte)'<', ..] ? DeclaredIn(Encoding.Latin1.GetString(body)) : null)
                ?? Utf8,
        };

        // Many servers declare ISO-8859-1 by default and send UTF-8. Any bytes are valid in such a charset.
        var (first, second) = declared.IsSingleByte ? (Utf8, declared) : (declared, Utf8);
        return TryDecodeAs(body, isCut, first) ?? TryDecodeAs(body, isCut, second);
    }

    /// <summary>Null if the head does not say how long the body is.</summary>
    private static long? LengthOf(HttpResponseMessage response)
    {
        if (response.StatusCode == HttpStatusCode.NoContent)
            return 0;
        return response.Headers.TransferEncodingChunked == true ? null : response.Content.Headers.ContentLength;
    }

    private static Encoding? DeclaredIn(string text) =>
        Charset().Match(text) is { Success: true } found ? FindOrUtf8(found.Groups[1].Value) : null;

    private static Encoding FindOrUtf8(string name)
    {
        var encoder = EncoderFallback.ExceptionFallback;
        var decoder = DecoderFallback.ExceptionFallback;
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, encoder, decoder)
                ?? Encoding.GetEncoding(name, encoder, decoder);
        }
        catch (Exception unknown) when (unknown is ArgumentException or NotSupportedException)
        {
            return Utf8;
        }
    }

    private static string? TryDecodeAs(ReadOnlySpan<byte> body, bool isCut, Encoding encoding)
    {
        var letters = new char[encoding.GetMaxCharCount(body.Length)];
        try
        {
            var length = encoding.GetDecoder().GetChars(body, letters, flush: !isCut);
            return new string(letters.AsSpan(0, length).TrimStart('\uFEFF'));
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    [GeneratedRegex("""(?:charset|encoding)=["']?([\w-]+)""", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Charset();

    [GeneratedRegex(@"[\p{Cc}-[\t\n\r]]")]
    private static partial Regex Control();
}

/// <summary>How the reading of a response has ended.</summary>
internal enum ResponseEnd
{
    Complete,

    /// <summary>The connection broke, or the body was not valid HTTP.</summary>
    Broken,

    /// <summary>xcron stopped reading while the response was still open.</summary>
    Abandoned,
}
