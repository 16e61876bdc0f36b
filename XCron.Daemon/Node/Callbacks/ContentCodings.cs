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

    /// <returns>The body as it was before its codings. If that fails, its beginning with the reason.</returns>
    public static ResponseBody Undo(ResponseBody body, HttpResponseMessage response, int maxBytes)
    {
        var codings = CodingsOf(response);
        if (codings.Length == 0 || body.Bytes.IsEmpty)
            return body;
        if (codings.Length > MaxCodings || !codings.All(IsKnown))
            return body with { HasUnknownCoding = true };

        var bytes = body.Bytes.ToArray();

        // Why the bytes are not the whole content, or null if they are. The first reason is kept.
        var why = body.WhyUnknown;
        for (var index = codings.Length - 1; index >= 0; index--)
        {
            if (!TryUnpack(ref bytes, codings[index], maxBytes))
                why ??= bytes.Length == 0 ? ResponseBody.Compressed : "is cut off";
            why ??= bytes.Length > maxBytes ? ResponseBody.TooLarge(maxBytes) : null;
        }

        return body with
        {
            Bytes = bytes.AsMemory(0, Math.Min(bytes.Length, maxBytes)),
            WhyUnknown = why,
            MayBeCut = false,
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
    /// <param name="bytes">Becomes what was unpacked, also if the rest is missing or damaged.</param>
    private static bool TryUnpack(ref byte[] bytes, string coding, int maxBytes)
    {
        var source = new MemoryStream(bytes);
        using Stream stream = coding switch
        {
            "br" => new BrotliStream(source, CompressionMode.Decompress),
            "deflate" => new ZLibStream(source, CompressionMode.Decompress),
            _ => new GZipStream(source, CompressionMode.Decompress),
        };
        using var unpacked = new MemoryStream();
        Span<byte> step = stackalloc byte[StepBytes];
        try
        {
            while (unpacked.Length <= maxBytes && stream.Read(step) is > 0 and var count)
                unpacked.Write(step[..count]);
            return true;
        }
        catch (Exception damaged) when (damaged is InvalidDataException or InvalidOperationException or IOException)
        {
            return false;
        }
        finally
        {
            bytes = unpacked.ToArray();
        }
    }
}
