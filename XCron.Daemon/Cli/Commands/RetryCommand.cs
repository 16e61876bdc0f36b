using System.CommandLine;
using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Commands;

internal static class RetryCommand
{
    private const string Advice = "To retry that run, give its id to xcron retry.";

    private static readonly Argument<string> Task =
        TaskLookup.Argument("A name or an id, or the id of a run", isOptional: true);

    private static readonly Option<string> At =
        Options.Text("--at", "TIME", "Retry the run of this time, or send it if it was skipped");

    private static readonly Option<bool> All =
        Options.Switch("--all", "Show all unresolved runs, and retry them oldest first");

    public static readonly CliCommand Command = new("retry", "Try a failed run again, with the same run id", RunAsync)
    {
        Takes = [Task, RunCommand.Wait, At, All, .. TaskFilters.All],
        Remarks = "By default, it retries the latest failed run that is still unresolved. A "
            + "service that uses the run id as its idempotency key does not repeat what it has done. With "
            + "in_order, it sends the run that blocks the others now, also if that is another task's. With retry.for, "
            + "it sends the next attempt now.",
        Examples =
        [
            "xcron retry pay/settle --wait",
            "xcron retry pay/settle --at '2026-12-24 01:00'",
            "xcron retry pay/settle --all --dry-run",
            "xcron retry --match 'order/*/cancel'",
        ],
    };

    /// <summary>Finds a run between two attempts. Before max_attempts, next_repair may not name it.</summary>
    /// <exception cref="CommandException">The task has retry.for, and waits for its first attempt.</exception>
    public static async Task<TaskRunResponse?> FindRetryingAsync(Invocation cli, TaskResponse task)
    {
        var run = await cli.Api.RunsOfAsync(task.TaskId).Select(static run => run.Data)
            .TakeWhile(static run => run.IsOpen)
            .FirstOrDefaultAsync(static run => run.Error is not null, cli.Interrupt);
        if (run is not null || task is not { Type: 2, RetriesForTime: true, State: "waiting", OpenFailure: null })
            return run;
        throw new CommandException(
            ExitCode.Failed, $"{task.Label} has had no attempt yet; xcron sends it when its service and queue take it")
        {
            Details = [$"If it is not needed any more: xcron delete {task.Label}"],
        };
    }

    private static async Task<int> RunAsync(Invocation cli)
    {
        var at = cli.GetTime(At);
        if (at is not null && cli.Get(All))
            throw CommandException.Usage("use --at or --all, but not both");
        if (MatchingRepair.IsAsked(cli, Task))
        {
            return at is not null || cli.Get(RunCommand.Wait)
                ? throw CommandException.Usage("a filter such as --prefix takes no --at and no --wait")
                : await new MatchingRepair(cli, "retry").RunAsync();
        }

        var (found, named) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        var task = found.Data;
        if (named is not null && (at is not null || cli.Get(All)))
            throw CommandException.Usage("the id of a run takes no --at and no --all");
        var dates = await TaskDates.OfAsync(cli, task, At);
        at = await dates.GetRunAsync(At, task);
        dates.ShowInZone();
        if (cli.Get(All))
            return await new TaskRepair(cli, task).RunAsync();

        // The run to retry is, in this order: the one that the user has named; with in_order or retry.for, one that
        // waits for its next attempt; the one that the node names in next_repair.
        if ((named?.Data.ScheduledTime ?? at) is { } time)
            return await RepairAsync(cli, task, new(task.TaskId, time) { RunId = named?.Data.RunId });
        if (task is { NextRepair: null } and ({ IsInOrder: true } or { RetriesForTime: true } or { Paused: true })
            && await FindRetryingAsync(cli, task) is { } open)
            return await RepairAsync(cli, task, new(task.TaskId, open.ScheduledTime) { RunId = open.RunId });

        if (task is { NextRepair: null, NextAttemptTime: { } attempt })
        {
            throw new CommandException(
                ExitCode.Failed,
                $"{task.Label} is still retrying; its next attempt is at {cli.Times.WithOffset(attempt)}");
        }

        var next = task.NextRepair ?? throw new CommandException(
            ExitCode.Failed,
            $"{task.Label} has no failed run that needs a retry. For skipped or cancelled runs, use --all or --at")
        {
            Details = task.OpenFailure switch
            {
                null => [],
                { OwnBody: true } =>
                    ["The body of its failed run is forgotten.", Words.ForgottenBodyAdvice, DismissAdvice(task)],
                _ => [DismissAdvice(task)],
            },
        };
        if (next.TaskId != task.TaskId)
            task = await FindHolderAsync(cli, task, next);
        return await RepairAsync(cli, task, new(task.TaskId, next.ScheduledTime) { UnlessSettled = true });
    }

    private static string DismissAdvice(TaskResponse task) =>
        $"To end its failure without a run: xcron dismiss {task.Label}";

    /// <summary>
    /// Finds the task that blocks this one. A paused task is refused: somebody else may have paused it to do its work
    /// by hand. So is a task whose run is under way, because there is nothing to retry.
    /// </summary>
    private static async Task<TaskResponse> FindHolderAsync(Invocation cli, TaskResponse task, TaskTime next)
    {
        var holder = (await cli.Api.FindByIdAsync(next.TaskId ?? ""))?.Data;
        if (holder is null or { Paused: true } || next.Cause is RunCauses.Running or RunCauses.Queue)
            throw new Holdup(next).Refuse($"{task.Label} waits for another task; nothing was sent");
        cli.Terminal.Note($"{task.Label} waits for {cli.NameOf(next)}.");
        return holder;
    }

    private static Task<int> RepairAsync(Invocation cli, TaskResponse task, RepairRequest request) =>
        Holdup.ExplainAsync(cli, task, () => SendAsync(cli, task, request));

    private static async Task<int> SendAsync(Invocation cli, TaskResponse task, RepairRequest request)
    {
        var reply = await PlanAsync(cli, request);
        var plan = reply.Data;
        var time = reply.Data.ScheduledTime!.Value;
        var what = $"{task.Label} for {cli.Times.WithOffset(time)}";

        // Existing means that the run which the request asks for is already there, so nothing needs to be sent.
        if (plan.Existing)
        {
            return cli.IsDryRun
                ? cli.ReportDryRun($"Would start nothing: {what} already has a run.", request.ToBody())
                : await RunCommand.ReportAsync(cli, task, what, reply, plan.Settled ? null : Advice);
        }

        // The dry run has said what the time needs: a retry of its run, or a make-up, which has no run id yet.
        var runId = plan.Repair == RepairWords.Retry ? plan.RunId : null;
        var run = runId is null ? null : (await cli.Api.FindRunAsync(plan.TaskId, runId, time))?.Data;
        what += Words.WithBody(run);
        if (CautionMessages.OfWork(run?.Work) is { } caution)
            cli.Terminal.Warn($"{caution} It gets the same run id again.");

        // If the time was unsettled in the dry run, the node must refuse it if it has been settled since. If it was
        // already settled then, the person is asking for it all the same.
        request = new(plan.TaskId, time) { RunId = runId, Attempt = run?.Attempt, UnlessSettled = !plan.Settled };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {(runId is null ? "send" : "retry")} {what}.", request.ToBody());
        // After a warning, ask. A script cannot answer, so it would fail here. It is let through if the time is owed.
        if (plan.Warnings?.Any() == true && (!plan.Owed || cli.Terminal.CanAsk))
            await cli.ConfirmAsync(task, $"Send {what} anyway?");
        return await RunCommand.ReportAsync(cli, task, what, await request.SendAsync(cli.Api), Advice);
    }

    /// <summary>Only the node knows whether a time that is ahead of this machine's clock has a run.</summary>
    private static async Task<ApiReply<ChangeResponse>> PlanAsync(Invocation cli, RepairRequest request)
    {
        try
        {
            return await request.PlanAsync(cli.Api);
        }
        catch (ApiException error) when (
            !error.IsTemporary && cli.Get(At) is not null && request.Time.UnixMs > cli.Times.Now.UnixMs)
        {
            throw CommandException.Usage($"--at is {cli.Times.Full(request.Time)}; must be in the past");
        }
    }
}
