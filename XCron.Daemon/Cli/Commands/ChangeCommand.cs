using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;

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

    public static readonly CliCommand Pause = new ChangeCommand("pause").Define(
        "Stop tasks from starting new runs",
        "Retries wait, but an attempt in progress goes on. To stop a whole queue, use \"xcron queue pause\".",
        "--url-prefix http://billing.internal/ --for 2h",
        Until,
        For);

    public static readonly CliCommand Resume = new ChangeCommand("resume").Define(
        "End the pause of tasks",
        "The option misfire of each task decides about the runs of the pause. A task in order sends them all.",
        "--prefix pay/ --dry-run");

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
        var calls = new BulkCalls(cli, verb, until);
        var filters = TaskFilters.Body(cli);

        // Only the tasks that the user has seen may be changed. So before a question, the node lists their ids.
        var listed = cli.Asks && !cli.IsDryRun ? await calls.ListAsync(filters) : null;
        var plan = listed ?? await calls.SendAsync(filters, isDryRun: true);
        if (plan.Changed == 0 || cli.IsDryRun)
        {
            Say(cli, $"{(plan.Changed == 0 ? $"No task to {verb}" : $"Would {verb} {Count(plan)}")}{Unchanged(plan)}.");
            foreach (var line in LinesOf(cli, plan))
                Say(cli, line);
            return plan with { DryRun = cli.IsDryRun, TaskIds = null };
        }

        foreach (var line in LinesOf(cli, plan))
            cli.Terminal.Note(line);
        await cli.ConfirmAsync($"{Verb} {Count(plan)}?");
        var done = listed is null ? await calls.SendAsync(filters, isDryRun: false) : await calls.ChangeAsync(listed);
        Say(cli, $"{Verb}d {Count(done)}{Unchanged(done)}.");
        if (done.RunsNow > 0)
            Say(cli, StartsNow(done));
        if (listed is not null)
            await calls.WarnOfOthersAsync(filters, listed);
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
            tasks = FollowersFirst(tasks);

        // Stays null unless the user is asked. After a question, a task is deleted only if it has not changed since.
        Dictionary<string, string>? shown = null;
        if (verb == "delete" && !cli.IsDryRun && cli.Asks)
        {
            shown = await new BulkCalls(cli, verb).ListAsync(tasks);
            await cli.ConfirmAsync($"Delete {(tasks is [var only] ? only.Label : Words.Count(tasks.Count, "task"))}?");
        }

        var changed = new List<MatchedTask>();
        var refused = new List<MatchedTask>();
        foreach (var task in tasks)
        {
            var match = new MatchedTask { TaskId = task.TaskId, Name = task.Text("name") };
            try
            {
                var done = await (shown is null
                    ? ChangeOneAsync(cli, task, match, until)
                    : DeleteShownAsync(cli, task, match, shown));
                if (done is not null)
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

    /// <summary>A task can be deleted only after those that follow or need it. Otherwise the order stays.</summary>
    private static List<TaskResponse> FollowersFirst(List<TaskResponse> tasks)
    {
        var ordered = new List<TaskResponse>();
        var left = tasks;
        while (left.Count > 0)
        {
            var awaited = left.SelectMany(task => task.Needs.Append(task.Predecessor)).ToHashSet();
            var free = left.FindAll(task => !awaited.Contains(task.TaskId) && !awaited.Contains(task.Label));

            // The tasks were read one after another, so changes in between can make them look like a cycle.
            ordered.AddRange(free.Count > 0 ? free : left);
            left = [.. left.ExceptBy(ordered.Select(task => task.TaskId), task => task.TaskId)];
        }

        return ordered;
    }

    /// <summary>Deletes a task only if it is still as it was when the question came.</summary>
    /// <param name="match">What to return if it is deleted.</param>
    /// <param name="shown">
    /// By id, the element of task_ids that a dry run has returned before the question. It names the task as it was
    /// then, so the node refuses it after an edit. An element is missing if the dry run refused the task. The command
    /// then compares the task by itself.
    /// </param>
    private async Task<MatchedTask?> DeleteShownAsync(
        Invocation cli, TaskResponse task, MatchedTask match, Dictionary<string, string> shown)
    {
        if (!shown.TryGetValue(task.TaskId, out var element))
            return await cli.Api.IsUnchangedAsync(task) ? await ChangeOneAsync(cli, task, match) : throw Stale();

        var isRunning = (await cli.Api.FindByIdAsync(task.TaskId) ?? throw Stale()).Data.State == "running";
        if ((await new BulkCalls(cli, verb).ChangeAsync([element])).Errors is [var refused])
            throw new CommandException(ExitCode.Failed, refused.Message!.English);
        SayDone(cli, task, isRunning, match);
        return match;

        static CommandException Stale() => new(
            ExitCode.Failed, "the task was edited, replaced or deleted while the question was open; nothing was done");
    }

    /// <returns>The match with what the change causes, or null if the task needed no change.</returns>
    private async Task<MatchedTask?> ChangeOneAsync(
        Invocation cli, TaskResponse task, MatchedTask match, Moment? until = null)
    {
        // Pausing a paused task still changes something in three cases: it replaces the pause of a restore, it replaces
        // the end of a pause, or it stops a running backfill.
        var isPauseRedundant = task is { Paused: true, PausedBy: not TaskWords.PausedByRestore, PausedUntil: null }
            && task.Backfill?.State != BackfillWords.Running;
        if ((verb == "pause" && isPauseRedundant) || (verb == "resume" && !task.Paused))
        {
            if (until is not null)
                throw new CommandException(ExitCode.Failed, "it is already paused without an end, and that stays so");
            Say(cli, $"{task.Label} is {(task.Paused ? "already" : "not")} paused.");
            if (task.PausedBy is { } by && cli.Get(GlobalOptions.Note) is not null)
                Say(cli, $"That pause is by {Words.Who(by, task.PauseUser)}, so your note was not saved.");
            return null;
        }

        if (cli.IsDryRun)
        {
            var calls = new BulkCalls(cli, verb);
            var plan = verb == "resume" ? await calls.ListAsync(BulkCalls.Only([task.TaskId])) : null;
            match = plan?.Tasks is [var listed, ..] ? listed : match;
            Say(cli, $"Would {verb} {task.Label}.{EffectOf(cli, match)}");
            return match;
        }

        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (until is not null)
            body["until"] = until.ToApi();
        var reply = await cli.Api.SendAsync<ChangeResponse>(
            ApiRequest.Post($"{verb}Task", body, isRepeatable: verb == "pause"));
        match = match with { Missed = reply.Data.Missed, RunsNow = reply.Data.RunsNow };
        SayDone(cli, task, reply.Data.Running && match.RunsNow is null, match);
        return match;
    }

    private void SayDone(Invocation cli, TaskResponse task, bool isRunning, MatchedTask match) =>
        Say(cli, $"{Verb}d {task.Label}.{(isRunning ? " A run is still in progress." : "")}{EffectOf(cli, match)}");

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
    }
}
