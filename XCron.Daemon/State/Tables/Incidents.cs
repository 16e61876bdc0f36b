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
    public static long LastNotification(this Incident incident) =>
        Math.Max(incident.Opened, Math.Max(incident.Renewed, incident.Closed));

    public static IncidentKey Key(this Incident incident) => new(incident.Kind, incident.Subject);

    /// <summary>Whether its subject is the id of a task.</summary>
    public static bool IsOfTask(this Incident incident) =>
        incident.Kind is IncidentKind.TaskFailing or IncidentKind.RunsOutstanding;

    /// <summary>
    /// Whether the incident is the part of a problem that concerns one team. Its name then says which alert address it
    /// is for.
    /// </summary>
    public static bool IsShare(this Incident incident) => incident is { Kind: IncidentKind.Finding, Name: not "" };

    /// <summary>Whether the results of runs begin and end it. Nodes report all other incidents.</summary>
    public static bool IsByApplier(this Incident incident) =>
        incident.IsOfTask() || incident.Kind == IncidentKind.MoreFailing;

    /// <summary>Whether the subject of such an incident is the id of a node.</summary>
    public static bool IsOfNode(this IncidentKind kind) => kind is IncidentKind.RunsLate or IncidentKind.MemberGone
        or IncidentKind.DiskNearlyFull or IncidentKind.NodeCannotReach or IncidentKind.SettingsDiffer
        or IncidentKind.BackupFailing;

    /// <summary>Whether a further report replaces the detail of an open incident.</summary>
    public static bool FollowsDetail(this IncidentKind kind) =>
        kind is IncidentKind.NodeCannotReach or IncidentKind.SettingsDiffer or IncidentKind.MemoryNearlyFull
            or IncidentKind.BackupFailing;
}
