using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client.Testing;

/// <summary>
/// Calls the handlers of an application as xcron would: with the task's body and headers, and a signature. It follows a
/// long job to its end. Get it from the application's services after <see cref="XCronTestServices.AddFakeXCron"/>.
/// Thread-safe.
/// </summary>
public sealed class XCronCaller : IReportTarget
{
    private readonly ConcurrentDictionary<string, Job> _jobs = new(StringComparer.Ordinal);
    private readonly CallbackSignature _signature;
    private readonly FullSignature _full;
    private readonly JsonSerializerOptions _json;
    private readonly TimeProvider _time;
    private readonly Action<string> _forget;

    // Interlocked: each call takes the next number.
    private long _calls;

    internal XCronCaller(XCronOptions options, JsonSerializerOptions json, TimeProvider time, Action<string> forget)
    {
        (_signature, _full) = (new(options.SigningSecrets, time), new(options.CallbackUrl));
        (_json, _time, _forget) = (json, time, forget);
    }

    /// <summary>Makes one attempt, and returns how it has ended. It does not apply <c>Expect</c>.</summary>
    /// <param name="application">A client whose base address is the application.</param>
    /// <param name="task">The task, for example from <see cref="FakeXCronClient.Tasks"/>.</param>
    /// <param name="run">Null: a new run that is due now.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<XCronCallResult> CallAsync(
        HttpClient application, XCronTask task, XCronTestRun? run = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(task);
        run ??= new XCronTestRun();
        var token = $"{Interlocked.Increment(ref _calls)}";
        var job = _jobs[token] = new Job(run.Id ?? $"0-{token}", run.Stop);
        if (run.Id is { } id)
            _forget(id);
        try
        {
            using var request = RequestOf(task, run, token, application.BaseAddress);
            using var response = await application.SendAsync(request, cancellationToken);
            if (response.StatusCode == HttpStatusCode.Accepted && HasToken(task, run))
                return await job.Ended.Task.WaitAsync(cancellationToken) with { RetryAfter = job.Wait };

            var status = (int)response.StatusCode;
            if (MustReport(task.Options) && !run.IsTest && response.IsSuccessStatusCode)
                return new(IsOk: false, MayRetry: false, $"HTTP {status}, but the task must report; use AsLongJob");

            var outcome = JobOutcome.Of(
                task.Options.OkStatus?.Contains(status) == true ? (int)HttpStatusCode.OK : status,
                response.Headers.TryGetValues("X-Xcron-No-Retry", out var values) ? values.First() : null,
                await response.Content.ReadAsStringAsync(cancellationToken));
            return new XCronCallResult(outcome.IsOk, outcome.MayRetry, outcome.Message)
            {
                RetryAfter = response.Headers.RetryAfter?.Delta,
            };
        }
        finally
        {
            _jobs.TryRemove(token, out _);
        }
    }

    Task<bool> IReportTarget.ReportAsync(JsonObject report, TimeSpan attemptLimit, CancellationToken cancellationToken)
    {
        if (!_jobs.TryGetValue($"{report["token"]}", out var job))
            return Task.FromResult(true);
        if ($"{report["status"]}" is not "running" and var status)
            job.Ended.TrySetResult(new(status == "ok", (bool?)report["retry"] ?? false, $"{report["message"]}"));
        return Task.FromResult(job.Stop.IsCancellationRequested);
    }

    bool IReportTarget.TakesWait(string runId, TimeSpan wait)
    {
        foreach (var job in _jobs.Values.Where(job => job.RunId == runId))
            job.Wait = wait;
        return true;
    }

    private static bool MustReport(XCronTaskOptions options) =>
        options.MustReport ?? options is { JobTimeout: not null, Expect: null, OkStatus: null };

    private static bool HasToken(XCronTask task, XCronTestRun run) =>
        task.Options.JobTimeout is not null && !run.IsTest;

    private HttpRequestMessage RequestOf(XCronTask task, XCronTestRun run, string token, Uri? application)
    {
        var (options, now) = (task.Options, _time.GetUtcNow());
        var method = options.Method ?? HttpMethod.Post;
        var (text, value) = run.Body is null ? (options.Text, task.Body) : (run.Body as string, run.Body);
        var body = method == HttpMethod.Get ? []
            : text is not null ? Encoding.UTF8.GetBytes(text)
            : value is not null ? JsonSerializer.SerializeToUtf8Bytes(value, _json.GetTypeInfo(value.GetType()))
            : "{}"u8.ToArray();
        var (id, timestamp) = (run.Id ?? $"0-{token}", now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture));
        var headers = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase)
        {
            ["Content-Type"] = text is null ? "application/json" : "text/plain; charset=utf-8",
            ["webhook-id"] = id,
            ["webhook-timestamp"] = timestamp,
            ["webhook-signature"] = _signature.Sign(id, timestamp, body),
            ["X-Xcron-Run-Id"] = id,
            ["X-Xcron-Task-Name"] = task.Name,
            ["X-Xcron-Scheduled-Time"] = ApiValues.TextOf(run.ScheduledTime ?? task.Time ?? now),
            ["X-Xcron-Attempt"] = $"{run.Attempt}",
            ["X-Xcron-After-Run-Id"] = run.AfterRunId,
            [XCronRun.TestHeader] = run.IsTest ? "true" : null,
            ["X-Xcron-Report-Token"] = HasToken(task, run) ? token : null,

            // The shortest one, so that a stop arrives soon.
            ["X-Xcron-Heartbeat"] = HasToken(task, run) ? "1" : null,
        };
        foreach (var (name, given) in options.Headers ?? new Dictionary<string, string>())
            headers[name] = given;

        var path = task.Path.StartsWith('/') ? task.Path : new Uri(task.Path).PathAndQuery;
        var url = new Uri(application ?? new Uri("http://localhost"), path);
        var sent = headers.Where(static header => header.Value is not null).ToDictionary();
        var head = _full.HeadsOf(method.Method, FullSignature.HostOf(url), url.PathAndQuery, sent!).First();
        sent[FullSignature.Header] = _signature.Sign([.. head, .. body]);
        var request = new HttpRequestMessage(method, path) { Content = new ByteArrayContent(body) };
        foreach (var (name, header) in sent)
        {
            if (!request.Headers.TryAddWithoutValidation(name, header))
                request.Content.Headers.TryAddWithoutValidation(name, header);
        }

        return request;
    }

    private sealed record Job(string RunId, CancellationToken Stop)
    {
        /// <summary>Written before the job ends.</summary>
        public TimeSpan? Wait { get; set; }

        public TaskCompletionSource<XCronCallResult> Ended { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

/// <summary>The run that an <see cref="XCronCaller"/> sends.</summary>
public sealed record XCronTestRun
{
    /// <summary>The default is a new one. The same id reaches the handler again, to test your key.</summary>
    public string? Id { get; init; }

    /// <summary>The default is 1.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>The default is the time of a task from <see cref="XCronTask.At"/>, and otherwise now.</summary>
    public DateTimeOffset? ScheduledTime { get; init; }

    /// <summary>For a follower: the id of the run that it follows.</summary>
    public string? AfterRunId { get; init; }

    /// <summary>Sends a test callback. A handler gets it only with <see cref="XCronCallbacks.AcceptTests"/>.</summary>
    public bool IsTest { get; init; }

    /// <summary>In place of the task's body, as in <see cref="IXCronClient.RunWithBodyAsync"/>.</summary>
    public object? Body { get; init; }

    /// <summary>When it is cancelled, a long job is told to stop, as if somebody had cancelled its run.</summary>
    public CancellationToken Stop { get; init; }
}

/// <summary>How an attempt has ended.</summary>
/// <param name="IsOk">Whether the run has succeeded.</param>
/// <param name="MayRetry">Whether xcron would try again, if the task has attempts left.</param>
/// <param name="Message">The text of the response, or the last message of a long job.</param>
public sealed record XCronCallResult(bool IsOk, bool MayRetry, string Message)
{
    /// <summary>The wait that the handler has asked for. In a test, nobody waits for it.</summary>
    public TimeSpan? RetryAfter { get; init; }
}
