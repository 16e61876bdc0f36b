using System.CommandLine;
using System.Text.RegularExpressions;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Manual;

/// <summary>Writes the pages in docs/reference from the tables that the program itself uses.</summary>
internal static partial class Reference
{
    public const string Usage = "usage: reference";
    public const string HowToWrite = "dotnet run --project XCron.Daemon.Tests -- reference";

    private static readonly Dictionary<string, Action<MarkdownPage>> Writers = new()
    {
        ["api.md"] = static page => new CallsPage(page).Write(),
        ["errors.md"] = WriteErrors,
        ["cli.md"] = WriteCommands,
        ["configuration.md"] = WriteSettings,
        ["metrics.md"] = WriteMetrics,
    };

    public static IEnumerable<string> Names => Writers.Keys;

    public static string PathOf(string name) => Path.Combine(DocumentsTests.Root, "docs", "reference", name);

    public static string TextOf(string name)
    {
        var page = new MarkdownPage();
        page.Block($"<!-- Do not edit this page. Change the code, and run: {HowToWrite} -->");
        Writers[name](page);
        return page.ToString();
    }

    public static void WriteAll()
    {
        foreach (var name in Names)
            File.WriteAllText(PathOf(name), TextOf(name));
    }

    /// <summary>
    /// By the names that Prometheus shows. A node registers some of them only with a setting, and shows others only
    /// after their first value. So they are read from the sources.
    /// </summary>
    public static IEnumerable<(string Name, string Meaning)> Metrics() =>
        from source in DocumentsTests.Sources("XCron.Daemon", "XCron.Raft")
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

    private static void WriteErrors(MarkdownPage page)
    {
        page.Block("# Errors");
        page.Block("A `code` other than 0 comes with a `reason` for programs and a `message` for people. "
            + "[Using the API](../guides/api.md#errors) says how to handle them.");
        page.Block("## Codes");
        page.Table(
            ["code", "HTTP", "meaning"],
            ApiReason.ByCode.Keys.Select(static code =>
                Row($"{code}", $"{ApiCode.HttpStatus(code)}", MarkdownPage.Plain(ApiCode.Meaning(code)))));
        page.Block("## Reasons");
        page.Table(
            ["reason", "code", "meaning"],
            from code in ApiReason.ByCode.Select(static one => ($"{one.Key}", Reasons: one.Value))
                .Append(("any", [ApiReason.LinesRejected]))
            from reason in code.Reasons
            select Row($"`{reason}`", code.Item1, MarkdownPage.Plain(ApiReason.Meaning(reason))));
    }

    private static void WriteCommands(MarkdownPage page)
    {
        page.Block("# Commands");
        page.Block("`xcron help COMMAND` shows the same. [The command line](../operate/command-line.md) explains "
            + "questions, times and exit codes.");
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
        page.Block("`xcron --help` shows the same. [Installing](../start/installing.md#settings) says where to put "
            + "them.");
        foreach (var section in Settings.All.GroupBy(static key => key.Section))
        {
            page.Block($"## {(section.Key.Length == 0 ? "Without a section" : section.Key)}");
            page.Table(
                ["key", "default", "meaning"],
                section.Select(static key => Row(
                    $"`{key.Name}`", $"`{key.DefaultToml}`",
                    MarkdownPage.Plain($"{key.Doc} Must be {key.Expectation}.")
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
