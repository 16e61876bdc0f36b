using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Planning;

/// <summary>A follower has no time zone of its own. It uses that of the first step of its chain.</summary>
internal static class ChainZones
{
    /// <summary>Null if the first step has no zone, or if this reader may not see that step.</summary>
    public static Zone? ZoneOf(this ITaskReader state, TaskRecord task)
    {
        var firstStep = task.IsFollower ? state.Find(state.Order.FirstOf(task).Id) : task;
        var name = firstStep?.Definition.Spec.Timezone;
        return !string.IsNullOrEmpty(name) && ZoneCatalog.TryFind(name, out var zone) ? zone : null;
    }
}
