using XCron.Daemon.Cli.Output;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Files;

/// <summary>Tells a person at a terminal what is wrong in files.</summary>
internal static class FileErrors
{
    private const int MaxShown = FileProblem.MaxShown;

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
