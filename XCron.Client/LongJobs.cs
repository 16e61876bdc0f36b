using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>
/// The long jobs of this process, and the latest ones that have ended. When the application stops, it cancels their
/// handlers and waits for their last reports, for as long as the host allows. Thread-safe.
/// </summary>
internal sealed class LongJobs(
    IReportTarget servers,
    IServiceScopeFactory scopes,
    IOptions<XCronOptions> options,
    TimeProvider time,
    ILogger<LongJobs> log)
    : IHostedLifecycleService, IDisposable
{
    private const int MaxRemembered = 10_000;

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly Lock _gate = new();

    // Guarded by _gate. Invariant: both have the same jobs.
    private readonly Dictionary<string, LongJob> _jobs = new(StringComparer.Ordinal);
    private readonly Queue<LongJob> _oldestFirst = new();

    private Task _cancelling = Task.CompletedTask;

    public Task ReceiveAsync(HttpContext context, RequestDelegate handler)
    {
        var headers = context.Request.Headers;
        if (headers["X-Xcron-Report-Token"].ToString() is not { Length: > 0 } token)
        {
            log.NoToken(context.GetEndpoint()?.DisplayName);
            return handler(context);
        }

        _ = double.TryParse(headers["X-Xcron-Heartbeat"], CultureInfo.InvariantCulture, out var heartbeat);
        var callback = new DetachedCallback(context, handler);
        var interval = JobReports.IntervalOf(heartbeat);
        if (TryOffer(callback, new JobReports(token, callback.Run.Attempt, interval, options.Value.Worker)))
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            return Task.CompletedTask;
        }

        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return context.Response.WriteAsync(LongJob.ApplicationStops, context.RequestAborted);
    }

    /// <summary>For tests of handlers: the next callback of this run is treated as in another process.</summary>
    public void Forget(string runId)
    {
        lock (_gate)
        {
            if (!_jobs.Remove(runId, out var job))
                return;
            var others = _oldestFirst.Where(other => other != job).ToList();
            _oldestFirst.Clear();
            others.ForEach(_oldestFirst.Enqueue);
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (!_stopping.IsCancellationRequested)
            _cancelling = _stopping.CancelAsync();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        LongJob[] jobs;
        lock (_gate)
            jobs = [.. _oldestFirst];
        await Task.WhenAll(jobs.Select(static job => job.Loop).Append(_cancelling)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var job in jobs.Where(static job => !job.Loop.IsCompleted))
            log.Abandoned(job.RunId);
        Cancel(_stopped);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        Cancel(_stopped);
        Cancel(_stopping);
        _stopped.Dispose();
        _stopping.Dispose();
    }

    /// <summary>The container disposes this service twice, because it has two registrations.</summary>
    private static void Cancel(CancellationTokenSource source)
    {
        if (!source.IsCancellationRequested)
            source.Cancel();
    }

    private bool TryOffer(DetachedCallback callback, JobReports reports)
    {
        lock (_gate)
        {
            if (!_jobs.TryGetValue(callback.Run.Id, out var job))
            {
                if (_stopping.IsCancellationRequested)
                    return false;
                ForgetOldest();
                job = new LongJob(callback.Run.Id, servers, scopes, time, log, _stopping.Token, _stopped.Token);
                _jobs.Add(job.RunId, job);
                _oldestFirst.Enqueue(job);
            }

            job.Offer(callback, reports);
            return true;
        }
    }

    /// <summary>Looks at two jobs for each new one, so the number falls again after many were at work.</summary>
    private void ForgetOldest()
    {
        for (var count = 0; count < 2 && _jobs.Count >= MaxRemembered; count++)
        {
            var oldest = _oldestFirst.Dequeue();
            if (oldest.Loop.IsCompleted)
                _jobs.Remove(oldest.RunId);
            else
                _oldestFirst.Enqueue(oldest);
        }
    }
}
