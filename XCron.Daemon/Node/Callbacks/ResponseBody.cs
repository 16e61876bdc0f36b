using System.Buffers;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using XCron.Daemon.Text;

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

    private static readonly ResponseBody NothingKept = new();

    public ResponseEnd End { get; init; }

    /// <summary>The beginning that was kept, unpacked.</summary>
    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>The header. Without a charset in it or a byte order mark, the body is UTF-8.</summary>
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
        if (shown.IsEmpty)
            return "";

        // A cut in the middle of a character leaves a replacement character.
        var isCut = WhyUnknown is not null || shown.Length < Bytes.Length;
        var text = isCut ? Decode(shown).TrimEnd('\uFFFD') : Decode(shown);
        return NoText().IsMatch(text) ? "" : text;
    }

    /// <summary>All that was kept. Bytes that are invalid in its charset are replaced.</summary>
    public string Decode() => Decode(Bytes.Span);

    private string Decode(ReadOnlySpan<byte> bytes)
    {
        var named = Charset().Match(ContentType) is { Success: true } charset
            ? TextEncodings.Find(charset.Groups[1].Value)
            : null;

        // Many servers declare ISO-8859-1 by default and send UTF-8. A success would miss its expect, and be retried.
        if (named?.CodePage == Encoding.Latin1.CodePage && Utf8.IsValid(bytes))
            named = null;
        var encoding = TextEncodings.OfMark(bytes) ?? named ?? TextEncodings.Utf8;
        return TextEncodings.DecodeLossy(encoding, bytes).TrimStart('\uFEFF');
    }

    /// <summary>Null if the head does not say how long the body is.</summary>
    private static long? LengthOf(HttpResponseMessage response)
    {
        if (response.StatusCode == HttpStatusCode.NoContent)
            return 0;
        return response.Headers.TransferEncodingChunked == true ? null : response.Content.Headers.ContentLength;
    }

    [GeneratedRegex("""charset=["']?([\w-]+)""", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Charset();

    [GeneratedRegex(@"[\p{Cc}\uFFFD-[\t\n\r]]")]
    private static partial Regex NoText();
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
