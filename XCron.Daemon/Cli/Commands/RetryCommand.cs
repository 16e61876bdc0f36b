using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class RetryCommand
{
    private static readonly Argument<string> Task = TaskLookup.Argument("A name or an id, or the id of a run");

    private static readonly Option<string> At =
        Options.Text("--at", "TIME", "Retry the run of this scheduled time, or make up for it if it has none");

    public static readonly CliCommand Command = new("retry", "Try a failed run again, with the same run id", RunAsync)
    {
        Takes = [Task, RunCommand.Wait, At],
        Remarks = "By default, it retries the failed run with the latest scheduled time. A service that uses the run "
            + "id as its idempotency key does not repeat what it has done.",
        Examples = ["xcron retry pay/settle --wait", "xcron retry pay/settle --at '2026-12-24 01:00'"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var at = cli.GetTime(At);
        var (found, named) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        var task = found.Data;
        if (named is not null && at is not null)
            throw CommandException.Usage("the id of a run takes no --at");
        at = at is null ? null : await cli.Api.ExactTimeAsync(task, at.Value);
        var run = named?.Data ?? await FindAsync(cli, task, at);
        if (run is null)
            await RunCommand.CheckDueTimeAsync(cli, task, at!.Value);

        var what = $"{task.Label} for {cli.Times.Exact(run?.ScheduledTime ?? at!.Value)}";
        var body = run is null
            ? new JsonObject { ["task_id"] = task.TaskId, ["scheduled_time"] = at.ToApi() }
            : new JsonObject { ["run_id"] = run.RunId };
        if (run is { Attempt: > 0 })
            body["attempt"] = run.Attempt;
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {(run is null ? "make up for" : "retry")} {what}.", body);

        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post(run is null ? "runTask" : "retryRun", body, isRepeatable: run is not { Attempt: 0 }));
        return await RunCommand.ReportAsync(cli, task, what, reply, "To retry that run, give its id to xcron retry.");
    }

    /// <summary>Null if the given time has no run. Only the latest run of a scheduled time counts.</summary>
    private static async Task<TaskRunResponse?> FindAsync(Invocation cli, TaskResponse task, Moment? at)
    {
        var latest = await cli.Api.RunsOfAsync(task.TaskId, at).Select(run => run.Data)
            .Where(run => run.RunId is not null && run.Status != "skipped").DistinctBy(run => run.ScheduledTime)
            .ToListAsync(cli.Interrupt);
        return at is not null
            ? latest.FirstOrDefault()
            : latest.Where(run => run.Status == "failed").MaxBy(run => run.ScheduledTime.UnixMs)
                ?? throw new CommandException(
                    ExitCode.Failed,
                    $"{task.Label} remembers no failed run. For a time that was skipped or cancelled, use --at");
    }
}
