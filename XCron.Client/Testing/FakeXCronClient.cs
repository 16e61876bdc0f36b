using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Json;

namespace XCron.Client.Testing;

/// <summary>
/// A client for tests, which keeps what was scheduled in memory. It follows the server's rules for names. It has no
/// clock, and runs nothing. It checks the numbers of a plain cron line, but no options or chains. Thread-safe.
/// </summary>
public sealed class FakeXCronClient : IXCronClient
{
    private readonly Lock _gate = new();

    // Guarded by _gate.
    private readonly FakeTasks _tasks;
    private readonly List<XCronRecordedCall> _calls = [];
    private readonly SortedDictionary<string, XCronStoredQueue> _queues = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, XCronCalendar> _calendars = new(StringComparer.Ordinal);

    /// <summary>Serializes bodies with the default JSON options of minimal APIs.</summary>
    public FakeXCronClient()
        : this(new JsonOptions().SerializerOptions, jobs: null)
    {
    }

    internal FakeXCronClient(JsonSerializerOptions json, JobCatalog? jobs) =>
        _tasks = new FakeTasks(new TaskFields("", json, jobs));

    /// <summary>The tasks that exist now, by name.</summary>
    public IReadOnlyDictionary<string, XCronTask> Tasks
    {
        get
        {
            lock (_gate)
                return _tasks.ToDictionary();
        }
    }

    /// <summary>All calls except reads, oldest first, also those that failed.</summary>
    public IReadOnlyList<XCronRecordedCall> Calls
    {
        get
        {
            lock (_gate)
                return [.. _calls];
        }
    }

    /// <summary>What <see cref="ListRunsAsync"/> selects from, by task, status and scheduled time.</summary>
    public IReadOnlyList<XCronStoredRun> Runs { get; set; } = [];

    /// <summary>While it is set, every call throws it and changes nothing.</summary>
    public XCronException? Failure { get; set; }

    /// <summary>Returns this fake, which keeps no notes.</summary>
    public IXCronClient WithNote(string? note) => this;

    /// <inheritdoc/>
    public async Task<string> ScheduleAtAsync(
        string name,
        DateTimeOffset at,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await ScheduleAsync(XCronTask.At(name, at, path, body, options), null, cancellationToken)).TaskId!;

    /// <inheritdoc/>
    public async Task<string> ScheduleAfterAsync(
        string name,
        TimeSpan delay,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await ScheduleAsync(XCronTask.After(name, delay, path, body, options), null, cancellationToken)).TaskId!;

    /// <inheritdoc/>
    public async Task<string> ScheduleCronAsync(
        string name,
        string cron,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await ScheduleAsync(XCronTask.Cron(name, cron, path, body, options), null, cancellationToken)).TaskId!;

    /// <inheritdoc/>
    public async Task<XCronScheduled> ScheduleAsync(
        XCronTask task, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(task);
        var result = await DoAsync(new("Schedule", task.Name), () => _tasks.Add(task));
        return result.Error is null ? result : throw result.Error;
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<XCronScheduled>> ScheduleManyAsync(
        IEnumerable<XCronTask> tasks, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync<IReadOnlyList<XCronScheduled>>(new("ScheduleMany", ""), () => [.. tasks.Select(_tasks.Add)]);

    /// <inheritdoc/>
    public Task<XCronApplied> ApplyAsync(
        XCronTaskSet taskSet, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(taskSet);
        return DoAsync(new("Apply", taskSet.Name), () =>
        {
            var changes = _tasks.Apply(taskSet);
            foreach (var queue in taskSet.DryRun ? [] : taskSet.Queues)
                SetQueue(queue);
            foreach (var calendar in taskSet.DryRun ? [] : taskSet.Calendars)
                _calendars[calendar.Name] = calendar;
            return new XCronApplied(changes, []);
        });
    }

    /// <inheritdoc/>
    public Task<XCronStoredTask?> QueryAsync(string name, CancellationToken cancellationToken = default) =>
        ReadAsync(() => _tasks.Find(name));

    /// <inheritdoc/>
    public async IAsyncEnumerable<XCronStoredTask> ListAsync(
        XCronTaskFilter? filter = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        foreach (var task in await ReadAsync(() => _tasks.Select(filter ?? new())))
            yield return task;
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<XCronStoredRun> ListRunsAsync(
        XCronRunFilter? filter = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        foreach (var run in await ReadAsync(() => Runs.Where(run => Matches(run, filter ?? new())).ToArray()))
            yield return run;
    }

    /// <summary>Selects from the <see cref="Runs"/> that are not open.</summary>
    public IAsyncEnumerable<XCronStoredRun> ListHistoryAsync(
        XCronRunFilter? filter = null, CancellationToken cancellationToken = default) =>
        ListRunsAsync(filter, cancellationToken).Where(
            static run => run.Status is not (XCronRunStatus.Due or XCronRunStatus.Waiting or XCronRunStatus.Running));

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancellationToken = default) =>
        DoAsync(new("Delete", name), () => _tasks.Find(name) is not null && _tasks.Change(name, XCronAction.Delete));

    /// <inheritdoc/>
    public Task PauseAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("Pause", name), () => _tasks.Change(name, XCronAction.Pause));

    /// <inheritdoc/>
    public async Task<XCronResumed> ResumeAsync(
        string name, string? note = null, CancellationToken cancellationToken = default)
    {
        await DoAsync(new("Resume", name), () => _tasks.Change(name, XCronAction.Resume));
        return new XCronResumed(0, null);
    }

    /// <inheritdoc/>
    public Task<XCronChanged> ChangeManyAsync(
        XCronAction action,
        XCronTaskFilter filter,
        bool dryRun = false,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DoAsync(new("ChangeMany", $"{action}"), () => _tasks.ChangeMany(action, filter, dryRun));

    /// <inheritdoc/>
    public Task<XCronStarted> RunAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DoAsync(new("Run", name, scheduledTime), () => Start(name));

    /// <inheritdoc/>
    public Task<XCronStarted> RunExtraAsync(
        string name,
        DateTimeOffset? scheduledTime = null,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DoAsync(new("RunExtra", name, scheduledTime), () => StartExtra(name));

    /// <inheritdoc/>
    public Task<XCronStarted> RunWithBodyAsync(
        string name, object body, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        return DoAsync(new("RunWithBody", name) { Body = body }, () => Start(name));
    }

    /// <inheritdoc/>
    public Task<XCronStarted> RetryRunAsync(
        string runId, int? attempt = null, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("RetryRun", runId), () => new XCronStarted(runId, false));

    /// <inheritdoc/>
    public Task<XCronStarted> RepeatRunAsync(
        string runId, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("RepeatRun", runId), () => new XCronStarted($"{runId.Split('-')[0]}-{_calls.Count}", false));

    /// <inheritdoc/>
    public Task CancelRunAsync(string runId, CancellationToken cancellationToken = default) =>
        DoAsync(new("CancelRun", runId), static () => true);

    /// <inheritdoc/>
    public Task<XCronDismissed> DismissAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DoAsync(new("Dismiss", name, scheduledTime), () => Dismiss(name));

    /// <inheritdoc/>
    public Task<XCronDismissed> DismissUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("DismissUntil", name, until), () => Dismiss(name));

    /// <inheritdoc/>
    public Task<XCronDismissed> SkipAsync(
        string name,
        DateTimeOffset scheduledTime,
        string? note = null,
        CancellationToken cancellationToken = default) =>
        DoAsync(new("Skip", name, scheduledTime), () => Dismiss(name));

    /// <inheritdoc/>
    public Task<XCronDismissed> SkipUntilAsync(
        string name, DateTimeOffset until, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("SkipUntil", name, until), () => Dismiss(name));

    /// <inheritdoc/>
    public Task SetQueueAsync(XCronQueue queue, string? note = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(queue);
        return DoAsync(new("SetQueue", queue.Name), () => SetQueue(queue));
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<XCronStoredQueue>> ListQueuesAsync(CancellationToken cancellationToken = default) =>
        ReadAsync<IReadOnlyList<XCronStoredQueue>>(() => [.. _queues.Values]);

    /// <inheritdoc/>
    public Task PauseQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("PauseQueue", name), () => SetPaused(name, isPaused: true));

    /// <inheritdoc/>
    public Task ResumeQueueAsync(string name, string? note = null, CancellationToken cancellationToken = default) =>
        DoAsync(new("ResumeQueue", name), () => SetPaused(name, isPaused: false));

    /// <inheritdoc/>
    public Task DeleteQueueAsync(string name, CancellationToken cancellationToken = default) =>
        DoAsync(new("DeleteQueue", name), () => _queues.Remove(name));

    /// <inheritdoc/>
    public Task SetCalendarAsync(XCronCalendar calendar, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(calendar);
        return DoAsync(new("SetCalendar", calendar.Name), () => _calendars[calendar.Name] = calendar);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<XCronCalendar>> ListCalendarsAsync(CancellationToken cancellationToken = default) =>
        ReadAsync<IReadOnlyList<XCronCalendar>>(() => [.. _calendars.Values]);

    /// <inheritdoc/>
    public Task DeleteCalendarAsync(string name, CancellationToken cancellationToken = default) =>
        DoAsync(new("DeleteCalendar", name), () => _calendars.Remove(name));

    private static bool Matches(XCronStoredRun run, XCronRunFilter filter) =>
        (filter.TaskName ?? run.TaskName) == run.TaskName
        && (run.TaskName ?? "").StartsWith(filter.NamePrefix ?? "", StringComparison.Ordinal)
        && filter.Status switch
        {
            XCronRunStatus.Outstanding => run.OutstandingSince is not null,
            XCronRunStatus.Retrying => run.NextAttemptTime is not null,
            var status => (status ?? run.Status) == run.Status,
        }
        && !(run.ScheduledTime < filter.Since) && !(run.ScheduledTime > filter.Until);

    /// <summary>The fake runs nothing, so each of its one-time tasks has yet to run.</summary>
    private XCronStarted Start(string name) => _tasks.IsOneTime(name)
        ? throw new XCronException($"{name} has yet to run; use RunExtraAsync", Servers.Conflict, "extra_required")
        : StartExtra(name);

    private XCronStarted StartExtra(string name) => new($"{_tasks.Get(name).Id}-{_calls.Count}", false);

    private XCronDismissed Dismiss(string name) => new(0, _tasks.Get(name).Outstanding, []);

    private XCronStoredQueue SetQueue(XCronQueue queue) => _queues[queue.Name] =
        new XCronStoredQueue(queue, _queues.GetValueOrDefault(queue.Name)?.IsPaused ?? false, 0, 0, 0);

    private XCronStoredQueue SetPaused(string name, bool isPaused) => _queues.TryGetValue(name, out var queue)
        ? _queues[name] = queue with { IsPaused = isPaused }
        : throw new XCronException($"there is no queue {name}", Servers.NotFound, "queue_not_found");

    private Task<T> DoAsync<T>(XCronRecordedCall call, Func<T> change)
    {
        lock (_gate)
        {
            _calls.Add(call);
            return ReadAsync(change);
        }
    }

    private Task<T> ReadAsync<T>(Func<T> read)
    {
        try
        {
            lock (_gate)
                return Failure is { } failure ? Task.FromException<T>(failure) : Task.FromResult(read());
        }
        catch (XCronException refusal)
        {
            return Task.FromException<T>(refusal);
        }
    }
}

/// <summary>A call that a <see cref="FakeXCronClient"/> has received.</summary>
/// <param name="Method">Such as <c>Pause</c>. It is <c>Schedule</c> for all four methods that take one task.</param>
/// <param name="Target">The name or run id that it was given, or the action of <c>ChangeMany</c>.</param>
/// <param name="Time">The time of a run or a dismissal.</param>
public sealed record XCronRecordedCall(string Method, string Target, DateTimeOffset? Time = null)
{
    /// <summary>The body of a <c>RunWithBody</c>.</summary>
    public object? Body { get; init; }
}
