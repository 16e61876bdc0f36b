using XCron.Daemon.Cli.Output;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Runs a command such as "xcron status", and turns every way in which it ends into an exit code.</summary>
internal static class CliProgram
{
    /// <summary>The command that starts a node for tests. Like recover, it is not in the tree of commands.</summary>
    public const string TestServer = "test-server";

    /// <summary>
    /// Whether the arguments are a command, even a misspelt one. All others are for a server or for recover, and
    /// so is their help. This runs at every start of a server, so it does not load the parser.
    /// </summary>
    public static bool Handles(IReadOnlyList<string> arguments) =>
        arguments is [var first, ..] && first is not ("recover" or TestServer)
        && arguments is not ["help", "settings" or "recover" or TestServer]
        && (!first.StartsWith('-')
            || first.Split('=')[0] is "--url" or "--ca-file" or "--key-file" or "--proxy"
                or "--json" or "--yes" or "-y" or "--dry-run" or "--note"

                // These are refused, but with the right option of a command, and not as settings.
                or "--server" or "--endpoint" or "--token" or "--api-key" or "-o" or "-v" or "-V");

    public static Task<int> RunInThisProcessAsync(IReadOnlyList<string> arguments, DraftConfiguration draft)
    {
        var shell = new Shell(ProcessTerminal.Open(), Environment.GetEnvironmentVariable, TimeProvider.System, draft)
        {
            WithProgramName = static text => ProgramName.PutInto(text, ProgramName.OfThisProcess()),
        };
        return Signals.RunAsync(interrupt => RunAsync(arguments, shell, interrupt), shell.Time);
    }

    public static async Task<int> RunAsync(IReadOnlyList<string> arguments, Shell shell, CancellationToken interrupt)
    {
        var terminal = shell.Terminal;
        try
        {
            var parsed = CommandTree.Parse(arguments);
            var command = (CliCommand)parsed.CommandResult.Command;
            var wantsHelp = parsed.GetResult(GlobalOptions.Help) is { Implicit: false };

            // --help wins over mistakes in the arguments. But where a subcommand is expected, an unknown word is
            // reported, because it may be the misspelt command for which the user wants help.
            if (!wantsHelp || command.Subcommands.Count > 0)
                Mistakes.ThrowIfAny(parsed, wantsHelp);
            if (wantsHelp || command.Run is null)
            {
                HelpText.Show(command, terminal, shell.WithProgramName);
                return wantsHelp ? ExitCode.Ok : ExitCode.Usage;
            }

            var path = command.Options.Contains(OutputFile.Option) ? parsed.GetValue(OutputFile.Option) : null;
            if (path is "json" or "yaml" or "csv" or "toml" or "wide" or "name" or "table" or "text")
                terminal.Warn($"--output names a file, so this writes the file \"{path}\". For JSON, use --json");
            return path is not null
                ? await OutputFile.WriteAsync(path, file => InvokeAsync(shell with { Terminal = terminal.Into(file) }))
                : await InvokeAsync(shell);

            async Task<int> InvokeAsync(Shell own)
            {
                using var invocation = new Invocation(parsed, own, interrupt);
                return await command.Run(invocation);
            }
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            return ExitCode.Interrupted;
        }
        catch (OutputClosedException)
        {
            return ExitCode.OutputClosed;
        }
        catch (CommandException error)
        {
            terminal.Error(shell.WithProgramName(error.Message), error.Details.Select(shell.WithProgramName));
            return error.Exit;
        }
        catch (BadFileException error)
        {
            terminal.Error(shell.WithProgramName(error.Message), []);
            return ExitCode.Usage;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            terminal.Error(error.Message, []);
            return ExitCode.Failed;
        }
        finally
        {
            terminal.HideProgress();
        }
    }
}
