using System.Globalization;
using System.Text;

namespace XCron.Daemon.Definitions;

/// <summary>The rules for the title of a task.</summary>
internal static class TaskTitle
{
    private const int MaxCharacters = 200;

    /// <summary>
    /// The longest emoji has 35 bytes. Without this limit, one letter could have any number of accents.
    /// </summary>
    private const int MaxBytes = MaxCharacters * 35;

    /// <summary>Counts characters as people do: an emoji, or a letter with its accents, is one.</summary>
    public static bool IsValid(ReadOnlySpan<byte> utf8)
    {
        if (utf8.Length > MaxBytes)
            return false;
        var title = Encoding.UTF8.GetString(utf8);
        return !title.Any(static character => char.IsControl(character) || character is '\u2028' or '\u2029')
            && (title.Length <= MaxCharacters || new StringInfo(title).LengthInTextElements <= MaxCharacters);
    }
}
