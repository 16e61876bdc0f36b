using System.CommandLine;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Cli;

/// <summary>Finds the right form for the options of other tools, such as --cron or -o json.</summary>
internal static partial class OptionSuggestions
{
    private const string Schedule = "SCHEDULE";

    /// <summary>
    /// The first form of each row that the command has is meant: an option, or an argument in capitals. A word of this
    /// table is never taken for a typo, even if the command has none of the forms.
    /// </summary>
    private static readonly (string Words, string Forms)[] Rows =
    [
        ("--from --since --after --start --start-date --start-time", "--since --from --after"),
        ("--to --until --before --end --end-date --end-time", "--until --to"),
        ("--cron --schedule --expression --spec", $"--schedule {Schedule}"),
        ("--at --time --when --date --run-at", $"--at --schedule {Schedule}"),
        ("--delay --in --every --interval", $"--schedule {Schedule}"),
        ("--zone --tz --time-zone", "--timezone"),
        ("--data -d --payload --message-body --body-content", "--body"),
        ("--retries --retry --max-retries --max-attempts --tries", "--attempts"),
        ("--headers -H", "--header"),
        ("--request --http-method -X", "--method"),
        ("--uri --target --callback --webhook --destination", "--callback-url URL"),
        ("--name --id --task --job", "NAME TASK --search"),
        ("--description --display-name", "--title"),
        ("--reason --comment --message -m", "--note"),
        ("--server --host --endpoint --address --addr --node", "--url"),
        ("--cacert --ca --ca-cert", "--ca-file"),
        ("--force --confirm --assume-yes --auto-approve", "--yes"),
        ("--check --plan --diff --test --noop", "--dry-run"),
        ("--tail --last --max --top --lines --count --limit", "--limit --count"),
        ("--sort --sort-by --order-by", "--order"),
        ("--state --status", "--state --status"),
        ("--failed --all-failed --errors", "--failing"),
        ("--filter --grep --query", "--search"),
        ("--label --labels --selector -l", "--tag"),
        ("--namespace --team", "--prefix"),
        ("--disabled --suspend", "--paused"),
        ("--overwrite --upsert", "--replace"),
        ("--duration", "--for"),
        ("--file --filename", "FILE"),
        ("--follow --watch -w --sync", "--wait"),
        ("--next --get", ""),
    ];

    /// <summary>The forms whose values are no secrets.</summary>
    private static readonly string[] PublicForms =
        ["--since", "--from", "--until", "--to", "--at", "--schedule", Schedule, "--timezone", "--limit", "FILE"];

    /// <summary>Whether the word is in the table, so that no similar spelling may be suggested for it.</summary>
    public static bool Knows(string option) => FormsOf(option) is not null;

    /// <summary>The words that follow the refusal, or null.</summary>
    /// <param name="command">The command that lacks the option.</param>
    /// <param name="option">As it was typed.</param>
    /// <param name="value">The word after it, or null.</param>
    public static string? AdviceFor(Command command, string option, string? value)
    {
        var form = FormsOf(option)?.Split(' ').FirstOrDefault(each => Has(command, each));
        var showsRuns = command.Name is "runs" or "history" or "list" or "get" or "status";
        return option switch
        {
            "--token" or "--key" or "--api-key" or "--apikey" or "--password" =>
                "put the key into XCRON_API_KEY, or name its file with --key-file",
            "--name" when command.Name == "update" => "to rename a task, use renamed_from in a file for xcron apply",
            "--format" when value != "json" && Has(command, "--schedule") => Name(command, "--schedule", option, value),
            "-o" or "--output" or "--format" => OfFormat(command, value),
            "-f" when Has(command, "FILE") => Name(command, "FILE", option, value),
            "-f" or "--file" or "--filename" when Has(command, "--set") && Path.HasExtension(value) =>
                "to select the tasks of a file, name its set: --set NAME",
            "-f" or "--follow" or "--watch" or "-w" when showsRuns => "to see runs as they happen, use: xcron watch",
            "-f" => Name(command, Has(command, "--wait") ? "--wait" : "--yes", option, value),
            "-n" when Has(command, "NAME") => Name(command, "NAME", option, value),
            "-n" when Has(command, "--prefix") => "to select names, use --prefix. To change nothing, use --dry-run",
            "-n" when command.Name == "get" => "to see more runs, use: xcron runs TASK -n N",
            "-v" or "-V" or "--version" when !command.Parents.Any() => "use: xcron version",
            "--all" or "-a" or "-A" when Has(command, "--limit") => "for all rows, use a pipe or a high --limit",
            "--failed" when Has(command, "--status") => "use --status failed",
            _ => form is null ? null : Name(command, form, option, value),
        };
    }

    private static string? FormsOf(string option) =>
        Array.Find(Rows, row => row.Words.Split(' ').Contains(option)).Forms;

    private static bool Has(Command command, string form) =>
        command.Options.Union(GlobalOptions.All).Any(option => option.Name == form)
        || command.Arguments.Any(argument => argument.Name == form);

    private static string OfFormat(Command command, string? value)
    {
        var own = value is "csv" or "toml" && Has(command, $"--{value}") ? $"--{value}" : "--json";
        var namesFile = value?.Contains('.') == true && Has(command, "--output");
        return $"did you mean \"{(namesFile ? "--output" : own)}\"?";
    }

    private static string Name(Command command, string form, string option, string? value)
    {
        var own = PublicForms.Contains(form) && PlainValue().IsMatch(value ?? "")
            ? CommandSuggestions.Quoted(ValueFor(option, value!))
            : null;
        if (form == "FILE" && own is not null)
            return $"the file needs no option: {HelpText.PathOf(command)} {own}";
        if (!form.StartsWith('-'))
            return $"give {(own is null ? "it" : own)} as {form}, without an option: {HelpText.UsageOf(command)}";

        var remark = form switch
        {
            "--attempts" => " It counts the first attempt too, so 3 retries are --attempts 4.",
            "--yes" => " It only skips the question.",
            _ => own is null ? "" : $" Write {form} {own}",
        };
        return $"did you mean \"{form}\"?{remark}";
    }

    private static string ValueFor(string option, string value) => option switch
    {
        "--delay" or "--in" => $"+{value.TrimStart('+')}",
        "--every" or "--interval" => $"@every {value}",
        _ => value,
    };

    /// <summary>A time, a zone, a cron line or a path, but no URL and no further option.</summary>
    [GeneratedRegex(@"^(?!-|.*://)@?[\w ./*+:,?-]+\z")]
    private static partial Regex PlainValue();
}
