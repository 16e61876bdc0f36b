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

        // Wanted are the runs that need a repair, and the run that blocks the task if it waits for a retry. A run in
        // doubt is left out, because the service may have done its work already.
        var wanted = rows.FindAll(row => row is { NeedsRepair: true, InDoubt: false }
            || (Holdup.Of(task) is { Root.Cause: "retrying" } root && root.Is(row)));
        var inDoubt = rows.Count(static row => row.InDoubt);

        // The table omits the times that another time holds back.
        Show(rows.FindAll(static row => row.WaitsFor is null), inDoubt);

        // The node may leave out some wanted runs too (leftOut), and its warnings must come before the question.
        var plan = wanted.Count == 0
            ? null
            : await RepairRequest.SendAllAsync(cli.Api, task.TaskId, wanted[0].ScheduledTime, isDryRun: true);

        // The node's counts are for all runs from the first wanted time on, so they are capped at the wanted ones.
        var planned = Math.Min(wanted.Count, (plan?.Started ?? 0) + (plan?.Remaining ?? 0));
        var leftOut = Math.Min(wanted.Count - planned, plan?.LeftOut ?? 0);
        var what = $"{Words.Count(wanted.Count - leftOut, "run")} of {task.Label}";
        var result = new JsonObject
        {
            ["runs"] = new JsonArray([.. listed.Select(static row => JsonObject.Create(row.Json))]),
            ["in_doubt"] = inDoubt,
            ["left_out"] = inDoubt + leftOut,
        };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would repair {what}.", result);
        if (wanted.Count > leftOut)
        {
            await cli.ConfirmAsync(task, $"Repair {what}, oldest first?");
            await StartAllAsync(wanted);
        }

        var changedMeanwhile = wanted.Count - leftOut - _started;
        result["started"] = _started;
        var failed = 0;
        if (cli.Get(RunCommand.Wait))
        {
            failed = await CountFailuresAsync([.. wanted, .. rows.Where(IsUnderWay)]);
            result["failed"] = failed;
        }

        cli.Report(
            Words.Join(
                " ",
                wanted.Count == 0 ? "Nothing was started." : $"Started {Words.Count(_started, "run")} of {task.Label}.",
                leftOut > 0 ? $"Left out, and still unresolved: {leftOut}." : null,
                changedMeanwhile > 0 ? $"Not started, because they have changed meanwhile: {changedMeanwhile}." : null,
                failed > 0 ? $"Did not succeed: {failed}. See xcron runs {task.Label} --status unresolved" : null),
            JsonElement.Parse(result.ToJsonString()));
        var holdup = await Holdup.ReadAsync(cli.Api, task);
        if (holdup is not null)
            cli.Terminal.Note(holdup.Describe());
        var isComplete = inDoubt + leftOut + failed == 0;
        return isComplete && holdup is not { IsStuck: true } ? ExitCode.Ok : ExitCode.Failed;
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

    private void Show(List<TaskRunResponse> rows, int inDoubt)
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
        if (inDoubt > 0)
        {
            cli.Terminal.Warn(
                $"left out: {Words.Count(inDoubt, "run")}. The work may be done. Ask the service, and then use "
                + "xcron retry or xcron dismiss with --at");
        }

        if (rows.Count(static row => row.Caution == Cautions.PastDeadline) is > 0 and var late)
            cli.Terminal.Warn($"the deadline has passed for {Words.Count(late, "run")}");
    }

    /// <summary>
    /// A task has room for only so many open runs. The node starts those that fit, and returns the first time that did
    /// not. This waits, and goes on from that time, up to the last run that was shown.
    /// </summary>
    private async Task StartAllAsync(List<TaskRunResponse> rows)
    {
        try
        {
            var next = rows[0].ScheduledTime;
            var lastMs = rows[^1].ScheduledTime.UnixMs;
            for (var waitingSince = cli.Time.GetTimestamp(); ;)
            {
                var response = await RepairRequest.SendAllAsync(cli.Api, task.TaskId, next);
                _started += response.Started ?? 0;
                if (response.ScheduledTime is not { } time || time.UnixMs > lastMs)
                    return;
                next = time;
                waitingSince = response.Started > 0 ? cli.Time.GetTimestamp() : waitingSince;
                await WaitForRoomAsync(cli.Time.GetElapsedTime(waitingSince));
            }
        }
        catch (Exception error) when (error is CommandException or OperationCanceledException)
        {
            cli.Terminal.Note($"Started {_started} of {rows.Count}. The same command goes on with the others.");
            throw;
        }
    }

    private async Task WaitForRoomAsync(TimeSpan waited)
    {
        const string NoRoom = "the task has no room for more open runs";
        if (await Holdup.ReadAsync(cli.Api, task) is { IsStuck: true } holdup)
            throw holdup.Refuse(NoRoom);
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
            var holdup = await Holdup.ReadAsync(cli.Api, task);
            var left = await cli.Api.RunsOfAsync(task.TaskId, status: "unsettled").Select(static row => row.Data)
                .Where(row => times.Contains(row.ScheduledTime)).ToListAsync(cli.Interrupt);
            if (!left.Exists(IsUnderWay) || holdup is { IsStuck: true })
                return left.Count;
            var ended = times.Count - left.Count(IsUnderWay);
            cli.Terminal.ShowProgress((double)ended / times.Count, $"{ended} of {times.Count} have ended");
            await Task.Delay(Pause, cli.Time, cli.Interrupt);
        }
    }
}
