using XCron.Daemon.Api.Operations;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Backups;

/// <summary>Decides when this node writes a backup, and knows how the last ones went.</summary>
/// <param name="options">How often, and how many.</param>
/// <param name="open">Opens this node's backups. Called when the node knows its cluster.</param>
/// <param name="state">What is saved.</param>
/// <param name="isUpToDate">While this is false, a backup that is due waits.</param>
/// <param name="logger">Is told of each backup and each failure.</param>
internal sealed class BackupLoop(
    BackupOptions options, Func<BackupSeries> open, StateAccess state, Func<bool> isUpToDate, ILogger logger)
{
    /// <summary>A failed backup is tried again after this time, or after its interval if that is shorter.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>Turns in each look interval. A backup is late by at most one turn.</summary>
    private const int TurnsInInterval = 4;

    private const int MaxErrorBytes = 300;

    /// <summary>How long a stop waits until an unfinished backup is removed. The next start does that too.</summary>
    private static readonly TimeSpan MaxStopTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromSeconds(0.5);

    private readonly TimeProvider _time = state.Time;

    // These belong to the attempt until it has ended, and to the loop otherwise.
    private BackupSeries? _series;
    private bool _hasSchedule;
    private bool _waitsForTasks;
    private long _since;
    private TimeSpan _wait;

    private Task _attempt = Task.CompletedTask;

    // Replaced by the loop, read by requests, alerts and metrics.
    private volatile BackupFigures _figures = new();

    public BackupFigures Figures => _figures;

    public async Task RunAsync(TimeSpan interval, CancellationToken stopping)
    {
        await new TurnGuard("Writing backups", _time, logger)
            .RepeatAsync(() => TurnAsync(stopping), interval / TurnsInInterval, stopping);
        await _attempt.WaitAsync(MaxStopTime, _time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (_attempt.IsCompleted)
            _series?.Dispose();
    }

    /// <summary>Writes a backup if one is due. Call this from one thread at a time.</summary>
    public async Task TurnAsync(CancellationToken stopping)
    {
        var hasFirstTask = _waitsForTasks && state.Tasks.Counters.Tasks > 0;
        var late = _time.GetElapsedTime(_since) - _wait;
        if ((!hasFirstTask && late < TimeSpan.Zero) || !isUpToDate())
            return;

        // The wait for a turn must not add up, but missed backups are not made up for.
        var next = options.Every - (late > TimeSpan.Zero && late < MaxCatchUp ? late : TimeSpan.Zero);
        using var deadline = new BackupDeadline(_time, stopping);
        try
        {
            // An attempt that hangs in the store still owns everything, so the time runs out for this one too.
            await Task.WhenAny(_attempt).WaitAsync(deadline.Token);
            Wait(RetryAfter < options.Every ? RetryAfter : options.Every, _time.GetTimestamp());
            var before = _figures;
            var isProven = false;
            _attempt = BackupThread.RunAsync(async () => isProven = await AttemptAsync(next, deadline));
            await _attempt.WaitAsync(deadline.Token);
            _figures = (isProven ? new() { Works = true } : before) with { Newest = _series!.Newest?.Time };
        }
        catch (Exception error) when (!stopping.IsCancellationRequested)
        {
            Fail(error, deadline);
        }
    }

    /// <returns>Whether it has shown that backups work. A mere look at the store does not.</returns>
    private async Task<bool> AttemptAsync(TimeSpan next, BackupDeadline deadline)
    {
        var started = _time.GetTimestamp();
        var series = _series ??= open();
        await series.RefreshAsync(deadline);

        // The first listing continues the schedule of the last process. A time in the future says nothing.
        var age = _hasSchedule ? null : _time.GetUtcNow() - series.Newest?.Time;
        _hasSchedule = true;
        if (age >= TimeSpan.Zero && age < options.Every)
        {
            Wait(options.Every - age.Value, _time.GetTimestamp());
            return _figures.Failures > 0;
        }

        if (!await state.Replica.ReadBarrierAsync(deadline.Token))
            throw new IOException("no leader or no majority responded within request_timeout");
        var isWritten = await series.WriteAsync(state.Tasks, _time.GetUtcNow(), deadline);
        Wait(next, started);
        _waitsForTasks = !isWritten;
        if (isWritten)
        {
            var name = series.Newest!.ToString();
            var seconds = _time.GetElapsedTime(started).TotalSeconds;
            logger.BackupWritten(name, UrlSecrets.Hide(options.To), seconds);
            await series.PruneAsync(options.Keep, deadline);
        }

        return true;
    }

    private void Wait(TimeSpan wait, long since)
    {
        _wait = wait;
        _since = since;
        _waitsForTasks = false;
    }

    private void Fail(Exception error, BackupDeadline deadline)
    {
        var isOfStore = error is IOException or UnauthorizedAccessException;
        var message = PlainText.Of(BackupName.WithoutNames(error.Message)).TrimEnd('.');
        var cause = deadline.Token.IsCancellationRequested ? deadline.Cause
            : isOfStore ? Utf8Text.Cut(message, MaxErrorBytes)
            : $"{error.GetType().Name}; see the log of the node";
        logger.BackupFailed(
            UrlSecrets.Hide(options.To), cause, isOfStore || deadline.Token.IsCancellationRequested ? null : error);
        _figures = new BackupFigures
        {
            Newest = _attempt.IsCompleted ? _series?.Newest?.Time : _figures.Newest,
            Failures = _figures.Failures + 1,
            Error = cause,
        };
    }
}
