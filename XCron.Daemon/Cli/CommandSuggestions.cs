using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli;

/// <summary>Finds the command for the words of other tools, such as "ls" or "describe job NAME".</summary>
internal static partial class CommandSuggestions
{
    private const string Tasks = "";

    /// <summary>The first command of each row that exists in the group is meant.</summary>
    private static readonly (string Words, string Commands)[] Verbs =
    [
        ("ls ll ps list-timers all search find query match", "list"),
        ("describe show inspect view cat info details", "get show list"),
        ("logs log tail executions attempts output", "runs"),
        ("add new schedule submit enqueue publish register put", "create add load"),
        ("rm del remove destroy drop unschedule unregister purge", "delete remove"),
        ("edit modify change patch set reschedule", "update load"),
        ("trigger exec execute fire invoke call send run-now", "run"),
        ("stop disable suspend hold deactivate", "pause"),
        ("start enable unpause unsuspend continue activate", "resume"),
        ("kill abort terminate", "cancel"),
        ("rerun redo replay requeue redrive", "retry"),
        ("ack acknowledge ignore resolve skip", "dismiss"),
        ("health ping check doctor stats problems alerts top", "status"),
        ("follow events monitor", "watch"),
        ("audit journal", "changes"),
        ("next explain parse", "preview"),
        ("import sync deploy load", "apply"),
        ("dump snapshot", "backup"),
        ("catchup", "backfill"),
        ("me", "whoami"),
        ("man usage", "help"),
        ("create", "add load"),
        ("delete", "remove"),
        ("get", "show list"),
    ];

    private static readonly (string Words, string Group)[] Nouns =
    [
        ("task tasks job jobs cron crons cronjob cronjobs crontab schedules", Tasks),
        ("queue queues", "queue"),
        ("node nodes member members cluster", "node"),
        ("calendar calendars holidays", "calendar"),
    ];

    /// <summary>What no single command does.</summary>
    private static readonly (string Words, string Advice)[] Others =
    [
        ("serve server daemon agent up start", "a server starts without a command: xcron [--conf FILE]"),
        ("config configure settings", "use: xcron help settings"),
        ("export", "use: xcron list --toml"),
        ("diff plan validate lint", "use: xcron apply FILE --dry-run"),
        ("failed failures errors dlq", "use: xcron list --failing"),
        ("rename mv move", "give the task its new name and renamed_from in a file for \"xcron apply FILE\", "
            + "or send its task_id and the new name to POST /xcron/updateTask"),
        ("wait await", "\"xcron run TASK --wait\" and \"xcron retry TASK --wait\" wait for the run that they send. "
            + "\"xcron watch TASK\" shows runs as they happen"),
        ("login auth", "put your key into XCRON_API_KEY, and check it with: xcron whoami"),
    ];

    /// <summary>What no command of a group does.</summary>
    private static readonly (string Group, string Verbs, string Advice)[] OthersOfGroups =
    [
        ("queue", "create add new update edit set",
            "declare the queue under [[queues]] in a file for \"xcron apply FILE\", or use POST /xcron/setQueue"),
        ("queue", "purge clear empty clean obliterate", "to delete the tasks of a queue: xcron delete --queue NAME"),
        ("queue", "delete remove rm", "use POST /xcron/deleteQueue"),
        ("calendar", "create add new update edit set",
            "days come from a file, or from a pipe: echo 2030-12-25 | xcron calendar load NAME - --yes"),
    ];

    /// <summary>Their values may be secrets, so a suggestion does not repeat them.</summary>
    private static readonly string[] PrivateOptions = ["--body", "--text", "--header", "--note"];

    /// <summary>Such as "use: xcron delete pay/settle". Null if the words mean nothing, or are right already.</summary>
    public static string? AdviceFor(ParseResult parsed)
    {
        var root = parsed.RootCommandResult.Command;
        string[] typed = [.. parsed.Tokens.Select(static token => token.Value)];
        var start = parsed.Tokens.TakeWhile(token => !BeginsCommand(token)).Count();
        if (typed[start..] is not [var first, .. var rest])
            return null;

        // "start pay/settle" is about a task, and "start" alone about a server.
        var namesTask = first == "start" && rest is [[not '-', ..], ..] && rest[0] != "server";
        if (!namesTask && Find(Others, first) is { } advice)
            return advice;
        if (AdviceForGroup(first, rest.FirstOrDefault() ?? "") is { } groupAdvice)
            return groupAdvice;
        if (Resolve(root, first, rest) is not var (command, arguments))
            return null;
        var path = HelpText.PathOf(command).Split(' ')[1..];
        if (typed.AsSpan(start).SequenceEqual([.. path, .. arguments]))
            return null;

        string[] line = [.. path, .. arguments, .. typed[..start]];
        var meant = root.Parse(line);
        var usage = $"use: {HelpText.UsageOf(command)}";
        if (Mistakes.RefuseOptions(meant) is { } refusal)
            return Mistakes.Sentences(usage, refusal);
        var isComplete = meant.Errors.Count == 0;
        return isComplete && CanRepeat(line) ? $"use: xcron {string.Join(' ', line.Select(Quoted))}" : usage;

        bool BeginsCommand(Token token) =>
            token.Type == TokenType.Command || parsed.UnmatchedTokens.Contains(token.Value);
    }

    /// <summary>For "xcron get tasks", after no task had that name. Null unless the word is such a noun.</summary>
    public static string? AdviceForName(string word) => Find(Nouns, word) switch
    {
        null => null,
        Tasks => $"Leave out \"{word}\" before the name of a task. To see all tasks: xcron list",
        var group => $"To see all {group}s: xcron {group} list",
    };

    /// <summary>A word of other tools stands in a row, between spaces.</summary>
    public static string? Find((string Words, string Meaning)[] rows, string word) =>
        Array.Find(rows, row => row.Words.Split(' ').Contains(word, StringComparer.OrdinalIgnoreCase)).Meaning;

    public static string Quoted(string word) => word.AsSpan().ContainsAny("* ?") ? $"'{word}'" : word;

    private static string? AdviceForGroup(string first, string second)
    {
        var group = Find(Nouns, first) ?? Find(Nouns, second);
        var verb = Find(Nouns, first) is null ? first : second;
        return Array.Find(OthersOfGroups, row => row.Group == group && row.Verbs.Split(' ').Contains(verb)).Advice;
    }

    /// <summary>The noun can stand before or after the verb, or be missing.</summary>
    private static (Command Command, string[] Arguments)? Resolve(Command root, string first, string[] rest)
    {
        var second = rest.FirstOrDefault() ?? "";
        if (Find(Nouns, first) is { } group)
        {
            var hasVerb = Below(GroupOf(group), second) is not null;
            if (hasVerb)
                return With(GroupOf(group), second, rest[1..]);
            var hasName = second is [not '-', ..];
            return hasName && group != Tasks ? null : With(GroupOf(group), "get", rest);
        }

        return Find(Nouns, second) is { } named ? With(GroupOf(named), first, rest[1..]) : With(root, first, rest);

        Command GroupOf(string name) => root.Subcommands.FirstOrDefault(each => each.Name == name) ?? root;
    }

    private static (Command, string[])? With(Command group, string verb, string[] arguments)
    {
        var command = Below(group, verb);
        var lacksName = arguments is [] or [['-', ..], ..];
        if (command?.Name is "get" or "show" && lacksName)
            command = Below(group, "list");
        return command is null ? null : (command, arguments);
    }

    private static Command? Below(Command group, string verb) =>
        $"{verb} {Find(Verbs, verb)}".Split(' ')
            .Select(name => group.Subcommands.FirstOrDefault(each => each.Name == name && !each.Hidden))
            .FirstOrDefault(static command => command is not null);

    /// <summary>A line is repeated whole or not at all. Without its --dry-run, it would do something else.</summary>
    private static bool CanRepeat(string[] line) =>
        line.All(word => PlainWord().IsMatch(word)) && !line.Intersect(PrivateOptions).Any();

    [GeneratedRegex(@"^[\w./*+-]+\z")]
    private static partial Regex PlainWord();
}
