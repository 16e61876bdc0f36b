using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Plans, starts, follows or cancels a backfill. The cluster moves it on, so the command may end.</summary>
internal static class BackfillCommand
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    private static readonly Argument<string> Task = TaskLookup.Argument("The first step to run, by name or id");

    private static readonly Option<string> From =
        Options.Text("--from", "DATE", "The first day or time, in the task's time zone");

    private static readonly Option<string> To =
        Options.Text("--to", "DATE", "The last day, which is included. Or a time");

    private static readonly Option<bool> Again =
        Options.Switch("--again", "Also repeat what has succeeded, with new run ids");

    private static readonly Option<string> Plan =
        Options.Text("--plan", "PLAN", "Send only this plan of a dry run, and only once");

    private static readonly Option<bool> Cancel = Options.Switch("--cancel", "End the backfill of this task");
    private static readonly Option<bool> Wait = Options.Switch("--wait", "Show the progress until it ends or stops");

    public static readonly CliCommand Command =
        new("backfill", "Run a range of past days, with all their steps", RunAsync)
    {
        Takes = [Task, From, To, Again, Plan, Cancel, Wait],
        Remarks = "It shows its plan, and asks. Without --again, it sends only the days before the task began. The "
            + "cluster sends one day after another, and stops at a failure. After a pause or a restore, the same "
            + "command continues it.",
        Examples =
        [
            "xcron backfill pay/settle --from 2026-12-01 --to 2026-12-10 --wait",
            "xcron backfill pay/settle --from 2026-12-24 --to 2026-12-24 --again",
            "xcron backfill pay/settle --cancel",
        ],
    };

    /// <summary>Such as "running, 3 of 10 done, at pay/export of 2026-12-04 01:00:00".</summary>
    public static string Describe(Invocation cli, BackfillProgress progress) => Words.Join(
        ", ", progress.State, $"{Words.Number(progress.Done)} of {Words.Number(progress.Total)} done",
        progress.ScheduledTime is { } time ? $"at {progress.Step} of {cli.Times.WithOffset(time)}" : null);

    private static async Task<int> RunAsync(Invocation cli)
    {
        if (!cli.Get(Cancel) && (cli.Get(From) is null || cli.Get(To) is null))
            throw CommandException.Usage("give --from and --to; for one day, both are the same date");
        var task = (await cli.Api.FindTaskAsync(cli.Get(Task)!)).Data;
        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (cli.Get(Plan) is { } named)
            body["plan"] = named;
        if (cli.Get(Cancel))
            return await CancelAsync(cli, task, body);

        var zone = (await TaskDates.FindFirstAsync(cli.Api, task)).Text("timezone") ?? "UTC";
        var times = cli.Times.In(zone);
        if (TimeArgument.DateOf(cli.Get(From), times) > TimeArgument.DateOf(cli.Get(To), times))
            throw CommandException.Usage($"--to is {cli.Get(To)}; must not be before --from");
        body["since"] = EdgeOf(cli, From, zone);
        body["until"] = EdgeOf(cli, To, zone);
        body["again"] = cli.Get(Again);
        if (ZoneCatalog.TryFind(zone, out var known))
            cli.ShowTimesIn(known);
        var reply = await SendAsync(cli, body, isDryRun: true);
        var preview = reply.Data;

        // Existing without a backfill means that all runs of the range are done already.
        if (preview is { Existing: true, Backfill: null })
        {
            cli.Report("There is nothing to send.", reply.Json);
            return ExitCode.Ok;
        }

        var isNew = preview.Backfill is null;

        // A backfill that a pause or a restore has stopped is continued. One that a failed run has stopped is not.
        var canContinue = preview.Backfill is { StoppedBy: not (null or BackfillWords.Run) };
        var willSend = isNew || canContinue;
        var what = $"{Words.Count(preview.Steps.Sum(static step => step.Runs), "run")}"
            + (cli.Get(Again) ? " again, with new run ids" : "");
        if (willSend)
            Show(cli, preview);
        if (cli.IsDryRun)
        {
            cli.Report(
                willSend ? $"Would send {what}." : $"This backfill exists: {Describe(cli, preview.Backfill!)}.",
                reply.Json);
            if (willSend && cli.Get(Again) && cli.Get(Plan) is null)
                cli.Terminal.Note($"To send them once, repeat this with --plan {preview.Plan} in place of --dry-run.");
            return ExitCode.Ok;
        }

        if (willSend)
        {
            await cli.ConfirmAsync(isNew ? $"Send {what}?" : $"Continue the backfill, and send {what}?");
            body["plan"] = preview.Plan;
            reply = await SendAsync(cli, body, isDryRun: false);
        }

        var progress = reply.Data.Backfill;
        if (cli.Get(Wait))
            progress = await FollowAsync(cli, task, progress);
        var data = JsonObject.Create(reply.Json)!;
        data["backfill"] =
            progress is null ? null : JsonSerializer.SerializeToNode(progress, ResponseJson.TypeOf<BackfillProgress>());
        cli.Report(SentenceOf(cli, task, progress), JsonElement.Parse(data.ToJsonString()));
        return progress?.State is BackfillWords.Running or BackfillWords.Done ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string SentenceOf(Invocation cli, TaskResponse task, BackfillProgress? progress) => progress switch
    {
        null => $"{task.Label} no longer has this backfill.",
        { Message: not null } => Explanations.OnOneLine(progress),
        { State: BackfillWords.Running } => $"The backfill is running. To see how far it is: xcron get {task.Label}",
        _ => $"The backfill is {progress.State}: {Words.Number(progress.Done)} of "
            + $"{Words.Count(progress.Total, "time")}.",
    };

    /// <summary>
    /// The field since or until. --to includes its day, so "--to Monday" becomes 00:00 on Tuesday. The node converts a
    /// local time, because this machine may not know the zone.
    /// </summary>
    private static string EdgeOf(Invocation cli, Option<string> option, string zone)
    {
        // The end of a range is excluded in the API, so --to gets one more day or millisecond.
        var extra = option == To ? 1 : 0;
        if (TimeArgument.DateOf(cli.Get(option), cli.Times.In(zone)) is { Year: < 9999 } date)
            return $"{date.AddDays(extra):O} 00:00 {zone}";
        if (cli.GetLocalTime(option, zone) is { } time)
            return $"{time.AddMilliseconds(extra):yyyy-MM-dd HH:mm:ss.fff} {zone}";
        return UnixTime.Format(cli.GetTime(option)!.Value.UnixMs + extra);
    }

    private static void Show(Invocation cli, BackfillResponse preview)
    {
        var first = cli.Times.WithOffset(preview.Times[0]);
        var last = cli.Times.WithOffset(preview.Times[^1]);
        List<Styled[]> lines =
        [
            [preview.Times.Count == 1 ? $"1 time: {first}" : $"{Words.Count(preview.Times.Count, "time")}: {first} "
                + $"to {last}"],
            .. preview.Steps.Select(
                static step => (Styled[])[$"  {step.Name ?? step.TaskId}: {Words.Count(step.Runs, "run")}"]),
        ];
        if (cli.IsJson)
            cli.Terminal.Notes(lines);
        else
            cli.Terminal.Lines(lines);
    }

    private static async Task<BackfillProgress?> FollowAsync(
        Invocation cli, TaskResponse task, BackfillProgress? progress)
    {
        // A backfill with another start time is a new one. The progress is then null, as when the task is gone.
        for (var began = progress?.StartTime; progress?.State == BackfillWords.Running;)
        {
            cli.Terminal.ShowProgress((double)progress.Done / progress.Total, Describe(cli, progress));
            await System.Threading.Tasks.Task.Delay(Pause, cli.Time, cli.Interrupt);
            try
            {
                progress = (await cli.Api.FindByIdAsync(task.TaskId))?.Data.Backfill is { } now
                    && now.StartTime == began ? now : null;
            }
            catch (CommandException error) when (error.IsTemporary)
            {
                cli.Terminal.Warn($"{error.Message}; the backfill goes on, and so does the wait");
            }
        }

        return progress;
    }

    private static async Task<int> CancelAsync(Invocation cli, TaskResponse task, JsonObject body)
    {
        body["cancel"] = true;
        var reply = await SendAsync(cli, body, isDryRun: true);
        if (reply.Data.Existing || cli.IsDryRun)
        {
            cli.Report(
                reply.Data.Existing ? "The backfill has already ended." : "Would cancel the backfill.", reply.Json);
            return ExitCode.Ok;
        }

        await cli.ConfirmAsync($"Cancel the backfill of {task.Label}?");
        body["plan"] = reply.Data.Plan;
        reply = await SendAsync(cli, body, isDryRun: false);
        cli.Report(SentenceOf(cli, task, reply.Data.Backfill), reply.Json);
        return ExitCode.Ok;
    }

    /// <summary>The field plan names the backfill that the dry run has shown, so the call is safe to repeat.</summary>
    private static Task<ApiReply<BackfillResponse>> SendAsync(Invocation cli, JsonObject body, bool isDryRun)
    {
        body["dry_run"] = isDryRun;
        return cli.Api.SendAsync<BackfillResponse>(ApiRequest.Post("backfill", body, isRepeatable: true));
    }
}
