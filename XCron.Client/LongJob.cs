using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>
/// One run in this process, with all its attempts. A single loop calls the handler and reports, so the handler never
/// works twice at the same time. Thread-safe.
/// </summary>
/// <remarks>
/// A token that comes again starts nothing: xcron has only missed the response. A new token is a retry. A handler that
/// still works goes on, and reports with the new token. The handler starts again if its failure allowed a retry. It
/// also starts again if xcron has recorded that it gave up, because then only a person can have asked for the retry.
/// Any other outcome is reported again.
/// </remarks>
internal sealed class LongJob(
    string runId,
    IReportTarget servers,
    IServiceScopeFactory scopes,
    TimeProvider time,
    ILogger log,
    Shutdown shutdown)
{
    public const string ApplicationStops = "the application is stopping";

    /// <summary>A run in order can have any number of attempts. xcron keeps no more tokens either.</summary>
    private const int MaxTokens = 100;

    /// <summary>The longest timeout that a job can have. Its outcome is offered to xcron for this long.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(7);

    /// <summary>How long a handler waits for the verdict on the first report, if no server responds.</summary>
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();

    // Guarded by _gate.
    private readonly Queue<string> _tokens = new();
    private JobReports _reports = null!;
    private DetachedCallback? _waiting;
    private bool _owesOutcome;
    private bool _isLooping;

    // Only the loop uses these.
    private JobOutcome? _outcome;
    private long _endedAt;
    private bool _mayStart = true;
    private bool _isCutOff;

    public string RunId => runId;

    /// <summary>Completes when nothing is left to do or to report. Another callback starts a new loop.</summary>
    public Task Loop { get; private set; } = Task.CompletedTask;

    public void Offer(DetachedCallback callback, JobReports reports)
    {
        lock (_gate)
        {
            // The request of an earlier attempt can arrive late. Its token is no longer valid.
            if (TryRemember(reports.Token) && !(_isLooping && reports.Attempt < _reports.Attempt))
                (_reports, _waiting) = (reports, callback);
            _owesOutcome = true;
            if (!_isLooping)
                (_isLooping, Loop) = (true, Task.Run(LoopAsync, CancellationToken.None));
        }
    }

    private bool TryRemember(string token)
    {
        if (_tokens.Contains(token))
            return false;
        if (_tokens.Count == MaxTokens)
            _tokens.Dequeue();
        _tokens.Enqueue(token);
        return true;
    }

    private async Task LoopAsync()
    {
        while (TakeStep() is var (callback, reports))
        {
            if (callback is not null)
            {
                using var scope = callback.Run.BeginScope(log);
                using var span = JobSpans.Start(callback.Run, callback.Trace);
                _outcome = await WorkAsync(callback, span);
                span?.SetStatus(
                    _outcome.IsOk ? ActivityStatusCode.Unset : ActivityStatusCode.Error, _outcome.Message);
                (_endedAt, _mayStart) = (time.GetTimestamp(), _outcome.MayRetry);
            }
            else if (await TryReportAsync(reports.Of(_outcome!), reports, shutdown.Ended) is { } wasIgnored)
            {
                _mayStart |= !_outcome!.IsOk && !wasIgnored;

                // Thousands of jobs are remembered, and xcron has the log now.
                _outcome = wasIgnored ? _outcome : _outcome with { Log = "" };
            }
            else if (time.GetElapsedTime(_endedAt) < MaxTimeout)
            {
                lock (_gate)
                    _owesOutcome = true;
                await PauseAsync(reports.Pause, shutdown.Ended);
            }
        }
    }

    /// <returns>A callback to handle, or none if the outcome must be reported. Null ends the loop.</returns>
    private (DetachedCallback? Callback, JobReports Reports)? TakeStep()
    {
        lock (_gate)
        {
            var callback = _mayStart ? _waiting : null;
            _isLooping = _owesOutcome && !shutdown.Ended.IsCancellationRequested;
            (_waiting, _owesOutcome) = (null, callback is not null);
            return _isLooping ? (callback, _reports) : null;
        }
    }

    private async Task<JobOutcome> WorkAsync(DetachedCallback callback, Activity? span)
    {
        // The first attempt was accepted before the stop. Another instance has more time for a further one.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(
            _outcome is not null && shutdown.Begun.IsCancellationRequested ? shutdown.Begun : shutdown.Late);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(shutdown.Ended);
        var (run, asked) = (callback.Run, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var heartbeats = Task.Run(() => SendHeartbeatsAsync(run, asked, stop, ended.Token), CancellationToken.None);
        try
        {
            // A callback can be old, for example if this process was frozen, and its run may have succeeded elsewhere.
            await asked.Task.WaitAsync(MaxStartDelay, time, stop.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var outcome = await callback.HandleAsync(scopes, stop.Token);
            if (outcome.MayRetry && callback.RetryAfter > TimeSpan.Zero
                && !servers.TakesWait(runId, callback.RetryAfter))
            {
                run.ReportProgress(null, outcome.Message);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(stop.Token, shutdown.Begun);
                await PauseAsync(callback.RetryAfter, either.Token);
            }

            return outcome with { Log = run.Lines.Tail() };
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            var why = shutdown.Begun.IsCancellationRequested ? ApplicationStops : "xcron told it to stop";
            log.Stopped(runId, why);
            return new JobOutcome(IsOk: false, MayRetry: true, why) { Log = run.Lines.Tail() };
        }
        catch (Exception failure)
        {
            log.HandlerFailed(failure, runId);
            span?.AddException(failure);
            return new JobOutcome(IsOk: false, MayRetry: true, JobReports.Cut(FailureText.CauseOf(failure)))
            {
                Log = FailureText.LogOf(failure, run.Lines),
            };
        }
        finally
        {
            await ended.CancelAsync();
            await heartbeats;
        }
    }

    /// <summary>
    /// The first report is sent at once, because it accepts the run if the 202 is lost. The reports go on after a stop,
    /// because they keep the slot of a cancelled run until the handler has ended. <paramref name="asked"/> completes
    /// when the servers were asked about the newest attempt, and their stop has taken effect.
    /// </summary>
    private async Task SendHeartbeatsAsync(
        XCronRun run, TaskCompletionSource asked, CancellationTokenSource stop, CancellationToken ended)
    {
        (JobReports? Reports, JobProgress? Progress, string? Log, long At) heard = default;
        Task? cancelling = null;

        // The reports would bury the job's own calls in its trace.
        Activity.Current = null;
        while (!ended.IsCancellationRequested)
        {
            JobReports reports;
            lock (_gate)
                reports = _reports;
            var (progress, lines, now) = (run.Progress, run.Lines.Tail(), time.GetTimestamp());
            var hasNews = (reports, lines) != (heard.Reports, heard.Log);
            var isDue = hasNews || progress != heard.Progress
                || time.GetElapsedTime(heard.At, now) + (reports.Pause / 2) >= reports.Interval;
            var mustStop = isDue
                ? await TryReportAsync(reports.Of(progress, hasNews ? lines : ""), reports, ended)
                : null;
            if (mustStop is not null)
                heard = (reports, progress, lines, now);
            if (mustStop == true && TryEndAttempt(reports))
                cancelling ??= stop.CancelAsync();
            if (mustStop != true || cancelling is not null)
                asked.TrySetResult();

            await PauseAsync(reports.Pause - time.GetElapsedTime(now), ended);
        }

        await (cancelling ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns false if a retry has come since the report was sent. The stop is not meant for that.</summary>
    private bool TryEndAttempt(JobReports reports)
    {
        lock (_gate)
        {
            if (reports != _reports)
                return false;
            _waiting = null;
            return true;
        }
    }

    /// <returns>Whether the worker must stop, or null if the report may not have arrived.</returns>
    private async Task<bool?> TryReportAsync(JsonObject report, JobReports reports, CancellationToken cancellationToken)
    {
        try
        {
            var mustStop = await servers.ReportAsync(report, reports.AttemptLimit, cancellationToken);
            _isCutOff = false;
            return mustStop;
        }
        catch (Exception failure)
        {
            // The application's own HTTP handlers can throw anything.
            if (!_isCutOff && !cancellationToken.IsCancellationRequested)
            {
                _isCutOff = true;
                log.ReportFailed(runId, failure.Message);
            }

            return null;
        }
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken) =>
        await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
