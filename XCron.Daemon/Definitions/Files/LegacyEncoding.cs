using System.Text;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Files;

/// <summary>The option --encoding, for files of days that are neither UTF-8 nor UTF-16.</summary>
internal sealed class LegacyEncoding(string? name)
{
    public const string Examples = "gbk, big5, shift_jis or windows-1252";

    /// <summary>Null if the option is not given.</summary>
    public Encoding? Named { get; } = name is null ? null : TextEncodings.Find(name)
        ?? throw new BadFileException($"--encoding is {Shown.Text(name)}; must be a name such as {Examples}");
}
