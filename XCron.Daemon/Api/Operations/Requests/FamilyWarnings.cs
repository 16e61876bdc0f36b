using System.Text;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>
/// Warns if the filter <c>family</c> of a bulk call selects fewer tasks than it seems to. A family such as
/// order/*/cancel looks like a pattern, but it has a task only if xcron recognizes the middle part of the name as an
/// id. The filter <c>match</c> would select the other tasks too.
/// </summary>
internal static class FamilyWarnings
{
    /// <summary>Returns a warning if the family would select more tasks as a pattern, and otherwise nothing.</summary>
    /// <param name="tasks">The tasks that the caller sees.</param>
    /// <param name="family">The filter in UTF-8, or null if the call has none.</param>
    /// <param name="isMeant">Whether a task passes the other filters of the call.</param>
    public static Wording[] WarningsOf(ITaskReader tasks, byte[]? family, Predicate<TaskRecord> isMeant)
    {
        if (family is null || !family.Contains((byte)'*'))
            return [];

        var missed = 0L;
        using var scan = new TaskScan(tasks) { Names = NameRange.OfPattern(family) };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            var isMissed = task.Definition.HasPattern(family) && !task.Definition.IsInFamily(family);
            if (isMissed && isMeant(task.ToRecord(tasks.Queues.Of(task.Definition))))
                missed++;
        }

        return missed == 0 ? [] : [LeftOutWarnings.OfOtherFamilies(missed, Encoding.UTF8.GetString(family))];
    }
}
