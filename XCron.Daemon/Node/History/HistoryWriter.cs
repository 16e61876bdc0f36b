using System.Collections.Concurrent;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Brings the rows of the recorder into the files. Whoever needs them there calls this, and waits only for a limited
/// time. No failure leaves this class. docs/internals/history.md says what a crash leaves. Thread-safe.
/// </summary>
/// <param name="clusterId">Null until the node runs.</param>
/// <param name="interval">The time between two writes, unless many rows wait.</param>
internal sealed class HistoryWriter(
    IHistoryStore store, HistoryOptions options, OwnerSession self, Func<Guid?> clusterId, TimeSpan interval,
    TimeProvider time, ILogger logger) : IAsyncDisposable
{
    /// <summary>After so many intervals, the files count as slow, and a snapshot no longer waits for them.</summary>
    private const int PatientIntervals = 10;

    private static readonly TimeSpan GapNotice = TimeSpan.FromDays(1);

    // Held while the store works, also after the caller has stopped waiting.
    private readonly SemaphoreSlim _gate = new(1);
    private readonly ConcurrentDictionary<string, string> _damaged = new(StringComparer.Ordinal);
    private readonly LogThrottle _throttle = new(time);

    // Volatile: written by the holder of the gate, read by queries and status.
    private volatile HistoryFileSet? _fileSet;
    private volatile string? _error;
    private long _writtenAt = time.GetTimestamp();

    public HistoryRecorder Recorder { get; } = new(self, time);

    public IHistoryStore Store => store;

    public Guid? ClusterId => clusterId();

    public Coverage Coverage => _fileSet?.Coverage ?? Coverage.None;

    /// <summary>The gaps that another node should fill, newest first.</summary>
    public IEnumerable<Gap> Wanted => _fileSet is { Condition.HasUnread: false } fileSet
        ? fileSet.FindWanted(fileSet.KeptSinceMs).Select(static one => one.Gap)
        : [];

    /// <inheritdoc cref="HistoryFileSet.KeptSinceMs"/>
    public long KeptSinceMs => _fileSet?.KeptSinceMs ?? 0;

    /// <summary>
    /// How far back the oldest row can be, up to keep. It is keep if the files begin where the log begins. Null until
    /// the files are read.
    /// </summary>
    public TimeSpan? Reach
    {
        get
        {
            if (Coverage.Spans is not [.., var oldest])
                return null;
            if (oldest.After == default)
                return options.Keep;
            return TimeSpan.FromMilliseconds(Math.Clamp(NowMs - oldest.SinceMs, 0, options.Keep.TotalMilliseconds));
        }
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private TimeSpan Patience => PatientIntervals * interval;

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            await RunOnceAsync(stopping);
            var pause = Task.Delay(interval, time, stopping);
            await Task.WhenAny(pause, _error is null ? Recorder.Filled : pause);
        }
    }

    public Task RunOnceAsync(CancellationToken stopping) => UseAsync(
        fileSet =>
        {
            // This makes room, so it comes first.
            fileSet.Tidy();
            Write(fileSet);
        },
        Patience, stopping);

    /// <summary>Writes the rows that wait, unless the files reach this position already.</summary>
    public async Task CatchUpAsync(Position applied, CancellationToken cancellationToken)
    {
        if (Coverage.Until < applied)
            await UseAsync(Write, interval, cancellationToken);
    }

    /// <summary>A start applies only what follows its snapshot. So the rows before it must be durable first.</summary>
    public Task SyncAsync(CancellationToken cancellationToken) => UseAsync(
        fileSet =>
        {
            Write(fileSet);
            fileSet.Sync();
        },
        Patience, cancellationToken);

    /// <summary>Returns whether the chunk was written.</summary>
    public Task<bool> FillAsync(HistoryChunk chunk, CancellationToken stopping) =>
        UseAsync(fileSet => fileSet.Fill(chunk), Patience, stopping);

    /// <summary>For a reader. The next write sets the file aside.</summary>
    public void NoteDamage(HistoryFile file, string why) => _damaged[file.Name] = why;

    /// <summary>What status should say, or null.</summary>
    /// <param name="isCopying">Whether another node may have rows that this one lacks.</param>
    public Finding? FindTrouble(bool isCopying)
    {
        var condition = _fileSet?.Condition ?? new();
        var silence = time.GetElapsedTime(Volatile.Read(ref _writtenAt));
        if ((_error ?? condition.Error) is { } error)
            return ClusterProblems.HistoryFailing.About(detail: error);
        if (_fileSet is not null && silence > 2 * Patience)
            return ClusterProblems.HistoryFailing.About(detail: "its files are slow or do not respond");
        if (condition.IsDiskShort)
            return ClusterProblems.HistoryFailing.About(detail: "it deletes rows early to keep the disk free");
        if (isCopying)
            return ClusterProblems.HistoryCopying.About();

        // After recent damage, every gap is reported. Otherwise only recent gaps are, and only if they have lost rows.
        var isDamaged = condition.DamagedAt is { } at && time.GetElapsedTime(at) < GapNotice;
        var sinceMs = (time.GetUtcNow() - GapNotice).ToUnixTimeMilliseconds();
        return Coverage.Gaps
            .Where(one => isDamaged || (one.UntilMs > sinceMs && IsLoss(one.Gap)))
            .Select(static one => ClusterProblems.HistoryGap.About() with { Until = new Moment(one.UntilMs) })
            .FirstOrDefault() ?? FindShortness(condition);
    }

    /// <summary>Leaves files that are whole for other programs, unless that takes long.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_fileSet is null || !await _gate.WaitAsync(interval))
            return;
        await WaitQuietlyAsync(store.RunAsync(Close), interval, CancellationToken.None);

        void Close()
        {
            Guard(() => Write(_fileSet));
            Guard(store.Dispose);
        }
    }

    /// <summary>
    /// The gap before the oldest row, whose After is the default, has usually expired or is from before 0.7. So it is a
    /// loss only if the recorder has dropped those rows. Every other gap is one.
    /// </summary>
    private bool IsLoss(Gap gap) => gap.After != default || gap.Until == Recorder.DroppedUntil;

    private Finding? FindShortness(FileSetCondition condition)
    {
        var cause = condition.IsFull && Reach < options.Keep ? Findings.OfMaxBytes
            : options.Keep < HistoryOptions.ShortestMeant ? Findings.OfKeep
            : null;
        var oldestMs = NowMs - (long)(Reach ?? options.Keep).TotalMilliseconds;
        return cause is null ? null : ClusterProblems.HistoryShort.About(detail: cause) with { Until = new(oldestMs) };
    }

    private void Write(HistoryFileSet fileSet)
    {
        // The log was put back to an earlier state, without the history. New rows would look like known ones.
        if (Recorder.Applied is (var applied, IsCurrent: true) && fileSet.Coverage.Until > applied)
        {
            foreach (var file in fileSet.Coverage.Files)
                fileSet.SetAside(file.Name, "the history is ahead of the log");
        }

        foreach (var name in _damaged.Keys)
        {
            if (_damaged.TryRemove(name, out var why) && fileSet.Coverage.Files.Any(file => file.Name == name))
                fileSet.SetAside(name, why);
        }

        // Write the chunks that wait before closing a new one. If writes fail, the first call throws. Otherwise each
        // failed iteration would add a small chunk, and only so many chunks can wait.
        WriteWaiting(Recorder.Applied.Until);
        WriteWaiting(Recorder.Close());
        Volatile.Write(ref _writtenAt, time.GetTimestamp());

        void WriteWaiting(Position until)
        {
            while (Recorder.Peek() is { } chunk && chunk.Span.After < until)
            {
                fileSet.Record(chunk);
                Recorder.Remove(chunk);
            }
        }
    }

    /// <summary>Returns whether the work has succeeded in time.</summary>
    private async Task<bool> UseAsync(Action<HistoryFileSet> work, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (clusterId() is not { } cluster)
            return false;

        // A cancellation of the wait for the gate must not throw. Like a timeout, it returns false.
        var entering = _gate.WaitAsync(limit, cancellationToken);
        await WaitQuietlyAsync(entering, Timeout.InfiniteTimeSpan, CancellationToken.None);
        if (!entering.IsCompletedSuccessfully || !await entering)
            return false;

        var isDone = false;
        await WaitQuietlyAsync(store.RunAsync(Work), limit, cancellationToken);
        return Volatile.Read(ref isDone);

        void Work()
        {
            Volatile.Write(ref isDone, Guard(() => work(_fileSet ??= new(store, cluster, options, time, logger))));
            _gate.Release();
        }
    }

    /// <summary>Throws nothing: not for a failure of the task, a timeout or a cancellation.</summary>
    private async Task WaitQuietlyAsync(Task task, TimeSpan limit, CancellationToken cancellationToken) =>
        await task.WaitAsync(limit, time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private bool Guard(Action work)
    {
        try
        {
            work();
            _error = null;
        }
        catch (Exception failure)
        {
            _error = failure.Message;
            if (!_throttle.MaySay(nameof(HistoryWriter)))
                return false;
            if (failure is IOException or UnauthorizedAccessException)
                logger.HistoryFailing(failure.Message);
            else
                logger.IterationFailed("Writing the history", failure);
        }

        return _error is null;
    }
}
