using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>
/// The long jobs of this process, and the latest ones that have ended. When the application stops, it takes no new
/// runs and lets the others finish. It cancels them shortly before the host's deadline, so that they can still report.
/// Thread-safe.
/// </summary>
internal sealed class LongJobs(
    IReportTarget servers,
    IServiceScopeFactory scopes,
    IOptions<XCronOptions> options,
    IOptions<HostOptions> host,
    TimeProvider time,
    ILogger<LongJobs> log)
    : IHostedLifecycleService, IDisposable
{
    private const int MaxRemembered = 10_000;

    /// <summary>The time for a cancelled handler to end and report. It is at most a third of the host's.</summary>
    private static readonly TimeSpan MaxTimeToReport = TimeSpan.FromSeconds(5);

    // Cancelled in this order: no handler starts, the handlers must end, no report is sent.
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _late = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly Lock _gate = new();

    // Guarded by _gate. Invariant: both have the same jobs.
    private readonly Dictionary<string, LongJob> _jobs = new(StringComparer.Ordinal);
    private readonly Queue<LongJob> _oldestFirst = new();

    public Task ReceiveAsync(HttpContext context, RequestDelegate handler)
    {
        var headers = context.Request.Headers;
        if (!options.Value.Enabled)
            return handler(context);
        if (headers["X-Xcron-Report-Token"].ToString() is not { Length: > 0 } token)
        {
            log.NoToken(context.GetEndpoint()?.DisplayName);
            return handler(context);
        }

        _ = double.TryParse(headers["X-Xcron-Heartbeat"], CultureInfo.InvariantCulture, out var heartbeat);
        var callback = new DetachedCallback(context, handler);
        var interval = JobReports.IntervalOf(heartbeat);
        if (Offer(callback, new JobReports(token, callback.Run.Attempt, interval, options.Value.Worker)) is { } job)
        {
            context.Features.Set(job);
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

    /// <summary>It waits already here, because a job may need the hosted services, which stop after this.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (!_stopping.IsCancellationRequested && host.Value.ShutdownTimeout is var limit && limit >= TimeSpan.Zero)
            _late.CancelAfter(limit - (limit / 3 < MaxTimeToReport ? limit / 3 : MaxTimeToReport));
        await _stopping.CancelAsync();
        if (Working() is { Length: > 0 and var working })
            log.WaitsForJobs(working);
        await WaitForJobsAsync(cancellationToken);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // A run that has arrived again since then has its outcome to report.
        await WaitForJobsAsync(cancellationToken);
        foreach (var job in Working())
            log.Abandoned(job.RunId);
        _late.CancelAfter(TimeSpan.Zero);
        await _stopped.CancelAsync();
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The sources are not disposed, because a host can stop a service after it has disposed it.</summary>
    public void Dispose()
    {
        _stopped.Cancel();
        _stopping.Cancel();
        _late.Cancel();
    }

    private LongJob[] Working()
    {
        lock (_gate)
            return [.. _oldestFirst.Where(static job => !job.Loop.IsCompleted)];
    }

    private async Task WaitForJobsAsync(CancellationToken cancellationToken) =>
        await Task.WhenAll(Working().Select(static job => job.Loop)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Returns null if the application is stopping.</summary>
    private AcceptedJob? Offer(DetachedCallback callback, JobReports reports)
    {
        lock (_gate)
        {
            if (_stopped.IsCancellationRequested)
                return null;
            if (!_jobs.TryGetValue(callback.Run.Id, out var job))
            {
                if (_stopping.IsCancellationRequested)
                    return null;
                ForgetOldest();
                job = new LongJob(
                    callback.Run.Id, servers, scopes, time, log, new(_stopping.Token, _late.Token, _stopped.Token));
                _jobs.Add(job.RunId, job);
                _oldestFirst.Enqueue(job);
            }

            job.Offer(callback, reports);
            return new AcceptedJob(callback, job.Loop);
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

/// <summary>The steps of the application's stop.</summary>
/// <param name="Begun">No further handler starts.</param>
/// <param name="Late">The handlers that still work must end.</param>
/// <param name="Ended">No further report is sent.</param>
internal readonly record struct Shutdown(CancellationToken Begun, CancellationToken Late, CancellationToken Ended);
