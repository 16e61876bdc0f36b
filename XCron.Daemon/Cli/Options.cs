using System.CommandLine;
using System.Globalization;

namespace XCron.Daemon.Cli;

/// <summary>Creates the usual kinds of options, with errors that say what is allowed.</summary>
internal static class Options
{
    /// <summary>Takes no value, so that the next word is never mistaken for one.</summary>
    public static Option<bool> Switch(string name, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<string> Text(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    /// <summary>The description is followed by the choices.</summary>
    public static Option<string> OneOf(string name, string value, string description, params string[] choices) =>
        Choice(name, value, description, choices, static choice => choice);

    /// <summary>Offers the words that people read, and also accepts the API's values. Its value is the API's.</summary>
    public static Option<string> Status(params string[] apiValues) =>
        Choice("--status", "STATUS", "Only", apiValues, Words.OfStatus);

    public static Option<int?> Count(string name, string description) => new(name, "-n")
    {
        HelpName = "N",
        Description = description,
        CustomParser = result =>
        {
            if (int.TryParse(result.Tokens[0].Value, CultureInfo.InvariantCulture, out var count) && count > 0)
                return count;
            result.AddError($"{name} is \"{result.Tokens[0].Value}\"; must be a whole number above 0");
            return null;
        },
    };

    private static Option<string> Choice(
        string name, string value, string description, string[] choices, Func<string, string> wordOf)
    {
        var words = choices.Select(wordOf).ToArray();
        var list = $"{string.Join(", ", words[..^1])} or {words[^1]}";
        var option = Text(name, value, $"{description} {list}");
        option.CompletionSources.Add(words);
        option.CustomParser = result =>
        {
            var given = result.Tokens[0].Value;
            var found = Array.Find(choices, choice => choice == given || wordOf(choice) == given);
            if (found is null)
                result.AddError($"{name} is \"{given}\"; must be {list}");
            return found;
        };
        return option;
    }
}
