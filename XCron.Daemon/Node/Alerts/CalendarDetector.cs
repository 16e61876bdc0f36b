using System.Globalization;
using System.Text;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Finds calendars that tasks use and whose dates run out soon. The owner of <see cref="Notifier.Shard"/> does this.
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

        var soon = options.Zone.DateOf(time.GetUtcNow().ToUnixTimeMilliseconds()).AddDays(DaysAhead);
        var ending = tasks.Calendars.All
            .Where(calendar => calendar.LastDate <= soon && tasks.Calendars.CountTasks(calendar.Name) > 0)
            .ToDictionary(static calendar => (ulong)StoredCalendar.HashOf(Encoding.UTF8.GetBytes(calendar.Name)));
        var reported = from key in open.Keys where key.Kind == Kind select key.Subject;
        foreach (var subject in ending.Keys.Union(reported).Order())
        {
            // If the last date has changed but is still near, the incident ends, and the next turn begins another one.
            var last = ending.GetValueOrDefault(subject)?.LastDate?.ToString("O", CultureInfo.InvariantCulture);
            yield return open.TryGetValue((Kind, subject), out var incident)
                ? new(Kind, subject, Begins: false, Ends: incident.Detail != last)
                : new(Kind, subject, Begins: true, Ends: false) { Name = ending[subject].Name, Detail = last! };
        }
    }
}
