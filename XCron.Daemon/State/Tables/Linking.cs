using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Judges the link of a follower to its predecessor. The applier decides with it, and a dry run asks it.
/// </summary>
internal readonly struct Linking(ITaskLookup state)
{
    /// <summary>Finds the predecessor that a definition names. Returns a <see cref="ResultCode"/>.</summary>
    /// <param name="definition">A new definition.</param>
    /// <param name="task">The task that gets it; 0 if it has no id yet.</param>
    /// <param name="predecessor">0 if the definition names none.</param>
    /// <param name="mayBeCycle">False spares the walk along the chain, which can be thousands of tasks long.</param>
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
        if (found.HasFollower(task))
            return ResultCode.Ok;
        if (task != default && mayBeCycle && UpFrom(found).Contains(task))
            return ResultCode.Cycle;
        return found.Followers.Length < ChainLinks.MaxFollowers ? ResultCode.Ok : ResultCode.TooManyFollowers;
    }

    /// <summary>
    /// The task and all before it in its chain. An unlinked follower still has the id of its former predecessor, which
    /// another task can have by now. 0.3 follows that id too, so the way can be a circle.
    /// </summary>
    public IEnumerable<TaskId> UpFrom(TaskRecord task)
    {
        var seen = new HashSet<TaskId>();
        for (var id = task.Id; id != default && seen.Add(id);)
        {
            yield return id;
            id = state.Find(id) is { } found
                && (!state.Version.Has(Rule.AdoptedFollowers) || !state.Unlinked.Contains(found))
                    ? found.Predecessor
                    : default;
        }
    }

    /// <summary>Whether a task that takes a free name would run after one that waits for this name.</summary>
    private bool WouldFollowItsFollower(EncodedDefinition definition, TaskRecord predecessor)
    {
        if (state.Unlinked.Count == 0 || !state.Version.Has(Rule.AdoptedFollowers))
            return false;
        var name = definition.Name;
        return state.Unlinked.CountOf(name) > 0 && state.FindByName(name) is null
            && UpFrom(predecessor).Intersect(state.Unlinked.Of(name)).Any();
    }
}
