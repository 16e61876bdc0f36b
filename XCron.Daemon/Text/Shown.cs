using System.Text;

namespace XCron.Daemon.Text;

/// <summary>Formats a value for an error message: in quotes, and shortened if it is long.</summary>
internal static class Shown
{
    private const int MaxChars = 64;

    public static string Text(ReadOnlySpan<byte> utf8) => Text(Encoding.UTF8.GetString(utf8));

    public static string Text(string value) => $"\"{Cut(value, MaxChars)}\"";

    public static string Cut(string value, int maxChars) => value.Length <= maxChars ? value : $"{value[..maxChars]}…";
}
