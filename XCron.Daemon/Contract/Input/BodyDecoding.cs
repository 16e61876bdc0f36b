using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Input;

/// <summary>Turns a body in gzip or UTF-16 into plain UTF-8. The first bytes show the format.</summary>
internal static class BodyDecoding
{
    private const int StepBytes = 16 * 1024;

    private static readonly Encoding LittleEndian =
        new UnicodeEncoding(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true);

    private static readonly Encoding BigEndian =
        new UnicodeEncoding(bigEndian: true, byteOrderMark: false, throwOnInvalidBytes: true);

    private static readonly ApiError Damaged =
        ApiError.BadRequest(RequestRefusals.DamagedGzip);

    /// <summary>Whether the body begins like a JSON object in UTF-8, so that nothing needs to be done.</summary>
    public static bool IsPlain(ReadOnlySpan<byte> body) => body is [] or [(byte)'{', not 0, ..];

    /// <summary>Returns the error, or null.</summary>
    /// <param name="body">The body as it was sent. Becomes UTF-8 without a byte order mark.</param>
    /// <param name="contentEncoding">The header Content-Encoding, or empty.</param>
    /// <param name="maxBytes">The limit for the body after unpacking.</param>
    /// <param name="heldBytes">What was reserved in <see cref="ClientMemory"/>. The caller releases it.</param>
    public static ApiError? Decode(ref byte[] body, string contentEncoding, int maxBytes, ref long heldBytes)
    {
        if (contentEncoding.ToUpperInvariant() is "BR" or "DEFLATE" or "ZSTD" or "COMPRESS")
            return ApiError.BadRequest(RequestRefusals.WrongEncoding(contentEncoding));
        return (body is [0x1F, 0x8B, ..] ? Unpack(ref body, maxBytes, ref heldBytes) : null) ?? ToUtf8(ref body);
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
            return Damaged;
        }

        // GZipStream does not notice a body that is cut off. A whole body ends with four bytes that give the unpacked
        // size of its last part. In a cut one, these are arbitrary bytes, and almost always larger than what was
        // unpacked.
        if (body.Length < sizeof(uint) || BinaryPrimitives.ReadUInt32LittleEndian(body.AsSpan(^4)) > unpacked.Length)
            return Damaged;
        body = unpacked.ToArray();
        return null;
    }

    /// <summary>Windows writes UTF-16 and byte order marks. Without a mark, JSON begins with ASCII.</summary>
    private static ApiError? ToUtf8(ref byte[] body)
    {
        var encoding = body switch
        {
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => LittleEndian,
            [0xFE, 0xFF, ..] or [0, not 0, ..] => BigEndian,
            _ => null,
        };
        try
        {
            body = encoding is null ? body : Encoding.Convert(encoding, Encoding.UTF8, body);
            body = body.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? body[Encoding.UTF8.Preamble.Length..] : body;
            return null;
        }
        catch (DecoderFallbackException)
        {
            return ApiError.BadRequest(RequestRefusals.NotUtf16);
        }
    }
}
