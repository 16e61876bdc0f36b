using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Gives one message the counts of the moment in which it is sent. An incident has those of its beginning, which was
/// seconds ago, or days ago for a reminder. Not thread-safe.
/// </summary>
/// <param name="find">Searches the state. It is called at most once.</param>
internal sealed class CurrentFindings(Func<Finding[]> find)
{
    private Finding[] Reportable =>
        field ??= Array.FindAll(find(), static found => found.Severity.Alert == AlertNeed.Begin);

    /// <summary>What status says now about the subject of an open incident. Null if that has no count, or is over.
    /// </summary>
    public Finding? Of(Incident incident)
    {
        if (incident is not { Kind: IncidentKind.Finding, Closed: 0 })
            return null;
        var stored = incident.ToFinding();
        if (!stored.IsOfMany && !ProblemKinds.Of(stored).CountsRuns)
            return null;
        var current = Array.Find(Reportable, found => (found.Kind, found.Name, found.Rest, found.Type)
            == (stored.Kind, stored.Name, stored.Rest, stored.Type));
        var isReminder = incident.Renewed > incident.Opened;
        return current is null || isReminder ? current : WithLostContact(current, stored);
    }

    /// <summary>
    /// For the open incidents of a family: the finding that also counts its tasks without an incident. Null if it has
    /// no such tasks.
    /// </summary>
    public Finding? Of(FamilyNotification pending)
    {
        var kind =
            pending.What == NotificationKind.Outstanding ? TaskProblems.RunsOutstanding : TaskProblems.TasksFailing;
        return pending.IsOver ? null : Array.Find(Reportable, found => found.Is(kind) && IsAbout(found, pending));
    }

    public static bool IsAbout(Finding found, FamilyNotification pending) => found.IsOfMany
        && pending.IsPeriodic == found.Type is not null
        && (found.Name == pending.Name.Text || found.Covers(pending.Name.Text));

    /// <summary>
    /// Keeps the stored cause if it is a lost contact, such as a gateway that gave up. xcron reports that cause only
    /// once for an incident. So the first message must name it, even if a newer attempt has another error.
    /// </summary>
    private static Finding WithLostContact(Finding current, Finding stored) =>
        LostContactMessages.LimitOf(stored.Detail) is { } limit && limit != LostContactMessages.LimitOf(current.Detail)
            ? current with { Detail = stored.Detail, Endpoint = stored.Endpoint, Answer = stored.Answer }
            : current;
}
