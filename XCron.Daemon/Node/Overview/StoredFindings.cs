using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Platform;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>Turns incidents into findings, and findings into the incidents that send their alerts.</summary>
internal static class StoredFindings
{
    /// <summary>More than a message names, so that the address of a team finds its own tasks among them.</summary>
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
    /// The subject of its incident. It is the same on every node, and for as long as the problem lasts.
    /// </summary>
    /// <param name="found">The problem.</param>
    /// <param name="share">Empty unless it is the share of an address with a prefix.</param>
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

    /// <summary>Null unless the incident holds a finding of which the team may know.</summary>
    public static Incident? ForTeam(this Incident incident, NamePrefix team, ClusterVersion version)
    {
        if (incident.Kind != IncidentKind.Finding || incident.IsShare())
            return null;

        var found = incident.ToFinding();
        var seen = found.ForTeams() ?? (version.Has(Rule.AllProblemsAlert) ? null : ShareIn07(found, team));
        return seen is null ? null : new(incident) { Detail = DetailOf(seen) };
    }

    /// <summary>What any key or address with a prefix may know of a matter of the cluster; null for nothing.</summary>
    public static Finding? ForTeams(this Finding found) => found.Kind switch
    {
        FindingKinds.DataLost => new() { Kind = found.Kind },
        FindingKinds.WritesRefused or FindingKinds.WritesFailing => found with { Name = null },
        FindingKinds.Outage => found with { Count = 0 },
        _ => null,
    };

    /// <summary>Until every member has 0.8, a team gets its part of the incident that is for everybody.</summary>
    private static Finding? ShareIn07(Finding found, NamePrefix team) => found.Kind switch
    {
        FindingKinds.BackfillStopped when found.Backfill is { Step: { } step } backfill && !team.Covers(step) =>
            team.Covers(backfill.Name ?? "")
                ? found with { Backfill = backfill with { Step = null, Run = null } }
                : null,
        FindingKinds.RunsRetrying when found.Name is { } family && team.Covers(family)
            && found.Tasks!.All(task => team.Covers(task.Name ?? "")) => found,
        _ when found.Tasks?.Where(task => team.Covers(task.Name ?? "")).ToArray() is [_, ..] own =>
            found with { Tasks = own, Count = own.Length, Detail = null, Error = null, Endpoint = null },
        _ => null,
    };
}
