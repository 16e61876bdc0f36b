using System.Collections.Concurrent;
using System.Text.Json;

namespace XCron.Client;

/// <summary>Reads the jobs of other applications from the servers, and keeps them for a minute. Thread-safe.</summary>
internal sealed class ForeignJobs(Servers servers, TimeProvider time)
{
    private const int MaxKept = 1000;

    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, (JsonElement Job, long ReadAt)> _kept = new(StringComparer.Ordinal);

    /// <summary>
    /// Gives a task the callback, queue and retries of the job that it names, if the servers have it.
    /// </summary>
    public async Task<XCronTask> ResolveAsync(XCronTask task, CancellationToken cancellationToken)
    {
        if (!_kept.TryGetValue(task.Path, out var known) || time.GetElapsedTime(known.ReadAt) > MaxAge)
        {
            try
            {
                var job = await servers.GetAsync("queryTask", new() { ["name"] = task.Path }, cancellationToken);
                if (_kept.Count >= MaxKept)
                    _kept.Clear();
                _kept[task.Path] = known = (job, time.GetTimestamp());
            }
            catch (XCronException missing) when (missing.Code == Servers.NotFound)
            {
                return task;
            }
        }

        return task.With(known.Job.Find("callback")!.Value.Text("url")!, task.Options.Or(OptionsOf(known.Job)));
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
