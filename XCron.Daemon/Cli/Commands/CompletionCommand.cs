using System.CommandLine;
using System.CommandLine.Completions;
using System.Text;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// Completion in shells. Their scripts only pass the words to the hidden command, so they never get out of date.
/// </summary>
internal static class CompletionCommand
{
    private const string Bash =
        """
        _xcron() {
            local line=${COMP_LINE:0:COMP_POINT} words
            read -ra words <<< "$line"
            [[ $line == *' ' ]] && words+=('')
            local last=${words[${#words[@]}-1]} IFS=$'\n'
            COMPREPLY=($("${words[0]/#\~/$HOME}" __complete -- "${words[@]:1}" 2>/dev/null))
            # Bash replaces only what follows the last colon.
            [[ $last == *:* && $COMP_WORDBREAKS == *:* ]] && COMPREPLY=("${COMPREPLY[@]#"${last%:*}:"}")
            return 0
        }
        complete -o default -F _xcron xcron xcron_server

        """;

    private const string Zsh =
        """
        #compdef xcron xcron_server
        _xcron() {
            local -a found
            found=(${(f)"$(${~words[1]} __complete -- "${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
            if (( $#found )); then compadd -a found; else _files; fi
        }
        if [[ $funcstack[1] == _xcron ]]; then _xcron "$@"; else compdef _xcron xcron xcron_server; fi

        """;

    private const string Fish =
        """
        function __xcron_complete
            set -l words (commandline -opc)
            set -l last (commandline -ct)
            $words[1] __complete -- $words[2..] "$last" 2>/dev/null | string match -r '.+'
            or __fish_complete_path "$last"
        end
        complete -c xcron -f -a '(__xcron_complete)'
        complete -c xcron_server -f -a '(__xcron_complete)'

        """;

    /// <summary>Nobody waits longer for the tab key.</summary>
    private static readonly TimeSpan NamesTimeout = TimeSpan.FromSeconds(2);

    private static readonly Argument<string[]> Typed = new("WORD");

    public static readonly CliCommand Command = new("completion", "Print the script that completes words in a shell")
    {
        Takes = [Printing("bash", Bash), Printing("zsh", Zsh), Printing("fish", Fish)],
        Remarks = "It completes commands, options and the names of tasks and nodes.",
        Examples =
        [
            "source <(xcron completion bash)    # in ~/.bashrc",
            "source <(xcron completion zsh)     # in ~/.zshrc, after compinit",
            "xcron completion fish > ~/.config/fish/completions/xcron.fish",
        ],
    };

    public static readonly CliCommand Complete =
        new("__complete", "Print what the last word can become", CompleteAsync) { Takes = [Typed], Hidden = true };

    private static CliCommand Printing(string shell, string script) => new(shell, $"For {shell}", cli =>
    {
        cli.Terminal.WriteRaw(Encoding.UTF8.GetBytes(script.ReplaceLineEndings("\n")));
        return Task.FromResult(ExitCode.Ok);
    });

    private static async Task<int> CompleteAsync(Invocation cli)
    {
        var words = cli.Get(Typed) is [_, ..] typed ? typed : [""];
        var candidates = await FindAsync(cli, words[..^1], words[^1]);
        foreach (var word in candidates.Where(word => word.StartsWith(words[^1], StringComparison.Ordinal)))
            cli.Terminal.Line(word);
        return ExitCode.Ok;
    }

    private static async Task<IEnumerable<string>> FindAsync(Invocation cli, string[] before, string last)
    {
        var parsed = CommandTree.Parse(before is ["help", ..] ? before[1..] : before);
        var command = parsed.CommandResult.Command;
        var options = command.Options.Union(GlobalOptions.All).ToList();

        // The last word is the value of an option, as in "xcron preview --day-off sk".
        if (before is [.., var previous] && options.Find(option => option.Name == previous) is { } previousOption
            && previousOption.ValueType != typeof(bool))
        {
            return previousOption.GetCompletions(CompletionContext.Empty).Select(item => item.Label);
        }

        if (last.StartsWith('-'))
            return options.Select(option => option.Name);
        if (command.Arguments is not [{ Name: TaskLookup.ArgumentName or NodeCommand.ArgumentName } argument])
            return command.Subcommands.Where(each => !each.Hidden).Select(each => each.Name);

        // The last word names a task or a node. The words before it may have a --url, which says whom to ask.
        using var typedCli = cli.With(parsed);
        return argument.Name == NodeCommand.ArgumentName
            ? await NodeCommand.HostsAsync(typedCli, NamesTimeout)
            : await typedCli.Api.NamesAsync("name_prefix", last, NamesTimeout);
    }
}
