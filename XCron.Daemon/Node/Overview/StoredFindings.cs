using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Platform;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Converts between findings and incidents. A finding is a problem or notice that status computes. An incident is
/// stored in the log, and sends alerts. An incident of the kind Finding holds its finding as JSON in its detail. A
/// "share" is an incident that is only for the alert address of one team.
/// </summary>
internal static class StoredFindings
{
    /// <summary>
    /// How many tasks a stored finding lists. This is more than a message shows, so that a team whose tasks come late
    /// in the list still finds them there.
    /// </summary>
    private const int MaxTasks = 100;

    public static Finding ToFinding(this Incident incident)
    {
        if (incident.Kind != IncidentKind.Finding)
        {
            return new()
            {
                Kind = IncidentNames.Of(incident.Kind),
                Name = ResponseValue.OrNull(incident.Name),
                Detail = ResponseValue.OrNull(incident.Detail),
                Since = new Moment(incident.BeganMs),
            };
        }

        var found = JsonSerializer.Deserialize(incident.Detail, ResponseJson.TypeOf<Finding>())!;
        return found with { Since = found.Since ?? new Moment(incident.BeganMs) };
    }

    /// <summary>
    /// Returns the number that identifies the incident of a problem. It is the same on every node, and for as long as
    /// the problem lasts.
    /// </summary>
    /// <param name="share">The result of <see cref="ShareOf"/>, or empty if the incident is for everybody.</param>
    public static ulong SubjectOf(Finding found, string share)
    {
        var subject = found.Kind switch
        {
            FindingKinds.Outage => $"{found.Kind} {found.Until?.UnixMs}",
            FindingKinds.CertificateExpiring => $"{found.Kind} {found.Name} {found.Detail}",
            FindingKinds.BackfillStopped => $"{found.Kind} {found.Backfill!.TaskId}",
            FindingKinds.TimesWaiting => $"{found.Kind} {found.WaitsFor!.TaskId} {found.WaitsFor.Name}",
            FindingKinds.LinkBroken => $"{found.Kind} {found.Name} {found.Peer}",
            FindingKinds.RunsExpired => $"{found.Kind} {found.FamilyKey}",
            FindingKinds.RunsUnresolved when !found.Rest => $"{found.Kind} {found.Tasks!.First().TaskId}",
            FindingKinds.WritesRefused or FindingKinds.WritesFailing or FindingKinds.RestoreUnfinished
                or FindingKinds.AheadOfClock => found.Kind,
            _ => $"{found.Kind} {found.Name}",
        };
        return BinaryPrimitives.ReadUInt64LittleEndian(ManagedSha256.Of(Encoding.UTF8.GetBytes(share + subject)));
    }

    /// <summary>The name of the incidents that are only for the address with this hash.</summary>
    public static string ShareOf(ulong address) => $"{address:x16}";

    public static string DetailOf(Finding found) =>
        JsonSerializer.Serialize(
            found with { Tasks = found.Tasks?.Take(MaxTasks) }, ResponseJson.ContractOf(typeof(Finding)));

    public static IEnumerable<Finding> FindingsOf(this IEnumerable<Incident> incidents, string kind) =>
        incidents.Where(static one => one.Kind == IncidentKind.Finding).Select(ToFinding)
            .Where(found => found.Kind == kind);

    /// <summary>
    /// Null unless the incident holds a finding of which every team may know. A team learns about its own tasks from
    /// shares.
    /// </summary>
    public static Incident? ForTeams(this Incident incident) =>
        incident.Kind == IncidentKind.Finding && !incident.IsShare() && incident.ToFinding().ForTeams() is { } visible
            ? new(incident) { Detail = DetailOf(visible) }
            : null;

    /// <summary>Returns the part of a finding about the cluster that every team may see, or null for no part.</summary>
    public static Finding? ForTeams(this Finding found) => found.Kind switch
    {
        FindingKinds.DataLost => new() { Kind = found.Kind },
        FindingKinds.WritesRefused or FindingKinds.WritesFailing => found with { Name = null },

        // The count includes the runs of other teams.
        FindingKinds.Outage => found with { Count = 0, More = true },
        _ => null,
    };
}
