using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// All events that one address has not received, without words. The beginning, each reminder and the end of an incident
/// are events, which the state numbers in order. An incident has these numbers as Opened, Renewed and Closed.
/// </summary>
/// <param name="Incidents">Those that have such events, the most important first.</param>
/// <param name="All">Also those of earlier messages. Families are found among all of them, because it takes several
/// names, such as order/abc/cancel and order/xyz/cancel, to show which part is an id.</param>
/// <param name="Flapping">By the id of the task. It takes the place of the events of that task's failure.</param>
/// <param name="Received">The last event that the address has received. Null for a new address.</param>
/// <param name="UpTo">The last event that it has received once it has these notifications.</param>
internal sealed record PendingNotifications(
    Incident[] Incidents, Incident[] All, Dictionary<ulong, FlappingNotification> Flapping, long? Received, long UpTo)
{
    /// <summary>A new address receives all open incidents.</summary>
    public static PendingNotifications Of(
        Incident[] all, long? received, long upTo, IEnumerable<FlappingNotification> flapping)
    {
        var pending = new PendingNotifications(
            [], all, flapping.ToDictionary(static one => one.Incident.Subject), received, upTo);
        var events = all
            .Where(incident => received is null ? incident.Closed == 0 : incident.LastNotification() > received)
            .Where(incident => pending.FlappingOf(incident) is null)
            .Concat(pending.Flapping.Values.Select(static one => one.Incident));

        // Long lists are cut, so the most important come first, and false sorts before true. Open incidents precede
        // ended ones. Within each: nodes, outstanding times, failures, and last the failures of tasks that have no due
        // time left.
        var sorted = events.OrderBy(static one =>
            (AlertMessage.IsOver(one), one.IsOfTask(), one.Kind == IncidentKind.TaskFailing, one.Final));
        return pending with { Incidents = [.. sorted] };
    }

    /// <summary>The incidents that are a reason to send a message. The others are only taken along.</summary>
    public Incident[] FindUrgent() => Array.FindAll(Incidents, one => FlappingOf(one) is not { IsSuppressed: true });

    /// <summary>Whether the address has not heard of the incident yet.</summary>
    public bool IsNew(Incident incident) => incident.Opened > (Received ?? 0);

    public FlappingNotification? FlappingOf(Incident incident) =>
        incident.Kind == IncidentKind.TaskFailing ? Flapping.GetValueOrDefault(incident.Subject) : null;
}
