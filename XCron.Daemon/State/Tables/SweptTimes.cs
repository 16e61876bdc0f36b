using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// A repeated create with if_past finds its task by name, and so does not run it twice. Low memory or a shorter
/// retention can remove the task early. So the state remembers the latest time for which a named task was removed.
/// </summary>
internal static class SweptTimes
{
    /// <summary>Only a create with if_past is this late.</summary>
    private const long LateMs = 6000;

    /// <summary>The new <see cref="ITaskLookup.SweptDueMs"/>. It is capped at now, in case a clock was ahead.</summary>
    public static long After(ITaskLookup state, TaskRecord swept, long nowMs) =>
        state.Version.Has(Rule.ManualTasks) && IsNamedOneShot(swept.Definition) && swept.LastRun is { } run
            ? Math.Min(nowMs, Math.Max(state.SweptDueMs, run.ScheduledMs))
            : state.SweptDueMs;

    /// <summary>For a create whose name is free.</summary>
    public static bool MayHaveRun(ITaskLookup state, EncodedDefinition definition, long dueMs, long createMs) =>
        dueMs > 0 && dueMs <= state.SweptDueMs && dueMs <= createMs - LateMs && IsNamedOneShot(definition);

    private static bool IsNamedOneShot(EncodedDefinition definition) =>
        definition.TryRead(out var type, out var name, out _) && type == TaskType.OneShot
        && !name.IsEmpty;
}
