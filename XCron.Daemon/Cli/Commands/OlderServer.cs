using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>A node before 0.5 does not say what a scheduled time needs, so the command line chooses the run.</summary>
internal static class OlderServer
{
    /// <summary>Whether the node is older than 0.5. Such a node has no next_repair, and refuses "unsettled".</summary>
    public static async Task<bool> IsInUseAsync(ApiClient api, TaskResponse task)
    {
        try
        {
            // The request only tests whether the node takes the status. Its time keeps the response small.
            if (task.NextRepair is null)
                await api.RunsOfAsync(task.TaskId, task.CreateTime, "unsettled").AnyAsync();
            return false;
        }
        catch (ApiException error) when (error.Code == ApiCode.BadRequest)
        {
            return true;
        }
    }

    /// <summary>
    /// The due times of @every have milliseconds, which tables do not show. So a whole second means the outstanding
    /// time within it, if there is one.
    /// </summary>
    public static async Task<Moment> ExactTimeAsync(ApiClient api, TaskResponse task, Moment time)
    {
        const int SecondMs = 1000;
        if (task.Outstanding == 0 || time.UnixMs % SecondMs != 0)
            return time;
        var found = await api.ListRuns(
            [
                ("task_id", task.TaskId), ("status", "outstanding"), ("since", UnixTime.Format(time.UnixMs)),
                ("until", UnixTime.Format(time.UnixMs + SecondMs)),
            ],
            limit: 1).ReadAsync().FirstOrDefaultAsync();

        // An item that stands for several missed times has the last of them in MissedUntil.
        var exact = found?.Data.MissedUntil ?? found?.Data.ScheduledTime ?? time;
        return exact.UnixMs - time.UnixMs is >= 0 and < SecondMs ? exact : time;
    }

    public static async Task<int> RetryAsync(Invocation cli, TaskResponse task, TaskRunResponse? named, Moment? at)
    {
        at = at is null ? null : await ExactTimeAsync(cli.Api, task, at.Value);
        var run = named ?? await FindAsync(cli, task, at);
        if (run is null)
            await RunCommand.CheckDueTimeAsync(cli, task, at!.Value);

        var what = $"{task.Label} for {cli.Times.WithOffset(run?.ScheduledTime ?? at!.Value)}";
        var body = run is null
            ? new JsonObject { ["task_id"] = task.TaskId, ["scheduled_time"] = at.ToApi() }
            : new JsonObject { ["run_id"] = run.RunId };
        if (run is { Attempt: > 0 })
            body["attempt"] = run.Attempt;
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {(run is null ? "send" : "retry")} {what}.", body);

        // The request may go to a second node if it names a time or an attempt. For a run without an attempt, it
        // names neither.
        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post(run is null ? "runTask" : "retryRun", body, isRepeatable: run is not { Attempt: 0 }));
        return await RunCommand.ReportAsync(cli, task, what, reply, RetryCommand.Advice);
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
                    $"{task.Label} remembers no failed run. For a run that was skipped or cancelled, use --at");
    }
}
