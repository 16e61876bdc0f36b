using System.Text;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>A family looks like a pattern, but lacks the tasks whose ids xcron cannot guess.</summary>
internal static class FamilyReach
{
    /// <summary>Empty unless the family would select more tasks as a pattern.</summary>
    /// <param name="tasks">Those that the caller sees.</param>
    /// <param name="family">In UTF-8, or null.</param>
    /// <param name="isMeant">The other filters of the call.</param>
    public static Wording[] WarningsOf(ITaskReader tasks, byte[]? family, Predicate<TaskRecord> isMeant)
    {
        if (family is null || !family.Contains((byte)'*'))
            return [];

        var others = 0L;
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            var isMissed = task.Definition.HasPattern(family) && !task.Definition.IsInFamily(family);
            others += isMissed && isMeant(task.ToRecord(tasks.Queues.Of(task.Definition))) ? 1 : 0;
        }

        return others == 0 ? [] : [LeftOutWarnings.OfOtherFamilies(others, Encoding.UTF8.GetString(family))];
    }
}
