using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>xcron retry --all: shows the unsettled times of a task, and repairs those, oldest first.</summary>
internal sealed class TaskRepair(Invocation cli, TaskResponse task)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>How long it waits for one of the task's open runs to end, unless --wait is given.</summary>
    private static readonly TimeSpan MaxWaitForRoom = TimeSpan.FromMinutes(10);

    private int _started;

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync()
    {
        var listed = await ListAsync();
        var rows = listed.ConvertAll(static row => row.Data);

        // The table omits the times that another time holds back.
        Show(rows.FindAll(static row => row.WaitsFor is null));
        var plan = (await cli.Api.PlanAsync<ChangeResponse>(RequestFrom(null))).Data;
        var planned = plan.Started!.Value + plan.Remaining!.Value;
        var leftOut = plan.LeftOut!.Value;
        var what = $"{Words.Count(planned, "run")} of {task.Label}";
        var result = new JsonObject
        {
            ["runs"] = new JsonArray([.. listed.Select(static row => JsonObject.Create(row.Json))]),
            ["in_doubt"] = rows.Count(static row => row.InDoubt),
            ["left_out"] = leftOut,
        };
        cli.ShowEffects(plan.Preview);
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would repair {what}.", result);
        if (planned > 0)
        {
            await cli.ConfirmAsync($"Repair {what}, oldest first?");
            await StartAllAsync(plan.Plan!, planned);
        }

        result["started"] = _started;
        var failed = 0;
        if (cli.Get(RunCommand.Wait))
        {
            failed = await CountFailuresAsync(
                rows.FindAll(row => row is { NeedsRepair: true, InDoubt: false } || IsUnderWay(row)));
            result["failed"] = failed;
        }

        cli.Report(
            Words.Join(
                " ",
                planned == 0 ? "Nothing was started." : $"Started {Words.Count(_started, "run")} of {task.Label}.",
                leftOut > 0 ? $"Left out, and still unresolved: {leftOut}." : null,
                planned > _started ? $"Not started, because they have changed meanwhile: {planned - _started}." : null,
                failed > 0 ? $"Did not succeed: {failed}. See xcron runs {task.Label} --status unresolved" : null),
            JsonElement.Parse(result.ToJsonString()));
        var rootBlocker = await RootBlocker.ReadAsync(cli.Api, task);
        if (rootBlocker is not null)
            cli.Terminal.Note(rootBlocker.Describe());
        return leftOut + failed == 0 && rootBlocker is not { IsStuck: true } ? ExitCode.Ok : ExitCode.Failed;
    }

    /// <summary>Whether the time goes on by itself. With in_order, the times that are still due do too.</summary>
    private bool IsUnderWay(TaskRunResponse row) =>
        row.Repair == RepairWords.Wait && (task.IsInOrder || row.Status != "due");

    private async Task<List<ApiReply<TaskRunResponse>>> ListAsync()
    {
        var list = cli.Api.ListRuns([("task_id", task.TaskId), ("status", "unsettled")]);
        var rows = await list.ReadAsync().ToListAsync(cli.Interrupt);
        if (!list.IsComplete || rows.Exists(static row => row.Data.Missed > 1))
            cli.Terminal.Warn("xcron no longer lists all older runs one by one. Only listed runs are retried");
        return rows;
    }

    private void Show(List<TaskRunResponse> rows)
    {
        var table = new Table("SCHEDULED", "STATUS", "WORK", "REPAIR", new("DETAIL", MinCells: 12));
        foreach (var row in rows)
        {
            table.Add(
                cli.Times.WithOffset(row.ScheduledTime), Words.Status(row.StatusWord), row.Work ?? Words.Nothing,
                row.InDoubt ? Styled.Yellow("left out") : row.Repair, row.Detail);
        }

        if (!cli.IsJson)
            table.WriteTo(cli.Terminal);
    }

    /// <param name="from">The first time that is meant, or null for all.</param>
    private ApiRequest RequestFrom(Moment? from)
    {
        var body = new JsonObject { ["task_id"] = task.TaskId, ["all"] = true };
        if (from is { } time)
            body["scheduled_time"] = UnixTime.Format(time.UnixMs);
        return ApiRequest.Post("retryRun", body, isRepeatable: false);
    }

    /// <summary>
    /// A task has room for only so many open runs. The node starts those that fit, and returns the first time that did
    /// not. This waits, and goes on from that time.
    /// </summary>
    private async Task StartAllAsync(string plan, int planned)
    {
        try
        {
            Moment? next = null;
            for (var waitingSince = cli.Time.GetTimestamp(); ;)
            {
                var response = (await cli.Api.CarryOutAsync<ChangeResponse>(RequestFrom(next), plan)).Data;
                _started += response.Started ?? 0;
                next = response.ScheduledTime;
                if (next is null)
                    return;
                waitingSince = response.Started > 0 ? cli.Time.GetTimestamp() : waitingSince;
                await WaitForRoomAsync(cli.Time.GetElapsedTime(waitingSince));
            }
        }
        catch (Exception error) when (error is CommandException or OperationCanceledException)
        {
            cli.Terminal.Note($"Started {_started} of {planned}. The same command goes on with the others.");
            throw;
        }
    }

    private async Task WaitForRoomAsync(TimeSpan waited)
    {
        const string NoRoom = "the task has no room for more open runs";
        if (await RootBlocker.ReadAsync(cli.Api, task) is { IsStuck: true } rootBlocker)
            throw rootBlocker.Refuse(NoRoom);
        if (waited >= MaxWaitForRoom && !cli.Get(RunCommand.Wait))
            throw new CommandException(ExitCode.Failed, NoRoom);
        cli.Terminal.Warn($"{NoRoom}; waiting until some have ended");

        // Each call is in the journal, so a long wait asks less and less often.
        await Task.Delay(Pause + (waited / 4), cli.Time, cli.Interrupt);
    }

    /// <summary>Waits for the times, not for their runs, because the history may be too short for all runs.</summary>
    private async Task<int> CountFailuresAsync(List<TaskRunResponse> rows)
    {
        var times = rows.Select(static row => row.ScheduledTime).ToHashSet();
        while (true)
        {
            var rootBlocker = await RootBlocker.ReadAsync(cli.Api, task);
            var left = await cli.Api.RunsOfAsync(task.TaskId, status: "unsettled").Select(static row => row.Data)
                .Where(row => times.Contains(row.ScheduledTime)).ToListAsync(cli.Interrupt);
            if (!left.Exists(IsUnderWay) || rootBlocker is { IsStuck: true })
                return left.Count;
            var ended = times.Count - left.Count(IsUnderWay);
            cli.Terminal.ShowProgress((double)ended / times.Count, $"{ended} of {times.Count} have ended");
            await Task.Delay(Pause, cli.Time, cli.Interrupt);
        }
    }
}
