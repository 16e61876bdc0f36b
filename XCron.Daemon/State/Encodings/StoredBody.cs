using System.Buffers;
using System.Text;
using System.Text.Json;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// The body of a callback is stored as one JSON value: the object or array of callback.body as it was written, or
/// callback.text as a string. So the bytes alone say which it is, also in a run that keeps its body through an update.
/// </summary>
internal static class StoredBody
{
    public static bool IsText(ReadOnlySpan<byte> stored) => stored is [(byte)'"', ..];

    /// <summary>
    /// Stores a text as a JSON string. It escapes only what JSON requires. So equal texts are stored alike, and no text
    /// is longer than it was in its request.
    /// </summary>
    public static ReadOnlyMemory<byte> OfText(ReadOnlySpan<byte> utf8)
    {
        var stored = new ArrayBufferWriter<byte>(utf8.Length + 2);
        stored.Write("\""u8);
        foreach (var octet in utf8)
        {
            var escapeIndex = "\"\\\b\f\n\r\t"u8.IndexOf(octet);
            if (escapeIndex >= 0)
                stored.Write([(byte)'\\', "\"\\bfnrt"u8[escapeIndex]]);
            else if (octet < ' ')
                stored.Write(Encoding.ASCII.GetBytes($"\\u{octet:x4}"));
            else
                stored.Write([octet]);
        }

        stored.Write("\""u8);
        return stored.WrittenMemory;
    }

    /// <summary>The bytes to send.</summary>
    public static ReadOnlyMemory<byte> ContentOf(ReadOnlyMemory<byte> stored)
    {
        if (!IsText(stored.Span))
            return stored;
        var reader = new Utf8JsonReader(stored.Span);
        reader.Read();
        var text = new byte[stored.Length];
        return text.AsMemory(0, reader.CopyString(text));
    }
}
