using System.CommandLine;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class DismissCommand
{
    private const int MaxListed = 10;

    private static readonly Argument<string> Task = TaskLookup.Argument("A name or an id", isOptional: true);

    private static readonly Option<string> At = Options.Text("--at", "TIME", "Dismiss the run of this time");

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Dismiss all runs up to this time or day, which can be in the future");

    private static readonly Option<bool> Skip =
        Options.Switch("--skip", "With in_order: also dismiss runs that have had no attempt");

    private static readonly Option<bool> Chain =
        Options.Switch("--chain", "Dismiss the time in every step of the task's chain");

    private static readonly Option<bool> Continue =
        Options.Switch("--continue", "The work was done by hand, so start the next steps");

    public static readonly CliCommand Command = new("dismiss", "Say that a run is not needed", RunAsync)
    {
        Takes = [Task, At, Until, Skip, Chain, Continue, .. TaskFilters.All],
        Remarks = "It sends nothing. With in_order, a dismissed run is never sent, and the later runs go on. Without "
            + "--at and --until, it asks about the run that blocks the others, the task's only outstanding run, "
            + "its only failed one, or else the only one that waits in its pause. With retry.for, it ends the retries.",
        Examples =
        [
            "xcron dismiss pay/settle --at '2026-12-24 01:00' --note 'booked by hand'",
            "xcron dismiss pay/settle --until +3d --note 'planned pause'",
            "xcron dismiss pay/settle --at '2026-12-25 01:00' --skip --chain",
            "xcron dismiss --prefix order/ --note 'cancelled by the sweep'",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var at = cli.GetTime(At);
        var until = cli.GetEnd(Until, isIncluded: true);
        if (at is not null && until is not null)
            throw CommandException.Usage("use --at or --until, but not both");
        if (cli.Get(Continue) && (cli.Get(Chain) || until is not null))
            throw CommandException.Usage(
                "--continue starts the next steps of one run, so it takes no --chain and no --until");
        if (MatchingRepair.IsAsked(cli, Task))
        {
            return cli.Get(Chain) || cli.Get(Continue) || cli.Get(Skip) || at is not null
                ? throw CommandException.Usage("a filter takes only --until; name a task for the other options")
                : await new MatchingRepair(
                    cli, "dismiss", TaskFilters.Body(cli),
                    TaskDates.OfThisMachine(cli, Until).GetEnd(Until, isIncluded: true)).RunAsync();
        }

        var task = (await cli.Api.FindTaskAsync(cli.Get(Task)!)).Data;
        var dates = await TaskDates.OfAsync(cli, task, At, Until);
        at = await dates.GetRunAsync(At, task);
        until = dates.GetEnd(Until, isIncluded: true);
        dates.ShowInZone();

        var first = cli.Get(Chain) ? await TaskDates.FindFirstAsync(cli.Api, task) : task;
        var time = at ?? until ?? await FindBlockingTimeAsync(cli, task, first) ?? await FindOnlyAsync(cli, task);

        // The field followers of dismissRun: what becomes of this time in the later steps.
        var followers = cli.Get(Chain) && first.Followers is not null ? "dismiss" : cli.Get(Continue) ? "run" : null;
        return await new Dismissal(cli, first, time, isUntil: until is not null, followers)
            .RunAsync(cli.Get(Skip), asks: at is null && until is null);
    }

    /// <summary>
    /// The time that blocks the task, or null. Throws if that time belongs to a task that the person has not named,
    /// because a dismissal cannot be undone.
    /// </summary>
    /// <param name="first">The task, or with --chain the first step of its chain.</param>
    private static async Task<Moment?> FindBlockingTimeAsync(Invocation cli, TaskResponse task, TaskResponse first)
    {
        if (RootBlocker.Of(task) is not { } rootBlocker)
            return null;

        var holder = (await cli.Api.FindByIdAsync(rootBlocker.Root.TaskId ?? ""))?.Data;
        if (holder is not null && cli.Get(Chain))
            holder = await TaskDates.FindFirstAsync(cli.Api, holder);
        return holder?.TaskId == first.TaskId
            ? rootBlocker.Root.ScheduledTime
            : throw rootBlocker.Refuse($"{task.Label} waits for another task; name that task, or use --at or --until");
    }

    /// <summary>The time that is meant without --at and --until. Throws if there is none, or more than one.</summary>
    private static async Task<Moment> FindOnlyAsync(Invocation cli, TaskResponse task)
    {
        if (task is { Outstanding: not > 0, IsInOrder: false }
            && await RetryCommand.FindRetryingAsync(cli, task) is { } retrying)
            return retrying.ScheduledTime;

        var status = task.Outstanding > 0 ? "outstanding" : "failed";
        var runs = await cli.Api.RunsOfAsync(task.TaskId, status: status).Select(static run => run.Data)
            .Where(static run => run.Cause is not null || run.NeedsRepair).ToListAsync(cli.Interrupt);
        if (runs.Count == 0 && task is { Paused: true, OpenFailure: null })
        {
            status = "waiting";
            runs = await cli.Api.RunsOfAsync(task.TaskId, status: status).Select(static run => run.Data)
                .ToListAsync(cli.Interrupt);
        }

        // A row with Missed stands for skipped times, which can be several.
        return runs switch
        {
            [{ Missed: 0 } only] => only.ScheduledTime,
            [] => (task.OpenFailure ?? (task.State == TaskWords.Expired ? task.LastRun : null))?.ScheduledTime
                ?? throw new CommandException(ExitCode.Failed, $"{task.Label} has no outstanding run and no failure")
                {
                    Details = task.LastRun is null ? [] : ["For a skipped run, use --at or --until."],
                },
            _ => throw new CommandException(
                ExitCode.Usage,
                $"{task.Label} has {Math.Max(task.Outstanding, runs.Count)} {status} runs; use --at or --until")
            {
                Details =
                [
                    .. from run in runs.Take(MaxListed)
                       select $"{cli.Times.WithOffset(run.ScheduledTime)}  {run.Cause ?? run.Error}".TrimEnd(),
                ],
            },
        };
    }
}
