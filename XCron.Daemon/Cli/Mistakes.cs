using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli;

/// <summary>Explains what is wrong with the arguments, and what was probably meant.</summary>
internal static partial class Mistakes
{
    private const int MaxNamedOptions = 5;

    /// <summary>If the user wants help, only unknown words are mistakes. Missing or invalid values are not.</summary>
    public static void ThrowIfAny(ParseResult parsed, bool wantsHelp)
    {
        var command = parsed.CommandResult.Command;
        if ((Unknown(parsed) ?? (wantsHelp ? null : Invalid(parsed))) is { } mistake)
        {
            throw new CommandException(ExitCode.Usage, mistake)
            {
                Details = [$"See \"{HelpText.PathOf(command).Insert("xcron".Length, " help")}\"."],
            };
        }
    }

    /// <summary>Appends "did you mean" to the message if the written word is a typo of one of the names.</summary>
    public static string Suggest(string message, string written, IEnumerable<string> names)
    {
        var maxSlips = written.TrimStart('-').Length < 8 ? 1 : 2;
        var near = names.Where(name => HasNumbersOf(written, name) && HasNumbersOf(name, written)
            && NearestName.Distance(written.ToLowerInvariant(), name.ToLowerInvariant()) <= maxSlips);
        return NearestName.Find(written, near) is { } meant ? Ask(message, meant) : message;
    }

    public static string Ask(string message, string meant) => $"{message}; did you mean \"{meant}\"?";

    /// <summary>Whether the name has every written number. order/17 is another order than order/18.</summary>
    public static bool HasNumbersOf(string written, string name)
    {
        var numbers = Number().Matches(name).Select(static match => match.Value).ToList();
        return Number().Matches(written).All(match => numbers.Remove(match.Value));
    }

    /// <summary>Refuses all unknown options at once, each with its right form. Null if there is none.</summary>
    public static string? RefuseOptions(ParseResult parsed)
    {
        string[] options = [.. UnknownOptions(parsed).Take(MaxNamedOptions)];
        if (options.Length == 0)
            return null;

        var command = parsed.CommandResult.Command;
        var refusals = new List<string>();
        var lacksAdvice = false;
        foreach (var written in options)
        {
            var message = $"{written.Split('=')[0]} is not an option of \"{HelpText.PathOf(command)}\"";
            var advised = WithAdvice(message, parsed, written);
            lacksAdvice |= advised == message;
            refusals.Add(advised);
        }

        var ownOptions = command.Options.Where(each => !each.Hidden).Select(each => each.Name).ToList();
        if (lacksAdvice && command.Parents.Any() && ownOptions.Count > 0)
            refusals.Add($"Its own options are {string.Join(", ", ownOptions)}");
        return refusals.Aggregate(Sentences);
    }

    /// <summary>Puts a full stop between two sentences, unless the first has its own end.</summary>
    public static string Sentences(string first, string second) =>
        first is [.., '.' or '?'] ? $"{first} {second}" : $"{first}. {second}";

    /// <summary>The words that look like options, but are none of the command. They may have "=VALUE".</summary>
    private static IEnumerable<string> UnknownOptions(ParseResult parsed)
    {
        // The parser takes a misspelt option for an argument. "delete --dryrun x" must not delete x.
        var values = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(result => result.Tokens);

        // Words after "--" are meant as arguments, whatever they look like.
        var literal = parsed.Tokens.SkipWhile(token => token.Type != TokenType.DoubleDash).Select(token => token.Value);
        var words = values.Select(token => token.Value).Concat(parsed.UnmatchedTokens).Except(literal);
        return words.Where(LooksLikeOption);
    }

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Number();

    private static string? Unknown(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [[not '-', ..] word, ..])
            return RefuseCommand(parsed, word);

        // In "get tasks -l env=prod", the options are those of another command.
        if (RefuseOptions(parsed) is { } refusal)
            return CommandSuggestions.AdviceFor(parsed) is { } meant ? $"another command does that; {meant}" : refusal;

        var extra = parsed.UnmatchedTokens.Select(UrlSecrets.Hide).FirstOrDefault();
        if (extra is null)
            return null;
        var advice = CommandSuggestions.AdviceFor(parsed);
        if (advice is null && SwitchBefore(parsed, extra) is { } bare)
            return $"\"{extra}\" is one argument too many, and {bare} takes no value";
        if (command.Arguments.Count == 0)
            return Words.Join("; ", $"\"{HelpText.PathOf(command)}\" takes only options, not \"{extra}\"", advice);
        return advice is null
            ? $"\"{extra}\" is one argument too many. Put a value with spaces or * in quotes"
            : $"there is one argument too many; {advice}";
    }

    /// <summary>The option just before a word that no option has taken, as in --dry-run=client.</summary>
    private static string? SwitchBefore(ParseResult parsed, string word) =>
        parsed.Tokens.TakeWhile(token => token.Value != word).LastOrDefault() is { Type: TokenType.Option } option
            ? option.Value
            : null;

    private static string RefuseCommand(ParseResult parsed, string word)
    {
        var message = $"\"{UrlSecrets.Hide(word)}\" is not a command";
        if (CommandSuggestions.AdviceFor(parsed) is { } advice)
            return $"{message}; {advice}";

        var command = parsed.CommandResult.Command;
        var names = command.Subcommands.Where(each => !each.Hidden).Select(each => each.Name).ToList();

        // These two are not in the tree of commands, so they are added at the top level.
        if (!command.Parents.Any())
            names.AddRange(["recover", "test-server"]);
        var suggestion = Suggest(message, word, names);
        return suggestion == message ? $"{message}. The commands are {string.Join(", ", names)}" : suggestion;
    }

    /// <param name="message">The refusal of the option.</param>
    /// <param name="parsed">The whole line.</param>
    /// <param name="written">The option, perhaps with "=" and its value.</param>
    private static string WithAdvice(string message, ParseResult parsed, string written)
    {
        var command = parsed.CommandResult.Command;
        var parts = written.Split('=', 2);
        var option = parts[0];
        var value = parts.ElementAtOrDefault(1)
            ?? parsed.Tokens.Select(token => token.Value).SkipWhile(word => word != written).ElementAtOrDefault(1);
        if (OptionSuggestions.AdviceFor(command, option, value) is { } advice)
            return $"{message}; {advice}";

        // A word that has a meaning of its own is no typo.
        var isOfOtherCommand = parsed.RootCommandResult.Command.Subcommands
            .Any(other => other.Options.Any(each => each.Name == option));
        return isOfOtherCommand || OptionSuggestions.Knows(option)
            ? message
            : Suggest(message, option, command.Options.Union(GlobalOptions.All).Select(each => each.Name));
    }

    /// <summary>True for "--dryrun" and "-x", but not for "-" or "-1".</summary>
    private static bool LooksLikeOption(string word) => word is ['-', '-' or (>= 'A' and <= 'z'), ..];

    private static string? Invalid(ParseResult parsed)
    {
        var options = parsed.CommandResult.Children.Concat(parsed.RootCommandResult.Children).OfType<OptionResult>();
        if (options.FirstOrDefault(result => result.Tokens.Any(IsNoValue)) is { } bare)
            return $"{bare.Option.Name} needs a value";

        return parsed.Errors.Select(Describe).FirstOrDefault(message => message is not null);
    }

    /// <summary>
    /// "--search --dry-run" must not search for that text, and a variable of the shell that is empty must not select
    /// all tasks.
    /// </summary>
    private static bool IsNoValue(Token token) => token.Value is "" or ['-', '-', ..];

    private static string? Describe(ParseError error) => error.SymbolResult switch
    {
        // The parser misses a subcommand. The help of the command says more.
        CommandResult { Command.Subcommands.Count: > 0 } => null,
        ArgumentResult { Parent: CommandResult, Tokens: [] } missing => $"{missing.Argument.Name} is missing",
        OptionResult { Tokens: [] } bare when bare.IdentifierToken is not null => $"{bare.Option.Name} needs a value",
        _ => error.Message.ReplaceLineEndings(" ").Replace("\t", "", StringComparison.Ordinal),
    };
}
