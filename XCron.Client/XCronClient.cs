using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>The client that calls the servers. Take <see cref="IXCronClient"/>, so that tests can replace it.</summary>
public sealed class XCronClient : IXCronClient
{
    private const int PageSize = 500;

    private readonly Servers _servers;
    private readonly TaskFields _fields;
    private readonly TaskCreation _creation;
    private readonly string? _note;

    internal XCronClient(Servers servers, TaskFields fields, string? note = null)
    {
        _servers = servers;
        _fields = fields;
        _creation = new TaskCreation(servers, fields);
        _note = note;
    }

    /// <inheritdoc/>
    public IXCronClient WithNote(string? note) => new XCronClient(_servers, _fields, note);

    /// <inheritdoc/>
    public Task<string> ScheduleAtAsync(
        string name,
        DateTimeOffset at,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        IdOfAsync(XCronTask.At(name, at, path, body, options), cancellationToken);

    /// <inheritdoc/>
    public Task<string> ScheduleAfterAsync(
        string name,
        TimeSpan delay,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        IdOfAsync(XCronTask.After(name, delay, path, body, options), cancellationToken);

    /// <inheritdoc/>
    public Task<string> ScheduleCronAsync(
        string name,
        string cron,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        IdOfAsync(XCronTask.Cron(name, cron, path, body, options), cancellationToken);

    /// <inheritdoc/>
    public Task<XCronScheduled> ScheduleAsync(
        XCronTask task, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(task);
        return _creation.CreateAsync(task, note ?? _note, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<XCronScheduled>> ScheduleManyAsync(
        IEnumerable<XCronTask> tasks, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(tasks);
        return _creation.CreateManyAsync(tasks, note ?? _note, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<XCronApplied> ApplyAsync(
        XCronTaskSet taskSet, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(taskSet);
        var request = _fields.ToApply(taskSet);
        return XCronApplied.Read(await (taskSet.IsQuiet
            ? _servers.CallQuietlyAsync("apply", request.With("note", note), cancellationToken)
            : PostAsync("apply", request, note, cancellationToken)));
    }

    /// <inheritdoc/>
    public async Task<XCronStoredTask?> QueryAsync(string name, CancellationToken cancellationToken = default)
    {
        try
        {
            return XCronStoredTask.Read(await _servers.GetAsync("queryTask", Named(name), cancellationToken));
        }
        catch (XCronException unknown) when (unknown.Code == Servers.NotFound)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<XCronStoredTask> ListAsync(
        XCronTaskFilter? filter = null, CancellationToken cancellationToken = default) =>
        PagesAsync("listTasks", filter?.ToJson() ?? [], cancellationToken)
            .SelectMany(static page => page.Items("tasks").Select(XCronStoredTask.Read));

    /// <inheritdoc/>
    public IAsyncEnumerable<XCronStoredRun> ListRunsAsync(
        XCronRunFilter? filter = null, CancellationToken cancellationToken = default) =>
        ListRunsAsync("listRuns", filter, "Give a task and a later Since, or raise its KeepRuns.", cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<XCronStoredRun> ListHistoryAsync(
        XCronRunFilter? filter = null, CancellationToken cancellationToken = default) =>
        ListRunsAsync("listHistory", filter, "Give a later Since.", cancellationToken);

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync("deleteTask", name, cancellationToken);

    /// <inheritdoc/>
    public Task PauseAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        PostAsync("pauseTask", Named(name), note, cancellationToken);

    /// <inheritdoc/>
    public async Task<XCronResumed> ResumeAsync(
        string name, string? note = null, CancellationToken cancellationToken = default)
    {
        try
        {
            var data = await PostAsync("resumeTask", Named(name), note, cancellationToken);
            return new XCronResumed(data.Count("missed"), data.Time("runs_now"));
        }
        catch (XCronException resumed) when (resumed.Reason == "not_paused")
        {
            // It was resumed before, perhaps by an earlier attempt of this call whose response was lost.
            return new XCronResumed(0, null);
        }
    }

    /// <inheritdoc/>
    public async Task<XCronChanged> ChangeManyAsync(
        XCronAction action,
        XCronTaskFilter filter,
        bool dryRun = false,
        string? note = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(filter);
        var request = filter.ToJson().With("action", ApiValues.WordOf(action)).With("dry_run", dryRun);
        return XCronChanged.Read(await PostAsync("changeTasks", request, note, cancellationToken));
    }

    /// <inheritdoc/>
    public Task<XCronStarted> RunAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        StartRunAsync(Named(name), scheduledTime, note, cancellationToken);

    /// <inheritdoc/>
    public Task<XCronStarted> RunExtraAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        StartRunAsync(Named(name).With("extra", true), scheduledTime, note, cancellationToken);

    /// <inheritdoc/>
    public async Task<XCronStarted> RunWithBodyAsync(
        string name, object body, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        var request = Named(name).With(body is string ? "text" : "body", _fields.JsonOf(body));
        return XCronStarted.Read(await PostAsync("runTask", request, note, isRepeatable: false, cancellationToken));
    }

    /// <inheritdoc/>
    public async Task<XCronStarted> RetryRunAsync(
        string runId, int? attempt = null, string? note = null, CancellationToken cancellationToken = default)
    {
        var request = new JsonObject { ["run_id"] = runId }.With("attempt", attempt);
        return XCronStarted.Read(
            await PostAsync("retryRun", request, note, isRepeatable: attempt is not null, cancellationToken));
    }

    /// <inheritdoc/>
    public async Task<XCronStarted> RepeatRunAsync(
        string runId, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(runId);
        var request = new JsonObject { ["task_id"] = runId.Split('-')[0], ["again"] = runId };
        return XCronStarted.Read(await PostAsync("runTask", request, note, cancellationToken));
    }

    /// <inheritdoc/>
    public Task CancelRunAsync(string runId, CancellationToken cancellationToken = default) =>
        PostAsync("cancelRun", new() { ["run_id"] = runId }, note: null, isRepeatable: false, cancellationToken);

    /// <inheritdoc/>
    public Task<XCronDismissed> DismissAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DismissRunAsync(Named(name), "scheduled_time", scheduledTime, note, cancellationToken);

    /// <inheritdoc/>
    public Task<XCronDismissed> DismissUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default) =>
        DismissRunAsync(Named(name), "until", until, note, cancellationToken);

    /// <inheritdoc/>
    public Task<XCronDismissed> SkipAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DismissRunAsync(Named(name).With("skip", true), "scheduled_time", scheduledTime, note, cancellationToken);

    /// <inheritdoc/>
    public Task<XCronDismissed> SkipUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default) =>
        DismissRunAsync(Named(name).With("skip", true), "until", until, note, cancellationToken);

    /// <inheritdoc/>
    public Task SetQueueAsync(XCronQueue queue, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(queue);
        return PostAsync("setQueue", queue.ToJson(), note, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<XCronStoredQueue>> ListQueuesAsync(CancellationToken cancellationToken = default)
    {
        var data = await _servers.GetAsync("listQueues", [], cancellationToken);
        return [.. data.Items("queues").Select(XCronStoredQueue.Read)];
    }

    /// <inheritdoc/>
    public Task PauseQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        SetPausedAsync(name, isPaused: true, note, cancellationToken);

    /// <inheritdoc/>
    public Task ResumeQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        SetPausedAsync(name, isPaused: false, note, cancellationToken);

    /// <inheritdoc/>
    public Task DeleteQueueAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync("deleteQueue", name, cancellationToken);

    /// <inheritdoc/>
    public Task SetCalendarAsync(XCronCalendar calendar, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(calendar);
        return PostAsync("setCalendar", calendar.ToJson(), note: null, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<IReadOnlyList<XCronCalendar>> ListCalendarsAsync(CancellationToken cancellationToken = default)
    {
        var data = await _servers.GetAsync("listCalendars", [], cancellationToken);
        return [.. data.Items("calendars").Select(XCronCalendar.Read)];
    }

    /// <inheritdoc/>
    public Task DeleteCalendarAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync("deleteCalendar", name, cancellationToken);

    private static JsonObject Named(string name) => new() { ["name"] = name };

    private async Task<XCronStarted> StartRunAsync(
        JsonObject request, DateTimeOffset? scheduledTime, string? note, CancellationToken cancellationToken)
    {
        request = request.With("scheduled_time", ApiValues.TextOf(scheduledTime));
        return XCronStarted.Read(
            await PostAsync("runTask", request, note, isRepeatable: scheduledTime is not null, cancellationToken));
    }

    private async Task<XCronDismissed> DismissRunAsync(
        JsonObject request, string field, DateTimeOffset time, string? note, CancellationToken cancellationToken) =>
        XCronDismissed.Read(
            await PostAsync("dismissRun", request.With(field, ApiValues.TextOf(time)), note, cancellationToken));

    private async Task<string> IdOfAsync(XCronTask task, CancellationToken cancellationToken) =>
        (await _creation.CreateAsync(task, _note, cancellationToken)).TaskId!;

    private Task<JsonElement> PostAsync(
        string call, JsonObject request, string? note, CancellationToken cancellationToken) =>
        PostAsync(call, request, note, isRepeatable: true, cancellationToken);

    private Task<JsonElement> PostAsync(
        string call, JsonObject request, string? note, bool isRepeatable, CancellationToken cancellationToken) =>
        _servers.CallAsync(call, request.With("note", note ?? _note), isRepeatable, cancellationToken);

    private IAsyncEnumerable<XCronStoredRun> ListRunsAsync(
        string call, XCronRunFilter? filter, string advice, CancellationToken cancellationToken) =>
        PagesAsync(call, filter?.ToJson() ?? [], cancellationToken).SelectMany(page =>
            filter is { RequireComplete: true } && !page.Is("complete")
                ? throw new XCronException(
                    $"xcron may have forgotten runs that match. {advice}", Servers.NotFound, "runs_forgotten")
                : page.Items("runs").Select(XCronStoredRun.Read));

    private async IAsyncEnumerable<JsonElement> PagesAsync(
        string call, JsonObject filter, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? cursor = null;
        do
        {
            var parameters = filter.DeepClone().AsObject().With("limit", PageSize).With("cursor", cursor);
            var page = await _servers.GetAsync(call, parameters, cancellationToken);
            yield return page;
            cursor = page.Text("next_cursor");
        }
        while (cursor is not null);
    }

    /// <summary>setQueue would create a queue for a misspelt name, and the real one would go on.</summary>
    private async Task SetPausedAsync(string name, bool isPaused, string? note, CancellationToken cancellationToken)
    {
        if (!(await ListQueuesAsync(cancellationToken)).Any(stored => stored.Queue.Name == name))
            throw new XCronException($"there is no queue {name}", Servers.NotFound, "queue_not_found");
        await PostAsync("setQueue", Named(name).With("paused", isPaused), note, cancellationToken);
    }

    private async Task DeleteAsync(string call, string name, CancellationToken cancellationToken)
    {
        try
        {
            await PostAsync(call, Named(name), note: null, cancellationToken);
        }
        catch (XCronException unknown) when (unknown.Code == Servers.NotFound)
        {
            // It was deleted before, perhaps by an earlier attempt of this call whose response was lost.
        }
    }
}
