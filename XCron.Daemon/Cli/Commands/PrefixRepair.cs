using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// retry and dismiss with --prefix. It lists the tasks that need a repair, asks, and makes one call for each.
/// </summary>
internal sealed class PrefixRepair(Invocation cli)
{
    private const int MaxNamed = 10;

    private readonly List<string> _errors = [];

    /// <summary>Throws unless the command has either a task or a prefix.</summary>
    public static bool IsAsked(Invocation cli, Argument<string> task) =>
        (cli.Get(task), cli.Get(TaskFilters.Prefix)) switch
    {
        (not null, null) => false,
        (null, [_, ..]) => true,
        _ => throw CommandException.Usage("name a TASK, or use --prefix with the beginning of names, but not both"),
    };

    /// <returns>The exit code.</returns>
    public async Task<int> RetryAsync() => await RunAsync("Retry", "Retried", await ListAsync(), async task =>
    {
        var response = await RepairRequest.SendAllAsync(cli.Api, task.TaskId, from: null);
        if (response.LeftOut > 0)
            _errors.Add(
                $"{task.Label}: its work may be done, or its deadline is long past; retry or dismiss it by name");
        if (response.Remaining > 0)
            _errors.Add(
                $"{task.Label}: {Words.Count(response.Remaining.Value, "run")} had no room; use xcron retry "
                    + $"{task.Label} --all");
        return response.Started ?? 0;
    });

    /// <summary>
    /// A dismissal cannot be undone, so a periodic task is left out unless the person names the times.
    /// </summary>
    /// <returns>The exit code.</returns>
    public async Task<int> DismissAsync(Moment? until)
    {
        var tasks = await ListAsync();
        if (until is null && tasks.RemoveAll(static task => task.Type == 1) is > 0 and var periodic)
            cli.Terminal.Warn(
                $"left out: {Words.Count(periodic, "periodic task")}. To dismiss their runs too, add --until");
        if (until?.UnixMs > cli.Times.Now.UnixMs)
            until = cli.Times.Now;
        tasks.RemoveAll(
            task => task.Type != 1 && (task.OpenFailure is not { } run || run.ScheduledTime.UnixMs > until?.UnixMs));
        return await RunAsync("Dismiss", "Dismissed", tasks, async task =>
        {
            var body = new JsonObject { ["task_id"] = task.TaskId };
            body[task.Type == 1 ? "until" : "scheduled_time"] =
                (task.Type == 1 ? until : task.OpenFailure!.ScheduledTime).ToApi();
            var request = ApiRequest.Post("dismissRun", body, isRepeatable: true);
            return (await cli.Api.SendAsync<DismissResponse>(request)).Data.Dismissed;
        });
    }

    /// <summary>A periodic task can owe an older run although its last one has succeeded.</summary>
    private async Task<List<TaskResponse>> ListAsync()
    {
        var prefix = ("name_prefix", cli.Get(TaskFilters.Prefix));
        return await cli.Api.ListTasks([prefix, ("type", "1")]).ReadAsync()
            .Concat(cli.Api.ListTasks([prefix, ("type", "2"), ("last_run", "failed")]).ReadAsync())
            .Select(static task => task.Data)
            .Where(static task => task.OpenFailure is not null || task.Outstanding > 0).ToListAsync(cli.Interrupt);
    }

    private async Task<int> RunAsync(
        string verb, string past, List<TaskResponse> tasks, Func<TaskResponse, Task<long>> repair)
    {
        foreach (var task in tasks.Take(MaxNamed))
            cli.Terminal.Note($"  {task.Label}  {task.OpenFailure?.Error}".TrimEnd());
        if (tasks.Count > MaxNamed)
            cli.Terminal.Note($"  and {Words.Number(tasks.Count - MaxNamed)} more");
        var what = $"the unresolved runs of {Words.Count(tasks.Count, "task")}";
        var result = new JsonObject { ["tasks"] = tasks.Count };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {verb.ToLowerInvariant()} {what}.", result);
        if (tasks.Count > 0)
            await cli.ConfirmAsync($"{verb} {what}?");

        var runs = 0L;
        foreach (var (index, task) in tasks.Index())
        {
            cli.Terminal.ShowProgress((double)index / tasks.Count, task.Label);
            try
            {
                runs += await repair(task);
            }
            catch (ApiException error) when (
                !error.IsTemporary && error.Code is not (ApiCode.NoKey or ApiCode.NotAllowed))
            {
                _errors.Add($"{task.Label}: {error.Message}");
            }
            catch (Exception error) when (error is CommandException or OperationCanceledException)
            {
                cli.Terminal.Note($"{past} {Words.Count(runs, "run")}. The same command goes on with the others.");
                throw;
            }
        }

        (result["runs"], result["refused"]) = (runs, _errors.Count);
        cli.Report($"{past} {Words.Count(runs, "run")}.", JsonElement.Parse(result.ToJsonString()));
        if (_errors.Count > 0)
            cli.Terminal.Error($"not repaired: {Words.Count(_errors.Count, "task")}", _errors.Take(MaxNamed));
        return _errors.Count > 0 ? ExitCode.Failed : ExitCode.Ok;
    }
}
