using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// An action for a whole family is a filter, which can reach tasks that its item does not count: those that are not due
/// yet, or that are in another item. This finds out whether it does.
/// </summary>
internal static class UndoneFilters
{
    /// <summary>Null if no filter selects only tasks of this family.</summary>
    public static ActionFilter? Of(Undone what, UndoneFamily family) => !family.HasExactFilter ? null : new()
    {
        Family = family.IsPattern ? null : family.Name,
        Match = family.IsPattern ? family.Name : null,
        State = what == Undone.Expired ? TaskWords.Expired : null,
        LastRun = what == Undone.Failed ? "failed" : null,
    };

    /// <summary>Whether the action of this kind could change the task, if it had the right name.</summary>
    public static bool Selects(Undone what, in TaskFrame task) => what switch
    {
        Undone.Failed => true,
        Undone.Paused => task.Phase == TaskPhase.Paused,
        Undone.Expired =>
            task.Phase == TaskPhase.Expired && task.ToRecord(queue: null).LastRun is not { IsDismissed: true },
        _ => false,
    };

    /// <summary>Sets <see cref="UndoneFamily.HasExactFilter"/>.</summary>
    /// <param name="families">Those of one-time tasks that have a name.</param>
    /// <param name="query">What has found them.</param>
    /// <param name="scan">The failed tasks for <see cref="Undone.Failed"/>, and otherwise all.</param>
    public static void Check(UndoneFamily[] families, UndoneQuery query, TaskScan scan)
    {
        var names = Array.ConvertAll(families, static family => Encoding.UTF8.GetBytes(family.Name!));
        var reached = new long[families.Length];
        Span<byte> buffer = stackalloc byte[Family.MaxBytes];
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (!Selects(query.What, task) || task.Definition.Type != TaskType.OneShot
                || query.Team?.Covers(task.Definition.Utf8Name) == false)
                continue;

            var own = task.Definition.WriteFamily(buffer);
            for (var index = 0; index < names.Length; index++)
            {
                var name = names[index];
                if (families[index].IsPattern ? task.Definition.HasPattern(name) : own.SequenceEqual(name))
                    reached[index]++;
            }
        }

        foreach (var (family, count) in families.Zip(reached))
            family.HasExactFilter = count > 0 && count == family.Selected;
    }
}
