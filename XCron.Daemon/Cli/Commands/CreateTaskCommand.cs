using System.CommandLine;
using System.Text;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Creates one task with the common options.</summary>
internal static class CreateTaskCommand
{
    private const string ShownRuns = "3";

    private static readonly Argument<string> Name = new("NAME") { Description = "A unique name, such as pay/settle" };

    private static readonly Argument<string> Schedule =
        new("SCHEDULE") { Description = "A cron expression in quotes, or one time such as +30m" };

    private static readonly Argument<string> Url = new("URL") { Description = "What xcron calls" };

    private static readonly Option<bool> Paused = Options.Switch("--paused", "Create it paused");
    private static readonly Option<bool> Replace = Options.Switch("--replace", "Replace a task that has this name");

    public static readonly CliCommand Command = new("create", "Create a task, and show its next runs", RunAsync)
    {
        Takes = [Name, Schedule, Url, .. TaskOptions.All, Paused, Replace],
        Remarks = "You can safely repeat the command: it does not create a second task. To change a task, use "
            + "\"xcron update\". To keep periodic tasks in git, or to give them other options, use \"xcron apply\".",
        Examples =
        [
            "xcron create pay/settle '0 1 * * *' http://pay/settle --done-within 5h",
            "xcron create order/7 +30m http://shop/cancel --body @7.json",
            "xcron create warm '@every 5m' http://shop/ --method GET",
        ],
    };

    private static Task<int> RunAsync(Invocation cli) =>
        TaskOptions.ExplainAsync(Schedule.Name, Url.Name, () => CreateAsync(cli));

    private static async Task<int> CreateAsync(Invocation cli)
    {
        var fields = TaskOptions.FieldsOf(cli, cli.Get(Url));
        var (type, format) = TaskOptions.ReadSchedule(cli, Schedule.Name, cli.Get(Schedule)!);
        fields.Insert(0, "type", type);
        fields.Insert(1, "format", format);
        fields.Insert(2, "name", cli.Get(Name));
        if (cli.Get(Paused))
            fields["paused"] = true;
        if (cli.Get(Replace))
            fields["if_exists"] = "replace";
        var request = TaskOptions.ToRequest(fields, await TaskOptions.ReadBodyAsync(cli));
        WarnOfBareDelay(cli);
        if (cli.IsDryRun)
            return await TryAsync(cli, $"{request[..^1]},\"dry_run\":true}}", isPeriodic: type == 1);

        // A replace can run a day twice, so a person reads its warnings while there is time to say no.
        var create = ApiRequest.Post("createTask", Encoding.UTF8.GetBytes(request), isRepeatable: !cli.Get(Replace));
        var mayAsk = cli.Get(Replace) && type == 1 && cli.Asks && cli.Terminal.CanAsk;
        if (mayAsk && (await cli.Api.PlanAsync<CreateResponse>(create)).Data is { Replaced: true, Warnings: not null })
            await cli.ConfirmAsync($"Replace {cli.Get(Name)}?");

        var reply = await cli.Api.SendAsync<CreateResponse>(create);
        var task = $"{cli.Get(Name)} ({reply.Data.TaskId})";
        var sentence = reply.Data switch
        {
            { Replaced: true } => $"Replaced {task}.",
            { Existing: true } => $"{task} exists already.",
            _ => $"Created {task}.",
        };
        cli.Report(sentence, reply.Json);
        if (!cli.IsJson && await cli.Api.FindByIdAsync(reply.Data.TaskId) is { } created)
            await ShowRunsAsync(cli, created.Data);
        return ExitCode.Ok;
    }

    private static async Task<int> TryAsync(Invocation cli, string request, bool isPeriodic)
    {
        var plan = (await cli.Api.SendAsync<CreateResponse>(
            ApiRequest.Post(
                "createTask", Encoding.UTF8.GetBytes(request), isRepeatable: true) with { IsDryRun = true })).Data;
        if (cli.IsJson)
        {
            cli.Terminal.Json(request);
            return ExitCode.Ok;
        }

        cli.Terminal.Line(plan switch
        {
            { Replaced: true } => $"Would replace {cli.Get(Name)}.",
            { Existing: true } => $"{cli.Get(Name)} ({plan.TaskId}) exists already.",
            _ => $"Would create {cli.Get(Name)}, which calls {cli.Get(Url)}.",
        });
        foreach (var change in plan.Replaced ? plan.Changes ?? [] : [])
            await new PlanView(cli).ShowAsync(change);
        if (isPeriodic && plan is { Replaced: false, Existing: false })
            PreviewCommand.Show(cli, await PreviewAsync(cli));
        return ExitCode.Ok;
    }

    private static async Task ShowRunsAsync(Invocation cli, TaskResponse task)
    {
        if (task.Paused)
        {
            cli.Terminal.Line($"It is paused until \"xcron resume {task.Label}\".");
            return;
        }

        // The preview is shown only if it begins with the real next run. An interval counts from when the task was
        // created, so its preview can have other times.
        var preview = task is { Type: 1, NextRunTime: not null } ? await PreviewAsync(cli) : null;
        if (preview is not null && preview.Times.FirstOrDefault() == task.NextRunTime)
        {
            PreviewCommand.Show(cli, preview);
            return;
        }

        if (task.IsPeriodic)
            cli.Terminal.Paragraph(task.Description);
        if (task.NextRunTime is { } next)
        {
            var time = cli.Times.Beside(cli.Times.In(task.Text("timezone")), next);
            cli.Terminal.Line($"Next run: {time}, {cli.Times.Relative(next)}.");
        }
    }

    /// <summary>"24h" is a delay, although it looks like an interval. Whoever writes "+24h" knows that.</summary>
    private static void WarnOfBareDelay(Invocation cli)
    {
        if (cli.Get(Schedule) is [>= '0' and <= '9', ..] schedule
            && TimeParser.Parse(Encoding.UTF8.GetBytes(schedule), nowMs: 0).Form == TimeForm.Delay)
            cli.Terminal.Warn($"this task runs only once, in {schedule}. To repeat it, write '@every {schedule}'");
    }

    private static async Task<PreviewResponse> PreviewAsync(Invocation cli)
    {
        var request = ApiRequest.Get(
            "previewSchedule",
            ("format", cli.Get(Schedule)),
            ("timezone", cli.Get(TaskOptions.Timezone)),
            ("calendar", cli.Get(TaskOptions.Calendar)),
            ("day_off", cli.Get(TaskOptions.DayOff)),
            ("count", ShownRuns));

        // The response of the create has already shown these warnings.
        return (await cli.Api.SendAsync<PreviewResponse>(request with { IsQuiet = true })).Data;
    }
}
