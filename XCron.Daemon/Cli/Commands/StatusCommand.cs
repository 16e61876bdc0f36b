using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Cli.Output;

namespace XCron.Daemon.Cli.Commands;

internal static class StatusCommand
{
    private const int MaxShownProblems = 8;
    private const int MaxShownTasks = 6;

    public static readonly CliCommand Command = new("status", "Say whether everything is all right", RunAsync)
    {
        Remarks = "It exits with 0 if so; with 1 if a node is down or not ready, a link is broken, a time is "
            + "outstanding, a task is failing or lacks its predecessor, times wait for a person, a queue is paused, "
            + "alerts do not arrive or there is an incident; and with 4 if no node responds or there is no leader.",
        Examples = ["xcron status", "xcron status --url 10.0.0.1,10.0.0.2,10.0.0.3", "xcron status --json | jq .ok"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var health = await Health.ReadAsync(cli.Api);
        var verdict = await health.ReadVerdictAsync(cli.Api);
        List<Finding> problems = [.. verdict.Problems.Select(cli.Times.Wording.WithMessage)];
        List<Finding> notices = [.. verdict.Notices.Select(cli.Times.Wording.WithMessage)];
        if (cli.IsJson)
            cli.Terminal.Json(JsonOf(health, problems, notices).ToJsonString());
        else
            Show(cli, health, problems, notices);
        return problems switch
        {
            [] => ExitCode.Ok,
            [{ Kind: FindingKinds.NoLeader }, ..] => ExitCode.Unavailable,
            _ => health.HasLeader ? ExitCode.Failed : ExitCode.Unavailable,
        };
    }

    private static void Show(Invocation cli, Health health, List<Finding> problems, List<Finding> notices)
    {
        var terminal = cli.Terminal;
        terminal.Line(problems.Count == 0
            ? Styled.Green("Everything is all right.")
            : Styled.Red($"{Words.Count(problems.Count, "problem")}:"));
        var shown = terminal.Width is null ? problems.Count : MaxShownProblems;
        terminal.Pairs([.. problems.Take(shown).Select(problem => (Styled.Red("!"), (Styled)problem.Message))]);
        if (problems.Count > shown)
            terminal.Line($"   and {problems.Count - shown} more, which a pipe or --json shows");

        terminal.Pairs([.. notices.Select(notice => (Styled.Yellow("-"), (Styled)notice.Message))]);
        ShowOutstanding(cli, [.. health.Outstanding?.Runs.Where(run => !IsCounted(run)) ?? []]);
        ShowFailing(cli, [.. health.Failing?.Tasks ?? []]);
        terminal.Line();
        terminal.Pairs([.. FactsOf(cli, health).Select(fact => (Styled.Dim(fact.Label), (Styled)fact.Text))]);

        bool IsCounted(TaskRunResponse run) => run.WaitsFor is not null
            && problems.Any(found => found.WaitsFor is not null && found.Tasks!.Any(task => task.TaskId == run.TaskId));
    }

    private static void ShowOutstanding(Invocation cli, TaskRunResponse[] runs)
    {
        var table = new Table(new("OUTSTANDING", MinCells: Words.NameCells), "SCHEDULED", "CAUSE", "WORK");
        foreach (var run in runs.Take(MaxShownTasks))
            table.Add(run.Name ?? run.TaskId, cli.Cell(run.ScheduledTime), run.Cause, run.Work ?? Words.Nothing);
        if (!table.IsEmpty)
            cli.Terminal.Line();
        table.WriteTo(cli.Terminal);
        if (runs.Length > MaxShownTasks)
            cli.Terminal.Line(Styled.Dim("\"xcron runs --status outstanding\" shows all."));
    }

    private static void ShowFailing(Invocation cli, TaskResponse[] failing)
    {
        var table = new Table(new("FAILING TASK", MinCells: Words.NameCells), "FAILED", new("ERROR", MinCells: 20));
        foreach (var task in failing.Take(MaxShownTasks))
        {
            // A server of 0.3 has no open_failure.
            var failure = task.OpenFailure ?? task.LastRun;
            var ago = failure?.EndTime is { } end ? cli.Times.Relative(end) : Words.Nothing;
            table.Add(task.Label, ago, failure?.Error);
        }

        if (!table.IsEmpty)
            cli.Terminal.Line();
        table.WriteTo(cli.Terminal);
        if (failing.Length > MaxShownTasks)
            cli.Terminal.Line(Styled.Dim("\"xcron list --failing\" shows all."));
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
            (tasks.Scheduled, "scheduled"), (tasks.Running, "running"), (tasks.Paused, "paused"),
            (tasks.Completed + tasks.Failed + tasks.Expired, "finished")));
        if (stats.Rates is { Seconds: >= 1 } rates)
        {
            var runs = Counts(
                (Total(rates.Ok), "ok"), (Total(rates.Failed), "failed"), (Total(rates.Skipped), "skipped"));
            yield return ("runs", $"{runs} in the last {(int)rates.Seconds} s");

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
