using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The same for all incidents of one family that have one cause, or that have ended in the same way.</summary>
internal sealed record FamilyNotification(
    FamilyName Name, NotificationKind What, (int HttpStatus, int Work, string? Error) Cause)
{
    public bool IsOver => What is not (NotificationKind.Failed or NotificationKind.Outstanding);

    public bool IsPeriodic { get; init; }

    /// <summary>
    /// The notification for each incident of a task in a family. A task whose name has no id is a family by itself, and
    /// is left out. So are the periodic tasks of a family that has only a few incidents, as in status.
    /// </summary>
    public static Dictionary<Incident, FamilyNotification> Of(IEnumerable<Incident> incidents, ITaskReader? tasks)
    {
        var notifications = new Dictionary<Incident, FamilyNotification>(ReferenceEqualityComparer.Instance);
        var sameKinds = from incident in incidents
                        let task = incident.IsOfTask() ? tasks?.Find(new TaskId((long)incident.Subject)) : null
                        where task is not null
                        group (incident, task) by (incident.Kind, task.Definition.Type);
        foreach (var same in sameKinds)
        {
            var isPeriodic = same.Key.Type == TaskType.Periodic;
            var families = new FamilyGroups<Members>(Grouping.Merged, 2 * IncidentQuota.MaxTasks);
            foreach (var (incident, task) in same)
                families.Find(task.Definition)?.Incidents.Add(incident);
            foreach (var (family, members) in families.Take())
            {
                var hasFew = isPeriodic && members.Incidents.Count <= ProblemLimits.Default.MaxSingles;
                foreach (var incident in members.Incidents.Where(one => !hasFew && one.Name != family.Text))
                    notifications[incident] = Of(incident, family) with { IsPeriodic = isPeriodic };
            }
        }

        return notifications;
    }

    private static FamilyNotification Of(Incident incident, FamilyName family)
    {
        var isOver = AlertMessage.IsOver(incident);
        if (incident.Kind == IncidentKind.RunsOutstanding)
            return new(
                family, isOver ? NotificationKind.NothingOutstanding : NotificationKind.Outstanding, Cause: default);
        return isOver
            ? new(family, incident.Dismissed ? NotificationKind.Dismissed : NotificationKind.Recovered, Cause: default)
            : new(family, NotificationKind.Failed,
                (incident.HttpStatus, incident.Work, StoredErrors.GroupOf(incident.Detail)));
    }

    private sealed class Members : IFamilyGroup<Members>
    {
        public List<Incident> Incidents { get; } = [];

        public void Add(Members other) => Incidents.AddRange(other.Incidents);
    }
}

/// <summary>
/// Delays messages to a chat that would only repeat the notification about a family, each time for longer. Any other
/// notification is sent as usual, and its message also has the delayed incidents. Nothing is dropped, because the log
/// still says what the address has not received. Not thread-safe.
/// </summary>
internal sealed class FamilyPauses(ITaskReader tasks, TimeProvider time)
{
    private static readonly TimeSpan First = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    /// <summary>
    /// A message with so many incidents is not delayed. Until they are sent, incidents keep their places in the limited
    /// table, and another task that fails must still find a place.
    /// </summary>
    private const int MaxWaiting = IncidentQuota.MaxTasks / 2;

    // For each notification: when it was last sent, how long it now pauses, and how many incidents were sent in all.
    private readonly Dictionary<FamilyNotification, (long SentAt, TimeSpan Pause, long Count)> _sent = [];

    // The timestamp at which Gathers began to delay the current message, or null.
    private long? _gathersSince;

    /// <summary>
    /// Whether a message that is due should wait: all its notifications are in a pause, or some are gathering.
    /// </summary>
    public bool Delays(PendingNotifications notifications)
    {
        var urgent = notifications.FindUrgent();
        if (urgent.Length >= MaxWaiting)
        {
            _gathersSince = null;
            return false;
        }

        var groups = GroupByNotification(urgent, FamilyNotification.Of(notifications.All, tasks));
        return groups.All(IsInPause) || Gathers(groups);
    }

    public void NoteSent(PendingNotifications sent)
    {
        _gathersSince = null;
        foreach (var (notification, _) in _sent.Where(one => time.GetElapsedTime(one.Value.SentAt) > 2 * Longest)
            .ToArray())
            _sent.Remove(notification);
        Note(GroupByNotification(sent.Incidents, FamilyNotification.Of(sent.All, tasks)), time.GetTimestamp());
    }

    /// <summary>
    /// Rebuilds the pauses from the messages in the log, when this node becomes the sender for the address. The state
    /// forgets an incident once its end has been reported. So the pause for ended incidents cannot be rebuilt, and the
    /// next message about such ends can come early.
    /// </summary>
    public void Rebuild(Incident[] incidents, AlertState state, ulong address)
    {
        _sent.Clear();
        var families = FamilyNotification.Of(incidents, tasks);
        var receivedBefore = 0L;
        foreach (var sent in state.Messages.Where(one => one.Address == address && one.Error == ""))
        {
            // All notifications are numbered. Opened is the number of an incident's beginning, and Told the last one
            // received. So the message had the incidents that began after the previous message's Told, up to its own.
            var reported =
                incidents.Where(one => one.Closed == 0 && one.Opened > receivedBefore && one.Opened <= sent.Told);

            // A clock that was far ahead must not make the pause longer.
            var age = time.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds(sent.SentMs);
            if (age > -Notifier.Together && age <= 2 * Longest)
            {
                var ageTicks = (long)(age.TotalSeconds * time.TimestampFrequency);
                Note(GroupByNotification(reported, families), time.GetTimestamp() - ageTicks);
            }

            receivedBefore = sent.Told;
        }
    }

    /// <summary>
    /// Groups incidents by their notifications; the key is null for those without a family. IsPattern is cleared,
    /// because a family can be merged in one message and not in the next, and must keep its pause.
    /// </summary>
    private static ILookup<FamilyNotification?, Incident> GroupByNotification(
        IEnumerable<Incident> incidents, Dictionary<Incident, FamilyNotification> families) =>
        incidents.ToLookup(incident => families.GetValueOrDefault(incident) is { } notification
            ? notification with { Name = notification.Name with { IsPattern = false } }
            : null);

    /// <summary>A pause ends early if the count of failures has become much worse.</summary>
    private bool IsInPause(IGrouping<FamilyNotification?, Incident> same) =>
        same.Key is { } notification && _sent.TryGetValue(notification, out var last)
            && time.GetElapsedTime(last.SentAt) < last.Pause
        && (notification.IsOver || !Findings.IsMuchWorse(last.Count + same.Count(), last.Count));

    /// <summary>
    /// Whether the notification about a family has only just begun. If 100 orders fail within seconds, the message
    /// would otherwise report the first few, and the rest would follow only after a pause. It waits only once, for at
    /// most the time within which events become one message (<see cref="Notifier.Together"/>).
    /// </summary>
    private bool Gathers(ILookup<FamilyNotification?, Incident> groups)
    {
        var freshFromMs = (time.GetUtcNow() - Notifier.Together).ToUnixTimeMilliseconds();
        var hasFreshNotification = groups.Any(same =>
            same.Key is { } notification
                && same.Min(one => notification.IsOver ? one.EndedMs : one.BeganMs) > freshFromMs);
        _gathersSince = hasFreshNotification ? _gathersSince ?? time.GetTimestamp() : null;
        return _gathersSince is { } since && time.GetElapsedTime(since) < Notifier.Together;
    }

    private void Note(ILookup<FamilyNotification?, Incident> notifications, long sentAt)
    {
        foreach (var same in notifications.Where(static same => same.Key is not null))
        {
            var pause = _sent.TryGetValue(same.Key!, out var last) ? last.Pause * 2 : First;
            _sent[same.Key!] = (sentAt, pause < Longest ? pause : Longest, last.Count + same.Count());
        }
    }
}
