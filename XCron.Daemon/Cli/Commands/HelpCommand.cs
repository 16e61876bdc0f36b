using System.CommandLine;

namespace XCron.Daemon.Cli.Commands;

internal static class HelpCommand
{
    private static readonly Argument<string[]> Words = new("COMMAND");

    public static readonly CliCommand Command = new("help", "Explain a command", RunAsync) { Takes = [Words] };

    private static Task<int> RunAsync(Invocation cli)
    {
        var parsed = CommandTree.Parse(cli.Get(Words) ?? []);
        Mistakes.ThrowIfAny(parsed, wantsHelp: true);
        HelpText.Show((CliCommand)parsed.CommandResult.Command, cli.Terminal, cli.WithProgramName);
        return Task.FromResult(ExitCode.Ok);
    }
}
