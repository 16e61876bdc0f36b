using System.IO.Compression;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Unpacks a response (RFC 9110, 8.4). xcron does not ask for compression, but some servers compress anyway, and a task
/// can have its own Accept-Encoding.
/// </summary>
internal static class ContentCodings
{
    private const int MaxCodings = 4;
    private const int StepBytes = 4096;

    /// <returns>The body as it was before its codings. If that fails, the same bytes with the reason.</returns>
    public static ResponseBody Undo(ResponseBody body, HttpResponseMessage response, int maxBytes)
    {
        var codings = CodingsOf(response);

        // A proxy may have dropped the header. No text begins with these bytes.
        if (codings.Length == 0 && body.Bytes.Span is [0x1F, 0x8B, ..])
            codings = ["gzip"];
        if (codings.Length == 0 || body.Bytes.IsEmpty)
            return body;
        if (codings.Length > MaxCodings || !codings.All(IsKnown))
            return body with { HasUnknownCoding = true };

        var bytes = body.Bytes.ToArray();

        // Why the bytes are not the whole content, or null if they are. The first reason is kept.
        var why = body.WhyUnknown;
        try
        {
            for (var index = codings.Length - 1; index >= 0; index--)
            {
                bytes = Unpack(bytes, codings[index], maxBytes);
                why ??= bytes.Length > maxBytes ? ResponseBody.TooLarge(maxBytes) : null;
            }
        }
        catch (Exception damaged) when (damaged is InvalidDataException or InvalidOperationException or IOException)
        {
            return body with { WhyUnknown = why ?? ResponseBody.Compressed };
        }

        // The streams of .NET do not report that packed data ends too early.
        return body with
        {
            Bytes = bytes.AsMemory(0, Math.Min(bytes.Length, maxBytes)),
            WhyUnknown = why ?? (bytes.Length == 0 ? ResponseBody.Compressed : null),
            MayBeCut = true,
        };
    }

    /// <summary>In lower case, and in the order in which the server applied them.</summary>
    private static string[] CodingsOf(HttpResponseMessage response)
    {
        response.Content.Headers.NonValidated.TryGetValues("Content-Encoding", out var ofContent);
        response.Headers.NonValidated.TryGetValues("Transfer-Encoding", out var ofTransfer);
        var names = $"{ofContent},{ofTransfer}".ToLowerInvariant()
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

        // "none" and "utf-8" are common mistakes for no coding.
        return Array.FindAll(names, static name => name is not ("identity" or "chunked" or "none" or "utf-8"));
    }

    private static bool IsKnown(string coding) => coding is "gzip" or "x-gzip" or "deflate" or "br";

    /// <summary>Stops soon after <paramref name="maxBytes"/>, because a small body can unpack to gigabytes.</summary>
    private static byte[] Unpack(byte[] packed, string coding, int maxBytes)
    {
        var source = new MemoryStream(packed);
        using Stream stream = coding switch
        {
            "br" => new BrotliStream(source, CompressionMode.Decompress),
            "deflate" when HasZlibHeader(packed) => new ZLibStream(source, CompressionMode.Decompress),
            "deflate" => new DeflateStream(source, CompressionMode.Decompress),
            _ => new GZipStream(source, CompressionMode.Decompress),
        };
        using var unpacked = new MemoryStream();
        Span<byte> step = stackalloc byte[StepBytes];
        while (unpacked.Length <= maxBytes && stream.Read(step) is > 0 and var count)
            unpacked.Write(step[..count]);
        return unpacked.ToArray();
    }

    /// <summary>
    /// "deflate" means the format of RFC 1950, but some servers leave out its header. That header names the method 8,
    /// and its two bytes, read as one number, are a multiple of 31.
    /// </summary>
    private static bool HasZlibHeader(byte[] packed) =>
        packed is [var method, var flags, ..] && (method & 0x0F) == 8 && ((method << 8) | flags) % 31 == 0;
}
