using System.Globalization;
using System.Text;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Reports calendars that tasks use and whose dates run out soon. The owner of <see cref="Notifier.Shard"/> does this.
/// It compares the calendars with the incidents and keeps nothing in memory, so another node can take over at any time.
/// </summary>
internal sealed class CalendarWatch(
    ITaskReader tasks, IReplica replica, OwnerSession self, AlertOptions options, TimeProvider time)
{
    private const int DaysAhead = 21;

    /// <summary>Call this about once a second. A report that fails is repeated by the next call.</summary>
    public async Task TurnAsync()
    {
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            return;

        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var soon = options.Zone.DateOf(nowMs).AddDays(DaysAhead);
        var ending = tasks.Calendars.All
            .Where(calendar => calendar.Through <= soon && tasks.Calendars.CountTasks(calendar.Name) > 0)
            .ToDictionary(static calendar => (ulong)StoredCalendar.HashOf(Encoding.UTF8.GetBytes(calendar.Name)));
        var open = tasks.Alerts.Incidents
            .Where(static incident => incident is { Kind: IncidentKind.CalendarEnding, Closed: 0 })
            .ToDictionary(static incident => incident.Subject, static incident => incident.Detail);
        foreach (var subject in ending.Keys.Union(open.Keys).Order())
        {
            // If through has changed but is still near, the incident ends, and the next turn begins another one.
            var through = ending.GetValueOrDefault(subject)?.Through?.ToString("O", CultureInfo.InvariantCulture);
            if (open.TryGetValue(subject, out var reported) && reported == through)
                continue;
            await replica.ProposeAsync(TaskCommands.EncodeIncident(new ReportIncident
            {
                Kind = IncidentKind.CalendarEnding,
                NodeId = subject,
                Over = reported is not null,
                NowMs = nowMs,
                Host = reported is null ? ending[subject].Name : "",
                Detail = reported is null ? through : "",
            }));
        }
    }
}
