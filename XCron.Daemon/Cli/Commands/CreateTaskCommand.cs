using System.Buffers;
using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Times;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Creates one task with the common options. The node checks their values.</summary>
internal static class CreateTaskCommand
{
    private const string ShownRuns = "3";

    private static readonly SearchValues<char> PeriodicSigns = SearchValues.Create("@*?(=;");

    private static readonly Argument<string> Name = new("NAME") { Description = "A unique name, such as pay/settle" };

    private static readonly Argument<string> Schedule =
        new("SCHEDULE") { Description = "A cron expression in quotes, or one time such as +30m" };

    private static readonly Argument<string> Url = new("URL") { Description = "What xcron calls" };

    private static readonly Option<string> Body =
        Options.Text("--body", "JSON", "The body. @FILE reads a file, and - standard input. Default: {}");

    private static readonly Option<string> Text = Options.Text("--text", "TEXT", "A body that is not JSON");
    private static readonly Option<string> Method = Options.Text("--method", "METHOD", "Such as GET. Default: POST");

    private static readonly Option<string[]> Header =
        new("--header") { HelpName = "NAME:VALUE", Description = "A further header. Can be repeated" };

    private static readonly Option<string> Timeout =
        Options.Text("--timeout", "DURATION", "For one attempt, such as 5m. Default: 30s");

    private static readonly Option<string> Attempts =
        Options.Text("--attempts", "N", "How often a run is tried. Default: 5");

    private static readonly Option<string> Timezone = Options.Text(
        "--timezone", "ZONE", "Such as Asia/Shanghai. Default: the node's for cron, and yours for a time");

    private static readonly Option<string> Calendar = Options.Text("--calendar", "NAME", "Run only on working days");

    private static readonly Option<string> DoneWithin =
        Options.Text("--done-within", "DURATION", "Alert if a run is not done this long after its time");

    private static readonly Option<bool> InOrder =
        Options.Switch("--in-order", "With --done-within: send every run, oldest first");

    private static readonly Option<string> Queue = Options.Text("--queue", "NAME", "The queue whose limits apply");
    private static readonly Option<string> Title = Options.Text("--title", "TEXT", "A name for people");
    private static readonly Option<bool> Paused = Options.Switch("--paused", "Create it paused");
    private static readonly Option<bool> Replace = Options.Switch("--replace", "Replace a task that has this name");

    public static readonly CliCommand Command = new("create", "Create a task, and show its next runs", RunAsync)
    {
        Takes =
        [
            Name, Schedule, Url, Body, Text, Method, Header, Timeout, Attempts, Timezone, Calendar, DoneWithin, InOrder,
            Queue, Title, Paused, Replace,
        ],
        Remarks = "You can safely repeat the command: it does not create a second task. To keep periodic tasks in "
            + "git, or to give them other options, use \"xcron apply\".",
        Examples =
        [
            "xcron create pay/settle '0 1 * * *' http://pay/settle --done-within 5h",
            "xcron create order/7 +30m http://shop/cancel --body @order7.json",
            "xcron create warm '@every 5m' http://shop/ --method GET",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        try
        {
            return await CreateAsync(cli);
        }
        catch (ApiException error) when (error.Envelope.Message?.Split(' ', 2) is [var field, var rest]
            && OptionOf(field) is { } option)
        {
            throw new ApiException(error.Envelope with { Message = $"{option} {rest}" });
        }
    }

    /// <summary>An error of the node begins with the field. The caller has typed this in its place.</summary>
    private static string? OptionOf(string field) => field switch
    {
        "name" => Name.Name,
        "format" => Schedule.Name,
        "callback.url" => Url.Name,
        "callback.headers" => Header.Name,
        "retry.max_attempts" => Attempts.Name,
        "callback.body" or "callback.text" or "callback.method" or "callback.timeout" or "timezone" or "calendar"
            or "done_within" or "in_order" or "queue" or "title" => $"--{field.Split('.')[^1].Replace('_', '-')}",
        _ => null,
    };

    private static async Task<int> CreateAsync(Invocation cli)
    {
        var fields = FieldsOf(cli);
        var request = WithCallback(fields, cli, await OwnBody.ReadAsync(cli, Body, Text));
        if (cli.IsDryRun)
        {
            var preview = (int)fields["type"]! == 1 ? await PreviewAsync(cli) : null;
            if (cli.IsJson)
            {
                cli.Terminal.Json($"{request[..^1]},\"dry_run\":true}}");
                return ExitCode.Ok;
            }

            cli.Terminal.Line($"Would create {cli.Get(Name)}, which calls {cli.Get(Url)}.");
            if (preview is not null)
                PreviewCommand.Show(cli, preview);
            return ExitCode.Ok;
        }

        var reply = await cli.Api.SendAsync<CreateResponse>(
            ApiRequest.Post("createTask", Encoding.UTF8.GetBytes(request), isRepeatable: !cli.Get(Replace)));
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

    private static async Task ShowRunsAsync(Invocation cli, TaskResponse task)
    {
        if (task.Paused)
        {
            cli.Terminal.Line($"It is paused until \"xcron resume {task.Label}\".");
            return;
        }

        // An interval counts from when the task was created, so its preview would show other times.
        var preview = task is { Type: 1, NextRunTime: not null } ? await PreviewAsync(cli) : null;
        if (preview is not null && preview.Times.FirstOrDefault() == task.NextRunTime)
        {
            PreviewCommand.Show(cli, preview);
            return;
        }

        if (task.Type == 1)
            cli.Terminal.Paragraph(task.Description);
        if (task.NextRunTime is { } next)
            cli.Terminal.Line($"Next run: {cli.Times.Exact(next)}, {cli.Times.Relative(next)}.");
    }

    private static async Task<PreviewResponse> PreviewAsync(Invocation cli)
    {
        var request = ApiRequest.Get(
            "previewSchedule",
            ("format", cli.Get(Schedule)),
            ("timezone", cli.Get(Timezone)),
            ("calendar", cli.Get(Calendar)),
            ("count", ShownRuns));

        // After a real create, its response has already shown these warnings.
        return (await cli.Api.SendAsync<PreviewResponse>(request with { IsQuiet = !cli.IsDryRun })).Data;
    }

    /// <summary>All fields except the callback.</summary>
    private static JsonObject FieldsOf(Invocation cli)
    {
        var schedule = cli.Get(Schedule)!;
        var time = TimeParser.Parse(Encoding.UTF8.GetBytes(schedule), cli.Times.Now.UnixMs);
        if (time.Form == TimeForm.LocalDate && cli.Get(Timezone) is null)
        {
            schedule = cli.Times.Find(time.UnixMs).ToApi() ?? throw CommandException.Usage(
                $"SCHEDULE is a local time, but {cli.Times.Problem}. Correct TZ, or add --timezone");
        }

        return Given(
            ("type", time.Form == TimeForm.None && LooksPeriodic(schedule) ? 1 : 2),
            ("format", schedule),
            ("name", cli.Get(Name)),
            ("title", cli.Get(Title)),
            ("timezone", cli.Get(Timezone)),
            ("calendar", cli.Get(Calendar)),
            ("done_within", cli.Get(DoneWithin)),
            ("in_order", cli.Get(InOrder) ? true : null),
            ("retry", cli.Get(Attempts) is { } attempts ? Given(("max_attempts", attempts)) : null),
            ("queue", cli.Get(Queue)),
            ("paused", cli.Get(Paused) ? true : null),
            ("if_exists", cli.Get(Replace) ? "replace" : null));
    }

    /// <summary>Also guesses for an invalid schedule, so that the error fits what the user meant.</summary>
    private static bool LooksPeriodic(string schedule) =>
        schedule.AsSpan().ContainsAny(PeriodicSigns)
        || (!schedule.Contains(':') && schedule.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length > 3);

    /// <summary>The JSON of createTask. The body stays as it was written.</summary>
    private static string WithCallback(JsonObject fields, Invocation cli, OwnBody? body)
    {
        var callback = Given(
            ("url", cli.Get(Url)),
            ("method", cli.Get(Method)),
            ("timeout", cli.Get(Timeout)),
            ("headers", HeadersOf(cli))).ToJsonString();
        if (body is not null)
            callback = $"{callback[..^1]},\"{body.Field}\":{body.Json}}}";
        return $"{fields.ToJsonString()[..^1]},\"callback\":{callback}}}";
    }

    private static JsonObject? HeadersOf(Invocation cli)
    {
        var headers = new JsonObject();
        foreach (var header in cli.Get(Header) ?? [])
        {
            // The value may be a secret, so no error quotes it.
            if (header.Split(':', 2, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } name, var value])
                throw CommandException.Usage("--header must be NAME:VALUE");
            if (!headers.TryAdd(name, value))
                throw CommandException.Usage($"--header names {name} twice");
        }

        return headers.Count > 0 ? headers : null;
    }

    private static JsonObject Given(params IEnumerable<(string Name, JsonNode? Value)> fields) => new(
        fields.Where(static field => field.Value is not null)
            .Select(static field => KeyValuePair.Create(field.Name, field.Value)));
}
