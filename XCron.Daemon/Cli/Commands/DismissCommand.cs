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

    public static readonly CliCommand Command = new("dismiss", "Say that a scheduled time needs no run", RunAsync)
    {
        Takes = [Task, At, Until],
        Remarks = "It sends and cancels nothing. Without --at and --until, it asks about the task's only outstanding "
            + "time, or else about its only failed one.",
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
        var time = at ?? until ?? await FindOnlyAsync(cli, task);
        if (!isChosen && await OlderServer.IsInUseAsync(cli.Api, task))
            time = await OlderServer.ExactTimeAsync(cli.Api, task, time);

        var body = new JsonObject { ["task_id"] = task.TaskId };
        body[until is null ? "scheduled_time" : "until"] = UnixTime.Format(time.UnixMs);
        var what = $"{task.Label} {(until is null ? "for" : "for all times up to")} {cli.Times.WithOffset(time)}";
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would dismiss {what}.", body);
        if (isChosen)
            await cli.ConfirmAsync(task, $"Dismiss {what}?");

        var reply = await cli.Api.SendAsync<DismissResponse>(ApiRequest.Post("dismissRun", body, isRepeatable: true));
        var isPlanned = task.Watched && until?.UnixMs > cli.Times.Now.UnixMs;
        var isDone = reply.Data.Dismissed > 0 || isPlanned || reply.Data.Warnings?.Any() != true;
        var left = task.Watched ? $"Still outstanding: {Words.Number(reply.Data.Outstanding)}." : null;
        cli.Report(Words.Join(" ", isDone ? $"Dismissed {what}." : "Nothing was dismissed.", left), reply.Json);
        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    private static async Task<Moment> FindOnlyAsync(Invocation cli, TaskResponse task)
    {
        var status = task.Outstanding > 0 ? "outstanding" : "failed";
        var runs = await cli.Api.RunsOfAsync(task.TaskId, status: status).Select(static run => run.Data)
            .Where(static run => run.Cause is not null || run.NeedsRepair).ToListAsync(cli.Interrupt);
        return runs switch
        {
            [{ Missed: 0 } only] => only.ScheduledTime,
            [] => task.OpenFailure?.ScheduledTime
                ?? throw new CommandException(ExitCode.Failed, $"{task.Label} has no outstanding time and no failure"),
            _ => throw new CommandException(
                ExitCode.Usage,
                $"{task.Label} has {Math.Max(task.Outstanding, runs.Count)} {status} times; use --at or --until")
            {
                Details =
                [
                    .. from run in runs.Take(MaxListed)
                       select $"{cli.Times.Exact(run.ScheduledTime)}  {run.Cause ?? run.Error}",
                ],
            },
        };
    }
}
