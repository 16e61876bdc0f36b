using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Commands;

internal static class StatusCommand
{
    private const string ProblemsPage = "/manual/problems";

    // On a terminal, everything fits one screen.
    private const int MaxShownProblems = 7;
    private const int MaxShownInFull = 3;

    public static readonly CliCommand Command = new("status", "Say whether everything is all right", RunAsync)
    {
        Remarks = "It lists each problem with what to do, and its consequences below it. It exits with 0 if there is "
            + "no problem, with 1 if there is one, and with 4 if no node responds or there is no leader.",
        Examples = ["xcron status", "xcron status --url 10.0.0.1,10.0.0.2,10.0.0.3", "xcron status --json | jq .ok"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var health = await Health.ReadAsync(cli.Api);
        var verdict = await health.ReadVerdictAsync(cli.Api);
        List<Finding> problems = [.. verdict.Problems];
        List<Finding> notices = [.. verdict.Notices];
        if (cli.IsJson)
            cli.Terminal.Json(JsonOf(health, problems, notices).ToJsonString());
        else
            Show(cli, health, problems, notices);

        // The leader can be lost between the two reads above, so both are asked whether there is one.
        return problems switch
        {
            [] => ExitCode.Ok,
            [var first, ..] when first.Is(ClusterProblems.NoLeader) => ExitCode.Unavailable,
            _ => health.HasLeader ? ExitCode.Failed : ExitCode.Unavailable,
        };
    }

    private static void Show(Invocation cli, Health health, List<Finding> problems, List<Finding> notices)
    {
        var terminal = cli.Terminal;

        // The positions of the problems that are no consequence of another. Each is followed by its consequences, so
        // the list is cut before a cause.
        var causes =
            problems.Index().Where(static one => one.Item.CausedBy is null).Select(static one => one.Index).ToArray();
        terminal.Line(problems.Count == 0
            ? Styled.Green("Everything is all right.")
            : Styled.Red($"{Words.Count(causes.Length, "problem")}:"));
        var shownCauses = CountShown([.. causes.Select(index => problems[index])]);
        var isCut = terminal.Width is not null && causes.Length > shownCauses;

        // A failed run in order causes the failure of its task. Both have the same title, so one line is enough.
        var titles = causes.Select(index => Explanations.TitleOf(problems[index])).ToHashSet();
        var shown = problems.Take(isCut ? causes[shownCauses] : problems.Count)
            .Where(problem => problem.CausedBy is null || !titles.Contains(Explanations.TitleOf(problem)));
        var isBrief = terminal.Width is not null && causes.Length > MaxShownInFull;
        terminal.Pairs([.. shown.SelectMany(problem => LinesOf(cli, problem, Styled.Red("!"), isBrief))]);
        if (isCut)
            terminal.Line(RestOf([.. causes[shownCauses..].Select(index => problems[index])]));
        else if (isBrief)
            terminal.Line(Styled.Dim("   A pipe or --json shows the details."));

        var byIsQuiet = notices.ToLookup(static notice => notice.WithoutAlert);
        terminal.Pairs(
        [
            .. byIsQuiet[false].SelectMany(notice => LinesOf(cli, notice, Styled.Yellow("-"), isBrief)),
            .. LinesOfQuiet(cli, [.. byIsQuiet[true]], isBrief),
        ]);
        terminal.Line();
        var anchors = isBrief ? [] : causes.Select(index => $"#{problems[index].Kind}").Distinct();
        var entries = anchors.Select(anchor => (Label: "manual", Text: cli.Api.Node + ProblemsPage + anchor));
        terminal.Pairs(
            [.. entries.Concat(FactsOf(cli, health)).Select(fact => (Styled.Dim(fact.Label), (Styled)fact.Text))]);
    }

    private static IEnumerable<(Styled, Styled)> LinesOf(Invocation cli, Finding found, Styled mark, bool isBrief)
    {
        var title = Explanations.TitleOf(found);
        if (found.CausedBy is not null)
            return [(" ", Styled.Dim($"As a result: {title}"))];

        // The title gets the time here, except for an outage.
        var needsTime = !ProblemKinds.Of(found).IsPast;
        var since = found.Since is { } began && needsTime ? $", since {cli.Times.ShortWithOffset(began)}" : "";

        var next = found.Next?.Command is { } command ? $"Next: {cli.WithProgramName(command)}" : null;

        // Below the first line come the explanation, the next command, and the other commands. Null is no line.
        // The brief form has only the caution and the next command, or the explanation if there is no such command.
        string?[] rest = isBrief && next is not null ? [found.Parts!.Caution, next] :
        [
            ResponseValue.OrNull(Explanations.RestOf(found)),
            next,
            .. from action in found.Actions ?? []
               where !isBrief && action.Command is not null && action.Command != found.Next?.Command
               let text = action.Text is null ? null : $"      {action.Text}"
               from line in (string?[])[$"Or:   {cli.WithProgramName(action.Command!)}", text]
               select line,
        ];
        return [(mark, title + since), .. rest.OfType<string>().Select(static line => ((Styled)" ", (Styled)line))];
    }

    /// <summary>Nobody wants to be called for tasks with "alert": false, so several get only their titles.</summary>
    private static IEnumerable<(Styled, Styled)> LinesOfQuiet(Invocation cli, Finding[] notices, bool isBrief)
    {
        if (notices.Length <= 1)
            return notices.SelectMany(notice => LinesOf(cli, notice, Styled.Yellow("-"), isBrief));

        var more = notices.Length > MaxShownInFull ? $"and {notices.Length - MaxShownInFull} more. " : "";
        return
        [
            (Styled.Yellow("-"), "Tasks with \"alert\": false are in trouble:"),
            .. notices.Take(MaxShownInFull).Select(static one => ((Styled)" ", (Styled)Explanations.TitleOf(one))),
            (" ", Styled.Dim($"{more}--json shows the details.")),
        ];
    }

    /// <summary>
    /// How many causes a terminal shows. A caution needs a line of its own, so a list that must be cut anyway ends
    /// where the screen is full.
    /// </summary>
    private static int CountShown(Finding[] causes)
    {
        if (causes.Length <= MaxShownProblems)
            return causes.Length;
        var count = 0;
        for (var lines = 0; lines + LinesFor(causes[count]) <= 2 * MaxShownProblems; count++)
            lines += LinesFor(causes[count]);
        return count;

        static int LinesFor(Finding found) => found.Parts!.Caution is null ? 2 : 3;
    }

    private static string RestOf(Finding[] hidden)
    {
        var cautions = hidden.Count(static found => found.Parts!.Caution is not null);
        var count = cautions == 0 ? $"{hidden.Length} more" : $"{hidden.Length} more ({cautions} with a caution)";
        return $"   and {count}, which a pipe or --json shows";
    }

    private static IEnumerable<(string Label, string Text)> FactsOf(Invocation cli, Health health)
    {
        yield return ("url", cli.Api.Node);
        if (health.Cluster is { } cluster)
        {
            var versions = Words.Join(" and ", cluster.Members.Select(member => member.Version).Distinct());
            yield return ("nodes", Words.Join(
                ", ",
                $"{cluster.Members.Count(member => member.Up)} of {cluster.Members.Count()} up",
                cluster.CanLose is { } spare && cluster.Members.Count() > 1 ? $"can lose {spare}" : null,
                cluster.Leader is null ? null : $"leader {cluster.Leader}",
                versions.Length == 0 ? null : $"version {versions}"));
            if (cluster.ClusterId is { } id)
            {
                var ids = cluster.Members.Select(static member => $"{member.Id} at {member.Host}");
                yield return ("ids", Words.Join(", ", [$"cluster {id}", .. ids]));
            }

            if (BackupOf(cli, cluster) is { } backup)
                yield return ("backup", backup);
        }
        else
        {
            yield return ("scope", "only the tasks and queues of your key's prefix, not the nodes");
        }

        if (health.Stats is not { Tasks: var tasks } stats)
            yield break;
        yield return ("tasks", Counts(
            (tasks.Scheduled, "scheduled"), (tasks.Running, "running or retrying"), (tasks.Paused, "paused"),
            (tasks.Completed + tasks.Failed + tasks.Expired, "finished")));
        if (stats.Rates is { Seconds: >= 1 } rates)
        {
            var runs = Counts(
                (Total(rates.Ok), TaskWords.Succeeded), (Total(rates.Failed), "failed"),
                (Total(rates.Skipped), "skipped"));
            yield return ("runs", $"{runs} in the last {Lengths.Of((int)rates.Seconds)}");

            long Total(double perSecond) => (long)Math.Round(perSecond * rates.Seconds);
        }
    }

    /// <summary>Null if no node that has answered writes backups.</summary>
    private static string? BackupOf(Invocation cli, ClusterResponse cluster) =>
        cluster.Members.Where(static member => member.Backups is not null)
            .MaxBy(static member => member.Backups!.Newest?.UnixMs ?? 0) switch
        {
            null => null,
            { Backups.Newest: { } newest, Host: var host } => $"newest {cli.Times.Relative(newest)}, by {host}",
            { Backups.Error: { } error } => $"none known: {error}",
            _ => "none yet",
        };

    private static string Counts(params (long Count, string What)[] counts) =>
        counts.Any(each => each.Count > 0)
            ? Words.Join(", ", counts.Select(each => each.Count > 0 ? $"{Words.Number(each.Count)} {each.What}" : ""))
            : "none";

    private static JsonObject JsonOf(Health health, List<Finding> problems, IEnumerable<Finding> notices) => new()
    {
        ["ok"] = problems.Count == 0,
        ["problems"] = ArrayOf(problems),
        ["notices"] = ArrayOf(notices),
        ["waits_for"] = ArrayOf(problems.Concat(notices).Select(static found => found.WaitsFor).OfType<TaskTime>()),
        ["outstanding"] = NodeOf(health.Outstanding)?["runs"]?.DeepClone() ?? new JsonArray(),
        ["failing"] = new JsonArray(
        [
            .. from task in health.Failing?.Tasks ?? []
               select new JsonObject
               {
                   ["task_id"] = task.TaskId,
                   ["name"] = task.Text("name"),
                   ["last_run"] = NodeOf(task.LastRun),
                   ["open_failure"] = NodeOf(task.OpenFailure),
                   ["next_repair"] = NodeOf(task.NextRepair),
               },
        ]),
        ["cluster"] = NodeOf(health.Cluster),
        ["stats"] = NodeOf(health.Stats),
    };

    private static JsonArray ArrayOf(IEnumerable<object> responses) => new([.. responses.Select(NodeOf)]);

    private static JsonNode? NodeOf(object? response) =>
        response is null ? null : JsonSerializer.SerializeToNode(response, ResponseJson.ContractOf(response.GetType()));
}
