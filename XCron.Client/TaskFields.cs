using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Writes tasks in the fields of the API. Thread-safe.</summary>
/// <param name="callbackUrl">The URL of this application, if it is configured.</param>
/// <param name="json">For the objects of the application.</param>
/// <param name="jobs">The jobs that a task can name.</param>
internal sealed class TaskFields(string? callbackUrl, JsonSerializerOptions json, JobCatalog? jobs = null)
{
    private const int Periodic = 1;
    private const int OneTime = 2;

    /// <summary>Removes all null fields.</summary>
    private static void RemoveNulls(JsonObject task)
    {
        foreach (var fields in new[] { task, task["callback"], task["retry"], task["async"] }.OfType<JsonObject>())
        {
            foreach (var (name, _) in fields.Where(field => field.Value is null).ToArray())
                fields.Remove(name);
        }
    }

    /// <inheritdoc cref="JobCatalog.Resolve"/>
    public XCronTask Resolve(XCronTask task) => jobs?.Resolve(task) ?? task;

    /// <inheritdoc cref="JobCatalog.IsForeign"/>
    public bool IsForeign(XCronTask task) => jobs?.IsForeign(task) == true;

    /// <summary>A string needs no entry in the application's JSON context.</summary>
    public JsonNode? JsonOf(object? value) => value switch
    {
        null => null,
        string text => text,
        JsonElement element => JsonNode.Parse(element.GetRawText()),
        _ => JsonSerializer.SerializeToNode(value, json.GetTypeInfo(value.GetType())),
    };

    /// <summary>Rounds up, so that the task is not early.</summary>
    public static string FormatOf(DateTimeOffset time) =>
        $"{Math.Ceiling((time - DateTimeOffset.UnixEpoch).TotalSeconds):F0}";

    /// <summary>An option that is not set is left out.</summary>
    public JsonObject ToCreate(XCronTask task)
    {
        var fields = ToUpdate(task);
        RemoveNulls(fields);
        if (task.Options.Paused)
            fields["paused"] = true;
        if (task.Options.Replace)
            fields["if_exists"] = "replace";
        if (task.Options.RunIfPast)
            fields["if_past"] = "run";
        if (task.Options.RenamedFrom is { } former)
            fields["renamed_from"] = former;
        return fields;
    }

    public JsonObject ToApply(XCronTaskSet taskSet) => new()
    {
        ["set"] = taskSet.Name,
        ["tasks"] = new JsonArray([.. taskSet.Tasks.Select(Resolve).Select(ToCreate)]),
        ["queues"] = new JsonArray([.. taskSet.Queues.Select(static queue => queue.ToJson())]),
        ["calendars"] = new JsonArray([.. taskSet.Calendars.Select(static calendar => calendar.ToJson())]),
        ["prune"] = taskSet.Prune,
        ["adopt"] = taskSet.Adopt,
        ["dry_run"] = taskSet.DryRun,
    };

    /// <summary>An option that is not set is null, which resets it. A task stays in its set.</summary>
    public JsonObject ToUpdate(XCronTask task)
    {
        var options = task.Options;
        var fields = new JsonObject
        {
            ["type"] = task.Schedule is null ? OneTime : Periodic,
            ["format"] = task switch
            {
                { Time: { } at } => FormatOf(at),
                { Delay: { } delay } => $"+{Math.Ceiling(delay.TotalSeconds):F0}s",
                _ => task.Schedule,
            },
            ["name"] = task.Name,
            ["callback"] = CallbackOf(task),
            ["retry"] = options is { RetryFor: null, CountsAttempts: false } ? null : new JsonObject
            {
                ["max_attempts"] = options.MaxAttempts,
                ["min_backoff"] = options.MinBackoff?.TotalSeconds,
                ["max_backoff"] = options.MaxBackoff?.TotalSeconds,
                ["for"] = options.RetryFor?.TotalSeconds,
            },
            ["async"] = LongJobOf(task),
            ["timezone"] = options.TimeZone,
            ["deadline"] = options.Deadline?.TotalSeconds,
            ["jitter"] = options.Jitter?.TotalSeconds,
            ["start_at"] = ApiValues.TextOf(options.StartAt),
            ["end_at"] = ApiValues.TextOf(options.EndAt),
            ["max_runs"] = options.MaxRuns,
            ["misfire"] = options.Misfire == default ? null : ApiValues.WordOf(options.Misfire),
            ["overlap"] = options.Overlap == default ? null : ApiValues.WordOf(options.Overlap),
            ["done_within"] = options.DoneWithin?.TotalSeconds,
            ["only_latest"] = options.OnlyLatest ? true : null,
            ["in_order"] = options.InOrder ? true : null,
            ["needs"] = options.Needs is { Count: > 0 } needs
                ? new JsonArray([.. needs.Select(static name => (JsonNode)name)])
                : null,
            ["alert"] = options.Alert,
            ["queue"] = options.Queue,
            ["tags"] = ObjectOf(options.Tags),
            ["keep_runs"] = options.KeepRuns,
            ["title"] = options.Title,
            ["calendar"] = options.Calendar,
            ["day_off"] = DayOffOf(options) is { } dayOff ? ApiValues.WordOf(dayOff) : null,
            ["working_days"] = ArrayOf(options.WorkingDays),
        };
        return fields.With("set", options.Set);
    }

    private static JsonObject? LongJobOf(XCronTask task)
    {
        // A task that still names a job gets its time limits later.
        var options = task.Options;
        var hasNoLimits = options is { JobTimeout: null, JobHeartbeat: null };
        if (hasNoLimits && (options.MustReport is not { } must || (!must && XCronTask.IsPathOrUrl(task.Path))))
            return null;

        var fields = new JsonObject
        {
            ["timeout"] = options.JobTimeout?.TotalSeconds,
            ["heartbeat"] = options.JobHeartbeat?.TotalSeconds,
        };

        // As in an apply, a task keeps its must_report, unless it gets an option that excludes it.
        if (options is not { MustReport: null, Expect: null, OkStatus: null })
            fields["must_report"] = options.MustReport;
        return fields;
    }

    /// <summary>Without a calendar, skip means nothing, and the server would refuse it.</summary>
    private static XCronDayOff? DayOffOf(XCronTaskOptions options) =>
        options is { Calendar: null, DayOff: XCronDayOff.Skip } ? null : options.ChosenDayOff;

    private JsonObject CallbackOf(XCronTask task) => new()
    {
        ["url"] = UrlOf(task.Path),
        ["method"] = task.Options.Method?.Method,
        ["body"] = JsonOf(task.Body),
        ["text"] = task.Options.Text,
        ["headers"] = ObjectOf(task.Options.Headers),
        ["timeout"] = task.Options.Timeout?.TotalSeconds,
        ["expect"] = JsonOf(task.Options.Expect),
        ["ok_status"] = ArrayOf(task.Options.OkStatus),
    };

    private string UrlOf(string path)
    {
        if (!path.StartsWith('/'))
            return path;
        var application = callbackUrl ?? throw new InvalidOperationException(
            $"path is '{path}' and XCron:CallbackUrl is not set; set it, or give an absolute URL.");
        return application.TrimEnd('/') + path;
    }

    private static JsonArray? ArrayOf(IReadOnlyList<int>? numbers) =>
        numbers is null ? null : new JsonArray([.. numbers.Select(static number => (JsonNode)number)]);

    private static JsonObject? ObjectOf(IReadOnlyDictionary<string, string>? texts) => texts is null
        ? null
        : new JsonObject(texts.Select(static text => KeyValuePair.Create(text.Key, (JsonNode?)text.Value)));
}
