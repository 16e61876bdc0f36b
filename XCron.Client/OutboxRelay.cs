using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace XCron.Client;

/// <summary>Sends the rows of one database, and deletes them afterwards. Thread-safe.</summary>
/// <param name="connect">Returns a new connection.</param>
/// <param name="application">The application whose paths it can complete, or null.</param>
/// <param name="servers">The cluster.</param>
/// <param name="unread">Learns what the relay reads.</param>
/// <param name="time">The clock.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing.")]
internal sealed class OutboxRelay(
    Func<DbConnection> connect, string? application, Servers servers, UnreadDatabases unread, TimeProvider time)
{
    /// <summary>ADO.NET does not tell of a commit. So the relay looks this often for a while after an insert.</summary>
    private static readonly TimeSpan QuickPoll = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan QuickFor = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SlowPoll = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SurveyPause = TimeSpan.FromSeconds(5);

    /// <summary>The rest of the lease allows for clocks that differ, and for requests that are on their way.</summary>
    private static readonly TimeSpan SendLimit = TimeSpan.FromMilliseconds(OutboxSql.LeaseMs / 3);

    private static readonly TimeSpan FailureWait = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RefusalWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _woken = new(0);

    // Interlocked: when a row was last inserted here.
    private long _wokenAt = time.GetTimestamp();

    // The loop writes these, and health checks and callbacks read them.
    private volatile OutboxSurvey? _survey;
    private volatile Exception? _failure;
    private volatile string? _failedProof;
    private long _surveyedAt = time.GetTimestamp();

    // A callback sets it when its query gets no answer, and any answer clears it.
    private volatile bool _hangs;

    // Only the loop uses these.
    private bool _owesProof = true;
    private bool _owesSurvey = true;
    private bool _isXCronFailing;
    private bool _isTurnOfRefused;
    private string? _schema;

    /// <summary>Whether the database hangs, or has failed the last pass.</summary>
    public bool IsDatabaseFailing => _hangs || _failure is DataException;

    public OutboxState State
    {
        get
        {
            var (survey, unseen) = (_survey, time.GetElapsedTime(Interlocked.Read(ref _surveyedAt)));
            var age = time.GetUtcNow() - survey?.Oldest ?? TimeSpan.Zero;
            var failure = _failure?.Message ?? (_hangs || unseen > MaxAge ? "the database does not respond" : null);
            var failedProof = failure is null ? _failedProof : null;
            var text = survey switch
                {
                    null => "The outbox has not been read yet.",
                    { Rows: 0 } => "The outbox is empty.",
                    _ => $"Rows in the outbox: {survey.Rows}. The oldest is {age.TotalSeconds:F0} s old.",
                }
                + (survey?.Refused > 0 ? $" xcron has refused {survey.Refused}, such as {survey.FirstError}." : "")
                + (failure is null ? "" : $" It cannot be sent: {failure}")
                + (failedProof is null ? "" : $" It fails its check: {failedProof}");
            var hasProblem = survey?.Refused > 0 || age > MaxAge || (failure ?? failedProof) is not null;
            return new OutboxState(text, hasProblem, survey?.Rows ?? 0, survey?.Refused ?? 0, age);
        }
    }

    /// <summary>Says that a row may soon be committed.</summary>
    public void Wake()
    {
        if (time.GetElapsedTime(Interlocked.Exchange(ref _wokenAt, time.GetTimestamp())) > QuickFor)
            _woken.Release();
    }

    /// <summary>The committed rows of a task.</summary>
    public async Task<List<OutboxRow>> FindAsync(string name, TimeSpan limit, CancellationToken cancellationToken)
    {
        try
        {
            // A driver can ignore a cancellation while its host is lost.
            return await QueryAsync().WaitAsync(limit, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            _hangs = true;
            throw new DataException("the database does not respond");
        }

        async Task<List<OutboxRow>> QueryAsync()
        {
            await using var connection = await OpenAsync(cancellationToken);
            var rows = await new OutboxTable(connection, time).FindAsync(name, cancellationToken);
            _hangs = false;
            return rows;
        }
    }

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                if (await PassAsync(stop))
                    continue;
                var isQuick = time.GetElapsedTime(Interlocked.Read(ref _wokenAt)) <= QuickFor;
                await _woken.WaitAsync(isQuick ? QuickPoll : SlowPoll, stop);
            }
            catch (Exception failure)
            {
                // The application's driver and its HTTP handlers can throw anything.
                if (stop.IsCancellationRequested)
                    return;
                _failure = failure;
                await Task.Delay(SlowPoll, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private Task<DbConnection> OpenAsync(CancellationToken stop) => OutboxTable.StepAsync("connect", async () =>
    {
        var connection = connect();
        try
        {
            if (connection.State != ConnectionState.Open)
                await connection.OpenAsync(stop);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    });

    /// <summary>Returns whether it has found rows.</summary>
    private async Task<bool> PassAsync(CancellationToken stop)
    {
        await using var connection = await OpenAsync(stop);
        var table = new OutboxTable(connection, time);
        if (_owesSurvey || time.GetElapsedTime(_surveyedAt) > SurveyPause)
        {
            await ProveAsync(table);
            (_survey, _owesSurvey) = (await table.SurveyAsync(stop), false);
            Interlocked.Exchange(ref _surveyedAt, time.GetTimestamp());
            _schema = await table.FindSchemaAsync(stop);
        }

        unread.NoteRelay(connection, _schema);
        using var late = new CancellationTokenSource(SendLimit, time);

        // Refused rows get every second pass at most, so that many of them hold back no new ones.
        _isTurnOfRefused = !_isTurnOfRefused && _survey!.Refused > 0;
        var rows = await table.ClaimAsync(_isTurnOfRefused, application, stop);
        _hangs = false;
        unread.NoteClaimed(rows);
        if (rows.Count > 0)
            await SendAsync(table, rows, late.Token, stop);

        // While the rows wait after a failure of xcron, a pass without any proves nothing.
        if (_failure is DataException || !_isXCronFailing || _survey!.Rows == 0)
            (_failure, _isXCronFailing) = (null, false);
        return rows.Count > 0;
    }

    /// <summary>The passes go on after a failed proof, because sending needs no right to insert.</summary>
    private async Task ProveAsync(OutboxTable table)
    {
        if (!_owesProof)
            return;
        try
        {
            await table.ProveAsync();
            (_failedProof, _owesProof) = (null, false);
        }
        catch (DataException failure)
        {
            _failedProof = failure.Message;
        }
    }

    private async Task SendAsync(
        OutboxTable table, List<OutboxRow> rows, CancellationToken late, CancellationToken stop)
    {
        var batch = new OutboxBatch(servers, rows, time.GetUtcNow());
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
                    servers.Log.TaskRefused(row.Name, errors[row.Id]!);
                await table.RefuseAsync(row.Id, errors[row.Id]!, RefusalWait);
                _owesSurvey |= row.Error is null;
            }
        }
    }
}

/// <summary>How one outbox is, for the health check and the log.</summary>
internal sealed record OutboxState(string Text, bool HasProblem, long Rows, long Refused, TimeSpan Age);
