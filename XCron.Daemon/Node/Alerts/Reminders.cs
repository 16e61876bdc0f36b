using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Reports open incidents again: after remind_after, and if further times have become outstanding. A node that
/// sends alerts does this. The log has the time of the last reminder, so another node can take over.
/// </summary>
internal sealed class Reminders(
    ITaskReader tasks, IReplica replica, OwnerSession self, AlertOptions options, TimeProvider time)
{
    private static readonly TimeSpan FirstWait = TimeSpan.FromHours(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    // By the latest notification of each incident: the outstanding runs when this node first saw that notification
    // delivered.
    private Dictionary<long, long> _reportedCounts = [];

    /// <summary>Call this about once a second. A command that fails is repeated by the next call.</summary>
    public async Task RunOnceAsync()
    {
        if (options.To.All(to => Notifier.SenderOf(to.Hash, tasks) != self))
            return;
        var state = tasks.Alerts;
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();

        // An incident needs no reminder while its latest event has not reached any address.
        var received = state.Addresses.Select(static address => address.Told).DefaultIfEmpty().Max();
        Incident[] known =
            [.. state.Incidents.Where(incident => incident.Closed == 0 && incident.LastNotification() <= received)];
        _reportedCounts = known.ToDictionary(
            Incidents.LastNotification,
            incident => _reportedCounts.GetValueOrDefault(incident.LastNotification(), incident.Outstanding));
        var due = known.Where(incident => IsDue(incident, nowMs));
        var command = new RemindIncidents { NowMs = nowMs, News = { due.Select(Incidents.LastNotification) } };
        if (command.News.Count > 0)
            await replica.ProposeAsync(TaskCommands.EncodeRemind(command));
    }

    /// <summary>
    /// Further outstanding times wait an hour longer than the incident had lasted at its last message. So the waits are
    /// 1, 2, 4 and so on hours, on whichever node. A notification about a node is a new fact, and waits an hour.
    /// </summary>
    private static TimeSpan WaitForReminder(Incident incident)
    {
        if (incident.Kind != IncidentKind.RunsOutstanding)
            return FirstWait;
        var wait = FirstWait + TimeSpan.FromMilliseconds(Math.Max(0, incident.RenewedMs - incident.BeganMs));
        return wait < LongestWait ? wait : LongestWait;
    }

    private bool IsDue(Incident incident, long nowMs)
    {
        var silence = TimeSpan.FromMilliseconds(nowMs - Math.Max(incident.BeganMs, incident.RenewedMs));
        var isMuchWorse = Findings.IsMuchWorse(incident.Outstanding, _reportedCounts[incident.LastNotification()]);
        if (incident.HasNews && (silence >= WaitForReminder(incident) || isMuchWorse))
            return true;

        var areRemindersOn = options.RemindAfter != TimeSpan.Zero;
        return areRemindersOn && silence >= options.RemindAfter && CanEnd(incident);
    }

    /// <summary>Whether somebody can still fix the problem. An outage is reported only when it is over.</summary>
    private bool CanEnd(Incident incident)
    {
        if (incident.Kind != IncidentKind.TaskFailing)
            return !ProblemKinds.Of(incident.ToFinding()).IsPast;

        var task = tasks.Find(new TaskId((long)incident.Subject));
        if (task is null || TaskIncidents.FailsQuietly(task))
            return false;
        return !task.IsFinished || tasks.Debts.HasDebts(task.Id);
    }
}
