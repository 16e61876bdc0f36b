using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Files;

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

    /// <summary>Shows the first errors of files, each as one whole line, and returns what ends the command.</summary>
    public static CommandException Report(Terminal terminal, IReadOnlyList<string> errors)
    {
        foreach (var error in errors.Take(MaxShown))
            terminal.Note(error);
        return CommandException.Usage(errors.Count < MaxShown
            ? $"found {Words.Count(errors.Count, "error")}; nothing was changed"
            : $"stopped after {MaxShown} errors; nothing was changed");
    }
}
