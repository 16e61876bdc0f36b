using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Cli.Commands;

/// <summary>pause, resume and delete, for tasks that are named or for all that match filters.</summary>
/// <param name="verb">The name of the command, which is also the action of changeTasks.</param>
internal sealed class ChangeCommand(string verb)
{
    private static readonly Argument<string[]> Tasks =
        new(TaskLookup.ArgumentName) { Description = "Names or ids. Or use filters, which ask first" };

    private static readonly Option<string> Until =
        Options.Text("--until", "TIME", "Resume by itself at this time. A date includes its day");

    private static readonly Option<string> For =
        Options.Text("--for", "DURATION", "Resume by itself after this, such as 2h");

    private static readonly Option<bool> AllPauses =
        Options.Switch("--all-pauses", "With filters and --yes: end all pauses, although they are different");

    public static readonly CliCommand Pause = new ChangeCommand("pause").Define(
        "Stop tasks from starting new runs",
        "Retries wait, but an attempt in progress goes on. To stop a whole queue, use \"xcron queue pause\".",
        "--url-prefix http://billing.internal/ --for 2h",
        Until,
        For);

    public static readonly CliCommand Resume = new ChangeCommand("resume").Define(
        "End the pause of tasks",
        "The option misfire of each task decides about the runs of the pause. A task in order sends them all.",
        "--prefix pay/ --dry-run",
        AllPauses);

    public static readonly CliCommand Delete = new ChangeCommand("delete").Define(
        "Delete tasks", "It asks first. \"xcron history\" still shows their runs.", "--tag env:test --yes");

    private string Verb => char.ToUpperInvariant(verb[0]) + verb[1..];

    private CliCommand Define(string summary, string remarks, string filters, params Option[] own) =>
        new(verb, summary, RunAsync)
    {
        Takes = [Tasks, .. own, .. TaskFilters.All],
        Remarks = remarks,
        Examples = [$"xcron {verb} pay/settle", $"xcron {verb} {filters}"],
    };

    private async Task<int> RunAsync(Invocation cli)
    {
        var names = cli.Get(Tasks) ?? [];
        var hasFilter = TaskFilters.Query(cli).Count > 0;
        var hasNames = names.Length > 0;
        if (!hasNames && !hasFilter)
            throw CommandException.Usage($"name the tasks to {verb}, or use a filter such as --prefix TEXT");
        if (hasNames && hasFilter)
            throw CommandException.Usage($"name the tasks to {verb}, or use a filter such as --prefix, but not both");

        var onlyName = names is [var only] ? only : null;
        if (verb == "resume")
            (await TaskDates.OfNameAsync(cli, onlyName)).ShowInZone();
        var until = verb == "pause" ? await EndOfAsync(cli, onlyName) : null;
        var outcome = hasFilter ? await ChangeMatchingAsync(cli, until) : await ChangeNamedAsync(cli, names, until);
        if (until is { } end && outcome.Changed > 0)
            Say(cli, $"The pause ends at {cli.Times.Full(end)}.");
        if (cli.IsJson)
            cli.Terminal.Json(JsonSerializer.Serialize(outcome, ResponseJson.ContractOf(outcome.GetType())));
        foreach (var refused in outcome.Errors)
            cli.Terminal.Error($"{refused.Name ?? refused.TaskId}: {refused.Message}", []);
        if (outcome.Refused > outcome.Errors.Count)
            cli.Terminal.Error($"{Words.Count(outcome.Refused, "task")} in all cannot be {verb}d", []);
        return outcome.Refused > 0 ? ExitCode.Failed : ExitCode.Ok;
    }

    private static async Task<Moment?> EndOfAsync(Invocation cli, string? name)
    {
        var dates = await TaskDates.OfNameAsync(cli, name, Until);
        var until = dates.GetEnd(Until);
        dates.ShowInZone();
        if (cli.Get(For) is not { } length)
        {
            return until?.UnixMs <= cli.Times.Now.UnixMs
                ? throw CommandException.Usage(
                    $"--until is {cli.Times.Full(until.Value)}; must be in the future. For a duration, use --for")
                : until;
        }

        if (cli.Get(Until) is not null)
            throw CommandException.Usage("use --until or --for, but not both");
        return DurationParser.TryParse(Encoding.UTF8.GetBytes(length), out var ms) && ms is > 0 and < UnixTime.LastMs
            ? new Moment(cli.Times.Now.UnixMs + (long)ms)
            : throw CommandException.Usage($"--for is \"{length}\"; must be a duration such as 30m, 2h or 3d");
    }

    private async Task<ChangeTasksResponse> ChangeMatchingAsync(Invocation cli, Moment? until)
    {
        var fields = TaskFilters.Body(cli);
        if (verb == "resume" && cli.Get(AllPauses))
            fields["all_pauses"] = true;
        var request = Plans.OfBulk(verb, fields, until);
        var plan = (await cli.Api.PlanAsync<ChangeTasksResponse>(request)).Data;
        if (plan.Changed == 0 || cli.IsDryRun)
        {
            Say(cli, $"{(plan.Changed == 0 ? $"No task to {verb}" : $"Would {verb} {Count(plan)}")}{Unchanged(plan)}.");
            foreach (var line in LinesOf(cli, plan))
                Say(cli, line);
            return AsResult(cli, plan);
        }

        foreach (var line in LinesOf(cli, plan))
            cli.Terminal.Note(line);
        var pauses = plan.Pauses is { Count: > 1 } different ? $", and end {different.Count} different pauses" : "";

        // The lines above have the effects already.
        var question = $"{Verb} {Count(plan)}{pauses}?";
        var done = await cli.AskAndChangeAsync(request, plan with { Preview = null }, question);
        Say(cli, $"{Verb}d {Count(done)}{Unchanged(done)}.");
        if (done.RunsNow > 0)
            Say(cli, StartsNow(done));
        return done;
    }

    /// <summary>Finds all tasks first, so that a misspelt name changes nothing.</summary>
    private async Task<ChangeTasksResponse> ChangeNamedAsync(Invocation cli, string[] names, Moment? until)
    {
        var tasks = new List<TaskResponse>();
        foreach (var name in names)
            tasks.Add((await cli.Api.FindTaskAsync(name)).Data);
        tasks = [.. tasks.DistinctBy(task => task.TaskId)];
        if (verb == "delete")
            return await DeleteAsync(cli, tasks);

        var changed = new List<MatchedTask>();
        var refused = new List<MatchedTask>();
        foreach (var task in tasks)
        {
            var match = new MatchedTask { TaskId = task.TaskId, Name = task.Text("name") };
            try
            {
                if (await ChangeOneAsync(cli, task, match, until) is { } done)
                    changed.Add(done);
            }
            catch (CommandException error) when (!error.IsTemporary)
            {
                refused.Add(match with { Message = Wording.Same(error.Message) });
            }
        }

        return new ChangeTasksResponse
        {
            DryRun = cli.IsDryRun,
            Changed = changed.Count,
            Unchanged = tasks.Count - changed.Count - refused.Count,
            Refused = refused.Count,
            RunsNow = changed.Count(static task => task.RunsNow is not null),
            Tasks = changed,
            Errors = refused,
        };
    }

    private async Task<ChangeTasksResponse> DeleteAsync(Invocation cli, List<TaskResponse> tasks)
    {
        var request = Plans.OfBulk(verb, Only(tasks));
        var plan = (await cli.Api.PlanAsync<ChangeTasksResponse>(request)).Data;
        var what = plan.Tasks is [var only] ? only.Name ?? only.TaskId : Count(plan);
        var done = cli.IsDryRun || plan.Changed == 0
            ? AsResult(cli, plan)
            : await cli.AskAndChangeAsync(request, plan, $"Delete {what}?");
        foreach (var task in tasks.IntersectBy(done.Tasks.Select(IdOf), static task => task.TaskId))
        {
            var running = task.State == "running" ? " A run is still in progress." : "";
            Say(cli, cli.IsDryRun ? $"Would delete {task.Label}." : $"Deleted {task.Label}.{running}");
        }

        if (done.Changed > done.Tasks.Count)
            Say(cli, $"And {Words.Number(done.Changed - done.Tasks.Count)} more.");

        // A task that is gone may have been replaced, so its name can still be there. That must not pass as a success.
        var listsAll = done.Changed + done.Refused == done.Tasks.Count + done.Errors.Count;
        var gone =
            from task in tasks.ExceptBy(done.Tasks.Concat(done.Errors).Select(IdOf), static task => task.TaskId)
            select new MatchedTask { TaskId = task.TaskId, Name = task.Text("name"), Message = ActionRefusals.IsGone };
        return done with
        {
            Unchanged = 0, Refused = done.Refused + done.Unchanged, Errors = [.. done.Errors, .. listsAll ? gone : []],
        };
    }

    private static string IdOf(MatchedTask task) => task.TaskId;

    private static JsonObject Only(IEnumerable<TaskResponse> tasks) =>
        new() { ["task_ids"] = new JsonArray([.. tasks.Select(static task => (JsonNode)task.TaskId)]) };

    /// <summary>For --json, without the tokens, which can be large.</summary>
    private static ChangeTasksResponse AsResult(Invocation cli, ChangeTasksResponse plan) => plan with
    {
        DryRun = cli.IsDryRun,
        Plan = null,
        Pauses = plan.Pauses?.Select(static pause => pause with { Plan = null }).ToList(),
    };

    /// <returns>The match with what the change causes, or null if the task needed no change.</returns>
    private async Task<MatchedTask?> ChangeOneAsync(
        Invocation cli, TaskResponse task, MatchedTask match, Moment? until)
    {
        var plan = (await cli.Api.PlanAsync<ChangeTasksResponse>(
            Plans.OfBulk(verb, Only([task]), until) with { IsQuiet = !cli.IsDryRun })).Data;

        // A task that can have no pause goes on to pauseTask, whose refusal says why.
        if (plan.Changed == 0 && (verb == "resume" || task.Paused))
        {
            if (until is not null && until != task.PausedUntil)
            {
                var end = task.PausedUntil is { } later ? $"until {cli.Times.Full(later)}" : "without an end";
                throw new CommandException(ExitCode.Failed, $"it is already paused {end}, and that stays so");
            }

            Say(cli, $"{task.Label} is {(task.Paused ? "already" : "not")} paused.");
            if (task.PausedBy is { } by && cli.Get(GlobalOptions.Note) is not null)
                Say(cli, $"That pause is by {Words.Who(by, task.PauseUser)}, so your note was not saved.");
            return null;
        }

        if (cli.IsDryRun)
        {
            match = plan.Tasks is [var listed] ? listed : match;
            Say(cli, $"Would {verb} {task.Label}.{EffectOf(cli, match)}");
            foreach (var line in LinesOf(cli, plan.Preview))
                Say(cli, line);
            return match;
        }

        // Only the resume of a restored task lists runs. A script is not asked.
        if (plan.Preview is { Runs: [_, ..] } preview)
        {
            foreach (var line in LinesOf(cli, preview))
                cli.Terminal.Note(line);
            if (cli.Terminal.CanAsk)
                await cli.ConfirmAsync($"{Verb} {task.Label}?");
        }

        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (until is not null)
            body["until"] = until.ToApi();
        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post($"{verb}Task", body, isRepeatable: verb == "pause"));
        match = match with { Missed = reply.Data.Missed, RunsNow = reply.Data.RunsNow };
        var running = reply.Data.Running && match.RunsNow is null ? " A run is still in progress." : "";
        Say(cli, $"{Verb}d {task.Label}.{running}{EffectOf(cli, match)}");
        return match;
    }

    private static string EffectOf(Invocation cli, MatchedTask resumed) =>
        (resumed.RunsNow is { } time ? $" The run for {cli.Times.WithOffset(time)} starts at once." : "")
        + (resumed.Missed > 0 ? $" Skipped: {Words.Count(resumed.Missed, "run")}." : "");

    private static string StartsNow(ChangeTasksResponse outcome) =>
        $"Tasks that start a run at once: {Words.Number(outcome.RunsNow)}.";

    private static void Say(Invocation cli, Styled line)
    {
        if (!cli.IsJson)
            cli.Terminal.Line(line);
    }

    private static string Count(ChangeTasksResponse outcome) => Words.Count(outcome.Changed, "task");

    private static string Unchanged(ChangeTasksResponse outcome) =>
        outcome.Unchanged > 0 ? $"; {Words.Number(outcome.Unchanged)} needed no change" : "";

    private static IEnumerable<string> LinesOf(Invocation cli, ChangeTasksResponse plan)
    {
        foreach (var task in plan.Tasks.OrderBy(task => task.Name ?? task.TaskId, StringComparer.Ordinal))
            yield return $"  {task.Name ?? task.TaskId} {EffectOf(cli, task)}".TrimEnd();
        if (plan.Changed > plan.Tasks.Count)
            yield return $"  and {Words.Number(plan.Changed - plan.Tasks.Count)} more";
        if (plan.RunsNow > 0)
            yield return StartsNow(plan);
        foreach (var line in LinesOf(cli, plan.Preview))
            yield return line;
    }

    /// <summary>The runs that the cluster of a backup may have sent.</summary>
    private static IEnumerable<string> LinesOf(Invocation cli, PlanPreview? preview)
    {
        if (preview is not { Runs: [_, ..] runs })
            yield break;
        foreach (var effect in preview.Effects)
            yield return effect.English;
        foreach (var run in runs)
            yield return $"  {run.Name ?? run.TaskId}  {cli.Times.Format(run.ScheduledTime, "yyyy-MM-ddTHH:mm:sszzz")}";
        yield return "To dismiss one: xcron dismiss TASK --at TIME";
        yield return $"To dismiss all periodic runs up to a time: {CommandLines.DismissRestored} --until TIME";
    }
}
