using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// A node before 0.8 does not repair in bulk. With --prefix, the command line makes a call for each task.
/// </summary>
/// <param name="isRetry">True to retry the runs, false to dismiss them.</param>
/// <param name="until">The last time to dismiss, or null.</param>
internal sealed class OlderRepair(Invocation cli, bool isRetry, Moment? until)
{
    private List<TaskResponse> _tasks = [];

    /// <summary>Such a node refuses the action, or an until in the past.</summary>
    public static bool IsNeeded(Invocation cli, ApiException error) =>
        error.Code == ApiCode.BadRequest && TaskFilters.Query(cli) is [("name_prefix", _)]
        && (error.Message.Contains("action", StringComparison.Ordinal)
            || error.Message.Contains("until", StringComparison.Ordinal));

    public async Task<ChangeTasksResponse> PlanAsync()
    {
        var prefix = ("name_prefix", cli.Get(TaskFilters.Prefix));

        // All periodic tasks (type 1), and the one-time tasks (type 2) that have failed.
        _tasks = await cli.Api.ListTasks([prefix, ("type", "1")]).ReadAsync()
            .Concat(cli.Api.ListTasks([prefix, ("type", "2"), ("last_run", "failed")]).ReadAsync())
            .Select(static task => task.Data)
            .Where(static task => task.OpenFailure is not null || task.Outstanding > 0).ToListAsync(cli.Interrupt);
        if (!isRetry && until is null && _tasks.RemoveAll(static task => task.IsPeriodic) > 0)
            cli.Terminal.Warn("periodic tasks are left out. To dismiss their runs too, add --until");

        // One-time tasks whose failed run was due after until are left out. Without until, the comparison is false.
        _tasks.RemoveAll(task => !task.IsPeriodic && task.OpenFailure?.ScheduledTime.UnixMs > until?.UnixMs);
        cli.Terminal.Warn($"{cli.Api.Node} is older than 0.8, so runs that are still retrying are left out");
        return ResponseOf(runs: 0, []);
    }

    public async Task<ChangeTasksResponse> RepairAsync()
    {
        var runs = 0L;
        var errors = new List<MatchedTask>();
        foreach (var task in _tasks)
        {
            try
            {
                runs += await (isRetry ? RetryAsync(task) : DismissAsync(task));
            }
            catch (CommandException error) when (!error.IsTemporary)
            {
                errors.Add(MatchOf(task) with { Message = error.Message });
            }
        }

        return ResponseOf(runs, errors);
    }

    private static MatchedTask MatchOf(TaskResponse task) =>
        new() { TaskId = task.TaskId, Name = task.Text("name"), Error = task.OpenFailure?.Error };

    private ChangeTasksResponse ResponseOf(long runs, List<MatchedTask> errors) => new()
    {
        DryRun = cli.IsDryRun,
        Changed = _tasks.Count - errors.Count,
        Unchanged = 0,
        Refused = errors.Count,
        Runs = runs,
        Tasks = _tasks.ConvertAll(MatchOf),
        Errors = errors,
    };

    private async Task<long> RetryAsync(TaskResponse task)
    {
        var response = await RepairRequest.SendAllAsync(cli.Api, task.TaskId, from: null);
        return response.LeftOut + response.Remaining > 0
            ? throw new CommandException(ExitCode.Failed, $"runs were left out; use xcron retry {task.Label} --all")
            : response.Started ?? 0;
    }

    private async Task<long> DismissAsync(TaskResponse task)
    {
        var body = new JsonObject { ["task_id"] = task.TaskId };
        if (task.IsPeriodic)
            body["until"] = UnixTime.Format(Math.Min(until!.Value.UnixMs, cli.Times.Now.UnixMs));
        else
            body["scheduled_time"] = UnixTime.Format(task.OpenFailure!.ScheduledTime.UnixMs);
        var request = ApiRequest.Post("dismissRun", body, isRepeatable: true);
        return (await cli.Api.SendAsync<DismissResponse>(request)).Data.Dismissed;
    }
}
