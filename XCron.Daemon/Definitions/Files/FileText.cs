using System.Text;
using System.Text.Unicode;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Files;

/// <summary>The text of a file that people edit, however their editor has saved it.</summary>
internal static class FileText
{
    /// <summary>Turns the bytes of a file into text. The path is only for messages.</summary>
    /// <param name="legacy">What --encoding names. It is used only if the file is neither UTF-8 nor UTF-16.</param>
    public static string Decode(string path, byte[] bytes, LegacyEncoding? legacy = null)
    {
        // One command can read files in UTF-8 beside those for which --encoding is meant.
        var marked = TextEncodings.OfMark(bytes);
        var encoding = marked ?? (legacy?.Named is { } named && !Utf8.IsValid(bytes) ? named : TextEncodings.Utf8);
        if (encoding is not (UnicodeEncoding or UTF32Encoding) && bytes.Contains((byte)0))
        {
            throw new BadFileException(
                $"{path}: is not text; save it as UTF-8, and a spreadsheet as CSV. The name of gzip must end in .gz");
        }

        var content = bytes.AsSpan(marked?.Preamble.Length ?? 0);
        try
        {
            var text = encoding.GetString(content);
            return text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        }
        catch (DecoderFallbackException invalid)
        {
            var valid = content[..Math.Clamp(invalid.Index, 0, content.Length)];
            var line = TextEncodings.DecodeLossy(encoding, valid).AsSpan().Count('\n') + 1;
            var advice = legacy is null || marked is not null
                ? "must be saved as UTF-8"
                : $"name it with --encoding, such as {LegacyEncoding.Examples}";
            throw new BadFileException($"{path}:{line}: has another encoding than {encoding.WebName}; {advice}");
        }
    }
}
