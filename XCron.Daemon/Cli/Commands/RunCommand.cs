using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>"xcron run": starts a run for now or for a past time, repeats a run, or follows one.</summary>
internal static class RunCommand
{
    private static readonly Argument<string> Task = TaskLookup.Argument("A name or an id, or the id of a run");

    public static readonly Option<bool> Wait =
        Options.Switch("--wait", "Follow the run, and exit with 0 only if it succeeds", "-w");

    private static readonly Option<string> At =
        Options.Text("--at", "TIME", "Send the run of this time, unless it has been sent");

    private static readonly Option<bool> Again =
        Options.Switch("--again", "Repeat the last failed run, or the one that --at or the id names");

    private static readonly Option<bool> Extra =
        Options.Switch("--extra", "Run a one-time task now, although it will also run at its time");

    public static readonly CliCommand Command =
        new("run", "Run a task now, send a skipped run, or repeat one", RunAsync)
    {
        Takes = [Task, Wait, At, Again, Extra, OwnBody.Body, OwnBody.Text, OwnBody.FileOfText],
        Remarks = "The schedule does not change. With the id of a run, --wait alone only follows it. Ctrl-C stops "
            + "waiting, but does not cancel the run.",
        Examples =
        [
            "xcron run pay/settle --wait",
            "xcron run pay/settle --body @merchant7.json",
            "xcron run pay/settle --at '2026-12-24 01:00'",
            "xcron run pay/settle --at '2026-12-24 01:00 Asia/Shanghai'",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var at = cli.GetTime(At);
        var own = await OwnBody.ReadAsync(cli, OwnBody.Body, OwnBody.Text);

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
        return await Holdup.ExplainAsync(
            cli, task, () => own is null ? StartAsync(cli, task, named, at) : StartWithOwnBodyAsync(cli, task, own));
    }

    private static async Task<int> StartWithOwnBodyAsync(Invocation cli, TaskResponse task, OwnBody own)
    {
        if (!task.IsManual && (task.Outstanding > 0 || task.OpenFailure is not null || task.Followers?.Any() == true))
            cli.Terminal.Note("A run with its own body replaces no scheduled run, and starts no followers.");
        var what = $"{task.Label} with {own.Describe(cli)}";
        var request = own.ToRequest(task.TaskId, cli.IsDryRun);
        if (cli.IsDryRun)
        {
            if (cli.IsJson)
                cli.Terminal.Json(request);
            else
                cli.Terminal.Line($"Would run {what}.");
            return ExitCode.Ok;
        }

        await CheckFailureAsync(cli, task, $"Start a run for now anyway, with {own.Describe(cli)}?");
        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post("runTask", Encoding.UTF8.GetBytes(request), isRepeatable: false));
        return await ReportAsync(cli, task, what, reply, advice: null);
    }

    /// <summary>
    /// Starts one of three runs: with --again, the repetition of an earlier run; else with --at, the run of that time;
    /// else a run for now. First it asks about whatever could do work twice.
    /// </summary>
    /// <param name="named">The run whose id was the argument, or null.</param>
    /// <param name="at">The value of --at, or null.</param>
    private static async Task<int> StartAsync(
        Invocation cli, TaskResponse task, ApiReply<TaskRunResponse>? named, Moment? at)
    {
        var plan = await LookUpAsync(cli, task, at);

        // The node may answer with another time of the same day: --at says Monday 02:00, but Monday had its run at
        // 01:00, before the schedule was changed. That time is then used, and needs no check against today's schedule.
        var plannedSecond = plan?.ScheduledTime?.UnixMs / 1000;
        var isOtherHour = plannedSecond is not null && plannedSecond != at?.UnixMs / 1000;
        if (task.IsPeriodic)
            at = plan?.ScheduledTime ?? at;
        var toRepeat = cli.Get(Again) ? named?.Data ?? await FindFormerAsync(cli, task, at, plan) : null;
        var what = (toRepeat?.ScheduledTime ?? at) is { } time
            ? $"{task.Label} for {cli.Times.WithOffset(time)}"
            : task.Label;
        what += Words.WithBody(toRepeat);
        if (toRepeat is null && at is not null && !isOtherHour)
            await CheckDueTimeAsync(cli, task, at.Value);
        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (toRepeat is not null)
            body["again"] = toRepeat.RunId;
        else if (at is not null)
            body["scheduled_time"] = at.ToApi();
        if (cli.Get(Extra))
            body["extra"] = true;
        if (cli.IsDryRun && Holdup.Of(task) is { } holdup)
            cli.Terminal.Warn($"the node refuses a run for now or a later time. {holdup.Describe()}");
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {(toRepeat is null ? "run" : "repeat")} {what}.", body);

        if (toRepeat is null && at is null && Holdup.Of(task) is null)
            await CheckFailureAsync(cli, task, "Start a run for now anyway?");
        if (plan is { Dismissed: true } || toRepeat is { Dismissed: true })
            await cli.ConfirmAsync(task, $"{what} was dismissed. Send it anyway?");
        else if (toRepeat is { Work: "failed" or "unknown" })
            cli.Terminal.Warn("with a new run id, the service may do the work twice. xcron retry keeps the id");
        if (toRepeat is { Status: "ok" })
            await cli.ConfirmAsync(task, $"The run of {what} has succeeded. Repeat it anyway?");

        // --again alone takes the latest failure that has not been repeated. Typed a second time, it would go on to an
        // older one, perhaps of last month. So it asks unless the failure is the last run of the task.
        var isLatest = toRepeat?.RunId == task.LastRun?.RunId && task.State is not ("running" or "waiting");
        if (toRepeat is not null && named is null && at is null && !isLatest)
        {
            // Check the run again after the yes, because a late report of its worker can turn it into a success.
            await cli.ConfirmAsync(
                $"There are later runs. Repeat the failed run of {what}?",
                $"{task.Label} or its run",
                async () => await cli.Api.IsUnchangedAsync(task)
                    && await cli.Api.FindRunAsync(task.TaskId, toRepeat.RunId!)
                        is null or { Data: { IsOpen: false, Status: not "ok", Dismissed: false } });
        }

        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post("runTask", body, isRepeatable: toRepeat is not null || at is not null));
        var advice = cli.Get(Again) ? null : "Use xcron retry to keep its run id, or add --again for a new one.";
        return await ReportAsync(cli, task, what, reply, advice);
    }

    /// <summary>Says what was started. Prints the advice if the time already has a run that has failed.</summary>
    public static async Task<int> ReportAsync(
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
            && await Holdup.ReadAsync(cli.Api, task) is { } holdup)
            cli.Terminal.Note(holdup.Describe(task.TaskId));
        if (cli.Get(Wait))
            return await new RunFollower(cli, task, runId).FollowAsync();
        return hasFailed ? ExitCode.Failed : ExitCode.Ok;
    }

    /// <summary>What the node knows about a time. Null if it cannot say; runTask takes any past time.</summary>
    private static async Task<ChangeResponse?> LookUpAsync(Invocation cli, TaskResponse task, Moment? at)
    {
        try
        {
            return at is { } time ? (await new RepairRequest(task.TaskId, time).PlanAsync(cli.Api)).Data : null;
        }
        catch (ApiException error) when (!error.IsTemporary)
        {
            // CheckDueTimeAsync cannot check a follower, which has no cron expression. So a follower is warned here if
            // the node does not know the time. A script cannot answer, and gets only the warning.
            if (error.Envelope.Reason != ApiReason.NoSuchTime || task.Predecessor is null)
                return null;
            cli.Terminal.Warn($"the chain of {task.Label} was not due at {cli.Times.WithOffset(at!.Value)}");
            if (cli.Terminal.CanAsk && !cli.IsDryRun && !cli.Get(Again))
                await cli.ConfirmAsync(task, "Run it for this time anyway?");
            return null;
        }
    }

    /// <summary>
    /// Warns of a failed run, and asks. After a failure, users usually want to retry that run, and a run for now does
    /// not replace it. A script cannot answer, and gets only the warning.
    /// </summary>
    private static async Task CheckFailureAsync(Invocation cli, TaskResponse task, string question)
    {
        var failed = task.OpenFailure ?? (task.LastRun is { Status: "failed" } last ? last : null);

        // Without next_repair, the failure needs no retry any more.
        if (failed is null or { Dismissed: true } || task.NextRepair is not { ScheduledTime: var time })
            return;
        cli.Terminal.Warn(
            $"the run of {task.Label} for {cli.Times.WithOffset(time)} has failed. A run for now has "
            + $"another time and id. To try the failed one again: xcron retry {task.Label}");
        if (cli.Terminal.CanAsk)
            await cli.ConfirmAsync(task, question);
    }

    /// <summary>The run to repeat. A failed run that has been repeated since is not the one that is meant.</summary>
    private static async Task<RunResponse> FindFormerAsync(
        Invocation cli, TaskResponse task, Moment? at, ChangeResponse? plan)
    {
        var latest = await cli.Api.RunsOfAsync(task.TaskId, at).Concat(cli.Api.RunsOfAsync(task.TaskId, at, "failed"))
            .Select(RunResponse? (run) => run.Data).Append(task.OpenFailure).OfType<RunResponse>()
            .Where(run => run.RunId is not null).DistinctBy(run => run.ScheduledTime).ToListAsync(cli.Interrupt);
        if (at is not { } time)
        {
            return latest.Find(IsOpenFailure) ?? throw new CommandException(
                ExitCode.Failed, $"{task.Label} remembers no failed run that has not been repeated or dismissed");
        }

        var advice = plan is { Existing: true }
            ? "That run has succeeded. To repeat its day, use xcron backfill --again"
            : "Without --again, it gets one";
        return latest.Find(run => run.ScheduledTime == time) ?? throw new CommandException(
            ExitCode.Failed, $"{task.Label} remembers no run for {cli.Times.WithOffset(time)}. {advice}");

        // A failed run counts if the node says that it needs a repair, or says nothing about that. A run with another
        // status counts only if it needs a repair and is the open_failure of the task.
        bool IsOpenFailure(RunResponse run) => run is { Status: "failed", Repair: null }
            || (run.NeedsRepair && (run.Status == "failed" || run.RunId == task.OpenFailure?.RunId));
    }

    /// <summary>
    /// Asks if the task was not due at this time. The id of a run contains its scheduled time. A time in the wrong zone
    /// gives another id, so the service could do the work of a day twice.
    /// </summary>
    private static async Task CheckDueTimeAsync(Invocation cli, TaskResponse task, Moment at)
    {
        if (at.UnixMs > cli.Times.Now.UnixMs)
            throw CommandException.Usage($"--at is {cli.Times.Full(at)}; must be in the past");
        if (await NextDueAsync(cli, task, at.UnixMs - 1) is not { } next || next == at)
            return;

        // An earlier schedule may have had this time.
        if (await cli.Api.RunsOfAsync(task.TaskId, at).AnyAsync(
            run => run.Data.ScheduledTime == at || run.Data.MissedUntil == at, cli.Interrupt))
            return;
        cli.Terminal.Warn(
            $"{task.Label} was not due at {cli.Times.WithOffset(at)}. Its schedule in {task.Text("timezone")}: "
            + task.Description);
        if (!cli.IsDryRun)
            await cli.ConfirmAsync(task, "Run it for this time anyway?");
    }

    /// <summary>Null if the due times do not follow from the clock alone, as for intervals.</summary>
    public static async Task<Moment?> NextDueAsync(Invocation cli, TaskResponse task, long afterMs)
    {
        string[] relative = ["@every", "@delay", "@after", "@manual", "rate("];
        if (!task.IsPeriodic || relative.Any(word => task.Format.Contains(word, StringComparison.OrdinalIgnoreCase)))
            return null;

        var days = task.Options.GetValueOrDefault("working_days")?.Parse();
        try
        {
            var preview = await cli.Api.SendAsync<PreviewResponse>(ApiRequest.Get(
                "previewSchedule",
                ("format", task.Format),
                ("timezone", task.Text("timezone")),
                ("calendar", task.Text("calendar")),
                ("day_off", days is null ? task.Text("day_off") : null),
                ("working_days", days is { } list ? string.Join(',', list.EnumerateArray()) : null),
                ("after", UnixTime.Format(afterMs)),
                ("count", "1")));
            return preview.Data.Times.First();
        }
        catch (ApiException error) when (error.Code == ApiCode.BadExpression)
        {
            // The schedule has ended, or only old tasks may have it.
            return null;
        }
    }
}
