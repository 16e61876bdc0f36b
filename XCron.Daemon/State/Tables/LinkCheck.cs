using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Checks the link from a follower (a task with @after) to its predecessor: the predecessor must exist and have room,
/// and the link must not close a cycle. The handlers of creates, updates and restores use it. A follower is "unlinked"
/// while no task has the name that it follows.
/// </summary>
internal readonly struct LinkCheck(ITaskLookup state)
{
    /// <summary>Finds the predecessor that a definition names. Returns a <see cref="ResultCode"/>.</summary>
    /// <param name="definition">A new definition.</param>
    /// <param name="task">The task that gets the definition, or 0 if it has no id yet.</param>
    /// <param name="predecessor">The id of the predecessor, or 0 if the definition names none.</param>
    /// <param name="mayBeCycle">False skips the walk along the chain, which can be thousands of tasks long.</param>
    public int FindPredecessor(
        EncodedDefinition definition, TaskId task, out TaskId predecessor, bool mayBeCycle = true)
    {
        predecessor = default;
        if (definition.After is not { } after)
            return ResultCode.Ok;
        if (state.FindByName(after.Name) is not { } found)
        {
            // A follower that waits for its predecessor can be edited, and goes on waiting.
            if (!state.Version.Has(Rule.AdoptedFollowers) || !state.Unlinked.Contains(after.Name, task))
                return ResultCode.NoPredecessor;
            predecessor = state.Find(task)!.Predecessor;
            return definition.Name == after.Name ? ResultCode.Cycle : ResultCode.Ok;
        }

        predecessor = found.Id;
        if (WouldFollowItsFollower(definition, found))
            return ResultCode.Cycle;

        // The link exists already, so it closes no new cycle and needs no further room.
        if (found.HasFollower(task))
            return ResultCode.Ok;

        // A task without an id is new, so it cannot be among the steps before its predecessor.
        if (task != default && mayBeCycle && UpFrom(found).Contains(task))
            return ResultCode.Cycle;
        return found.Followers.Length < ChainLinks.MaxFollowers ? ResultCode.Ok : ResultCode.TooManyFollowers;
    }

    /// <summary>
    /// The task and all steps before it in its chain. An unlinked follower still has the id of its former predecessor,
    /// which another task can have by now. Without <see cref="Rule.AdoptedFollowers"/>, the walk goes on to that task,
    /// which can lead into a cycle. So the walk ends at an id that it has seen.
    /// </summary>
    public IEnumerable<TaskId> UpFrom(TaskRecord task)
    {
        var seen = new HashSet<TaskId>();
        for (var id = task.Id; id != default && seen.Add(id); id = PredecessorOf(id))
            yield return id;
    }

    /// <summary>Returns 0 if the chain ends at this task.</summary>
    private TaskId PredecessorOf(TaskId id)
    {
        if (state.Find(id) is not { } task)
            return default;
        var isUnlinked = state.Version.Has(Rule.AdoptedFollowers) && state.Unlinked.Contains(task);
        return isUnlinked ? default : task.Predecessor;
    }

    /// <summary>
    /// Whether the task would follow a task that it adopts. For example, "report" is unlinked and follows the name
    /// "import". A new task "import" that follows "report" would close a cycle.
    /// </summary>
    private bool WouldFollowItsFollower(EncodedDefinition definition, TaskRecord predecessor)
    {
        if (state.Unlinked.Count == 0 || !state.Version.Has(Rule.AdoptedFollowers))
            return false;
        var name = definition.Name;
        var adoptsFollowers = state.Unlinked.Contains(name) && state.FindByName(name) is null;
        return adoptsFollowers && UpFrom(predecessor).Intersect(state.Unlinked.Of(name)).Any();
    }
}
