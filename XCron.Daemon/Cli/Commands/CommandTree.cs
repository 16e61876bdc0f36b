using System.CommandLine;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Backups;
using XCron.Daemon.Cli.Calendars;

namespace XCron.Daemon.Cli.Commands;

/// <summary>All commands, in the order of the help.</summary>
internal static class CommandTree
{
    public static readonly CliCommand Root = new("xcron", "Look at a running xcron cluster, and control it")
    {
        Remarks = "If the cluster has API keys, put yours into XCRON_API_KEY. \"xcron help COMMAND\" explains a "
            + "command. Without a command, xcron starts a server; \"xcron help settings\" shows its settings.",
        Examples = ["xcron status", "xcron runs --status failed --since 2h", "xcron retry pay/settle --wait"],
        Takes =
        [
            .. GlobalOptions.All,
            StatusCommand.Command,
            ListCommand.Command,
            GetCommand.Command,
            RunsCommand.Command,
            HistoryCommand.Command,
            ChangesCommand.Command,
            WatchCommand.Command,
            CreateTaskCommand.Command,
            UpdateCommand.Command,
            RunCommand.Command,
            RetryCommand.Command,
            DismissCommand.Command,
            BackfillCommand.Command,
            CancelCommand.Command,
            ChangeCommand.Pause,
            ChangeCommand.Resume,
            ChangeCommand.Delete,
            QueueCommand.Command,
            NodeCommand.Command,
            PreviewCommand.Command,
            CalendarCommands.Command,
            ApplyCommand.Command,
            BackupCommand.Command,
            BackupsCommand.Command,
            RestoreCommand.Command,
            AcceptLossCommand.Command,
            WhoAmICommand.Command,
            InitCommand.Command,
            VersionCommand.Command,
            CompletionCommand.Command,
            CompletionCommand.Complete,
            HelpCommand.Command,
        ],
    };

    /// <summary>An argument such as "@every 5m" is a schedule, not the name of a file with more arguments.</summary>
    private static readonly ParserConfiguration Syntax = new() { ResponseFileTokenReplacer = null };

    public static ParseResult Parse(IReadOnlyList<string> arguments) => Root.Parse(arguments, Syntax);
}
