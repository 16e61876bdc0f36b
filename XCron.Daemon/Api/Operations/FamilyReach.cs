using System.Text;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Basics.Messages.Errors;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations;

/// <summary>A family looks like a pattern, but lacks the tasks whose ids xcron cannot guess.</summary>
internal static class FamilyReach
{
    /// <summary>Empty unless the family of the filter would select more tasks as a pattern.</summary>
    public static Wording[] WarningsOf(ITaskReader tasks, TaskFilter filter)
    {
        if (filter is not { InFamily: { } family, Match: null } || !family.Contains((byte)'*'))
            return [];

        var (wider, others) = (filter with { InFamily = null, Match = family }, 0L);
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            others += !task.Definition.IsInFamily(family) && wider.Matches(task) ? 1 : 0;
        }

        return others == 0 ? [] : [LeftOutWarnings.OfOtherFamilies(others, Encoding.UTF8.GetString(family))];
    }
}
