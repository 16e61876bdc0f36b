using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The format in which an incident stores its finding. That is JSON, usually in the detail of an incident of the kind
/// Finding. The problems that are older than that kind have kinds of their own, with a field for the JSON.
/// </summary>
internal static class StoredFindings
{
    /// <summary>
    /// How many tasks a stored finding lists. This is more than a message shows, so that a team whose tasks come late
    /// in the list still finds them there.
    /// </summary>
    private const int MaxTasks = 100;

    /// <summary>The names are those of the API and of webhooks. A new kind of problem needs no line here.</summary>
    private static readonly Dictionary<string, IncidentKind> OwnKinds = new()
    {
        ["task_failing"] = IncidentKind.TaskFailing,
        ["more_failing"] = IncidentKind.MoreFailing,
        ["runs_late"] = IncidentKind.RunsLate,
        ["member_gone"] = IncidentKind.MemberGone,
        ["disk_nearly_full"] = IncidentKind.DiskNearlyFull,
        ["calendar_ending"] = IncidentKind.CalendarEnding,
        ["runs_outstanding"] = IncidentKind.RunsOutstanding,
        ["node_cannot_reach"] = IncidentKind.NodeCannotReach,
        ["settings_differ"] = IncidentKind.SettingsDiffer,
        ["backup_failing"] = IncidentKind.BackupFailing,
        ["memory_nearly_full"] = IncidentKind.MemoryNearlyFull,
    };

    /// <summary>It is the same on every node, and for as long as the problem lasts.</summary>
    /// <param name="share">The result of <see cref="ShareOf"/>, or empty if the incident is for everybody.</param>
    public static IncidentKey KeyOf(Finding found, string share)
    {
        var declared = ProblemKinds.Of(found);
        var kind = OwnKinds.GetValueOrDefault(declared.AlertName, IncidentKind.Finding);
        if (kind == IncidentKind.CalendarEnding)
            return new(kind, (ulong)StoredCalendar.HashOf(Encoding.UTF8.GetBytes(found.Name!)));
        if (kind is not (IncidentKind.Finding or IncidentKind.RunsOutstanding))
            return new(kind, found.NodeId);

        var subject = declared.Subject(found) is { } text ? $"{found.Kind} {text}" : found.Kind;
        var hash = ManagedSha256.Of(Encoding.UTF8.GetBytes(share + subject));
        return new(IncidentKind.Finding, BinaryPrimitives.ReadUInt64LittleEndian(hash));
    }

    /// <summary>The name of the incidents that are only for the alert address with this hash.</summary>
    public static string ShareOf(ulong address) => $"{address:x16}";

    /// <summary>The command that begins an incident, or gives it a new detail.</summary>
    /// <param name="replaces">Whether this one takes the place of an open incident, which ends silently.</param>
    public static byte[] EncodeReport(Finding found, IncidentKey key, string share, long nowMs, bool replaces = false)
    {
        var json = JsonOf(found with { Since = found.Since ?? new Moment(nowMs), Tasks = found.Tasks?.Take(MaxTasks) });
        var hasOwnKind = key.Kind != IncidentKind.Finding;
        return TaskCommands.EncodeIncident(new()
        {
            Kind = key.Kind,
            NodeId = key.Subject,
            NowMs = nowMs,
            Host = hasOwnKind ? found.Name ?? "" : share,
            Detail = hasOwnKind ? found.Detail ?? "" : json,
            Finding = hasOwnKind ? json : "",
            Replaces = replaces,
        });
    }

    /// <summary>What the incident has reported, under the kind that its alert has.</summary>
    public static Finding ToFinding(this Incident incident)
    {
        var json = incident.Kind == IncidentKind.Finding ? incident.Detail : incident.Finding;
        var found = json.Length == 0
            ? new() { Kind = "" }
            : JsonSerializer.Deserialize(json, ResponseJson.TypeOf<Finding>())!;
        found = found with { Since = found.Since ?? new Moment(incident.BeganMs) };
        return incident.Kind == IncidentKind.Finding ? found : found with
        {
            Kind = OwnKinds.First(own => own.Value == incident.Kind).Key,
            Name = ResponseValue.OrNull(incident.Name),
            Detail = ResponseValue.OrNull(incident.Detail),
            Tasks = incident.IsOfTask() ? [new() { TaskId = $"{incident.Subject}" }] : null,
        };
    }

    public static IEnumerable<Finding> FindingsOf(this IEnumerable<Incident> incidents, ProblemKind kind) =>
        incidents.Where(static one => one.Kind == IncidentKind.Finding).Select(ToFinding)
            .Where(found => found.Is(kind));

    /// <summary>Whether the alert is about this problem, although families can have merged or fallen apart.</summary>
    public static bool IsAbout(Finding alert, Finding found)
    {
        var kind = ProblemKinds.Of(found);
        return alert.Kind == kind.AlertName
            && (kind.Subject(alert) == kind.Subject(found) || Includes(alert, found) || Includes(found, alert));
    }

    /// <summary>Whether the first finding joins several, and the second is one of them.</summary>
    public static bool Includes(Finding merged, Finding found) =>
        merged.Kind == found.Kind && merged.Covers(found.Name ?? found.WaitsFor?.Name ?? found.Backfill?.Name);

    /// <summary>
    /// Null unless the incident holds a finding of which every team may know. A team learns about its own tasks from
    /// shares.
    /// </summary>
    public static Incident? ForTeams(this Incident incident) =>
        incident.Kind == IncidentKind.Finding && !incident.IsShare() && incident.ToFinding().ForTeams() is { } visible
            ? new(incident) { Detail = JsonOf(visible) }
            : null;

    private static string JsonOf(Finding found) =>
        JsonSerializer.Serialize(found, ResponseJson.ContractOf(typeof(Finding)));
}
