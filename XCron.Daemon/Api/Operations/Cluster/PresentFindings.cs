using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>An incident stores what was true when it began. This shows an open one as it is now.</summary>
internal static class PresentFindings
{
    public static Finding Of(Incident incident, StateAccess state, ClusterFigures cluster)
    {
        var found = incident.ToFinding();
        if (incident.Kind != IncidentKind.RunsLate)
            return EndingCalendars.Describe(found, state.Tasks, state.NowMs);

        var node = cluster.Members.FirstOrDefault(member => member.Id.Value == incident.Subject);
        if (node?.OldestOverdueMs is not { } overdueMs)
            return found with { Detail = null };

        var late = OutageCatchUp.OwnPartOf(overdueMs, state.Tasks, state.NowMs);
        return found with { Detail = NodeDetector.LateDetail(late) };
    }
}
