using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Decides whether status may offer one action for a whole family, such as "resume all of order/*/cancel". Such an
/// action selects its tasks with a filter. The filter can also reach tasks that the finding does not count, such as
/// tasks that are not due yet or that are in another finding. In that case, status offers no filter.
/// </summary>
internal static class IncompleteFilters
{
    /// <summary>Null if no filter selects only tasks of this family.</summary>
    public static ActionFilter? Of(IncompleteKind what, IncompleteFamily family) =>
        !family.HasExactFilter ? null : new()
    {
        Family = family.IsPattern ? null : family.Name,
        Match = family.IsPattern ? family.Name : null,
        State = what == IncompleteKind.Expired ? TaskWords.Expired : null,
        LastRun = what == IncompleteKind.Failed ? "failed" : null,
    };

    /// <summary>
    /// Whether the action in bulk for this kind of trouble could change the task, whatever its name is.
    /// </summary>
    public static bool Selects(IncompleteKind what, in TaskFrame task) => what switch
    {
        IncompleteKind.Failed => true,
        IncompleteKind.Paused => task.Phase == TaskPhase.Paused,
        IncompleteKind.Expired =>
            task.Phase == TaskPhase.Expired && task.ToRecord(queue: null).LastRun is not { IsDismissed: true },
        _ => false,
    };

    /// <summary>
    /// Sets <see cref="IncompleteFamily.HasExactFilter"/> and <see cref="IncompleteFamily.MatchSelectsSame"/>.
    /// </summary>
    /// <param name="families">Families of one-time tasks. Each must have a name.</param>
    /// <param name="scan">The failed tasks for <see cref="IncompleteKind.Failed"/>, and otherwise all.</param>
    public static void Check(IncompleteFamily[] families, IncompleteQuery query, TaskScan scan)
    {
        var names = Array.ConvertAll(families, static family => Encoding.UTF8.GetBytes(family.Name!));
        var reached = new long[families.Length];
        foreach (var family in families)
            family.MatchSelectsSame = true;
        Span<byte> buffer = stackalloc byte[Family.MaxBytes];
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (!Selects(query.What, task) || task.Definition.Type != TaskType.OneShot)
                continue;
            if (query.Team is { } team && !team.Covers(task.Definition.Utf8Name))
                continue;

            var taskFamily = task.Definition.WriteFamily(buffer);
            for (var index = 0; index < names.Length; index++)
            {
                var name = names[index];
                var matches = task.Definition.HasPattern(name);
                var isReached = families[index].IsPattern ? matches : taskFamily.SequenceEqual(name);
                if (isReached)
                    reached[index]++;
                if (matches != isReached)
                    families[index].MatchSelectsSame = false;
            }
        }

        // A filter is exact if it reaches as many tasks in the cluster as the family itself has for the action.
        foreach (var (family, count) in families.Zip(reached))
            family.HasExactFilter = count > 0 && count == family.Selected;
    }
}
