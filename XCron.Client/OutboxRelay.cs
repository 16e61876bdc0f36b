using System.Data.Common;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace XCron.Client;

/// <summary>Sends the rows of the outbox, and deletes them afterwards. Each instance has one. Thread-safe.</summary>
/// <param name="connect">Returns a new connection. Null if xcron is switched off or faked, so nothing is sent.</param>
/// <param name="servers">The cluster.</param>
/// <param name="time">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class OutboxRelay(Func<DbConnection>? connect, Servers servers, TimeProvider time, ILogger log)
    : BackgroundService
{
    /// <summary>ADO.NET does not tell of a commit. So the relay looks this often for a while after an insert.</summary>
    private static readonly TimeSpan QuickPoll = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan QuickFor = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SlowPoll = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SurveyPause = TimeSpan.FromSeconds(5);

    /// <summary>The rest of the lease allows for clocks that differ, and for requests that are on their way.</summary>
    private static readonly TimeSpan SendLimit = OutboxTable.Lease / 3;

    private static readonly TimeSpan FailureWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RefusalWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _woken = new(0);

    // Interlocked: when a row was last inserted here.
    private long _wokenAt = time.GetTimestamp();

    // The loop writes these, and health checks read them.
    private volatile OutboxSurvey _survey = new(0, 0, null, null);
    private volatile string? _failure;
    private long _surveyedAt = time.GetTimestamp();

    // Only the loop uses these.
    private bool _owesSurvey = true;
    private bool _isXCronFailing;
    private bool _isTurnOfRefused;

    /// <summary>It is never unhealthy, because the application can still take orders.</summary>
    public HealthCheckResult? Health
    {
        get
        {
            if (connect is null)
                return null;
            var (survey, unseen) = (_survey, time.GetElapsedTime(Interlocked.Read(ref _surveyedAt)));
            var age = time.GetUtcNow() - survey.Oldest ?? TimeSpan.Zero;
            var failure = _failure ?? (unseen > MaxAge ? "the database does not respond" : null);
            var text = (survey.Rows == 0
                    ? "The outbox is empty."
                    : $"Rows in the outbox: {survey.Rows}. The oldest is {age.TotalSeconds:F0} s old.")
                + (survey.Refused == 0 ? "" : $" xcron has refused {survey.Refused}, such as {survey.FirstError}.")
                + (failure is null ? "" : $" It cannot be sent: {failure}");
            return new HealthCheckResult(
                survey.Refused > 0 || age > MaxAge || failure is not null
                    ? HealthStatus.Degraded
                    : HealthStatus.Healthy,
                text,
                data: new Dictionary<string, object>
                {
                    ["outbox_rows"] = survey.Rows,
                    ["outbox_refused"] = survey.Refused,
                    ["outbox_oldest_seconds"] = (long)age.TotalSeconds,
                });
        }
    }

    /// <summary>Says that a row may soon be committed.</summary>
    public void Wake()
    {
        if (time.GetElapsedTime(Interlocked.Exchange(ref _wokenAt, time.GetTimestamp())) > QuickFor)
            _woken.Release();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (connect is not null && !stoppingToken.IsCancellationRequested)
        {
            try
            {
                if (await PassAsync(connect, stoppingToken))
                    continue;
                var isQuick = time.GetElapsedTime(Interlocked.Read(ref _wokenAt)) <= QuickFor;
                await _woken.WaitAsync(isQuick ? QuickPoll : SlowPoll, stoppingToken);
            }
            catch (Exception failure)
            {
                // The application's driver and its HTTP handlers can throw anything.
                if (stoppingToken.IsCancellationRequested)
                    return;
                if (_failure is null)
                    log.OutboxFailed(failure.Message);
                _failure = failure.Message;
                await Task.Delay(SlowPoll, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Returns whether it has found rows.</summary>
    private async Task<bool> PassAsync(Func<DbConnection> open, CancellationToken stop)
    {
        await using var connection = open();
        if (connection.State != System.Data.ConnectionState.Open)
            await connection.OpenAsync(stop);
        var table = new OutboxTable(connection, time);
        if (_owesSurvey || time.GetElapsedTime(_surveyedAt) > SurveyPause)
        {
            (_survey, _owesSurvey) = (await table.SurveyAsync(stop), false);
            Interlocked.Exchange(ref _surveyedAt, time.GetTimestamp());
        }

        using var late = new CancellationTokenSource(SendLimit, time);

        // Refused rows get every second pass at most, so that many of them hold back no new ones.
        _isTurnOfRefused = !_isTurnOfRefused && _survey.Refused > 0;
        var rows = await table.ClaimAsync(_isTurnOfRefused, stop);
        if (rows.Count > 0)
            await SendAsync(table, rows, late.Token, stop);

        // While the rows wait after a failure of xcron, a pass without any proves nothing.
        if (_failure is not null && (!_isXCronFailing || _survey.Rows == 0))
        {
            log.OutboxRecovered();
            (_failure, _isXCronFailing) = (null, false);
        }

        return rows.Count > 0;
    }

    private async Task SendAsync(
        OutboxTable table, List<OutboxRow> rows, CancellationToken late, CancellationToken stop)
    {
        var batch = new OutboxBatch(servers, rows);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late, stop);
        _isXCronFailing = true;
        try
        {
            await batch.SendAsync(either.Token);
            _isXCronFailing = false;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new XCronException($"no server has taken the rows within {SendLimit.TotalSeconds} s");
        }
        finally
        {
            var errors = batch.Errors;
            _owesSurvey |= _isXCronFailing;
            await table.RemoveAsync([.. errors.Where(static one => one.Value is null).Select(static one => one.Key)]);
            await table.PutBackAsync(
                [.. rows.Select(static row => row.Id).Except(errors.Keys)],
                stop.IsCancellationRequested ? TimeSpan.Zero : FailureWait);
            foreach (var row in rows.Where(row => errors.GetValueOrDefault(row.Id) is not null))
            {
                if (row.Error != errors[row.Id])
                    log.TaskRefused(row.Name, errors[row.Id]!);
                await table.RefuseAsync(row.Id, errors[row.Id]!, RefusalWait);
                _owesSurvey |= row.Error is null;
            }
        }
    }
}
