using System.Diagnostics;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Questions about an incident, for <see cref="IncidentTable"/> and for the code that words and sends alerts. The
/// subject of an incident is the id of a task or of a node, depending on its kind.
/// </summary>
internal static class Incidents
{
    /// <summary>
    /// The table numbers each event that needs an alert. This is the number of the incident's latest event: its
    /// beginning, its last reminder or its end.
    /// </summary>
    public static long LastNews(this Incident incident) =>
        Math.Max(incident.Opened, Math.Max(incident.Renewed, incident.Closed));

    /// <summary>Whether its subject is the id of a task.</summary>
    public static bool IsOfTask(this Incident incident) =>
        incident.Kind is IncidentKind.TaskFailing or IncidentKind.RunsOutstanding;

    /// <summary>
    /// Whether the incident is the part of a problem that concerns one team. Its name then says which alert address it
    /// is for.
    /// </summary>
    public static bool IsShare(this Incident incident) => incident is { Kind: IncidentKind.Finding, Name: not "" };

    /// <summary>Whether its subject is the id of a node.</summary>
    public static bool IsOfNode(this Incident incident)
    {
        var isOfWholeCluster = incident.Kind is IncidentKind.MoreFailing or IncidentKind.CalendarEnding
            or IncidentKind.MemoryNearlyFull or IncidentKind.Finding;
        return !incident.IsOfTask() && !isOfWholeCluster;
    }

    /// <summary>Whether a further report replaces the detail of an open incident.</summary>
    public static bool FollowsDetail(this IncidentKind kind) =>
        kind is IncidentKind.NodeCannotReach or IncidentKind.SettingsDiffer or IncidentKind.MemoryNearlyFull
            or IncidentKind.BackupFailing;
}

/// <summary>The names of the kinds in the API and in webhooks.</summary>
internal static class IncidentNames
{
    public static string Of(IncidentKind kind) => kind switch
    {
        IncidentKind.TaskFailing => "task_failing",
        IncidentKind.MoreFailing => "more_failing",
        IncidentKind.RunsLate => "runs_late",
        IncidentKind.MemberGone => "member_gone",
        IncidentKind.DiskNearlyFull => "disk_nearly_full",
        IncidentKind.CalendarEnding => "calendar_ending",
        IncidentKind.RunsOutstanding => "runs_outstanding",
        IncidentKind.NodeCannotReach => "node_cannot_reach",
        IncidentKind.SettingsDiffer => "settings_differ",
        IncidentKind.BackupFailing => "backup_failing",
        IncidentKind.MemoryNearlyFull => "memory_nearly_full",
        _ => throw new UnreachableException($"No kind of incident: {kind}."),
    };
}
