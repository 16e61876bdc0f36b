using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Files;

/// <summary>The encoding that --encoding names, for files of days that are neither UTF-8 nor UTF-16.</summary>
internal sealed partial class LegacyEncoding(string? name)
{
    private const string Examples = "gbk, big5, shift_jis or windows-1252";

    private static readonly string[] Chinese = ["gbk", "big5"];

    private readonly Encoding? _encoding = name is null ? null : Find(name)
        ?? throw CommandException.Usage($"--encoding is {Shown.Text(name)}; must be a name such as {Examples}");

    /// <param name="place">The file, and its first line that is not UTF-8.</param>
    /// <param name="bytes">All of the file.</param>
    public string Decode(string place, byte[] bytes)
    {
        if (_encoding is null || TextOf(bytes, _encoding) is not { } text)
        {
            throw CommandException.Usage(
                $"{place}: has another encoding than {name ?? "UTF-8"}; name it with --encoding, such as {Examples}");
        }

        // A wrong encoding often gives valid text. The Chinese mark of a working day is then garbled, and would be
        // taken for the name of a holiday. So the file is refused if such marks appear only in another encoding.
        return !WorkingMark().IsMatch(text)
            && Array.Find(Chinese, other => WorkingMark().IsMatch(TextOf(bytes, Find(other)!) ?? "")) is { } better
                ? throw CommandException.Usage(
                    $"{place}: marks working days in {better}, not in {name}; give --encoding {better}")
                : text;
    }

    private static Encoding? Find(string label)
    {
        var pages = CodePagesEncodingProvider.Instance;
        var encoder = EncoderFallback.ExceptionFallback;
        var decoder = DecoderFallback.ExceptionFallback;
        try
        {
            return ushort.TryParse(label.TrimStart('c', 'C', 'p', 'P'), CultureInfo.InvariantCulture, out var page)
                ? pages.GetEncoding(page, encoder, decoder)
                : pages.GetEncoding(label, encoder, decoder) ?? Encoding.GetEncoding(label, encoder, decoder);
        }
        catch (Exception unknown) when (unknown is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    private static string? TextOf(byte[] bytes, Encoding encoding)
    {
        try
        {
            return encoding.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    [GeneratedRegex(@"[补補上]班|工作日|交易日|(?<!\p{L})班(?!\p{L})")]
    private static partial Regex WorkingMark();
}
