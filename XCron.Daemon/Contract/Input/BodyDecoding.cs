using System.IO.Compression;
using System.Text;
using Microsoft.Net.Http.Headers;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Input;

/// <summary>Turns a body in gzip or UTF-16 into plain UTF-8. A header or a byte order mark names the form.</summary>
internal static class BodyDecoding
{
    private const int StepBytes = 16 * 1024;

    /// <summary>Whether the body begins like a JSON object in UTF-8, so that nothing needs to be done.</summary>
    public static bool IsPlain(ReadOnlySpan<byte> body) => body is [] or [(byte)'{', not 0, ..];

    public static bool IsGzip(HttpRequest request) =>
        request.Headers.ContentEncoding.ToString().ToUpperInvariant() is "GZIP" or "X-GZIP";

    /// <summary>Returns the error, or null.</summary>
    /// <param name="body">The body as it was sent. Becomes UTF-8 without a byte order mark.</param>
    /// <param name="maxBytes">The limit for the body after unpacking.</param>
    /// <param name="heldBytes">What was reserved in <see cref="ClientMemory"/>. The caller releases it.</param>
    public static ApiError? Decode(ref byte[] body, HttpRequest request, int maxBytes, ref long heldBytes)
    {
        var contentEncoding = request.Headers.ContentEncoding.ToString();
        if (contentEncoding.ToUpperInvariant() is "BR" or "DEFLATE" or "ZSTD" or "COMPRESS")
            return ApiError.BadRequest(RequestRefusals.WrongEncoding(contentEncoding));
        return (IsGzip(request) ? Unpack(ref body, maxBytes, ref heldBytes) : null) ?? ToUtf8(ref body, request);
    }

    private static ApiError? Unpack(ref byte[] body, int maxBytes, ref long heldBytes)
    {
        using var gzip = new GZipStream(new MemoryStream(body), CompressionMode.Decompress);
        using var unpacked = new MemoryStream();
        Span<byte> step = stackalloc byte[StepBytes];
        try
        {
            while (gzip.Read(step) is > 0 and var count)
            {
                if (unpacked.Length + count > maxBytes)
                    return new ApiError(ApiCode.TooLarge, RequestRefusals.UnpackedTooLarge(maxBytes));

                if (!ClientMemory.TryHold(count))
                    return ClientMemory.Refusal;
                heldBytes += count;
                unpacked.Write(step[..count]);
            }
        }
        catch (InvalidDataException)
        {
            return ApiError.BadRequest(RequestRefusals.DamagedGzip);
        }

        body = unpacked.ToArray();
        return null;
    }

    /// <summary>Invalid UTF-8 is left to the reader of the JSON, which names the byte.</summary>
    private static ApiError? ToUtf8(ref byte[] body, HttpRequest request)
    {
        var encoding = TextEncodings.OfMark(body) ?? CharsetOf(request);
        try
        {
            // JSON is always Unicode. Libraries put other charsets into the header by default, whatever they send.
            if (encoding is UnicodeEncoding or UTF32Encoding)
                body = Encoding.Convert(encoding, Encoding.UTF8, body);
        }
        catch (DecoderFallbackException)
        {
            return ApiError.BadRequest(RequestRefusals.NotUtf16);
        }

        body = body.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? body[Encoding.UTF8.Preamble.Length..] : body;
        return body.Contains((byte)0) ? ApiError.BadRequest(RequestRefusals.NotText) : null;
    }

    private static Encoding? CharsetOf(HttpRequest request) =>
        MediaTypeHeaderValue.TryParse(request.ContentType, out var type) && type.Charset.HasValue
            ? TextEncodings.Find(HeaderUtilities.RemoveQuotes(type.Charset).ToString())
            : null;
}
