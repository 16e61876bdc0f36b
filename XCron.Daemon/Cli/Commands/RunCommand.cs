using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>"xcron run": starts a run for now or for a past time, repeats runs, or follows one.</summary>
internal static class RunCommand
{
    private static readonly Argument<string> Task =
        TaskLookup.Argument("A name or an id, or the id of a run", isOptional: true);

    public static readonly Option<bool> Wait =
        Options.Switch("--wait", "Follow the run, and exit with 0 only if it succeeds", "-w");

    private static readonly Option<string> At =
        Options.Text("--at", "TIME", "Send the run of this time, unless it has been sent");

    private static readonly Option<bool> Again =
        Options.Switch("--again", "Repeat the last failed run, the one that --at or the id names, or all --since");

    private static readonly Option<string> Since =
        Options.Text("--since", "TIME", "With --again: repeat all runs from this time on, also successful ones");

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "With --since: the last time or day to repeat");

    private static readonly Option<bool> Extra =
        Options.Switch("--extra", "Run now, although a one-time task has yet to run or a run waits for its retry");

    public static readonly CliCommand Command =
        new("run", "Run a task now, send a skipped run, or repeat one", RunAsync)
    {
        Takes =
        [
            Task, Wait, At, Again, Since, Until, Extra, OwnBody.Body, OwnBody.Text, OwnBody.FileOfText,
            .. TaskFilters.All,
        ],
        Remarks = "The schedule does not change. With the id of a run, --wait alone only follows it. Ctrl-C stops "
            + "waiting, but does not cancel the run. Filters need --again and --since.",
        Examples =
        [
            "xcron run pay/settle --wait",
            "xcron run pay/settle --body @merchant7.json",
            "xcron run pay/settle --at '2026-12-24 01:00'",
            "xcron run pay/settle --at '2026-12-24 01:00 Asia/Shanghai'",
            "xcron run --again --match 'order/*/cancel' --since 3h --until 2h",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var at = cli.GetTime(At);
        var own = await OwnBody.ReadAsync(cli, OwnBody.Body, OwnBody.Text);

        if (cli.Get(Task) is null && TaskFilters.Query(cli) is [])
            throw CommandException.Usage("name a TASK");
        if (MatchingRepair.IsAsked(cli, Task) || (cli.Get(Since) ?? cli.Get(Until)) is not null)
        {
            return own is not null || at is not null || cli.Get(Wait) || cli.Get(Extra)
                ? throw CommandException.Usage("a filter or --since takes no --at, --wait, --extra or body")
                : await RepeatAllAsync(cli);
        }

        // named is the run whose id is the argument. It is null if the argument names a task.
        var (found, named) = await cli.Api.FindTaskOrRunAsync(cli.Get(Task)!);
        var task = found.Data;
        if (own is not null && (at is not null || cli.Get(Again) || named is not null))
            throw CommandException.Usage($"--{own.Field} is for a new run; it takes no --at, --again or run id");
        if (named is not null && (at is not null || !(cli.Get(Again) || cli.Get(Wait))))
            throw CommandException.Usage("the id of a run needs --again or --wait, and takes no --at");
        if (named is not null && !cli.Get(Again))
            return await new RunFollower(cli, task, named.Data.RunId!).FollowAsync();
        var dates = await TaskDates.OfAsync(cli, task, At);
        at = await dates.GetRunAsync(At, task);
        dates.ShowInZone();
        return await RootBlocker.ExplainAsync(cli, task, () => StartAsync(cli, task, named?.Data.RunId, at, own));
    }

    private static async Task<int> RepeatAllAsync(Invocation cli)
    {
        if (!cli.Get(Again) || cli.Get(Since) is null)
        {
            throw CommandException.Usage(
                "to repeat many runs with new ids, give --again and --since. After a failure, use xcron retry");
        }

        var task = cli.Get(Task) is { } text ? (await cli.Api.FindTaskAsync(text)).Data : null;
        var dates = await TaskDates.OfAsync(cli, task, Since, Until);
        var fields = task is null ? TaskFilters.Body(cli) : new() { ["task_ids"] = new JsonArray(task.TaskId) };
        fields["since"] = dates.GetTime(Since).ToApi();
        return await new MatchingRepair(cli, "repeat", fields, dates.GetEnd(Until, isIncluded: true)).RunAsync();
    }

    /// <param name="runId">The run to repeat, if its id was the argument.</param>
    private static async Task<int> StartAsync(
        Invocation cli, TaskResponse task, string? runId, Moment? at, OwnBody? own)
    {
        var repeats = cli.Get(Again);
        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (repeats)
            body[runId is null ? "repeat" : "again"] = runId is null ? true : runId;
        if (at is not null)
            body["scheduled_time"] = at.ToApi();
        if (cli.Get(Extra))
            body["extra"] = true;
        var request = ApiRequest.Post("runTask", body, isRepeatable: repeats || at is not null);
        if (own is not null)
        {
            request = request.With(own.Field, own.Json);
            body[own.Field] = JsonNode.Parse(own.Json);
        }

        var what = own is null ? task.Label : $"{task.Label} with {own.Describe(cli)}";
        var advice = repeats ? null : "Use xcron retry to keep its run id, or add --again for a new one.";
        var plan = await cli.Api.PlanAsync<ChangeResponse>(request);
        return await SendAsync(cli, task, new(request, body, repeats ? "repeat" : "run", what, advice), plan);
    }

    /// <summary>Shows the plan of one run, asks if the node has a doubt, and starts the run.</summary>
    public static async Task<int> SendAsync(
        Invocation cli, TaskResponse task, WantedRun wanted, ApiReply<ChangeResponse> reply)
    {
        var plan = reply.Data;
        var what = wanted.Subject;
        if (plan.ScheduledTime is { } time)
            what += $" for {cli.Times.WithOffset(time)}";
        if (plan is { ScheduledTime: not null, Preview.Runs: [{ OwnBody: true }] })
            what += " with its own body";
        if (cli.IsDryRun)
        {
            cli.ShowEffects(plan.Preview);
            return cli.ReportDryRun(
                plan.Existing ? $"Would start nothing: {what} already has a run." : $"Would {wanted.Verb} {what}.",
                wanted.Body);
        }

        if (!plan.Existing)
        {
            await cli.AgreeAsync(plan, $"{char.ToUpperInvariant(wanted.Verb[0])}{wanted.Verb[1..]} {what} anyway?");
            reply = await cli.Api.CarryOutAsync<ChangeResponse>(wanted.Request, plan.Plan!);
        }

        return await ReportAsync(cli, task, what, reply, plan.Settled ? null : wanted.Advice);
    }

    /// <summary>Says what was started. Prints the advice if the time already has a run that has failed.</summary>
    private static async Task<int> ReportAsync(
        Invocation cli, TaskResponse task, string what, ApiReply<ChangeResponse> reply, string? advice)
    {
        var runId = reply.Data.RunId!;
        var existing = reply.Data.Existing ? (await cli.Api.FindRunAsync(task.TaskId, runId))?.Data : null;
        var status = existing?.Outcome.Text ?? "it has ended, and the task no longer lists it";
        string[] lines = reply.Data.Existing
            ? [$"Nothing was started: {what} already has a run.", $"Run {runId}: {status}"]
            : [$"Started {what}.", $"Run {runId}"];
        if (cli.IsJson && !cli.Get(Wait))
            cli.Terminal.Json(reply.Json);
        foreach (var line in cli.IsJson ? [] : lines)
            cli.Terminal.Line(line);

        var hasFailed = existing is { IsOpen: false, Status: not "ok" };
        if (hasFailed && existing is { Repair: not RepairWords.None } && advice is not null)
            cli.Terminal.Note(advice);

        // Say what blocks the task, unless this command has just started the blocking run.
        if (!hasFailed && (reply.Data.Existing || task.NextRepair?.ScheduledTime != reply.Data.ScheduledTime)
            && await RootBlocker.ReadAsync(cli.Api, task) is { } rootBlocker)
            cli.Terminal.Note(rootBlocker.Describe(task.TaskId));
        if (cli.Get(Wait))
            return await new RunFollower(cli, task, runId).FollowAsync();
        return hasFailed ? ExitCode.Failed : ExitCode.Ok;
    }
}

/// <summary>A call that starts one run.</summary>
/// <param name="Body">What --dry-run --json prints.</param>
/// <param name="Verb">Such as "retry".</param>
/// <param name="Subject">The task, in words.</param>
/// <param name="Advice">What to do if the time already has a run that has failed, or null.</param>
internal sealed record WantedRun(ApiRequest Request, JsonObject Body, string Verb, string Subject, string? Advice);
