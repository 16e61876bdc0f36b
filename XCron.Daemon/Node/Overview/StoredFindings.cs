using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Basics.Contract;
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
    public static ulong SubjectOf(Finding found)
    {
        var subject = found.Kind switch
        {
            FindingKinds.Outage => $"{found.Kind} {found.Until?.UnixMs}",
            FindingKinds.CertificateExpiring => $"{found.Kind} {found.Name} {found.Detail}",
            FindingKinds.DataLost or FindingKinds.NodeCloned or FindingKinds.RunsRetrying =>
                $"{found.Kind} {found.Name}",
            FindingKinds.BackfillStopped => $"{found.Kind} {found.Backfill!.TaskId}",
            _ => found.Kind,
        };
        return BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(subject)));
    }

    public static string DetailOf(Finding found) =>
        JsonSerializer.Serialize(
            found with { Tasks = found.Tasks?.Take(MaxTasks) }, ResponseJson.ContractOf(typeof(Finding)));

    public static IEnumerable<Finding> FindingsOf(this IEnumerable<Incident> incidents, string kind) =>
        incidents.Where(static one => one.Kind == IncidentKind.Finding).Select(ToFinding)
            .Where(found => found.Kind == kind);

    /// <summary>Null unless the incident holds a finding of which the team may know.</summary>
    public static Incident? ForTeam(this Incident incident, NamePrefix team) =>
        incident.Kind == IncidentKind.Finding && incident.ToFinding().ForTeam(team) is { } found
            ? new(incident) { Detail = DetailOf(found) }
            : null;

    /// <summary>What a key or an address with a prefix may know of it; null for nothing.</summary>
    public static Finding? ForTeam(this Finding found, NamePrefix team) => found.Kind switch
    {
        FindingKinds.DataLost => new() { Kind = found.Kind },
        FindingKinds.WritesRefused or FindingKinds.WritesFailing => found with { Name = null },
        FindingKinds.Outage => found with { Count = 0 },
        FindingKinds.BackfillStopped when found.Backfill is { Step: { } step } backfill && !team.Covers(step) =>
            team.Covers(backfill.Name ?? "")
                ? found with { Backfill = backfill with { Step = null, Run = null } }
                : null,
        FindingKinds.RunsRetrying when found.Name is { } family && team.Covers(family)
            && found.Tasks!.All(task => team.Covers(task.Name ?? "")) => found,
        _ when found.Tasks?.Where(task => team.Covers(task.Name ?? "")).ToArray() is [_, ..] own =>
            found with { Tasks = own, Count = own.Length, Detail = null, Endpoint = null },
        _ => null,
    };
}
