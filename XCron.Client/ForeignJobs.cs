using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Reads the jobs of other applications from the servers, and keeps them for a minute. Thread-safe.</summary>
internal sealed class ForeignJobs(Servers servers, TimeProvider time)
{
    private const int MaxKept = 1000;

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
        var defaults = Plain.ToCreate(With(XCronTask.Manual(name, name), job));
        create["callback"]!.AsObject().Remove("url");
        if (create["retry"]?["for"] is not null)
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

    private static XCronTask With(XCronTask task, JsonElement job) =>
        task.With(job.Find("callback")!.Value.Text("url")!, task.Options.Or(OptionsOf(job)));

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

    private static XCronTaskOptions OptionsOf(JsonElement job)
    {
        var (callback, retry, longJob) = (job.GetProperty("callback"), job.Find("retry"), job.Find("async"));
        return new XCronTaskOptions
        {
            Method = callback.Text("method") is { } method ? HttpMethod.Parse(method) : null,
            Headers = callback.Find("headers")?.EnumerateObject()
                .ToDictionary(static header => header.Name, static header => header.Value.ToString()),
            Timeout = DurationOf(callback, "timeout"),
            Expect = callback.Find("expect") is { ValueKind: JsonValueKind.String } text
                ? text.GetString()
                : callback.Find("expect"),
            OkStatus = callback.Find("ok_status")?.EnumerateArray().Select(static one => one.GetInt32()).ToArray(),
            Queue = job.Text("queue"),
            MaxAttempts = retry?.Find("max_attempts")?.GetInt32(),
            MinBackoff = DurationOf(retry, "min_backoff"),
            MaxBackoff = DurationOf(retry, "max_backoff"),
            JobTimeout = DurationOf(longJob, "timeout"),
            JobHeartbeat = DurationOf(longJob, "heartbeat"),
            MustReport = longJob?.Is("must_report"),
        };
    }

    private static TimeSpan? DurationOf(JsonElement? fields, string name) =>
        fields?.Find(name) is { } seconds ? TimeSpan.FromSeconds(seconds.GetDouble()) : null;
}
