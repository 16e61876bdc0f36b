using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Operations.Teams;

/// <summary>Hides all tasks and runs outside a prefix.</summary>
internal static class TeamAccess
{
    public static (StateAccess State, IRecentRuns Runs) Limit(StateAccess state, IRecentRuns runs, NamePrefix prefix)
    {
        var guard = new PrefixGuard(prefix);
        var tasks = new GuardedTasks(state.Tasks, prefix);
        return (
            state with { Guard = guard, Tasks = tasks, Replica = new GuardedReplica(state.Replica, tasks, guard) },
            new GuardedRuns(runs, tasks, prefix));
    }
}
