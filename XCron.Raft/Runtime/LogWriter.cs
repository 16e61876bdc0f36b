using XCron.Raft.Core;
using XCron.Raft.Storage;

namespace XCron.Raft.Runtime;

/// <summary>
/// Writes to disk. All waiting writes become one write and one fsync (group commit). If the disk is full, it keeps the
/// data and tries again. Any other failure stops the node. The next segment is created in advance. If this fails, disk
/// space is low, but there is still room in the current segment.
/// </summary>
internal sealed class LogWriter : SingleThreadExecutor<LogWriterJob>
{
    private const int Capacity = 1 << 16; // the loop lets nothing in that asks for more long before
    private const int FullDiskRetryMs = 400;

    // A follower with a full disk still receives entries. Each attempt to write them briefly takes all free space.
    private const int LeastRetryMs = 100;

    // Confirming the last batch takes two flushes, for which the next batch would wait. On a slow disk, that looked
    // like a disk that hangs. So it is done only when no batch has come for a while.
    private const int IdleMs = 1000;

    private readonly WriteAheadLog _log;
    private readonly Func<NodeInput, bool> _tell;
    private readonly TimeProvider _time;
    private long _stagedSequence;
    private DiskHealth _space = DiskHealth.Well; // as the loop was told
    private bool _isMakingSpare;
    private long _triedAt;

    // There is nothing left to do: the next segment is ready, and the last batch is confirmed.
    private bool _mayRest;

    public LogWriter(WriteAheadLog log, Func<NodeInput, bool> tell, TimeProvider time)
        : base("log writer", Capacity)
    {
        _log = log;
        _tell = tell;
        _time = time;
    }

    public override int SleepMs
    {
        get
        {
            if (_isMakingSpare)
                return 0;
            if (_space != DiskHealth.Well)
                return FullDiskRetryMs;
            return _mayRest ? Timeout.Infinite : IdleMs;
        }
    }

    private double SinceTriedMs => _time.GetElapsedTime(_triedAt).TotalMilliseconds;

    protected override void Work(List<LogWriterJob> batch)
    {
        var keepFrom = LogIndex.Zero;
        foreach (var job in batch)
        {
            if (job.Write is { } write)
            {
                _log.Append(write.ResetTo, write.TruncateFrom, write.Entries, write.HardState, write.Commit);
                _stagedSequence = write.Sequence;
            }
            else
            {
                keepFrom = LogIndex.Max(keepFrom, job.CompactTo);
            }
        }

        if (_stagedSequence != 0 && (_space != DiskHealth.Full || SinceTriedMs >= LeastRetryMs))
            Flush();
        if (keepFrom > LogIndex.Zero)
            _log.CompactTo(keepFrom);
        if (_space != DiskHealth.Full)
            UseIdleTime(hadWork: batch.Count > 0);
    }

    // Works in small steps, so that the next batch waits for at most one of them.
    private void UseIdleTime(bool hadWork)
    {
        // Space can also become available without a new attempt, if an old segment is reused as the next one.
        if ((hadWork || !_log.HasSpare || _space != DiskHealth.Well) && MayTrySpare())
        {
            _mayRest = false;
            MakeSpare();
        }
        else if (!hadWork)
        {
            _log.Confirm();
            _mayRest = true;
        }
    }

    // Without space, each attempt fails and delays the batches. So try it only from time to time.
    private bool MayTrySpare() => _space == DiskHealth.Well || _isMakingSpare || SinceTriedMs >= FullDiskRetryMs;

    private void MakeSpare()
    {
        _isMakingSpare = _log.PrepareSpare();
        if (_isMakingSpare)
            return;

        _triedAt = _time.GetTimestamp();
        SpaceIs(SpaceLeft());
    }

    private void Flush()
    {
        var start = _time.GetTimestamp();
        try
        {
            _log.Flush();
        }
        catch (DiskFullException)
        {
            (_isMakingSpare, _triedAt) = (false, _time.GetTimestamp());
            SpaceIs(DiskHealth.Full);
            return;
        }

        RaftMetrics.FlushSeconds.Record(_time.GetElapsedTime(start).TotalSeconds);
        if (_space != DiskHealth.Well)
            SpaceIs(SpaceLeft());
        _tell(new NodeInput.Durable(_stagedSequence));
        _stagedSequence = 0;
    }

    private DiskHealth SpaceLeft()
    {
        if (_log.HasSpare)
            return DiskHealth.Well;
        return _log.IsHalfUsed ? DiskHealth.Scarce : DiskHealth.Low;
    }

    private void SpaceIs(DiskHealth space)
    {
        if (space != _space)
            _tell(new NodeInput.DiskSpace(space));
        _space = space;
    }
}

/// <summary>Either a write, or the index before which the log can be cut.</summary>
internal readonly record struct LogWriterJob(Effect.Write? Write, LogIndex CompactTo);

/// <summary>
/// Reads entries that are no longer in memory, for peers that are behind. Runs on its own thread, so that it does not
/// delay the loop and the writer.
/// </summary>
internal sealed class EntryReader(WriteAheadLog log, Func<NodeInput, bool> tell)
    : SingleThreadExecutor<Effect.LoadEntries>("entry reader", Capacity)
{
    private const int Capacity = 1024; // one for each peer is outstanding at most

    protected override void Work(List<Effect.LoadEntries> batch)
    {
        foreach (var wanted in batch)
            tell(new NodeInput.EntriesLoaded(wanted.Peer, wanted.From, log.Read(wanted.From, wanted.MaxBytes)));
    }
}
