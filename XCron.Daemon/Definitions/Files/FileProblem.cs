using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.Definitions.Files;

/// <summary>What is wrong or doubtful in a file.</summary>
/// <param name="Line">From 1, or 0 for the whole file.</param>
/// <param name="Message">A sentence without the place.</param>
/// <param name="Item">What the line belongs to, such as "task pay/settle", or null.</param>
internal sealed record FileProblem(int Line, string Message, string? Item = null)
{
    /// <summary>A reader can stop when it has found so many.</summary>
    public const int MaxShown = ApiLimits.MaxShownErrors;

    /// <summary>A message can quote a name of any length.</summary>
    private const int MaxCharacters = 2000;

    public string Message { get; init; } = Shown.Cut(Message, MaxCharacters);

    /// <summary>As compilers write it, so that editors and CI can link to the line.</summary>
    public string In(string file) =>
        $"{file}{(Line > 0 ? $":{Line}" : "")}: {(Item is null ? "" : $"{Item}: ")}{Message}";
}
