using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Keeps a repeated create with if_past from running a one-time task twice. Normally, the repeated create finds the
/// task by its name. But low memory or a shorter retention can sweep (remove) the finished task early. So the state
/// remembers the latest due time of any swept one-time task with a name.
/// </summary>
/// <remarks>
/// Example: a task that was due on Tuesday is swept. A late create for Monday or Tuesday may now repeat a task that has
/// already run. A create for Wednesday cannot.
/// </remarks>
internal static class SweptTimes
{
    /// <summary>
    /// Other creates accept a time at most 5 whole seconds in the past. So only a create with if_past is this late. The
    /// command itself does not show if_past.
    /// </summary>
    private const long LateMs = 6000;

    /// <summary>The new <see cref="ITaskLookup.SweptDueMs"/>. It is capped at now, in case a clock was ahead.</summary>
    public static long DueMsAfterSweep(ITaskLookup state, TaskRecord swept, long nowMs)
    {
        // The rule ManualTasks also stands for if_past.
        if (!state.Version.Has(Rule.ManualTasks) || !IsNamedOneShot(swept.Definition) || swept.LastRun is not { } run)
            return state.SweptDueMs;
        return Math.Min(nowMs, Math.Max(state.SweptDueMs, run.ScheduledMs));
    }

    /// <summary>Whether a create whose name is free may repeat a task that has run and was swept.</summary>
    public static bool MayHaveRun(ITaskLookup state, EncodedDefinition definition, long dueMs, long createMs)
    {
        var mayBeSwept = dueMs > 0 && dueMs <= state.SweptDueMs;
        var isLate = dueMs <= createMs - LateMs;
        return mayBeSwept && isLate && IsNamedOneShot(definition);
    }

    private static bool IsNamedOneShot(EncodedDefinition definition) =>
        definition.TryRead(out var type, out var name, out _) && type == TaskType.OneShot
        && !name.IsEmpty;
}
