using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>
/// Schedules callbacks. Every task has a name, and repeating a call with the same name does not create a second task.
/// So the client repeats calls that get no response, and you can safely do the same. Thread-safe.
/// </summary>
public sealed class XCronClient
{
    private const int OneShot = 2;
    private const int Periodic = 1;

    /// <summary>The fields of a task that xcron 0.2 refuses even as null.</summary>
    private static readonly string[] FieldsSince03 =
        ["async", "keep_runs", "title", "calendar", "day_off", "working_days"];

    private readonly Servers _servers;
    private readonly XCronOptions _options;
    private readonly JsonSerializerOptions _json;

    internal XCronClient(Servers servers, XCronOptions options, JsonSerializerOptions json)
    {
        _servers = servers;
        _options = options;
        _json = json;
    }

    /// <summary>Calls <paramref name="path"/> once, at the given time, rounded up to a full second.</summary>
    /// <param name="name">A unique name, such as <c>order/1001/cancel</c>, with 1 to 128 characters of
    /// <c>A-Za-z0-9._:/-</c>. If the same task already exists under this name, nothing changes. If a different one
    /// exists, the call fails with code 1040, unless you set <see cref="XCronTaskOptions.Replace"/>.</param>
    /// <param name="at">The time, which can be at most 5 seconds in the past.</param>
    /// <param name="path">Added to <see cref="XCronOptions.CallbackUrl"/>; or an absolute URL.</param>
    /// <param name="body">The body, which is serialized with the JSON options of minimal APIs. It must result in a JSON
    /// object. Null: <c>{}</c>.</param>
    /// <param name="options">null: the server's defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The task may have been created anyway.</param>
    /// <returns>The id of the task. The task is on disk on a majority of the servers.</returns>
    /// <exception cref="XCronException">The server refused the task, or none answered in time.</exception>
    public Task<string> ScheduleAtAsync(
        string name,
        DateTimeOffset at,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var seconds = Math.Ceiling((at - DateTimeOffset.UnixEpoch).TotalSeconds);
        var task = TaskOf(OneShot, $"{seconds:F0}", name, path, body, options);
        return CreateAsync(task, isRepeatable: true, cancellationToken);
    }

    /// <summary>Calls <paramref name="path"/> once, after a delay. Zero means now.</summary>
    /// <remarks>
    /// With <see cref="XCronTaskOptions.Replace"/>, the client does not repeat a call that a server may have received.
    /// </remarks>
    /// <inheritdoc cref="ScheduleAtAsync"/>
    public Task<string> ScheduleAfterAsync(
        string name,
        TimeSpan delay,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        var format = $"+{Math.Ceiling(delay.TotalSeconds):F0}s";
        var task = TaskOf(OneShot, format, name, path, body, options);
        return CreateAsync(task, isRepeatable: options?.Replace != true, cancellationToken);
    }

    /// <summary>
    /// Calls <paramref name="path"/> periodically. If the task exists, its schedule, body and options are updated, so
    /// you can call this each time your application starts.
    /// </summary>
    /// <param name="name">A unique name, with 1 to 128 characters of <c>A-Za-z0-9._:/-</c>.</param>
    /// <param name="cron">A cron expression such as <c>0 1 * * *</c> or <c>@every 1h30m</c>. Or
    /// <c>@after settlement</c>, to run when a run of the task with this name has succeeded. Or <c>@delay 10s</c>, to
    /// run this long after the previous run has ended.</param>
    /// <param name="path">Added to <see cref="XCronOptions.CallbackUrl"/>; or an absolute URL.</param>
    /// <param name="body">The body of each callback, as in <see cref="ScheduleAtAsync"/>.</param>
    /// <param name="options">null: the server's defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The task may have been created or changed anyway.</param>
    /// <returns>The task's id.</returns>
    /// <exception cref="XCronException">The server refused the task, or none answered in time.</exception>
    public async Task<string> ScheduleCronAsync(
        string name,
        string cron,
        string path,
        object? body = null,
        XCronTaskOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var task = TaskOf(Periodic, cron, name, path, body, options);
        try
        {
            return await CreateAsync((JsonObject)task.DeepClone(), isRepeatable: true, cancellationToken);
        }
        catch (XCronException refusal) when (
            refusal is { Code: Servers.Conflict, Reason: Servers.NameTaken or null } && options?.Replace != true)
        {
            try
            {
                return await UpdateAsync(task, cancellationToken);
            }
            catch (XCronException missing) when (missing.Code == Servers.NotFound && refusal.Reason is null)
            {
                // A server older than 0.4 gives no reason. The name is free, so the create had another conflict.
            }

            throw;
        }
    }

    /// <summary>
    /// Deletes the task if it exists. After that, no new attempt starts. An attempt that has already started continues.
    /// </summary>
    /// <exception cref="XCronException">Code 1040 if other tasks run after this one, or if a worker has one of its runs
    /// as a long job. No code if no server answered in time.</exception>
    public Task DeleteAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync("deleteTask", name, cancellationToken);

    /// <summary>
    /// Ends a run, with no further attempt and no alert. The handler of a long job is cancelled after its next report,
    /// and the run keeps its slot until the handler has ended. A second call frees the slot at once. So the client does
    /// not repeat a call that a server may have received.
    /// </summary>
    /// <param name="runId">The <see cref="XCronRun.Id"/> of the run.</param>
    /// <param name="cancellationToken">Cancels the wait. The run may have been cancelled anyway.</param>
    /// <exception cref="XCronException">Code 1030 if xcron does not know the run, and 1040 if it has succeeded or
    /// failed. With code 1050 or no code, the run may have been cancelled.</exception>
    public Task CancelRunAsync(string runId, CancellationToken cancellationToken = default) =>
        _servers.CallAtMostOnceAsync("cancelRun", new JsonObject { ["run_id"] = runId }, cancellationToken);

    /// <summary>
    /// Creates a calendar, or replaces all of the one with its name. After that, no run starts by the old one. You can
    /// call this each time your application starts.
    /// </summary>
    /// <exception cref="XCronException">The server refused the calendar, or none answered in time.</exception>
    public Task SetCalendarAsync(XCronCalendar calendar, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(calendar);
        return _servers.CallAsync("setCalendar", calendar.ToJson(), cancellationToken);
    }

    /// <summary>Returns all calendars, sorted by name.</summary>
    /// <exception cref="XCronException">No server answered in time.</exception>
    public async Task<IReadOnlyList<XCronCalendar>> ListCalendarsAsync(CancellationToken cancellationToken = default)
    {
        var data = await _servers.CallAsync("listCalendars", null, cancellationToken);
        return [.. data.GetProperty("calendars").EnumerateArray().Select(XCronCalendar.Read)];
    }

    /// <summary>Deletes the calendar if it exists.</summary>
    /// <exception cref="XCronException">Code 1040 if a task uses it. No code if no server answered in time.</exception>
    public Task DeleteCalendarAsync(string name, CancellationToken cancellationToken = default) =>
        DeleteAsync("deleteCalendar", name, cancellationToken);

    private async Task DeleteAsync(string call, string name, CancellationToken cancellationToken)
    {
        try
        {
            await _servers.CallAsync(call, new JsonObject { ["name"] = name }, cancellationToken);
        }
        catch (XCronException unknown) when (unknown.Code == Servers.NotFound)
        {
            // It was deleted before, perhaps by an earlier attempt of this call whose response was lost.
        }
    }

    /// <summary>The fields of the task. Null means the default, as in updateTask.</summary>
    private JsonObject TaskOf(
        int type, string format, string name, string path, object? body, XCronTaskOptions? options)
    {
        options ??= new XCronTaskOptions();
        var task = new JsonObject
        {
            ["type"] = type,
            ["format"] = format,
            ["name"] = name,
            ["callback"] = new JsonObject
            {
                ["url"] = UrlOf(path),
                ["body"] = JsonOf(body),
                ["headers"] = ObjectOf(options.Headers),
                ["timeout"] = options.Timeout?.TotalSeconds,
                ["expect"] = JsonOf(options.Expect),
            },
            ["retry"] = new JsonObject
            {
                ["max_attempts"] = options.MaxAttempts,
                ["min_backoff"] = options.MinBackoff?.TotalSeconds,
                ["max_backoff"] = options.MaxBackoff?.TotalSeconds,
            },
            ["timezone"] = options.TimeZone,
            ["deadline"] = options.Deadline?.TotalSeconds,
            ["misfire"] = options.Misfire switch
            {
                XCronMisfire.Skip => "skip",
                XCronMisfire.FireAll => "fire_all",
                _ => null,
            },
            ["overlap"] = options.Overlap switch
            {
                XCronOverlap.Skip => "skip",
                XCronOverlap.Allow => "allow",
                _ => null,
            },
            ["queue"] = options.Queue,
            ["tags"] = ObjectOf(options.Tags),
            ["async"] = options is { JobTimeout: null, JobHeartbeat: null } ? null : new JsonObject
            {
                ["timeout"] = options.JobTimeout?.TotalSeconds,
                ["heartbeat"] = options.JobHeartbeat?.TotalSeconds,
            },
            ["keep_runs"] = options.KeepRuns,
            ["title"] = options.Title,
            ["calendar"] = options.Calendar,
            ["day_off"] = options.DayOff switch
            {
                XCronDayOff.Next => "next",
                XCronDayOff.Previous => "previous",
                _ => null,
            },
            ["working_days"] =
                options.WorkingDays is { } days ? new JsonArray([.. days.Select(static day => (JsonNode)day)]) : null,
        };
        if (options.Replace)
            task["if_exists"] = "replace";
        return task;
    }

    private JsonNode? JsonOf(object? value) =>
        value is null ? null : JsonSerializer.SerializeToNode(value, _json.GetTypeInfo(value.GetType()));

    private string UrlOf(string path)
    {
        if (!path.StartsWith('/'))
            return path;
        var application = _options.CallbackUrl ?? throw new InvalidOperationException(
            $"path is '{path}' and XCron:CallbackUrl is not set; set it, or give an absolute URL.");
        return application.TrimEnd('/') + path;
    }

    private static JsonObject? ObjectOf(IReadOnlyDictionary<string, string>? texts) => texts is null
        ? null
        : new JsonObject(texts.Select(static text => KeyValuePair.Create(text.Key, (JsonNode?)text.Value)));

    private async Task<string> CreateAsync(JsonObject task, bool isRepeatable, CancellationToken cancellationToken)
    {
        // createTask of xcron 0.2 refuses null.
        foreach (var fields in new[] { task, task["callback"], task["retry"], task["async"] }.OfType<JsonObject>())
        {
            foreach (var (name, _) in fields.Where(static field => field.Value is null).ToArray())
                fields.Remove(name);
        }

        return IdIn(await (isRepeatable
            ? _servers.CallAsync("createTask", task, cancellationToken)
            : _servers.CallAtMostOnceAsync("createTask", task, cancellationToken)));
    }

    private async Task<string> UpdateAsync(JsonObject task, CancellationToken cancellationToken)
    {
        var callback = task["callback"]!.AsObject();
        try
        {
            return IdIn(await _servers.CallAsync("updateTask", task, cancellationToken));
        }
        catch (XCronException unknown) when (unknown.Code == Servers.BadRequest && callback["expect"] is null
            && Array.TrueForAll(FieldsSince03, field => task[field] is null))
        {
            foreach (var field in FieldsSince03)
                task.Remove(field);
            callback.Remove("expect");
            return IdIn(await _servers.CallAsync("updateTask", task, cancellationToken));
        }
    }

    private static string IdIn(JsonElement data) => data.GetProperty("task_id").GetString()!;
}

/// <summary>
/// A server rejected the call, or no server responded in time. If no server responded, the call may still have
/// succeeded, and you can repeat it with the same name.
/// </summary>
public sealed class XCronException : Exception
{
    internal XCronException(string message, Exception? cause = null)
        : base(message, cause)
    {
    }

    /// <summary>
    /// The error code of the server, such as 1040 if a different task has the name. Null if no server responded.
    /// </summary>
    public int? Code { get; internal init; }

    /// <summary>
    /// The error as a stable word, such as <c>name_taken</c> or <c>upgrade_pending</c>; docs/errors.md lists them. Null
    /// if no server responded, or if the server is older than 0.4.
    /// </summary>
    public string? Reason { get; internal init; }

    /// <summary>Another server, or the same one a little later, may give a different result.</summary>
    internal bool IsPassing { get; init; }
}
