using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Reads the jobs of other applications from the servers, and keeps them for a minute. Thread-safe.</summary>
internal sealed class ForeignJobs(Servers servers, TimeProvider time)
{
    private const int MaxKept = 1000;
    private const int DefaultTimeoutSeconds = 30;

    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    /// <summary>The options of a stored job have no objects of the application.</summary>
    private static readonly TaskFields Plain = new(callbackUrl: null, new JsonSerializerOptions());

    private readonly ConcurrentDictionary<string, (JsonElement Job, long ReadAt)> _kept = new(StringComparer.Ordinal);

    /// <summary>
    /// Gives a task the callback, queue and retries of the job that it names, if the servers have it.
    /// </summary>
    public async Task<XCronTask> ResolveAsync(XCronTask task, CancellationToken cancellationToken) =>
        await FindAsync(task.Path, cancellationToken) is { } job ? With(task, job) : task;

    /// <summary>Does the same to the body of a create, whose callback.url may be the name of a job.</summary>
    public async Task ResolveAsync(JsonObject create, CancellationToken cancellationToken)
    {
        if ((string?)create["callback"]?["url"] is not { } name || XCronTask.IsPathOrUrl(name)
            || !XCronTask.IsName(name) || await FindAsync(name, cancellationToken) is not { } job)
            return;
        var options = OptionsOf(job, job.Find("retry"));
        var defaults = Plain.ToCreate(XCronTask.Manual(name, UrlOf(job), body: null, options));
        create["callback"]!.AsObject().Remove("url");
        var own = create["retry"] as JsonObject ?? [];
        if (!TakesRetries(job, isOneTime: $"{create["type"]}" != "1", own["for"] is not null, own.Count > 0))
            defaults.Remove("retry");
        AddMissing(create, defaults);
    }

    private static void AddMissing(JsonObject own, JsonObject defaults)
    {
        foreach (var (name, value) in defaults)
        {
            if (!own.TryAdd(name, value!.DeepClone()) && name is "callback" or "retry" or "async")
                AddMissing(own[name]!.AsObject(), value.AsObject());
        }
    }

    private static XCronTask With(XCronTask task, JsonElement job)
    {
        var own = task.Options;
        var hasOwnTime = own.RetryFor is not null;
        var takesRetries = TakesRetries(job, task.Schedule is null, hasOwnTime, hasOwnTime || own.CountsAttempts);
        return task.With(UrlOf(job), own.Or(OptionsOf(job, takesRetries ? job.Find("retry") : null)));
    }

    private static string UrlOf(JsonElement job) => job.GetProperty("callback").Text("url")!;

    /// <summary>
    /// A stored job does not say which of its options somebody has chosen. Retries that look like a default of the
    /// server or of a job must not replace the longer default of a one-time task.
    /// </summary>
    private static bool TakesRetries(JsonElement job, bool isOneTime, bool hasOwnTime, bool hasOwnRetries)
    {
        if (hasOwnTime || job.Find("retry") is not { } retry)
            return false;
        if (retry.Find("for") is { } seconds)
            return !hasOwnRetries && seconds.GetDouble() != TimeSpan.SecondsPerHour;

        var counted = (retry.Count("max_attempts"), SecondsOf("min_backoff"), SecondsOf("max_backoff"));
        var isDefault = counted is (5, 1, 300) or (JobCatalog.MaxAttempts, JobCatalog.MinBackoffSeconds, 300);
        return !isOneTime || hasOwnRetries || !isDefault;

        double? SecondsOf(string name) => retry.Find(name)?.GetDouble();
    }

    private async Task<JsonElement?> FindAsync(string name, CancellationToken cancellationToken)
    {
        if (_kept.TryGetValue(name, out var known) && time.GetElapsedTime(known.ReadAt) <= MaxAge)
            return known.Job;
        try
        {
            var job = await servers.GetAsync("queryTask", new() { ["name"] = name }, cancellationToken);
            if (_kept.Count >= MaxKept)
                _kept.Clear();
            _kept[name] = (job, time.GetTimestamp());
            return job;
        }
        catch (XCronException missing) when (missing.Code == Servers.NotFound)
        {
            return null;
        }
    }

    private static XCronTaskOptions OptionsOf(JsonElement job, JsonElement? retry)
    {
        var callback = job.GetProperty("callback");
        var longJob = job.Find("async");
        var timeout = DurationOf(callback, "timeout");
        return new XCronTaskOptions
        {
            Method = callback.Text("method") is { } method ? HttpMethod.Parse(method) : null,
            Headers = callback.Find("headers")?.EnumerateObject()
                .ToDictionary(static header => header.Name, static header => header.Value.ToString()),
            Timeout = timeout?.TotalSeconds == DefaultTimeoutSeconds ? null : timeout,
            Expect = callback.Find("expect") is { ValueKind: JsonValueKind.String } text
                ? text.GetString()
                : callback.Find("expect"),
            OkStatus = callback.Find("ok_status")?.EnumerateArray().Select(static one => one.GetInt32()).ToArray(),
            Queue = job.Text("queue"),
            RetryFor = DurationOf(retry, "for"),
            MaxAttempts = retry?.Find("max_attempts")?.GetInt32(),
            MinBackoff = DurationOf(retry, "min_backoff"),
            MaxBackoff = DurationOf(retry, "max_backoff"),
            JobTimeout = DurationOf(longJob, "timeout"),
            JobHeartbeat = DurationOf(longJob, "heartbeat"),
            MustReport = longJob?.Is("must_report") == false ? false : null,
        };
    }

    private static TimeSpan? DurationOf(JsonElement? fields, string name) =>
        fields?.Find(name) is { } seconds ? TimeSpan.FromSeconds(seconds.GetDouble()) : null;
}
