using System.CommandLine;
using System.Text.RegularExpressions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Contract;
using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Manual;

/// <summary>Writes the pages in docs/reference from the tables that the program itself uses.</summary>
internal static partial class Reference
{
    public const string HowToWrite = "dotnet run --project XCron.Daemon.Tests/Manual";

    private const string Duration = "[duration](../guides/api.md#durations)";
    private const string AnyDuration = "duration such as \"5s\"";

    private static readonly Dictionary<string, Action<MarkdownPage, Language>> Writers = new(
        Subject.All.Select(static subject => KeyValuePair.Create<string, Action<MarkdownPage, Language>>(
            subject.Page, (page, language) => new CallsPage(page, subject, language).Write())))
    {
        ["api.md"] = static (page, _) => CallsPage.WriteIndex(page),
        ["errors.md"] = WriteErrors,
        ["cli.md"] = static (page, _) => WriteCommands(page),
        ["configuration.md"] = static (page, _) => WriteSettings(page),
        ["metrics.md"] = static (page, _) => WriteMetrics(page),
    };

    /// <summary>The pages that are also written in Chinese.</summary>
    private static readonly string[] Translated = ["tasks.md", "queries.md", "runs.md", "errors.md"];

    /// <summary>By their paths in the repository.</summary>
    public static IEnumerable<string> Pages => Writers.Keys.Select(static name => $"docs/reference/{name}")
        .Concat(Translated.Select(static name => $"docs/zh/reference/{name}"));

    public static string TextOf(string path)
    {
        var (page, language) = (new MarkdownPage(), new Language(isChinese: path.Contains("/zh/")));
        page.Block($"<!-- Do not edit this page. Change the code, and run: {HowToWrite} -->");
        Writers[Path.GetFileName(path)](page, language);
        return language.Missing.Count == 0
            ? page.ToString()
            : throw new InvalidOperationException(
                $"Translate these in Manual/chinese.txt:\n{string.Join('\n', language.Missing)}");
    }

    public static void Main()
    {
        foreach (var path in Pages)
            File.WriteAllText(Path.Combine(Repository.Root, path), TextOf(path));
    }

    /// <summary>
    /// By the names that Prometheus shows. A node registers some of them only with a setting, and shows others only
    /// after their first value. So they are read from the sources.
    /// </summary>
    public static IEnumerable<(string Name, string Meaning)> Metrics() =>
        from source in Repository.Sources("XCron.Daemon", "XCron.Raft")
        from metric in Instrument().Matches(source)
        let maker = metric.Groups["maker"].Value
        let unit = (metric.Groups["unit"].Value, maker) switch
        {
            ("s", _) or ("", "Histogram") => "_seconds",
            ("By", _) => "_bytes",
            _ => "",
        }
        let isCounter = maker.Contains("Counter") || maker.Contains("Total")
        let name = metric.Groups["name"].Value.Replace('.', '_') + unit + (isCounter ? "_total" : "")
        orderby name.Replace('_', ' ')
        let label = metric.Groups["label"] is { Success: true } found ? $" Label: {found}." : ""
        select (name, metric.Groups["meaning"] + label);

    private static void WriteErrors(MarkdownPage page, Language language)
    {
        var fields = ResponseFields.RefusalOf(ApiCalls.CreateTask).Fields.Select(field => Row(
            $"`{field.Name}`",
            language.Text(field.Name switch
            {
                "reason" => ResponseTexts.Reason,
                "data" => "Only from import, changeTasks, apply and previewSchedule. It has the fields of their "
                    + "response, and says what was done or what is wrong.",
                _ => field.Doc,
            })));
        var codes = ApiReason.ByCode.Keys.Select(code =>
            Row($"{code}", $"{ApiCode.HttpStatus(code)}", language.Text(ApiCode.Meaning(code))));
        var reasons =
            from code in ApiReason.ByCode.Select(static one => ($"{one.Key}", Reasons: one.Value))
                .Append((language.Markdown("any"), [ApiReason.LinesRejected]))
            from reason in code.Reasons
            select Row($"`{reason}`", code.Item1, language.Text(ApiReason.Meaning(reason)));

        page.Block(language.Markdown("# Errors"));
        page.Block(language.Markdown("[Using the API](../guides/api.md#errors) says how to handle them, and "
            + "[Everyday calls](../guides/calls.md) has examples."));
        Section("## Fields", ["field", "meaning"], fields);
        Section("## Codes", ["code", "HTTP", "meaning"], codes);
        Section("## Reasons", ["reason", "code", "meaning"], reasons);

        void Section(string heading, string[] heads, IEnumerable<string[]> rows)
        {
            page.Block(language.Markdown(heading));
            page.Table([.. heads.Select(language.Markdown)], rows);
        }
    }

    private static void WriteCommands(MarkdownPage page)
    {
        page.Block("# Commands");
        page.Block("`xcron help COMMAND` shows the same. [The command line](../operate/command-line.md) explains "
            + $"questions, times and exit codes. `DURATION` is a {Duration}.");
        page.Block("## Options of all commands");
        WriteOptions(GlobalOptions.All.Except([GlobalOptions.Help]), []);
        foreach (var command in Below(CommandTree.Root))
        {
            page.Block($"## {string.Join(' ', HelpText.PathOf(command).Split(' ').Skip(1))}");
            page.Block(MarkdownPage.Plain($"{command.Description}. {command.Remarks}".Trim()));
            page.Block($"```text\n{string.Join('\n', command.Examples.Prepend(HelpText.UsageOf(command)))}\n```");
            WriteOptions(command.Options, command.Arguments);
        }

        static IEnumerable<CliCommand> Below(Command parent) => parent.Subcommands.Where(static one => !one.Hidden)
            .Cast<CliCommand>().SelectMany(static command => Below(command).Prepend(command));

        void WriteOptions(IEnumerable<Option> options, IEnumerable<Argument> arguments) => page.Table(
            ["takes", "meaning"],
            arguments.Select(static one => (Usage: one.Name, Symbol: (Symbol)one))
                .Concat(options.Select(static one => (Usage: HelpText.UsageOf(one), Symbol: (Symbol)one)))
                .Where(static one => one.Symbol is { Hidden: false, Description: not null })
                .Select(static one => Row($"`{one.Usage}`", MarkdownPage.Plain(one.Symbol.Description!))));
    }

    private static void WriteSettings(MarkdownPage page)
    {
        page.Block("# Settings");
        page.Block("`xcron help settings` shows the same. [Installing](../start/installing.md#settings) says where "
            + "to put them.");
        foreach (var section in Settings.All.GroupBy(static key => key.Section))
        {
            page.Block($"## {(section.Key.Length == 0 ? "Without a section" : section.Key)}");
            page.Table(
                ["key", "default", "meaning"],
                section.Select(static key => Row(
                    $"`{key.Name}`", $"`{key.DefaultToml}`",
                    MarkdownPage.Plain($"{key.Doc} Must be {key.Expectation}.").Replace(AnyDuration, Duration)
                    + (key.IsReloadable ? " **It needs no restart.**" : ""))));
        }
    }

    private static void WriteMetrics(MarkdownPage page)
    {
        page.Block("# Metrics");
        page.Block("Each node has them at `/metrics` on its `monitor_port`. A counter or a histogram appears with its "
            + "first value. See also [Monitoring](../operate/monitoring.md).");
        page.Table(
            ["metric", "meaning"],
            Metrics().Select(static one => Row($"`{one.Name}`", MarkdownPage.Plain(one.Meaning))));
    }

    private static string[] Row(params string[] cells) => cells;

    [GeneratedRegex("""
        (?<maker>\w+)(<\w+>)?\(\s*"(?<name>xcron\.[a-z_.]+)",
        [^";]* ("file"[^";]*)?
        (?:"(?<unit>s|By|1|\{\w+\})",\s*)?
        "(?<meaning>[^"]+\.)" (,\s*"(?<label>[a-z_]+)",)?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Instrument();
}
