using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class DismissCommand
{
    private const int MaxListed = 10;

    private static readonly Argument<string> Task = TaskLookup.Argument("A name or an id");

    private static readonly Option<string> At = Options.Text("--at", "TIME", "Dismiss this scheduled time");

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Dismiss all times up to this one, which can be in the future");

    public static readonly CliCommand Command = new("dismiss", "Say that an outstanding time needs no run", RunAsync)
    {
        Takes = [Task, At, Until],
        Remarks = "It changes no run. Without --at and --until, it asks about the task's only outstanding time.",
        Examples =
        [
            "xcron dismiss pay/settle --at '2026-12-24 01:00' --note 'booked by hand'",
            "xcron dismiss pay/settle --until +3d --note 'planned pause'",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var (at, until) = (cli.GetTime(At), cli.GetTime(Until));
        if (at is not null && until is not null)
            throw CommandException.Usage("use --at or --until, but not both");
        var task = (await cli.Api.FindTaskAsync(cli.Get(Task)!)).Data;
        var isChosen = at is null && until is null;
        var time = isChosen
            ? await FindOnlyAsync(cli, task)
            : await cli.Api.ExactTimeAsync(task, (at ?? until)!.Value);

        var body = new JsonObject { ["task_id"] = task.TaskId };
        body[until is null ? "scheduled_time" : "until"] = UnixTime.Format(time.UnixMs);
        var what = $"{task.Label} {(until is null ? "for" : "for all times up to")} {cli.Times.WithOffset(time)}";
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would dismiss {what}.", body);
        if (isChosen)
            await cli.ConfirmAsync(task, $"Dismiss {what}?");

        var reply = await cli.Api.SendAsync<DismissResponse>(ApiRequest.Post("dismissRun", body, isRepeatable: true));
        var isDone = reply.Data.Warnings?.Any() != true;
        var left = $"Still outstanding: {Words.Number(reply.Data.Outstanding)}.";
        cli.Report(isDone ? $"Dismissed {what}. {left}" : left, reply.Json);
        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    private static async Task<Moment> FindOnlyAsync(Invocation cli, TaskResponse task)
    {
        var runs = await cli.Api.ListRuns([("task_id", task.TaskId), ("status", "outstanding")], MaxListed).ReadAsync()
            .Select(static run => run.Data).ToListAsync(cli.Interrupt);
        return runs switch
        {
            [{ Missed: 0 } only] => only.ScheduledTime,
            [] => throw new CommandException(ExitCode.Failed, $"{task.Label} has no outstanding time"),
            _ => throw new CommandException(
                ExitCode.Usage, $"{task.Label} has {task.Outstanding} outstanding times; use --at or --until")
            {
                Details = [.. runs.Select(run => $"{cli.Times.Exact(run.ScheduledTime)}  {run.Cause}")],
            },
        };
    }
}
