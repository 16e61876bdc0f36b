using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>The options that select tasks. They are the filters of listTasks.</summary>
internal static class TaskFilters
{
    public static readonly Option<string> Prefix = Options.Text("--prefix", "TEXT", "Only names that begin with this");
    public static readonly Option<string> Queue = Options.Text("--queue", "NAME", "Only tasks in this queue");

    public static readonly Option<string> UrlPrefix =
        Options.Text("--url-prefix", "URL", "Only callback URLs that begin with this");

    public static readonly Option<string> Family =
        Options.Text("--family", "NAME", "Only one-time tasks of this family, or those of --type");

    public static readonly Option<string> Match =
        Options.Text("--match", "PATTERN", "Only one-time tasks, or those of --type, such as 'order/*/cancel'");

    public static readonly Option<string> Type = Options.OneOf("--type", "TYPE", "Only", "periodic", "once");

    /// <summary>The search in lists of runs, which know less of a task.</summary>
    public static readonly Option<string> NamePart =
        Options.Text("--search", "TEXT", "Only tasks with this in their title or name, or URL if they have no name");

    private static readonly Option<string> Search =
        Options.Text("--search", "TEXT", "Only tasks with this in their name, title, URL or tags");

    private static readonly Option<string> Set = Options.Text("--set", "NAME", "Only tasks of this set of apply");
    private static readonly Option<string> Calendar =
        Options.Text("--calendar", "NAME", "Only tasks with this calendar");
    private static readonly Option<string> State =
        Options.OneOf("--state", "STATE", "Only", TaskWords.StateFilters);
    private static readonly Option<bool> Failing = Options.Switch("--failing", "Only tasks whose last run failed");

    private static readonly Option<string> PausedBy =
        Options.Text("--paused-by", "WHO", "Only tasks paused by this key, by restore or by http_410");

    private static readonly Option<string> PauseTime =
        Options.Text("--pause-time", "TIME", "Only the tasks of one pause, by the time that \"xcron status\" gives");

    private static readonly Option<string[]> Tag =
        new("--tag") { HelpName = "NAME:VALUE", Description = "Only tasks with this tag. Can be repeated" };

    public static Option[] All =>
    [
        Prefix, Match, Family, Search, Tag, Set, State, PausedBy, PauseTime, Failing, Type, Queue, Calendar, UrlPrefix,
    ];

    public static string? TypeOf(Invocation cli) =>
        cli.Get(Type) switch { "periodic" => "1", "once" => "2", _ => null };

    /// <summary>The filters that were given, by their names in the API.</summary>
    public static List<(string Name, string? Value)> Query(Invocation cli)
    {
        List<(string Name, string? Value)> query =
        [
            ("name_prefix", cli.Get(Prefix)),
            ("q", cli.Get(Search)),
            .. (cli.Get(Tag) ?? []).Select(tag => ("tag", (string?)tag)),
            ("set", cli.Get(Set)),
            ("state", cli.Get(State)),
            ("paused_by", cli.Get(PausedBy)),
            ("pause_time", cli.Get(PauseTime)),
            ("last_run", cli.Get(Failing) ? "failed" : null),
            ("type", TypeOf(cli)),
            ("family", cli.Get(Family)),
            ("match", cli.Get(Match)),
            ("queue", cli.Get(Queue)),
            ("calendar", cli.Get(Calendar)),
            ("url_prefix", cli.Get(UrlPrefix)),
        ];
        return query.FindAll(pair => pair.Value is not null);
    }

    /// <summary>The same as fields of a body.</summary>
    public static JsonObject Body(Invocation cli) => new(
        from pair in Query(cli)
        group (JsonNode?)pair.Value by pair.Name into values
        select KeyValuePair.Create(values.Key, values.Key == "tag" ? new JsonArray([.. values]) : values.Single()));
}
