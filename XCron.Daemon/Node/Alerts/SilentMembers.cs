using XCron.Daemon.Contract;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Many problems are known only from what a member says. While that member is silent, status cannot list them, but they
/// have not ended. For example, a frozen node still has its expired certificate. A removed node is no silent member.
/// </summary>
internal sealed class SilentMembers(ITaskReader tasks, INodeFigures figures)
{
    /// <summary>Whether nobody can tell now if this reported problem has ended.</summary>
    public bool MayHide(Finding reported) => reported.Kind switch
    {
        FindingKinds.CertificateExpiring or FindingKinds.ClockWrong or FindingKinds.NodeNotReady
            or FindingKinds.SecondCluster or FindingKinds.Stranger => IsSilent(reported.Name),
        FindingKinds.LinkBroken => IsSilent(reported.Name) || IsSilent(reported.Peer),
        FindingKinds.WritesRefused => reported.Detail == Findings.OfDisk && IsSilent(reported.Name),
        FindingKinds.WritesFailing => reported.Name is null ? FindSilent().Any() : IsSilent(reported.Name),

        // Any member can have met the clone, or found the backups. A restore and an accepted loss are in the log.
        FindingKinds.NodeCloned => FindSilent().Any(),
        FindingKinds.DataLost =>
            !tasks.Start.HasSettled(reported.Name!, reported.Until!.Value.UnixMs) && FindSilent().Any(),
        _ => false,
    };

    private bool IsSilent(string? host) => FindSilent().Any(member => member.Host == host);

    /// <summary>A member can answer calls although it is gone from the log, as when its disk hangs.</summary>
    private IEnumerable<MemberHealth> FindSilent() =>
        figures.ReadMembers().Where(member => !member.HasAnswered || IsGone(member));

    private bool IsGone(MemberHealth member) => tasks.OpenIncidents.Any(
        incident => incident.Kind == IncidentKind.MemberGone && incident.Subject == member.Id.Value);
}
