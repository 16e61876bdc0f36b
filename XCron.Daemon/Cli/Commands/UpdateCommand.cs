using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Changes some fields of tasks, after it has shown what that does.</summary>
internal static class UpdateCommand
{
    private const string Headers = "callback.headers";

    private static readonly Argument<string[]> Tasks =
        new(TaskLookup.ArgumentName) { Description = "Names or ids", Arity = ArgumentArity.OneOrMore };

    private static readonly Option<string> Schedule =
        Options.Text("--schedule", "SCHEDULE", "A cron expression in quotes, or one time such as +30m");

    private static readonly Option<string> Url = Options.Text("--callback-url", "URL", "What xcron calls");

    private static readonly Option<string[]> Unset = new("--unset")
    {
        HelpName = "FIELD", Description = "Remove a field, such as calendar or callback.headers.NAME",
    };

    private static readonly Option<bool> Rewind =
        Options.Switch("--rewind", "Forget the runs that a wrong clock has sent early, and plan from now");

    public static readonly CliCommand Command = new("update", "Change some fields of tasks", RunAsync)
    {
        Takes = [Tasks, Schedule, Url, .. TaskOptions.All, Unset, Rewind],
        Remarks = "It shows the change and its effect, and asks. All other fields and headers stay. After --rewind, "
            + "the early runs are sent again at their times, with the same ids. The service must forget these ids "
            + "first.",
        Examples =
        [
            "xcron update pay/settle --schedule '30 3 * * *'",
            "xcron update pay/settle --body @settle.json --unset calendar",
            "xcron update pay/settle --rewind",
        ],
    };

    private static Task<int> RunAsync(Invocation cli) =>
        TaskOptions.ExplainAsync(Schedule.Name, Url.Name, () => UpdateAllAsync(cli));

    private static async Task<int> UpdateAllAsync(Invocation cli)
    {
        // --url names a node. Without --callback-url, the user may have meant it as the URL of the callback.
        cli.MayMeanCallback = cli.Get(Url) is null;
        var fields = TaskOptions.FieldsOf(cli, cli.Get(Url));
        var body = await TaskOptions.ReadBodyAsync(cli);
        if (cli.Get(Schedule) is { } schedule)
            fields["format"] = TaskOptions.ReadSchedule(cli, Schedule.Name, schedule).Format;

        // The field callback is always there, even if it is empty. The command needs either fields or --rewind.
        var hasFields = fields.Count > 1 || fields["callback"]!.AsObject().Count > 0 || body is not null
            || cli.Get(Unset) is [_, ..];
        var rewinds = cli.Get(Rewind);
        if (hasFields && rewinds)
            throw CommandException.Usage("--rewind takes no other change");
        if (!hasFields && !rewinds)
        {
            throw CommandException.Usage(
                "there is nothing to change; use an option such as --schedule or --callback-url");
        }

        // All tasks are looked up first, so that a misspelt name changes none of them.
        var tasks = new List<TaskResponse>();
        foreach (var name in cli.Get(Tasks)!)
            tasks.Add((await cli.Api.FindTaskAsync(name)).Data);
        foreach (var task in tasks.DistinctBy(static task => task.TaskId))
        {
            await (hasFields
                ? UpdateAsync(cli, task, TaskOptions.ToRequest(FieldsFor(cli, task, fields), body))
                : RewindAsync(cli, task));
        }

        return ExitCode.Ok;
    }

    /// <summary>The API replaces all headers at once, so this adds those that stay.</summary>
    private static JsonObject FieldsFor(Invocation cli, TaskResponse task, JsonObject given)
    {
        var fields = given.DeepClone().AsObject();
        fields.Insert(0, "task_id", task.TaskId);

        // A one-time task (type 2) that has a zone keeps it. So a new local time is read in that zone, not in this
        // machine's.
        if (cli.Get(TaskOptions.Timezone) is null && task.Type == 2 && task.Text("timezone") is { } zone
            && cli.Get(Unset)?.Contains("timezone") != true && cli.GetLocalTime(Schedule, zone) is not null)
        {
            fields["format"] = cli.Get(Schedule);
            fields["timezone"] = zone;
        }

        string[] unset = [.. (cli.Get(Unset) ?? []).Select(TaskOptions.FieldOf)];
        var unsetHeaders = Array.FindAll(unset, IsOneHeader);
        var unsetFields = Array.FindAll(unset, static path => !IsOneHeader(path));
        var callback = fields["callback"]!.AsObject();
        if (!unsetFields.Contains(Headers) && (callback["headers"] is not null || unsetHeaders.Length > 0))
        {
            var old = JsonObject.Create(task.Options["callback"].Parse())!["headers"]?.AsObject() ?? [];
            var headers = new JsonObject(new JsonNodeOptions { PropertyNameCaseInsensitive = true });
            foreach (var (name, value) in old.Concat(callback["headers"]?.AsObject() ?? []))
                headers[name] = value?.DeepClone();
            foreach (var name in unsetHeaders.Select(static path => path[(Headers.Length + 1)..]))
            {
                if (!headers.Remove(name))
                    throw CommandException.Usage($"{task.Label} has no header \"{name}\"");
            }

            callback["headers"] = headers;
        }

        // The value null removes a field. With "--unset headers --header A:1", the given headers already replace all
        // old ones.
        foreach (var path in unsetFields.Where(path => path != Headers || callback["headers"] is null).Distinct())
        {
            var (parent, name) = path.Split('.', 2) is [var outer, var inner]
                ? ((fields[outer] ??= new JsonObject()) as JsonObject, inner)
                : (fields, path);
            if (parent?.TryAdd(name, null) != true)
                throw CommandException.Usage($"--unset is \"{path}\", but that field is required or also given");
        }

        return fields;
    }

    private static bool IsOneHeader(string path) => path.StartsWith($"{Headers}.", StringComparison.Ordinal);

    private static async Task UpdateAsync(Invocation cli, TaskResponse task, string request)
    {
        var update = RequestOf(request);
        var plan = await cli.Api.PlanAsync<ChangeResponse>(update);
        foreach (var change in plan.Data.Changes ?? [])
            await new PlanView(cli).ShowAsync(change, task.TaskId);
        if (plan.Data.Changes is not [_, ..] || cli.IsDryRun)
        {
            cli.Report(
                plan.Data.Changes is [_, ..] ? $"Would update {task.Label}." : $"{task.Label} needs no change.",
                plan.Json);
            return;
        }

        if (task.Text("set") is { } set)
            cli.Terminal.Warn($"{task.Label} is in the set {set}. Change its file too, or the next apply undoes this");
        await cli.ConfirmAsync($"Update {task.Label}?");
        if (cli.Asks)
            update = update.With("if_revision", $"\"{task.Revision}\"");
        cli.Report($"Updated {task.Label}.", (await cli.Api.SendAsync<ChangeResponse>(update)).Json);
    }

    private static async Task RewindAsync(Invocation cli, TaskResponse task)
    {
        var body = new JsonObject { ["task_id"] = task.TaskId, ["rewind"] = true };
        if (cli.IsDryRun)
        {
            cli.ReportDryRun($"Would rewind {task.Label}.", body);
            return;
        }

        await cli.ConfirmAsync($"Has the service of {task.Label} forgotten the ids of the early runs?");
        var reply = await cli.Api.SendAsync<ChangeResponse>(RequestOf(body.ToJsonString()));
        cli.Report($"{task.Label} is planned from now.", reply.Json);
    }

    /// <summary>It is not repeatable: a second update to "+5s" could start a one-time task a second time.</summary>
    private static ApiRequest RequestOf(string json) =>
        ApiRequest.Post("updateTask", Encoding.UTF8.GetBytes(json), isRepeatable: false);
}
