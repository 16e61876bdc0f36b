using System.Collections.Immutable;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// All named tasks and all queues after a log entry that a client asked for. It is read from the records themselves,
/// and from no index of the product.
/// </summary>
internal sealed record Census(long AtMs, Cause Cause, IReadOnlyList<SeenTask> Tasks)
{
    private readonly Dictionary<string, SeenTask> _byName = Tasks.ToDictionary(static task => task.Name);

    /// <summary>The max_concurrent of each queue.</summary>
    public IReadOnlyDictionary<string, int> Queues { get; init; } = new Dictionary<string, int>();

    /// <summary>The memory that the node counted before the entry.</summary>
    public long BytesBefore { get; init; }

    public long BytesAfter { get; init; }

    /// <summary>The followers of a name that no task has.</summary>
    public IEnumerable<SeenTask> Orphans => Tasks.Where(task => task.After is { } name && Find(name) is null);

    public static Census Of(SchedulerState state, long atMs, Cause cause, long bytesBefore)
    {
        SeenTask[] tasks =
        [
            .. from record in RecordsOf(state)
            let definition = TaskChronicle.DefinitionOf(record)
            where definition.Name.Length > 0
            select new SeenTask(record.Id, definition)
            {
                IsPaused = record.Phase == TaskPhase.Paused,
                Predecessor = record.Predecessor,
                Followers = record.Followers,
            },
        ];
        return new Census(atMs, cause, tasks)
        {
            Queues = state.Queues.All.ToDictionary(
                static queue => queue.Name, static queue => queue.Limits.MaxConcurrent),
            BytesBefore = bytesBefore,
            BytesAfter = state.TaskBytes,
        };
    }

    public static List<TaskRecord> RecordsOf(SchedulerState state)
    {
        using var frozen = state.Freeze();
        return [.. frozen.Tasks()];
    }

    public SeenTask? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Whether a follower and the task that its format names know each other.</summary>
    public bool IsLinked(SeenTask follower) => Find(follower.After!) is { } predecessor
        && follower.Predecessor == predecessor.Id && predecessor.Followers.Contains(follower.Id);

    public override string ToString() => $"{Cause} at {AtMs}";
}

/// <summary>A task in a census.</summary>
internal sealed record SeenTask(TaskId Id, TaskDefinition Definition)
{
    public bool IsPaused { get; init; }

    public TaskId Predecessor { get; init; }

    public ImmutableArray<TaskId> Followers { get; init; } = [];

    public string Name => Definition.Name;

    /// <summary>The name of the predecessor in its format; null for none.</summary>
    public string? After { get; } = NameIn(Definition.Format);

    /// <summary>The name of the predecessor in a format; null for none.</summary>
    public static string? NameIn(string format) => format.Split(' ') is ["@after", var name, ..] ? name : null;

    public override string ToString() => $"{Name} ({Id}, {Definition.Format})";
}

/// <summary>The call that wrote a log entry, if it can change many tasks.</summary>
internal enum Cause
{
    Other,
    Apply,
    BulkChange,
    Import,
}
