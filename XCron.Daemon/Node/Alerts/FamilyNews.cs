using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The same for all incidents of one family that have one cause, or that have ended in the same way.</summary>
internal sealed record FamilyNews(string Name, bool IsOver, string Cause)
{
    /// <summary>Null unless the incident is the failure of a one-time task that can have siblings.</summary>
    public static FamilyNews? Of(Incident incident, ITaskReader? tasks)
    {
        if (incident.Kind != IncidentKind.TaskFailing
            || tasks?.Find(new TaskId((long)incident.Subject)) is not { Definition.Type: TaskType.OneShot } task)
            return null;
        var family = Family.Of(task.Definition.Name, task.Definition.Url);
        if (family == task.Definition.Name)
            return null;

        // An error often names the order.
        var error = string.Concat(incident.Detail.Where(static sign => !char.IsAsciiDigit(sign)));
        return AlertMessage.IsOver(incident)
            ? new(family, IsOver: true, $"{incident.Dismissed}")
            : new(family, IsOver: false, $"{incident.HttpStatus} {incident.Work} {error}");
    }
}

/// <summary>
/// Delays messages to a chat that would only repeat the news of a family, each time for longer. Any other news is sent
/// at once, and takes the waiting counts along. Nothing is dropped: the log still says what the address is owed. The
/// pauses are only in memory, so a node that takes over sends one message early. Not thread-safe.
/// </summary>
internal sealed class FamilyPauses(ITaskReader tasks, TimeProvider time)
{
    public static readonly TimeSpan First = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Longest = TimeSpan.FromHours(1);

    /// <summary>Waiting incidents keep their places in the table, and a failed settlement must find one.</summary>
    private const int MaxWaiting = IncidentTable.MostTasks / 2;

    private readonly Dictionary<FamilyNews, (long SentAt, TimeSpan Pause, long Told)> _sent = [];

    public bool Delays(AlertMessage message) => message.Count < MaxWaiting && NewsOf(message).All(same =>
        same.Key is { } news && _sent.TryGetValue(news, out var last) && time.GetElapsedTime(last.SentAt) < last.Pause
        && (news.IsOver || !Findings.IsMuchWorse(last.Told + same.Count(), last.Told)));

    public void NoteSent(AlertMessage message)
    {
        foreach (var (news, _) in _sent.Where(one => time.GetElapsedTime(one.Value.SentAt) > 2 * Longest).ToArray())
            _sent.Remove(news);
        foreach (var same in NewsOf(message).Where(static same => same.Key is not null))
        {
            var pause = _sent.TryGetValue(same.Key!, out var last) ? last.Pause * 2 : First;
            _sent[same.Key!] = (time.GetTimestamp(), pause < Longest ? pause : Longest, last.Told + same.Count());
        }
    }

    private IEnumerable<IGrouping<FamilyNews?, Incident>> NewsOf(AlertMessage message) =>
        message.Incidents.GroupBy(incident => FamilyNews.Of(incident, tasks));
}
