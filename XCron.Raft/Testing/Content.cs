using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace XCron.Raft.Testing;

/// <summary>
/// Compares snapshots and results, whose format is unknown. Equal dictionaries and sets can list their items in any
/// order, so order never counts: JSON is sorted, and other formats need only have the same bytes equally often.
/// </summary>
internal static class Content
{
    private const int ExcerptCharacters = 160;

    // What a compressed stream can need beside the content.
    private const int FrameBytes = 32;

    // Raw Deflate and Brotli have no header, so other bytes can begin like a short stream of theirs.
    private static readonly (Func<Stream, Stream> Open, int HeaderBytes)[] Compressions =
    [
        (static bytes => new GZipStream(bytes, CompressionMode.Decompress), FrameBytes),
        (static bytes => new ZLibStream(bytes, CompressionMode.Decompress), FrameBytes),
        (static bytes => new BrotliStream(bytes, CompressionMode.Decompress), 0),
        (static bytes => new DeflateStream(bytes, CompressionMode.Decompress), 0),
    ];

    public static bool AreAlike(byte[] one, byte[] other) =>
        one.AsSpan().SequenceEqual(other) || DifferInOrderAtMost(one, other) || Compressions.Any(compression =>
            Decompress(one, compression) is { } first && Decompress(other, compression) is { } second
            && DifferInOrderAtMost(first, second));

    public static string TextOf(byte[] bytes) => SortedJsonOf(bytes)
        ?? (Utf8.IsValid(bytes) && !bytes.Any(static one => one < ' ' && one is not (9 or 10 or 13))
            ? Encoding.UTF8.GetString(bytes).ReplaceLineEndings(" ")
            : $"0x{Convert.ToHexString(bytes)}");

    /// <summary>Two lines that show where the texts begin to differ.</summary>
    public static string Contrast(string expected, string actual)
    {
        var start = Math.Max(0, expected.AsSpan().CommonPrefixLength(actual) - (ExcerptCharacters / 2));
        return $"\n  expected: {Excerpt(expected)}\n  but was:  {Excerpt(actual)}";

        string Excerpt(string text) => (start > 0 ? "…" : "") + (text.Length - start > ExcerptCharacters
            ? $"{text.AsSpan(start, ExcerptCharacters)}…"
            : text[start..]);
    }

    private static bool DifferInOrderAtMost(byte[] one, byte[] other)
    {
        if (SortedJsonOf(one) is { } first && SortedJsonOf(other) is { } second)
            return first == second;

        var counts = new int[256];
        foreach (var value in one)
            counts[value]++;
        foreach (var value in other)
            counts[value]--;
        return !counts.AsSpan().ContainsAnyExcept(0);
    }

    /// <summary>Null if the bytes are not JSON.</summary>
    private static string? SortedJsonOf(byte[] bytes)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes);
            return Sorted(document.RootElement);
        }
        catch (Exception other) when (other is JsonException or InvalidOperationException)
        {
            return null;
        }

        static string Sorted(JsonElement json) => json.ValueKind switch
        {
            JsonValueKind.Object =>
                $"{{{Join(json.EnumerateObject().Select(static one => $"\"{one.Name}\":{Sorted(one.Value)}"))}}}",
            JsonValueKind.Array => $"[{Join(json.EnumerateArray().Select(Sorted))}]",
            _ => json.GetRawText(),
        };

        static string Join(IEnumerable<string> items) => string.Join(',', items.Order(StringComparer.Ordinal));
    }

    /// <summary>Null if the bytes are not compressed in this way.</summary>
    private static byte[]? Decompress(byte[] bytes, (Func<Stream, Stream> Open, int HeaderBytes) compression)
    {
        try
        {
            using var content = new MemoryStream();
            using (var stream = compression.Open(new MemoryStream(bytes)))
                stream.CopyTo(content);
            return content.Length > 0 && (2 * content.Length) + compression.HeaderBytes >= bytes.Length
                ? content.ToArray()
                : null;
        }
        catch (Exception other) when (other is InvalidDataException or InvalidOperationException or IOException)
        {
            return null;
        }
    }
}
