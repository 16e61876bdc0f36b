using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>
/// Estimates by how many bytes the changes of one call increase the memory of tasks. The definitions alone are not
/// enough: a watched task (done_within) keeps much more, and the followers of its successes inherit its watch. So
/// giving done_within to the first task of a chain makes the whole chain grow. Not thread-safe.
/// </summary>
internal sealed class GrowthEstimate(ITaskLookup tasks)
{
    // The watches after the changes so far: of the changed tasks by name, and of the followers that inherit them by id.
    private readonly Dictionary<string, WatchSpec> _defined = [];
    private readonly Dictionary<TaskId, WatchSpec> _inherited = [];

    /// <summary>Whether no change so far has made a task grow that is new or healthy.</summary>
    public bool IsRepair { get; private set; } = true;

    /// <summary>Whether a change of this task may mend its failure, as a new URL does. Null is a new task.</summary>
    public static bool IsInTrouble(TaskRecord? task) =>
        task is not null && (task.HasFailed || task.Runs.FindFailing() is not null);

    /// <summary>For a call with one change.</summary>
    public static long OfOnly(ITaskLookup tasks, TaskRecord? before, EncodedDefinition definition) =>
        before is null && definition.Type == TaskType.OneShot
            ? TaskGrowth.WithTask(definition)
            : new GrowthEstimate(tasks).Add(before, definition);

    /// <summary>Returns the growth by one more change. It can be negative. Add predecessors first.</summary>
    /// <param name="before">The task, or null if it is new.</param>
    /// <param name="definition">Empty if the task is deleted.</param>
    public long Add(TaskRecord? before, EncodedDefinition definition)
    {
        var oldWatch = WatchOf(before);
        var newWatch = WatchFor(definition);
        var bytes = TaskGrowth.WithTask(definition, newWatch) - TaskGrowth.WithTask(before?.DefinitionBytes, oldWatch)
            + TaskGrowth.OfKeptBodies(before, definition);
        IsRepair &= bytes <= 0 || IsInTrouble(before);
        if (newWatch.WithinMs == 0 && oldWatch.WithinMs == 0)
            return bytes;

        var name = definition.Name;
        _defined[name] = newWatch;

        // Unlinked followers that wait for this name join the task, and inherit its watch too.
        return bytes + PassOn(newWatch, [.. before?.Followers ?? [], .. tasks.Unlinked.Of(name)]);
    }

    /// <summary>Passes a watch down the chain, and returns the growth of the followers that inherit it.</summary>
    private long PassOn(WatchSpec watch, TaskId[] followers)
    {
        var bytes = 0L;
        var pending = new Stack<TaskId>(followers);
        while (pending.TryPop(out var id))
        {
            if (tasks.Find(id) is not { } task || WatchOf(task) == watch)
                continue;
            var followsSuccesses = task.Definition.After is { When: AfterWhen.Succeeds };
            if (!followsSuccesses)
                continue;
            bytes += TaskGrowth.WithTask(task.Definition, watch) - TaskGrowth.WithTask(task.Definition, WatchOf(task));
            _inherited[id] = watch;
            foreach (var follower in task.Followers)
                pending.Push(follower);
        }

        return bytes;
    }

    /// <summary>The watch of an existing task after the changes so far. The default value means no watch.</summary>
    private WatchSpec WatchOf(TaskRecord? task) =>
        task is null ? default : _inherited.GetValueOrDefault(task.Id, task.Watch);

    /// <summary>The watch that a task gets with this definition: its own, or the watch of its predecessor.</summary>
    private WatchSpec WatchFor(EncodedDefinition definition)
    {
        if (definition.Type != TaskType.Periodic)
            return default;
        return definition.After switch
        {
            null => definition.Watch,
            { When: AfterWhen.Succeeds, Name: var name } =>
                _defined.TryGetValue(name, out var watch) ? watch : WatchOf(tasks.FindByName(name)),
            _ => default,
        };
    }
}
