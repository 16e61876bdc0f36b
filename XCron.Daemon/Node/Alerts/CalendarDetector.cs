using System.Text;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Finds calendars that tasks use and whose dates run out soon, or have run out. The owner of
/// <see cref="Notifier.Shard"/> does this.
/// </summary>
internal sealed class CalendarDetector(ITaskReader tasks, OwnerSession self, AlertOptions options, TimeProvider time)
    : IDetector
{
    private const int DaysAhead = 21;

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        const IncidentKind Kind = IncidentKind.CalendarEnding;
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            yield break;

        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var soon = options.Zone.DateOf(nowMs).AddDays(DaysAhead);
        var ending = tasks.Calendars.All
            .Where(calendar => calendar.LastDate <= soon && tasks.Calendars.CountTasks(calendar.Name) > 0)
            .ToDictionary(static calendar => (ulong)StoredCalendar.HashOf(Encoding.UTF8.GetBytes(calendar.Name)));
        var reported = from key in open.Keys where key.Kind == Kind select key.Subject;
        foreach (var subject in ending.Keys.Union(reported).Order())
        {
            if (!ending.TryGetValue(subject, out var calendar))
            {
                yield return new(Kind, subject, Begins: false, Ends: true);
                continue;
            }

            var last = calendar.LastDate!.Value;
            yield return new(Kind, subject, Begins: true, Ends: false)
            {
                Name = calendar.Name,
                Detail = EndingCalendars.DetailOf(last),
                Replaces = open.TryGetValue((Kind, subject), out var incident) && IsOutdated(incident, last, nowMs),
            };
        }
    }

    /// <summary>Whether the last date has changed but is still near, or has passed since the incident began.</summary>
    private bool IsOutdated(Incident incident, DateOnly last, long nowMs)
    {
        if (incident.Detail != EndingCalendars.DetailOf(last))
            return true;

        return EndingCalendars.HasRunOut(tasks, incident.Name, last, nowMs)
            && !EndingCalendars.HasRunOut(tasks, incident.Name, last, incident.BeganMs) && IsDelivered(incident);
    }

    /// <summary>
    /// A message that still waits will say what is true when it is sent. Besides, the state would give the new incident
    /// the old beginning, so it would be replaced again and again.
    /// </summary>
    private bool IsDelivered(Incident incident)
    {
        var addresses = tasks.Alerts.Addresses;
        return addresses.Count == 0 || addresses.Any(address => address.Told >= incident.Opened);
    }
}
