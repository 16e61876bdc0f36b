using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class CancelCommand
{
    private static readonly Argument<string> Task =
        TaskLookup.Argument("A task with one run in progress, or the id of a run");

    public static readonly CliCommand Command = new("cancel", "End a run, with no retry and no alert", RunAsync)
    {
        Takes = [Task],
        Remarks = "A long job keeps its slot until its worker has stopped. Cancel it again to free the slot at once.",
        Examples = ["xcron cancel pay/settle", "xcron cancel 921391165385015808-1797513572000"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var (task, named) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        (await TaskDates.OfAsync(cli, task.Data)).ShowInZone();
        var run = named?.Data ?? await FindOpenAsync(cli, task.Data);
        var what = $"the run of {task.Data.Label} for {cli.Times.WithOffset(run.ScheduledTime)}";
        if (run.EndTime is not null && run.Status != "cancelled")
            throw new CommandException(ExitCode.Failed, $"{what} has already ended: {run.StatusWord}");
        var body = new JsonObject { ["run_id"] = run.RunId };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would cancel {what}.", body);

        if (run is { Status: "cancelled", EndTime: null })
            await cli.ConfirmAsync("The run is cancelled, but its worker may still be at work. Free its slot?");
        var reply = await cli.Api.SendAsync<ChangeResponse>(ApiRequest.Post("cancelRun", body, isRepeatable: false));
        cli.Report($"Cancelled {what}.", reply.Json);

        // Only a long job has an AcceptTime.
        if (reply.Data.Running && run is { AcceptTime: not null, IsOpen: true })
            cli.Terminal.Note("Its worker learns of it with its next report.");
        return ExitCode.Ok;
    }

    private static async Task<TaskRunResponse> FindOpenAsync(Invocation cli, TaskResponse task)
    {
        var open = await cli.Api.RunsOfAsync(task.TaskId).Select(run => run.Data)
            .TakeWhile(run => run.EndTime is null && run.RunId is not null).ToListAsync(cli.Interrupt);
        return open switch
        {
            [var only] => only,
            [] => throw new CommandException(ExitCode.Failed, $"{task.Label} has no run in progress"),
            _ => throw new CommandException(ExitCode.Usage, $"{task.Label} has {open.Count} open runs; name one")
            {
                Details =
                [
                    .. open.Select(run => $"{run.RunId}  {cli.Times.WithOffset(run.ScheduledTime)}  {run.StatusWord}"),
                ],
            },
        };
    }
}
