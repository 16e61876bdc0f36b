using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace XCron.Raft.Runtime;

/// <summary>
/// Owns the state machine. Applies committed entries, completes proposals and reads, restores snapshots, and starts new
/// ones. All of these are jobs in one inbox, so they never run at the same time.
/// </summary>
internal sealed class Applier : SingleThreadExecutor<ApplierJob>
{
    // The core limits the entries that it hands out before OnApplied, and the batches of readers are limited too.
    private const int Capacity = 1 << 16;
    private const int MaxSnapshotRequests = 1 << 15;

    private readonly IStateMachine _stateMachine;
    private readonly IPersistentStateMachine? _persistent;
    private readonly IDigestStateMachine? _digest;
    private readonly AwaitedOutcomes _outcomes;
    private readonly SnapshotTrigger _snapshots;
    private readonly Func<NodeInput, bool> _tell;
    private readonly Func<SnapshotMark, ValueTask> _restore;
    private readonly List<(LogIndex Index, ReadBatch Readers)> _readers = [];
    private readonly List<LogEntry> _commands = [];
    private readonly List<Proposal?> _proposals = [];
    private readonly Queue<ApplierJob> _parked = new();
    private ApplyResult[] _results = new ApplyResult[256];

    // The restore in progress. All other jobs wait in the meantime.
    private Task? _restoring;
    private SnapshotMark? _restoringMark;
    private LogIndex _applied;
    private Term _appliedTerm;

    // The last command that the state had before the applier began. Commands up to it are skipped. It does not count
    // as committed: a wrong state must not be able to commit entries.
    private LogIndex _kept;

    // Written by the applier, read by requests.
    private volatile bool _hasCommands;

    public Applier(
        IStateMachine stateMachine,
        AwaitedOutcomes outcomes,
        SnapshotTrigger snapshots,
        Func<SnapshotMark, ValueTask> restore,
        Func<NodeInput, bool> tell,
        SnapshotMark? start)
        : base("applier", Capacity)
    {
        _stateMachine = stateMachine;
        _outcomes = outcomes;
        _snapshots = snapshots;
        _restore = restore;
        _tell = tell;
        _applied = start?.Index ?? LogIndex.Zero;
        _appliedTerm = start?.Term ?? default;
        _hasCommands = start is not null;
        _persistent = stateMachine as IPersistentStateMachine;
        _digest = VersionFilter.DigestOf(stateMachine);
        _snapshots.NotBefore = _kept = _persistent?.Applied ?? LogIndex.Zero;
    }

    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Whether the state has got any command or snapshot. Thread-safe.</summary>
    public bool HasCommands => _hasCommands;

    /// <summary>The restore in progress, or a completed task. Read it when the thread has ended.</summary>
    public Task Restoring => _restoring ?? Task.CompletedTask;

    /// <summary>Requests a snapshot. False if the applier has ended or is overloaded.</summary>
    public bool TryRequestSnapshot(TaskCompletionSource<LogIndex> done) =>
        TryPost(new ApplierJob.TakeSnapshot(done), MaxSnapshotRequests);

    /// <summary>Applies committed entries while the log is being read, before the thread is started.</summary>
    public void Replay(LogEntry[] entries) => Apply(entries);

    /// <summary>Call this when the log has been read.</summary>
    /// <exception cref="StateMismatchException">The state has commands after the last entry.</exception>
    public void RequireStateWithin(LogIndex last)
    {
        if (_kept > last)
            throw new StateMismatchException(_kept, $"the log of this node ends at index {last}");
    }

    protected override void Work(List<ApplierJob> batch)
    {
        foreach (var job in batch)
            _parked.Enqueue(job);

        var before = _applied;
        while (!IsRestoring() && _parked.TryDequeue(out var job))
            Do(job);
        if (_applied != before)
            _tell(new NodeInput.Applied(_applied));
    }

    /// <summary>Called when the thread has ended, so that no caller waits forever.</summary>
    public void EndWaits()
    {
        var left = new List<ApplierJob>();
        TakeRest(ref left);
        foreach (var (_, readers) in _readers)
            readers.Complete(false);
        foreach (var job in _parked.Concat(left))
        {
            if (job is ApplierJob.WaitFor wait)
                wait.Readers.Complete(false);
            if (job is ApplierJob.TakeSnapshot take)
                take.Done.TrySetCanceled();
        }

        _snapshots.EndWaits();
    }

    private void Do(ApplierJob job)
    {
        switch (job)
        {
            case ApplierJob.Apply apply:
                ApplyWithDigest(apply.Entries);
                _snapshots.TakeIfDue(_stateMachine, _applied, _appliedTerm);
                break;
            case ApplierJob.WaitFor wait when wait.Index <= _applied:
                wait.Readers.Complete(true);
                break;
            case ApplierJob.WaitFor wait:
                _readers.Add((wait.Index, wait.Readers));
                break;
            case ApplierJob.Restore restore:
                BeginRestore(restore.Mark);
                break;
            case ApplierJob.TakeSnapshot take:
                _snapshots.Request(take.Done, _stateMachine, _applied, _appliedTerm);
                break;
            case ApplierJob.SnapshotEnded ended:
                _snapshots.Ended(ended.Mark);
                _snapshots.TakeIfDue(_stateMachine, _applied, _appliedTerm);
                break;
            default:
                throw new System.Diagnostics.UnreachableException(job.GetType().Name);
        }
    }

    /// <summary>If several entries ask for a digest, the other nodes have only that of the last one.</summary>
    private void ApplyWithDigest(LogEntry[] entries)
    {
        var asking = _digest is null ? -1 : Array.FindLastIndex(entries, NoOps.AsksForDigest);
        if (asking >= 0 && entries[asking].Index > LogIndex.Max(_applied, _kept))
        {
            Apply(entries.AsSpan(..(asking + 1)));
            _tell(new NodeInput.Digested(_applied, _digest!.ComputeDigest()));
        }

        Apply(entries);
    }

    private void Apply(ReadOnlySpan<LogEntry> entries)
    {
        // Some may be in the state already, for example if they were handed out before a restore.
        var skip = (int)Math.Clamp(_applied - entries[0].Index + 1, 0, entries.Length);
        if (skip == entries.Length)
            return;

        Invariant.Require(entries[skip].Index == _applied.Next, "entries are applied without a gap");
        for (var i = skip; i < entries.Length; i++)
        {
            _snapshots.Count(entries[i]);
            if (!_hasCommands && entries[i].Kind == EntryKind.Command)
                _hasCommands = true;
            if (entries[i].Kind == EntryKind.Command && entries[i].Index > _kept)
                _commands.Add(entries[i]);
            else if (entries[i].Kind != EntryKind.Command && entries[i].Index == _kept)
                throw new StateMismatchException(_kept, "that entry of this node's log is not a command");
        }

        ApplyCommands();
        _applied = entries[^1].Index;
        _appliedTerm = entries[^1].Term;
        CompleteReaders();
    }

    private void ApplyCommands()
    {
        if (_commands.Count == 0)
            return;

        if (_results.Length < _commands.Count)
            _results = new ApplyResult[Math.Max(_commands.Count, _results.Length * 2)];
        var commands = CollectionsMarshal.AsSpan(_commands);
        var results = _results.AsSpan(0, commands.Length);
        results.Clear();
        CallStateMachine(commands, results);
        if (_persistent?.Applied is { } stored && stored != commands[^1].Index)
        {
            throw new InvalidOperationException(
                $"{nameof(IPersistentStateMachine.Applied)} of the state machine is {stored} after a batch that ends "
                + $"at index {commands[^1].Index}. Apply must store the index of the last command of each batch.");
        }

        RaftMetrics.ApplyBatch.Record(commands.Length);

        _outcomes.Take(commands, _proposals);
        for (var i = 0; i < commands.Length; i++)
            _proposals[i]?.Complete(new ProposeOutcome.Applied(commands[i].Index, commands[i].Term, results[i]));
        _proposals.Clear();
        _commands.Clear();
    }

    private void CallStateMachine(ReadOnlySpan<LogEntry> commands, Span<ApplyResult> results)
    {
        var began = TimeProvider.System.GetTimestamp();
        try
        {
            _stateMachine.Apply(commands, results);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            var (first, last) = (commands[0], commands[^1]);
            RaftTrace.ApplyFailed(Logger, first.Index.Value, first.Term.Value, last.Index.Value, last.Term.Value);
            throw;
        }

        RaftMetrics.ApplySeconds.Record(TimeProvider.System.GetElapsedTime(began).TotalSeconds);
    }

    private void CompleteReaders()
    {
        for (var i = _readers.Count - 1; i >= 0; i--)
        {
            if (_readers[i].Index > _applied)
                continue;

            _readers[i].Readers.Complete(true);
            _readers.RemoveAt(i);
        }
    }

    private void BeginRestore(SnapshotMark mark)
    {
        if (mark.Index <= _applied)
        {
            _tell(new NodeInput.SnapshotFailed(mark.Index));
            return;
        }

        _restoringMark = mark;
        _restoring = _restore(mark).AsTask();
        if (!_restoring.IsCompleted)
            _ = _restoring.ContinueWith(static (_, self) => ((Applier)self!).Wake(), this, TaskScheduler.Default);
    }

    private bool IsRestoring()
    {
        if (_restoring is null)
            return false;
        if (!_restoring.IsCompleted)
            return true;
        if (_restoring.IsCanceled)
            throw new TaskCanceledException(_restoring);
        if (_restoring.IsFaulted && _restoring.Exception.InnerException is not DiskFullException)
            throw _restoring.Exception.InnerException ?? _restoring.Exception;

        var mark = _restoringMark!;
        var isRestored = !_restoring.IsFaulted;
        _restoring = null;
        _restoringMark = null;
        if (!isRestored)
        {
            // There was no file descriptor to open the snapshot, so the state is unchanged. The leader will offer the
            // snapshot again.
            _tell(new NodeInput.SnapshotFailed(mark.Index));
            return false;
        }

        _hasCommands = true;
        _applied = mark.Index;
        _appliedTerm = mark.Term;
        _snapshots.NotBefore = _kept = LogIndex.Zero;
        _snapshots.Restored(mark);
        _outcomes.Restored(mark);
        CompleteReaders();
        _tell(new NodeInput.SnapshotInstalled(mark));
        return false;
    }
}

/// <summary>A job of the applier.</summary>
internal abstract record ApplierJob
{
    private protected ApplierJob()
    {
    }

    /// <summary>Apply these committed entries. They include all kinds and have no gaps.</summary>
    public sealed record Apply(LogEntry[] Entries) : ApplierJob;

    /// <summary>Complete the batch of reads when the index is applied.</summary>
    public sealed record WaitFor(LogIndex Index, ReadBatch Readers) : ApplierJob;

    /// <summary>Replace the state by this snapshot, which is on disk.</summary>
    public sealed record Restore(SnapshotMark Mark) : ApplierJob;

    /// <summary>Take a snapshot now, regardless of the size of the log.</summary>
    public sealed record TakeSnapshot(TaskCompletionSource<LogIndex> Done) : ApplierJob;

    /// <summary>The current snapshot is on disk, or has failed (null).</summary>
    public sealed record SnapshotEnded(SnapshotMark? Mark) : ApplierJob;
}
