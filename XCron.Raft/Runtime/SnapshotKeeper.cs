using Microsoft.Extensions.Logging;
using XCron.Raft.Storage;

namespace XCron.Raft.Runtime;

/// <summary>Writes the views of the applier to disk on another thread, and provides the files to peers.</summary>
internal sealed class SnapshotKeeper(
    SnapshotStore store,
    Func<NodeInput, bool> tell,
    Action<Func<Task>> inBackground,
    TimeProvider time,
    ILogger logger)
    : IDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    // Whether the last snapshot failed. There is only one at a time.
    private bool _hasFailed;

    // When the newest snapshot was written or received. Read by the metrics.
    private long _newestAt = time.GetTimestamp();

    /// <summary>Set once, before the first view. The applier and this object refer to each other.</summary>
    public Func<ApplierJob, bool> TellApplier { get; set; } = static _ => false;

    /// <summary>Cancelled by <see cref="Stop"/>.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The age of the newest snapshot, but at most that of this node's start.</summary>
    public TimeSpan Age => time.GetElapsedTime(Volatile.Read(ref _newestAt)); // pairs with NoteNew

    public void NoteNew() => Volatile.Write(ref _newestAt, time.GetTimestamp()); // pairs with Age

    public void Write(SnapshotMark mark, ISnapshotView view) => inBackground(() => WriteAsync(mark, view));

    /// <summary>
    /// Opens a snapshot for a peer and keeps the file until it is closed. Returns null if this node does not have it.
    /// If the file is damaged, the node stops. Its next start uses the older snapshot.
    /// </summary>
    public SnapshotSource? Open(LogIndex index, Term entryTerm)
    {
        try
        {
            return store.OpenToServe(index, entryTerm);
        }
        catch (LogDamagedException damage)
        {
            inBackground(() => Task.FromException(damage));
            return null;
        }
    }

    /// <summary>Opens the newest snapshot, like <see cref="Open"/>.</summary>
    public SnapshotSource? OpenNewest() => store.Latest is { } newest ? Open(newest.Index, newest.Term) : null;

    /// <summary>Aborts the current snapshot. Dispose when it has ended.</summary>
    public void Stop() => _stopping.Cancel();

    public void Dispose() => _stopping.Dispose();

    private async Task WriteAsync(SnapshotMark mark, ISnapshotView view)
    {
        SnapshotMark? written = null;
        try
        {
            using (view)
            {
                var file = store.Create(mark, new SnapshotPace(time));
                await using (file.ConfigureAwait(false))
                {
                    await view.WriteAsync(new BorrowedStream(file), _stopping.Token).ConfigureAwait(false);
                    file.Complete();
                }
            }

            written = mark;
            NoteNew();
            store.DeleteAllButNewestTwo();
            tell(new NodeInput.SnapshotTaken(mark));
            RaftTrace.SnapshotTaken(logger, mark.Index.Value);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            RaftTrace.SnapshotAbandoned(logger, mark.Index.Value);
        }
        catch (IOException failure)
        {
            // The log still has all entries, and the next trigger tries again. Only the first failure is logged.
            RaftMetrics.SnapshotFailures.Add(1);
            if (!_hasFailed)
                RaftTrace.SnapshotFailed(logger, mark.Index.Value, failure.Message);
        }
        finally
        {
            _hasFailed = written is null;
            TellApplier(new ApplierJob.SnapshotEnded(written));
        }
    }
}
