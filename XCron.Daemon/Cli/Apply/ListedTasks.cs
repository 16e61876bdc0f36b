using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Apply;

/// <summary>
/// Chooses the tasks of list --toml. A cluster keeps tasks that it would not create again, such as a task whose
/// schedule has ended. With such a task in the file, an empty cluster would refuse the whole file.
/// </summary>
internal sealed class ListedTasks(Invocation cli)
{
    private const int MaxNamedInWarning = 10;
    private const string Prune = ", which prune would delete";

    // Many tasks have the same schedule or the same predecessor.
    private readonly Dictionary<string, Moment?> _firstTimes = [];
    private readonly Dictionary<string, bool> _isPeriodic = [];

    public static void Warn(Invocation cli, string what, IEnumerable<TaskResponse> tasks)
    {
        string[] names = [.. tasks.Select(static task => task.Label)];
        var more = names.Length > MaxNamedInWarning ? $" and {names.Length - MaxNamedInWarning} more" : "";
        if (names.Length > 0)
            cli.Terminal.Warn($"{what}: {string.Join(", ", names.Take(MaxNamedInWarning))}{more}");
    }

    /// <summary>Returns those of the periodic tasks that belong into the file, and warns of the others.</summary>
    public async Task<TaskResponse[]> ChooseAsync(TaskResponse[] tasks)
    {
        HashSet<string?> ids = [.. tasks.Select(static task => task.TaskId)];

        // A follower is stranded if its predecessor cannot be in any such file: it has ended, is a one-time task, or is
        // missing.
        List<TaskResponse> ended = [], stranded = [];
        foreach (var task in tasks)
        {
            if (await HasEndedAsync(task))
                ended.Add(task);
            else if (IsFollower(task) && !ids.Contains(task.Predecessor) && !await IsPeriodicAsync(task.Predecessor))
                stranded.Add(task);
        }

        // The followers of a task that is left out are stranded too, down to the end of the chain.
        var followers = tasks.ToLookup(static task => task.Predecessor);
        HashSet<string> leftOut = [.. ended.Concat(stranded).Select(static task => task.TaskId)];
        for (var waiting = new Queue<string>(leftOut); waiting.TryDequeue(out var id);)
        {
            foreach (var follower in followers[id].Where(follower => leftOut.Add(follower.TaskId)))
            {
                stranded.Add(follower);
                waiting.Enqueue(follower.TaskId);
            }
        }

        var chosen = Array.FindAll(tasks, task => !leftOut.Contains(task.TaskId));
        Warn(cli, $"the file lacks the tasks whose schedule has ended{Prune}", ended);
        Warn(cli, $"the file lacks the tasks that follow an ended, one-time or missing task{Prune}", stranded);
        Warn(
            cli,
            "these tasks follow tasks that the filter leaves out; in another cluster, create those first",
            chosen.Where(task => IsFollower(task) && !ids.Contains(task.Predecessor)));
        HashSet<string?> names = [.. chosen.Select(static task => task.Label)];
        Warn(
            cli,
            "these tasks need tasks that the file lacks; in another cluster, create those first or change needs",
            chosen.Where(task => !names.IsSupersetOf(task.Needs)));
        Warn(cli, "these tasks have reached max_runs, but would run again in another cluster", chosen.Where(IsUsedUp));
        Warn(
            cli,
            "another cluster refuses the format of these tasks as ambiguous; rewrite it as \"xcron preview\" suggests",
            chosen.Where(IsAmbiguous));
        return chosen;
    }

    private static bool IsFollower(TaskResponse task) =>
        task.Format.Contains("@after", StringComparison.OrdinalIgnoreCase);

    private static bool IsUsedUp(TaskResponse task) =>
        task.State is "completed" or "failed" && task.Options.ContainsKey("max_runs");

    /// <summary>Only a task of an older release can have such a format.</summary>
    private static bool IsAmbiguous(TaskResponse task) => ScheduleParser.RefuseIfNew(task.Format) is not null;

    private static long? TimeOf(TaskResponse task, string option) => task.Options.TryGetValue(option, out var time)
        ? time.Parse().Deserialize(ResponseJson.TypeOf<Moment>()).UnixMs
        : null;

    /// <summary>
    /// Whether the schedule would have no due time if the task were created now. The state of the task does not tell: a
    /// paused task has no next run, but is not finished either.
    /// </summary>
    private async Task<bool> HasEndedAsync(TaskResponse task)
    {
        var nowMs = cli.Times.Now.UnixMs;
        var startMs = TimeOf(task, "start_at");
        var endMs = TimeOf(task, "end_at");
        if (endMs <= nowMs)
            return true;

        // A coming run proves that the schedule goes on, except with end_at and without start_at. For example, "@every
        // 1d" is due in one hour and ends in two. Created anew, it would first be due tomorrow, after its end.
        var surelyRunsAgain = task.NextRunTime?.UnixMs > nowMs && (endMs is null || startMs is not null);
        if (surelyRunsAgain || task.IsManual || IsFollower(task) || IsAmbiguous(task))
            return false;
        return await FirstTimeAsync(task, startMs > nowMs ? startMs - 1 : null) is not { } first
            || first.UnixMs > endMs;
    }

    /// <summary>The first due time of the task's schedule after a time or after now. Null if it has none.</summary>
    private async Task<Moment?> FirstTimeAsync(TaskResponse task, long? afterMs)
    {
        var workingDays = task.Options.TryGetValue("working_days", out var days)
            ? string.Join(',', days.Parse().EnumerateArray())
            : null;
        var request = ApiRequest.Get(
            "previewSchedule",
            ("format", task.Format),
            ("timezone", task.Text("timezone")),
            ("calendar", task.Text("calendar")),
            ("day_off", task.Text("day_off")),
            ("working_days", workingDays),
            ("after", (afterMs / 1000m)?.ToString(CultureInfo.InvariantCulture)),
            ("count", "1"));
        if (_firstTimes.TryGetValue(request.PathAndQuery, out var first))
            return first;
        try
        {
            first = (await cli.Api.SendAsync<PreviewResponse>(request)).Data.Times.First();
        }
        catch (ApiException error) when (error.Code == ApiCode.BadExpression)
        {
            // The format of a stored task is valid, so it has no more due times.
            first = null;
        }

        return _firstTimes[request.PathAndQuery] = first;
    }

    private async Task<bool> IsPeriodicAsync(string? id)
    {
        if (id is null or "0")
            return false;
        if (_isPeriodic.TryGetValue(id, out var isPeriodic))
            return isPeriodic;
        try
        {
            var request = ApiRequest.Get("queryTask", ("task_id", id));
            return _isPeriodic[id] = (await cli.Api.SendAsync<TaskResponse>(request)).Data.IsPeriodic;
        }
        catch (ApiException error) when (error.Code == ApiCode.NoSuchTask)
        {
            return _isPeriodic[id] = false;
        }
    }
}
