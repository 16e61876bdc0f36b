using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// Sends the calls of changeTasks. A dry run lists the tasks before the user is asked, and only those tasks are changed
/// afterwards. An "element" of that list, task_ids, names a task as it was then. The node refuses it after an edit.
/// </summary>
/// <param name="action">The action of changeTasks.</param>
/// <param name="until">When a pause ends, the last time to dismiss, or null.</param>
internal sealed class BulkCalls(Invocation cli, string action, Moment? until = null)
{
    /// <summary>The sum of several responses names at most as many tasks and errors as one response does.</summary>
    private const int MaxNamed = 20;

    /// <summary>
    /// The value of --state, if it selects runs as well as tasks, as "retrying" does. It is sent beside task_ids, which
    /// select only the tasks.
    /// </summary>
    public string? RunState { get; init; }

    private string Past => action switch { "retry" => "retried", "dismiss" => "dismissed", _ => $"{action}d" };

    public async Task<ChangeTasksResponse> SendAsync(JsonObject filters, bool isDryRun, bool listsIds = false)
    {
        var body = filters.DeepClone().AsObject();
        body["action"] = action;
        body["dry_run"] = isDryRun;
        if (until is not null)
            body["until"] = until.ToApi();
        if (listsIds)
            body["list_ids"] = true;

        // Sent again, a filter could find other tasks.
        var request = ApiRequest.Post("changeTasks", body, isRepeatable: isDryRun || body.ContainsKey("task_ids"));
        return (await cli.Api.SendAsync<ChangeTasksResponse>(request)).Data;
    }

    /// <summary>A dry run that lists all its tasks.</summary>
    public async Task<ChangeTasksResponse> ListAsync(JsonObject filters)
    {
        try
        {
            return await SendAsync(filters, isDryRun: true, listsIds: true);
        }
        catch (ApiException error) when (error.Code == ApiCode.TooLarge)
        {
            throw new ApiException(error.Envelope) { Details = [$"With --yes, it can {action} any number of tasks."] };
        }
    }

    /// <summary>
    /// Makes dry runs for the given tasks. For each task that the node would change, the result maps its id to its
    /// element of task_ids.
    /// </summary>
    public async Task<Dictionary<string, string>> ListAsync(IEnumerable<TaskResponse> tasks)
    {
        Dictionary<string, string> elements = [];
        foreach (var ids in tasks.Select(task => task.TaskId).Chunk(ApiLimits.MaxTaskIds))
        {
            foreach (var element in (await ListAsync(Only(ids))).TaskIds ?? [])
                elements[IdOf(element)] = element;
        }

        return elements;
    }

    public Task<ChangeTasksResponse> ChangeAsync(string[] elements)
    {
        var filters = Only(elements);
        if (RunState is not null)
            filters["state"] = RunState;
        return SendAsync(filters, isDryRun: false);
    }

    /// <summary>Changes the tasks of a dry run. The result also counts those that the dry run has left out.</summary>
    public async Task<ChangeTasksResponse> ChangeAsync(ChangeTasksResponse plan)
    {
        var total = plan with
        {
            DryRun = false, Changed = 0, RunsNow = 0, Runs = plan.Runs is null ? null : 0, Tasks = [], TaskIds = null,
        };
        try
        {
            foreach (var elements in plan.TaskIds!.Chunk(ApiLimits.MaxTaskIds))
            {
                var part = await ChangeAsync(elements);
                total = total with
                {
                    Changed = total.Changed + part.Changed,
                    Unchanged = total.Unchanged + part.Unchanged,
                    RunsNow = total.RunsNow + part.RunsNow,
                    Runs = total.Runs + part.Runs,
                    LeftOut = total.LeftOut is null ? null : [.. total.LeftOut, .. (part.LeftOut ?? []).Where(IsNew)],
                    Refused = total.Refused + part.Refused,
                    Tasks = [.. total.Tasks.Concat(part.Tasks).Take(MaxNamed)],
                    Errors = [.. total.Errors.Concat(part.Errors).Take(MaxNamed)],
                };
                if (plan.Changed > ApiLimits.MaxTaskIds)
                    cli.Terminal.ShowProgress((double)total.Changed / plan.Changed, Past);
            }
        }
        catch (Exception error) when (total.Changed > 0 && error is CommandException or OperationCanceledException)
        {
            cli.Terminal.Warn($"at least {Words.Number(total.Changed)} of the tasks were {Past} before it stopped");
            throw;
        }

        return total;

        // The total begins with the runs that the dry run has left out. The real call can report the same runs again,
        // so only reasons that the dry run did not have are added.
        bool IsNew(LeftOutRuns left) => plan.LeftOut!.All(known => known.Reason != left.Reason);
    }

    /// <summary>Tells the person about the tasks that have come to match since the dry run.</summary>
    public async Task WarnOfOthersAsync(JsonObject filters, ChangeTasksResponse plan)
    {
        try
        {
            var shown = plan.TaskIds!.Select(IdOf).ToHashSet();
            if ((await ListAsync(filters)).TaskIds?.Count(each => !shown.Contains(IdOf(each))) is > 0 and var others)
            {
                cli.Terminal.Warn(
                    $"left alone: {Words.Count(others, "task")} that did not match yet when the question came. "
                    + $"To {action} those too, run the command again");
            }
        }
        catch (CommandException error)
        {
            // The change is made, and the exit code must say so.
            cli.Terminal.Warn($"more tasks may match by now, but they cannot be counted: {error.Message}");
        }
    }

    public static JsonObject Only(string[] elements) =>
        new() { ["task_ids"] = new JsonArray([.. elements.Select(element => (JsonNode)element)]) };

    /// <summary>An element begins with the id of its task, up to a colon.</summary>
    private static string IdOf(string element) => element.Split(':')[0];
}
