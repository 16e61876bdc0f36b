using System.CommandLine;
using System.Text.Json.Nodes;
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

    private static readonly Option<bool> IncludeUnknown =
        Options.Switch("--include-unknown", "With a filter: also runs with max_attempts 1 whose work may be done");

    public static readonly CliCommand Command = new("retry", "Try a failed run again, with the same run id", RunAsync)
    {
        Takes = [Task, RunCommand.Wait, At, All, IncludeUnknown, .. TaskFilters.All],
        Remarks = "By default, it retries the latest failed run that is still unresolved. A "
            + "service that uses the run id as its idempotency key does not repeat what it has done. With "
            + "in_order, it sends the run that blocks the others now, also if that is another task's. If a run "
            + "waits for its retry, it sends the next attempt now.",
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
            if (at is not null || cli.Get(RunCommand.Wait))
                throw CommandException.Usage("a filter such as --prefix takes no --at and no --wait");
            var fields = TaskFilters.Body(cli);
            if (cli.Get(IncludeUnknown))
                fields["include_unknown"] = true;
            return await new MatchingRepair(cli, "retry", fields).RunAsync();
        }

        if (cli.Get(IncludeUnknown))
            throw CommandException.Usage("--include-unknown needs a filter; a run that you name is sent anyway");

        var (found, named) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        var task = found.Data;
        if (named is not null && (at is not null || cli.Get(All)))
            throw CommandException.Usage("the id of a run takes no --at and no --all");
        var dates = await TaskDates.OfAsync(cli, task, At);
        at = await dates.GetRunAsync(At, task);
        dates.ShowInZone();
        if (cli.Get(All))
            return await new TaskRepair(cli, task).RunAsync();

        // The run to retry is, in this order: the one that the user has named; the one that the node names in
        // next_repair; one that waits for its next attempt.
        if ((named?.Data.ScheduledTime ?? at) is { } time)
            return await RepairAsync(cli, task, time, named?.Data.RunId);
        if (task.NextRepair is null && await FindRetryingAsync(cli, task) is { } open)
            return await RepairAsync(cli, task, open.ScheduledTime, open.RunId);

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
        return await RepairAsync(cli, task, next.ScheduledTime, runId: null, unlessSettled: true);
    }

    private static string DismissAdvice(TaskResponse task) =>
        $"To end its failure without a run: xcron dismiss {task.Label}";

    /// <summary>Finds the task that blocks this one. Nobody has named it, so the node must advise its retry.</summary>
    private static async Task<TaskResponse> FindHolderAsync(Invocation cli, TaskResponse task, TaskTime next)
    {
        var isAdvised = next.Next?.Action == NextActions.Retry
            || next.Actions?.Any(static one => one.Action == OtherActions.TryNow) == true;
        if (!isAdvised || await cli.Api.FindByIdAsync(next.TaskId!) is not { } holder)
            throw new RootBlocker(next).Refuse($"{task.Label} waits for another task; nothing was sent");
        cli.Terminal.Note($"{task.Label} waits for {cli.NameOf(next)}.");
        return holder.Data;
    }

    /// <param name="runId">Null for whichever run the time has.</param>
    private static Task<int> RepairAsync(
        Invocation cli, TaskResponse task, Moment time, string? runId, bool unlessSettled = false)
    {
        var body = runId is null
            ? new JsonObject { ["task_id"] = task.TaskId, ["scheduled_time"] = UnixTime.Format(time.UnixMs) }
            : new JsonObject { ["run_id"] = runId };
        if (unlessSettled)
            body["unless_settled"] = true;
        var request = ApiRequest.Post("retryRun", body, isRepeatable: true);
        return RootBlocker.ExplainAsync(cli, task, async () =>
        {
            var plan = await cli.Api.PlanAsync<ChangeResponse>(request);
            var keepsRun = plan.Data.Repair == RepairWords.Retry;
            if (keepsRun && CautionMessages.OfWork(plan.Data.Preview!.Runs[0].Work) is { } caution)
                cli.Terminal.Warn($"{caution} It gets the same run id again.");
            var wanted = new WantedRun(request, body, keepsRun ? "retry" : "send", task.Label, Advice);
            return await RunCommand.SendAsync(cli, task, wanted, plan);
        });
    }
}
