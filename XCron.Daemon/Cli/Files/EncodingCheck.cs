using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Files;

/// <summary>A comment in a file that xcron writes. It shows whether a shell has garbled the file on its way.</summary>
internal static class EncodingCheck
{
    /// <summary>The first line of a file. A text of ASCII cannot be garbled, and does not need it.</summary>
    public const string Line = $"{Label}{Sample} (keep this line)\n";

    private const string Label = "# encoding check: ";
    private const string Sample = "中文";

    /// <summary>Returns null if the text is whole, or has no such comment.</summary>
    public static FileProblem? FindDamage(string toml) =>
        toml.StartsWith(Label, StringComparison.Ordinal) && !toml.StartsWith(Label + Sample, StringComparison.Ordinal)
            ? new(1, "the text of this file is garbled, as by PowerShell's \">\". Write it again with --output FILE")
            : null;
}
