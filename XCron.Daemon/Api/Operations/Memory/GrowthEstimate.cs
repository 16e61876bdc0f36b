using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Memory;

/// <summary>
/// About how much more memory the tasks count for after the changes of one call. A definition alone does not tell,
/// because a follower is watched like its predecessor, and a watched task keeps much more. Not thread-safe.
/// </summary>
internal sealed class GrowthEstimate(ITaskLookup tasks)
{
    // The watches that differ from those in the state after the changes so far.
    private readonly Dictionary<string, WatchTerms> _defined = [];
    private readonly Dictionary<TaskId, WatchTerms> _inherited = [];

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
        var had = WatchOf(before);
        var gets = WatchFor(definition);
        var bytes = TaskGrowth.WithTask(definition, gets) - TaskGrowth.WithTask(before?.DefinitionBytes, had)
            + TaskGrowth.OfKeptBodies(before, definition);
        if (gets.WithinMs == 0 && had.WithinMs == 0)
            return bytes;

        var name = definition.Name;
        _defined[name] = gets;
        return bytes + PassOn(gets, [.. before?.Followers ?? [], .. tasks.Unlinked.Of(name)]);
    }

    private long PassOn(WatchTerms watch, TaskId[] followers)
    {
        var bytes = 0L;
        for (var next = new Stack<TaskId>(followers); next.TryPop(out var id);)
        {
            if (tasks.Find(id) is not { } task || WatchOf(task) == watch
                || task.Definition.After is not { When: AfterWhen.Succeeds })
                continue;
            bytes += TaskGrowth.WithTask(task.Definition, watch) - TaskGrowth.WithTask(task.Definition, WatchOf(task));
            _inherited[id] = watch;
            foreach (var follower in task.Followers)
                next.Push(follower);
        }

        return bytes;
    }

    private WatchTerms WatchOf(TaskRecord? task) =>
        task is null ? default : _inherited.GetValueOrDefault(task.Id, task.Watch);

    private WatchTerms WatchFor(EncodedDefinition definition)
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
