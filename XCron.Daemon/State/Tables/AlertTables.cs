using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The part of the state that alerts need: the incidents, and what each address has received. Only the applier changes
/// it. One lock covers both, so any thread can read them as they were at one moment.
/// </summary>
internal sealed class AlertTables
{
    private readonly Lock _lock = new();
    private readonly AlertDeliveries _deliveries = new();

    public AlertTables()
    {
        Incidents = new IncidentTable(_deliveries);
        OfTasks = new TaskIncidents(Incidents, _deliveries, _lock);
    }

    /// <summary>For the applier to read.</summary>
    public IncidentTable Incidents { get; }

    public TaskIncidents OfTasks { get; }

    /// <summary>In the format of a snapshot. Do not modify the content.</summary>
    public AlertState Read()
    {
        lock (_lock)
        {
            var state = new AlertState { News = Incidents.LastNotification, Incidents = { Incidents.All } };
            _deliveries.WriteTo(state);
            return state;
        }
    }

    /// <exception cref="InvalidDataException">The content is invalid.</exception>
    public void Load(AlertState state)
    {
        Incidents.Load(state);
        _deliveries.Load(state);
    }

    public ApplyResult Apply(ReportIncident report)
    {
        IncidentTable.RequireKnown(report.Kind);
        var key = new IncidentKey(report.Kind, report.NodeId);
        lock (_lock)
        {
            var open = Incidents.FindOpen(key);
            if (open is not null && report.Replaces)
                Incidents.End(open, report.NowMs, needsNotification: false);
            if ((open is null || report.Replaces) && !report.Over)
                Incidents.Begin(key, report.Host, report.NowMs, report.Detail, report.Finding);
            else if (open is not null && report.Over)
                Incidents.End(
                    new Incident(open) { Detail = report.Detail }, report.NowMs, needsNotification: !report.IsQuiet);
            else if (open is not null && report.Kind.FollowsDetail() && open.Detail != report.Detail)
                Incidents.Update(new(open) { Detail = report.Detail, Finding = report.Finding, HasNews = true });
        }

        return new ApplyResult(ResultCode.Ok);
    }

    public ApplyResult Apply(RemindIncidents remind)
    {
        // An incident that has had further notifications since the proposer read it needs no reminder.
        var notifications = remind.News.ToHashSet();
        var due = Incidents.All.Where(
            incident => incident.Closed == 0 && notifications.Contains(incident.LastNotification())).ToArray();
        lock (_lock)
        {
            foreach (var open in due)
                Incidents.Renew(open, remind.NowMs);
        }

        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>A node has listed its alert addresses, or reports the result of a message.</summary>
    public ApplyResult Apply(RecordAlert alert)
    {
        lock (_lock)
        {
            _deliveries.Record(alert);
            Incidents.RemoveDeliveredEnds();
        }

        return new ApplyResult(ResultCode.Ok);
    }
}
