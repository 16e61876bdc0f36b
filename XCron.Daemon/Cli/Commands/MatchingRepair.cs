using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// retry, dismiss and "run --again" for many runs. The node finds the runs; this shows them, asks, and reports.
/// </summary>
/// <param name="action">retry, dismiss or repeat.</param>
/// <param name="fields">The filters, and any other fields of the request.</param>
/// <param name="until">The last time to dismiss or repeat, or null.</param>
internal sealed class MatchingRepair(Invocation cli, string action, JsonObject fields, Moment? until = null)
{
    private const int MaxNamed = 10;

    private bool Repeats => action == "repeat";

    private (string Question, string Done) Verbs => action switch
    {
        "retry" => ("Retry", "Retried"),
        "dismiss" => ("Dismiss", "Dismissed"),
        _ => ("Repeat", "Repeated"),
    };

    /// <summary>
    /// True if the command has filters, and false if it names a task. Throws if it has both, neither, or an empty
    /// filter.
    /// </summary>
    public static bool IsAsked(Invocation cli, Argument<string> task) =>
        (cli.Get(task), TaskFilters.Query(cli)) switch
        {
            (not null, []) => false,
            (null, [_, ..] filters) when filters.TrueForAll(static filter => filter.Value != "") => true,
            (null, []) => throw CommandException.Usage(
                "name a TASK, or select tasks with a filter, such as --failing or --prefix TEXT"),
            _ => throw CommandException.Usage("name a TASK, or use a filter such as --prefix, but not both"),
        };

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        if (!Repeats)
            fields["skip_healthy"] = true;
        var request = Plans.OfBulk(action, fields, until);
        var plan = (await cli.Api.PlanAsync<ChangeTasksResponse>(request)).Data;
        foreach (var task in plan.Tasks.Take(MaxNamed))
            cli.Terminal.Note($"  {task.Name ?? task.TaskId}  {task.Error}".TrimEnd());
        if (plan.Changed > MaxNamed)
            cli.Terminal.Note($"  and {Words.Number(plan.Changed - MaxNamed)} more");

        var runs = Words.Count(plan.Runs ?? 0, Repeats ? "run" : "unresolved run");
        var what = $"{runs} of {Words.Count(plan.Changed, "task")}";
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {action} {what}.", JsonOf(plan));
        var question = $"{Verbs.Question} {what}?";
        return Report(plan.Changed == 0 ? plan : await cli.AskAndChangeAsync(request, plan, question, Repeats));
    }

    /// <summary>
    /// Whether runs that were left out make the command fail. They do not if they were left on purpose: they are
    /// dismissed, or wait for a pause or a backoff, or are those of periodic tasks, which need --until.
    /// </summary>
    private static bool IsLeftIncomplete(LeftOutRuns left) =>
        left.Reason is not (LeftOutRuns.Dismissed or LeftOutRuns.Periodic or LeftOutRuns.Paused);

    private static JsonObject JsonOf(ChangeTasksResponse outcome) => new()
    {
        ["tasks"] = outcome.Changed,
        ["runs"] = outcome.Runs ?? 0,
        ["refused"] = outcome.Refused + (outcome.LeftOut ?? []).Where(IsLeftIncomplete).Sum(static left => left.Count),
        ["left_out"] = (outcome.LeftOut ?? []).Sum(static left => left.Count),
    };

    private int Report(ChangeTasksResponse outcome)
    {
        cli.Report(
            $"{Verbs.Done} {Words.Count(outcome.Runs ?? 0, "run")}.",
            JsonElement.Parse(JsonOf(outcome).ToJsonString()));
        if (outcome.Refused > 0)
        {
            cli.Terminal.Error(
                $"not repaired: {Words.Count(outcome.Refused, "task")}",
                outcome.Errors.Take(MaxNamed).Select(static task => $"{task.Name ?? task.TaskId}: {task.Message}"));
        }

        return outcome.Refused > 0 || outcome.LeftOut?.Any(IsLeftIncomplete) == true ? ExitCode.Failed : ExitCode.Ok;
    }
}
