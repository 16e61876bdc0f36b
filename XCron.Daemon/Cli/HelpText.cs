using System.CommandLine;
using XCron.Daemon.Cli.Output;

namespace XCron.Daemon.Cli;

/// <summary>Prints the help of a command. The parser's own help cannot show examples.</summary>
internal static class HelpText
{
    private const int MaxColumns = 80;

    /// <summary>Such as "xcron calendar set".</summary>
    public static string PathOf(Command command) =>
        command.Parents.FirstOrDefault() is Command parent ? $"{PathOf(parent)} {command.Name}" : command.Name;

    public static void Show(CliCommand command, Terminal terminal, Func<string, string> withProgramName)
    {
        var columns = Math.Min(terminal.Width ?? MaxColumns, MaxColumns);
        var isRoot = !command.Parents.Any();
        foreach (var line in Cells.Wrap(withProgramName($"{command.Description}. {command.Remarks}"), columns))
            terminal.Line(line);

        Heading("Usage");
        terminal.Line($"  {withProgramName(UsageOf(command))}");
        Section("Commands", command.Subcommands, each => each.Name);
        Section("Arguments", command.Arguments.Where(each => each.Description is not null), each => each.Name);
        Section("Options", isRoot ? [] : command.Options, UsageOf);
        Section("Options of all commands", GlobalOptions.All.Where(each => each != GlobalOptions.Help), UsageOf);
        if (command.Examples.Count > 0)
            Heading("Examples");
        foreach (var example in command.Examples)
            terminal.Line($"  {withProgramName(example)}");

        void Heading(string text)
        {
            terminal.Line();
            terminal.Line(Styled.Bold(text));
        }

        void Section<TSymbol>(string heading, IEnumerable<TSymbol> symbols, Func<TSymbol, string> usage)
            where TSymbol : Symbol
        {
            var shown = symbols.Where(symbol => !symbol.Hidden).ToList();
            if (shown.Count == 0)
                return;
            Heading(heading);
            var pairs = shown.Select(
                each => ((Styled)$"  {usage(each)}", (Styled)withProgramName(each.Description ?? "")));
            terminal.Pairs([.. pairs], columns);
        }
    }

    public static string UsageOf(Command command)
    {
        string[] arguments = command.Subcommands.Count > 0 ? ["COMMAND"] : [.. command.Arguments.Select(UsageOf)];
        return string.Join(' ', [PathOf(command), .. arguments, "[OPTIONS]"]);
    }

    public static string UsageOf(Option option)
    {
        var names = string.Join(", ", [.. option.Aliases, option.Name]);
        return option.ValueType == typeof(bool) ? names : $"{names} {option.HelpName ?? "VALUE"}";
    }

    private static string UsageOf(Argument argument)
    {
        var name = argument.Arity.MaximumNumberOfValues > 1 ? $"{argument.Name}..." : argument.Name;
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }
}
