using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>A state that creates and deletes as the real one does, and that a test may fill by hand.</summary>
internal sealed class InMemoryTasks : ITaskReader
{
    private readonly TaskStore _tasks = new();
    private long _lastId = 1000;

    public OwnerSession Owner { get; set; } = new(new NodeId(1), 7);

    public ClusterVersion Version { get; set; } = ClusterVersions.Newest;

    public bool IsEmpty => Count == 0 && Queues.Count == 0;

    public LogIndex Applied => default;

    public Ownership Ownership => Ownership.Nobody.Renew(Sessions.Of(Owner));

    public StartTable Start { get; } = new();

    public DroppedFailures Dropped { get; } = new();

    public TaskIndex Sets { get; } = TaskIndex.BySet();

    public TaskIndex Unlinked { get; } = TaskIndex.ByPredecessor();

    public long SweptDueMs => 0;

    public StateCounters Counters { get; set; } = new();

    public AlertState Alerts { get; set; } = new();

    public DebtTable Debts { get; } = new();

    public TimeIndex Backfilling { get; } = TimeIndex.ByBackfillStart();

    public TimeIndex PauseEnds { get; } = TimeIndex.ByPauseEnd();

    public TimeIndex Unresolved { get; } = TimeIndex.ByUnresolved();

    public SharedPauses Pauses { get; } = new();

    public RestorePauses RestorePauses { get; } = new();

    public FailureLog Failures { get; } = new();

    public Journal Journal { get; } = new(static () => ClusterVersions.Newest);

    public TargetWaits TargetWaits { get; } = new();

    public QueueTable Queues => _tasks.Queues;

    public TaskIndex Needs { get; } = TaskIndex.ByNeeds();

    public Order Order => new(this);

    /// <summary>That of an empty state, so it knows of no backfill.</summary>
    public ManualRunCheck ManualRuns => new SchedulerState().ManualRuns;

    public CalendarTable Calendars { get; } = new();

    public long TaskBytes => _tasks.Bytes;

    public int Count => _tasks.Count;

    public TaskRecord? Find(TaskId id) => _tasks.Find(id);

    public TaskRecord? FindByName(string name) => _tasks.FindByName(name);

    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, in ScanFilter filter) =>
        _tasks.CopyFrames(shard, after, frames, filter);

    public bool TryFindNamed(ShardId shard, TaskId after, in ScanFilter filter, NameRange? names, List<TaskId> ids) =>
        _tasks.TryFindNamed(shard, after, filter, names, ids);

    public byte[]? FindName(NameRange names, int skipped) => _tasks.FindName(names, skipped);

    public bool TryOfferEntries(ShardId shard, in ScanFilter filter, Predicate<IndexEntry> take, List<TaskId> others)
    {
        _tasks.OfferEntries(shard, filter, take, others);
        return true;
    }

    public bool TryGroupAlike(ShardId shard, in ScanFilter filter, AlikeTasks found)
    {
        _tasks.GroupAlike(shard, filter, found);
        return true;
    }

    public FrozenTasks Freeze() => _tasks.Freeze();

    public StateView View() => new(new SnapshotHeader(), Freeze());

    public void Put(TaskRecord record)
    {
        _tasks.Put(record);
        var name = record.Definition.Utf8Name;
        if (name.Length > 0 && _tasks.Names.Find(name) is null)
            _tasks.Names.Add(name, record.Id);
    }

    public ApplyResult Apply(byte[] encoded)
    {
        var command = TaskCommand.Parser.ParseFrom(encoded);
        return command.Delete is not null ? Delete(command.Delete) : Create(command.Create);
    }

    private ApplyResult Create(CreateTasks create)
    {
        var results = new CreateTasksResult();
        foreach (var task in create.Tasks)
            results.Results.Add(Create(task));
        return new ApplyResult(0, results.ToByteArray());
    }

    private CreateTaskResult Create(CreateTask task)
    {
        var name = TaskDefinition.Parser.ParseFrom(task.Definition).Name;
        if (name.Length > 0 && FindByName(name) is { } existing)
        {
            var isSame = task.Definition.Span.SequenceEqual(existing.DefinitionBytes);
            return new CreateTaskResult { Code = isSame ? 0 : 1040, TaskId = existing.Id.Value, Existing = isSame };
        }

        Put(new TaskRecord
        {
            Id = new TaskId(++_lastId),
            CreateTimeMs = task.CreateTimeMs,
            DefinitionBytes = task.Definition.ToByteArray(),
            Revision = 1,
            Phase = TaskPhase.Scheduled,
            NextDueMs = task.FirstDueMs,
        });
        return new CreateTaskResult { TaskId = _lastId };
    }

    private ApplyResult Delete(DeleteTask delete)
    {
        var record = delete.TaskId != 0 ? Find(new TaskId(delete.TaskId)) : FindByName(delete.Name);
        if (record is null)
            return new ApplyResult(1030, default);
        _tasks.Names.Remove(record.Definition.Utf8Name, record.Id);
        _tasks.Remove(record.Id);
        var answer = new ChangeResult(record.Id, 0) { Running = record.Runs.CountUnderWay() > 0 };
        return new ApplyResult(0, answer.Encode());
    }
}
