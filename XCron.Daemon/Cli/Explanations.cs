using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli;

/// <summary>Lays out what the node says about a problem.</summary>
internal static class Explanations
{
    public static string TitleOf(IExplained about) => about.Parts!.Title;

    /// <summary>All that follows the title. It can be empty.</summary>
    public static string RestOf(IExplained about) =>
        Words.Join(" ", about.Parts!.Details, Message.Quote(about.Parts.Answer)?.English, about.Next?.Text);

    public static string OnOneLine(IExplained about, bool showsCommand = true) => Words.Join(
        " ", $"{TitleOf(about).TrimEnd('.')}.", RestOf(about),
        showsCommand && about.Next?.Command is { } command ? $"Next: {command}" : null);

    /// <summary>Whether the command of the next step only shows the task with this id.</summary>
    public static bool AdvisesToShow(TaskTime run, string? taskId) => taskId is not null && run.TaskId == taskId
        && run.Next?.Command == CommandLines.Show(CommandLines.TargetOf(run.Name, taskId));
}
