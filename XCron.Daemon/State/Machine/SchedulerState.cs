using System.Security.Cryptography;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Compatibility.Version01;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Snapshots;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Machine;

/// <summary>
/// The state machine that Raft drives. It passes each committed command to its handler, writes and loads snapshots, and
/// lets the rest of the node read the tables. The state is a pure function of the log: commands contain all times and
/// random numbers, so equal logs result in equal snapshots, byte for byte.
/// <para>
/// Raft calls the methods of <see cref="IStateMachine"/>, one at a time. The members of <see cref="ITaskReader"/>, and
/// <see cref="Observe"/>, are thread-safe.
/// </para>
/// </summary>
internal sealed class SchedulerState : IStateMachine, ITaskReader
{
    private static readonly StrictParser<TaskCommand> CommandParser = new(TaskCommand.Parser);

    private readonly StateObservers _observers = new();
    private readonly StateInvariants? _invariants = StateInvariants.AreChecked ? new() : null;

    // The applier holds this during a batch, so that a view is taken between two batches.
    private readonly Lock _applying = new();

    // Volatile: a restore on the applier's thread replaces the whole object, while other threads can still use the old
    // one.
    private volatile StateTables _tables;

    private long _applied;

    // The memory of all tasks after the last batch. The API reads it for every task that it accepts.
    private long _taskBytes;

    /// <param name="ids">Gives ids to new tasks.</param>
    /// <param name="version">The version before the first command. A node's log begins with the oldest.</param>
    public SchedulerState(TaskIdSequence? ids = null, ClusterVersion version = ClusterVersions.Newest)
    {
        _tables = new StateTables(_observers, ids ?? new()) { Version = version };
        _taskBytes = _tables.TaskBytes;
        if (_invariants is not null)
            Observe(_invariants);
    }

    public ClusterVersion Version => _tables.Version;

    public LogIndex Applied => new(Volatile.Read(ref _applied));

    public bool IsEmpty => _tables is { Tasks.Count: 0, Queues.Count: 0, Calendars.Count: 0 };

    public Ownership Ownership => _tables.Owners.Current;

    public StateCounters Counters => _tables.Counters.Read();

    public QueueTable Queues => _tables.Queues;

    public CalendarTable Calendars => _tables.Calendars;

    public TaskIndex Sets => _tables.Sets;

    public TaskIndex Needs => _tables.Needs;

    public Order Order => _tables.Order;

    public ManualRunCheck ManualRuns => _tables.ManualRuns;

    public TaskIndex Unlinked => _tables.Unlinked;

    public long SweptDueMs => _tables.SweptDueMs;

    public long TaskBytes => Volatile.Read(ref _taskBytes);

    public AlertState Alerts => _tables.Alerts.Read();

    public DebtTable Debts => _tables.Debts;

    public TimeIndex Backfilling => _tables.Backfilling;

    public TimeIndex Unresolved => _tables.Unresolved;

    public TimeIndex PauseEnds => _tables.PauseEnds;

    public SharedPauses Pauses => _tables.Pauses;

    public RestorePauses RestorePauses => _tables.RestorePauses;

    public FailureLog Failures => _tables.Failures;

    public StartTable Start => _tables.Start;

    public DroppedFailures Dropped => _tables.Dropped;

    public Journal Journal => _tables.Journal;

    public TargetWaits TargetWaits => _tables.TargetWaits;

    /// <inheritdoc cref="SnapshotView.BeforeEnd"/>
    public Func<CancellationToken, Task>? BeforeSnapshotEnds { get; set; }

    /// <summary>
    /// Adds an observer for all following changes. It is called on the applier's thread. First add the observer, and
    /// then read the state: every change is then either in the state or reported, so none is missed. A reported change
    /// can be older than the state that was read, which the revision of the record shows. Add the observer before this
    /// session makes its first claim, because a grant cannot be read from the state later.
    /// </summary>
    public void Observe(IStateObserver observer) => _observers.Add(observer);

    public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
    {
        using var applying = _applying.EnterScope();
        var tables = _tables;
        for (var i = 0; i < batch.Length; i++)
        {
            try
            {
                results[i] = Apply(tables, batch[i]);

                // The command may have ended a run of a backfill, which then opens its next run.
                tables.Backfills.MoveOn();
                tables.Changes.End();
                _invariants?.Check(tables);
                Volatile.Write(ref _applied, batch[i].Index.Value);
            }
            catch (InvalidDataException exception)
            {
                throw new InvalidDataException(
                    $"The command at {batch[i].Index} of the log cannot be applied. {exception.Message}", exception);
            }
        }

        Volatile.Write(ref _taskBytes, tables.TaskBytes);
    }

    public ISnapshotView Capture() => new SnapshotView(_tables) { BeforeEnd = BeforeSnapshotEnds };

    public void SnapshotBegins(LogIndex index, Term term) => _observers.SnapshotBegins(index, term);

    public void SnapshotRestored(LogIndex index, Term term) => _observers.SnapshotRestored(index, term);

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        var tables = await SnapshotLoader.LoadAsync(snapshot, _observers, _tables.Ids, cancellationToken);
        _observers.StateReplacing();
        _tables = tables;
        Volatile.Write(ref _taskBytes, tables.TaskBytes);
        _observers.StateReplaced();
    }

    /// <summary>
    /// The SHA-256 of the snapshot in hex. It is equal on nodes that have applied the same log. Call this on the
    /// applier's thread, like <see cref="Capture"/>. Costs as much as writing a snapshot.
    /// </summary>
    public string StateHash()
    {
        using var view = new SnapshotView(_tables);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var chunk in view.Chunks())
            hash.AppendData(chunk.Span);
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    public TaskRecord? Find(TaskId id) => _tables.Tasks.Find(id);

    public TaskRecord? FindByName(string name) => _tables.Tasks.FindByName(name);

    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, in ScanFilter filter) =>
        _tables.Tasks.CopyFrames(shard, after, frames, filter);

    public bool TryFindNamed(ShardId shard, TaskId after, in ScanFilter filter, NameRange? names, List<TaskId> ids) =>
        _tables.Tasks.TryFindNamed(shard, after, filter, names, ids);

    public byte[]? FindName(NameRange names, int skipped) => _tables.Tasks.FindName(names, skipped);

    public bool TryOfferEntries(ShardId shard, in ScanFilter filter, Predicate<IndexEntry> take, List<TaskId> others)
    {
        _tables.Tasks.OfferEntries(shard, filter, take, others);
        return true;
    }

    public bool TryGroupAlike(ShardId shard, in ScanFilter filter, AlikeTasks found)
    {
        _tables.Tasks.GroupAlike(shard, filter, found);
        return true;
    }

    public FrozenTasks Freeze() => _tables.Tasks.Freeze();

    public StateView View()
    {
        lock (_applying)
            return StateView.Of(_tables);
    }

    private static ApplyResult Apply(StateTables tables, LogEntry entry)
    {
        var payload = entry.Payload.Span;
        var index = entry.Index;

        // Creates are frequent, so they have a reader that avoids the generated classes.
        if (CreateCommand.Is(payload))
        {
            var create = new CreateCommand(payload);
            tables.Changes.Begin(entry, create.Author);
            return CreateTasksHandler.Apply(tables, create);
        }

        var command = CommandParser.Parse(payload);
        tables.Changes.Begin(entry, command.Author);
        return command.KindCase switch
        {
            TaskCommand.KindOneofCase.Delete => DeleteTaskHandler.Apply(tables, command.Delete, index),
            TaskCommand.KindOneofCase.Claim => ClaimHandler.Apply(tables, command.Claim),
            TaskCommand.KindOneofCase.Finish => FinishHandler.Apply(tables, command.Finish),
            TaskCommand.KindOneofCase.Renew => tables.Owners.Apply(command.Renew),
            TaskCommand.KindOneofCase.End => tables.Owners.Apply(command.End),
            TaskCommand.KindOneofCase.Drain => tables.Owners.Apply(command.Drain),
            TaskCommand.KindOneofCase.Node => tables.Owners.Apply(command.Node, tables.Changes),
            TaskCommand.KindOneofCase.Pause => PauseHandler.Apply(tables, command.Pause),
            TaskCommand.KindOneofCase.Resume => PauseHandler.Apply(tables, command.Resume),
            TaskCommand.KindOneofCase.Run => RunTaskHandler.Apply(tables, command.Run),
            TaskCommand.KindOneofCase.Update => UpdateTaskHandler.Apply(tables, command.Update),
            TaskCommand.KindOneofCase.Batch => BatchHandler.Apply(tables, command.Batch, index),
            TaskCommand.KindOneofCase.Import => ImportHandler.Apply(tables, command.Import),
            TaskCommand.KindOneofCase.Replace => ConvertedTasksHandler.Apply(tables, command.Replace),
            TaskCommand.KindOneofCase.Restore => RestoreHandler.Apply(tables, command.Restore),
            TaskCommand.KindOneofCase.Incident => tables.Alerts.Apply(command.Incident),
            TaskCommand.KindOneofCase.Alert => tables.Alerts.Apply(command.Alert),
            TaskCommand.KindOneofCase.SetQueue => QueueHandlers.Apply(tables, command.SetQueue, index),
            TaskCommand.KindOneofCase.DeleteQueue => QueueHandlers.Apply(tables, command.DeleteQueue),
            TaskCommand.KindOneofCase.SetCalendar => CalendarHandlers.Apply(tables, command.SetCalendar),
            TaskCommand.KindOneofCase.DeleteCalendar => CalendarHandlers.Apply(tables, command.DeleteCalendar),
            TaskCommand.KindOneofCase.Report => ReportHandler.Apply(tables, command.Report),
            TaskCommand.KindOneofCase.Cancel => CancelHandler.Apply(tables, command.Cancel, index),
            TaskCommand.KindOneofCase.Retry => RetryRunHandler.Apply(tables, command.Retry),
            TaskCommand.KindOneofCase.Watch => WatchHandler.Apply(tables, command.Watch),
            TaskCommand.KindOneofCase.Dismiss => DismissHandler.Apply(tables, command.Dismiss),
            TaskCommand.KindOneofCase.Remind => tables.Alerts.Apply(command.Remind),
            TaskCommand.KindOneofCase.Raise => tables.Apply(command.Raise),
            TaskCommand.KindOneofCase.Settle => tables.Start.Apply(command.Settle, tables.Changes),
            TaskCommand.KindOneofCase.Backfill => BackfillHandler.Apply(tables, command.Backfill),
            TaskCommand.KindOneofCase.CancelBackfill => BackfillHandler.Apply(tables, command.CancelBackfill),

            // An unknown command of a newer version must stop this node. If the node skipped it, its state would differ
            // from that of the others, and its next snapshot would spread the difference.
            _ => throw new InvalidDataException("It is of a kind that this version does not know."),
        };
    }
}
