using XCron.Daemon.Api.Operations;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Backups;

/// <summary>
/// Decides when this node writes an automatic backup, and remembers how the last backups went. An iteration is one
/// check whether a backup is due. An attempt lists the store and then writes a backup, on a <see cref="BackupThread"/>.
/// </summary>
/// <param name="open">Opens this node's backups. Called when the node knows its cluster.</param>
/// <param name="isUpToDate">While this is false, a backup that is due waits.</param>
internal sealed class BackupLoop(
    BackupOptions options, Func<BackupSeries> open, StateAccess state, Func<bool> isUpToDate, ILogger logger)
{
    /// <summary>A failed backup is tried again after this time, or after its interval if that is shorter.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How many iterations there are in the interval of <see cref="RunAsync"/>. A backup is late by at most one
    /// iteration.
    /// </summary>
    private const int IterationsInInterval = 4;

    private const int MaxErrorBytes = 300;

    /// <summary>How long a stop waits until an unfinished backup is removed. The next start does that too.</summary>
    private static readonly TimeSpan MaxStopTime = TimeSpan.FromSeconds(1);

    /// <summary>If a backup starts late by less than this, the wait for the next backup is that much shorter.</summary>
    private static readonly TimeSpan MaxCatchUp = TimeSpan.FromSeconds(0.5);

    private readonly TimeProvider _time = state.Time;

    // The next five fields belong to the attempt until it has ended, and to the loop otherwise.
    private BackupSeries? _series;
    private bool _hasListed;

    // The last attempt wrote nothing, because there were no tasks. The first task then makes a backup due at once.
    private bool _waitsForTasks;

    // The next attempt is due when _wait has passed since the timestamp _waitStart.
    private long _waitStart;
    private TimeSpan _wait;

    private Task _attempt = Task.CompletedTask;

    // Replaced by the loop, read by requests, alerts and metrics.
    private volatile BackupStats _figures = new();

    public BackupStats Figures => _figures;

    public async Task RunAsync(TimeSpan interval, CancellationToken stopping)
    {
        await new IterationGuard("Writing backups", _time, logger)
            .RepeatAsync(() => RunOnceAsync(stopping), interval / IterationsInInterval, stopping);
        await _attempt.WaitAsync(MaxStopTime, _time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (_attempt.IsCompleted)
            _series?.Dispose();
    }

    /// <summary>Writes a backup if one is due. Call this from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        var hasFirstTask = _waitsForTasks && state.Tasks.Counters.Tasks > 0;
        var late = _time.GetElapsedTime(_waitStart) - _wait;
        var isDue = hasFirstTask || late >= TimeSpan.Zero;
        if (!isDue || !isUpToDate())
            return;

        // Small delays must not add up: after a backup that is 0.2 s late, the wait is 0.2 s shorter. After a long
        // delay, the missed backups are not made up for.
        var isSlightlyLate = late > TimeSpan.Zero && late < MaxCatchUp;
        var nextWait = isSlightlyLate ? options.Every - late : options.Every;
        using var deadline = new BackupDeadline(_time, stopping);
        try
        {
            // An earlier attempt that hangs in the store still owns the fields, so this iteration waits for it or
            // fails.
            await Task.WhenAny(_attempt).WaitAsync(deadline.Token);

            // This wait applies if the attempt fails before it has set another wait.
            SetNextAttempt(RetryAfter < options.Every ? RetryAfter : options.Every, _time.GetTimestamp());
            var before = _figures;
            var hasShownThatBackupsWork = false;
            _attempt = BackupThread.RunAsync(async () =>
            {
                hasShownThatBackupsWork = await AttemptAsync(nextWait, deadline);
            });
            await _attempt.WaitAsync(deadline.Token);
            var figures = hasShownThatBackupsWork ? new BackupStats { Works = true } : before;
            _figures = figures with { Newest = _series!.Newest?.Time };
        }
        catch (Exception error) when (!stopping.IsCancellationRequested)
        {
            Fail(error, deadline);
        }
    }

    /// <summary>Lists the store, and writes a backup unless the last process has written a recent backup.</summary>
    /// <returns>
    /// Whether the attempt has shown that backups work. Usually, a mere listing does not show that. But if earlier
    /// attempts have failed before the first listing succeeded, that listing shows that their cause is gone.
    /// </returns>
    private async Task<bool> AttemptAsync(TimeSpan nextWait, BackupDeadline deadline)
    {
        var started = _time.GetTimestamp();
        _series ??= open();
        var series = _series;
        await series.RefreshAsync(deadline);

        // The first listing continues the schedule of the last process. With a backup every 60 minutes, of which the
        // newest is 20 minutes old, the next is due in 40 minutes. A backup with a time in the future is ignored.
        var age = _hasListed ? null : _time.GetUtcNow() - series.Newest?.Time;
        _hasListed = true;
        if (age >= TimeSpan.Zero && age < options.Every)
        {
            SetNextAttempt(options.Every - age.Value, _time.GetTimestamp());
            return _figures.Failures > 0;
        }

        if (!await state.Replica.ReadBarrierAsync(deadline.Token))
            throw new IOException("no leader or no majority responded within request_timeout");
        var isWritten = await series.WriteAsync(state.Tasks, _time.GetUtcNow(), deadline);
        SetNextAttempt(nextWait, started);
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

    private void SetNextAttempt(TimeSpan wait, long since)
    {
        _wait = wait;
        _waitStart = since;
        _waitsForTasks = false;
    }

    private void Fail(Exception error, BackupDeadline deadline)
    {
        var isOfStore = error is IOException or UnauthorizedAccessException;
        var message = PlainText.Of(BackupName.WithoutNames(error.Message)).TrimEnd('.');
        string cause;
        if (deadline.Token.IsCancellationRequested)
            cause = deadline.Cause;
        else if (isOfStore)
            cause = Utf8Text.Cut(message, MaxErrorBytes);
        else
            cause = $"{error.GetType().Name}; see the log of the node";

        // Only an unexpected exception is logged with its stack.
        var isExpected = isOfStore || deadline.Token.IsCancellationRequested;
        logger.BackupFailed(UrlSecrets.Hide(options.To), cause, isExpected ? null : error);
        _figures = new BackupStats
        {
            Newest = _attempt.IsCompleted ? _series?.Newest?.Time : _figures.Newest,
            Failures = _figures.Failures + 1,
            Error = cause,
        };
    }
}
