using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Limits the incidents of tasks in logs from before <see cref="Rule.FamiliesShareIncidents"/>. When the table is full,
/// a task that begins to fail replaces an incident that was already reported. If that is not possible, the task is only
/// counted in one overflow incident.
/// </summary>
internal sealed class FormerIncidentQuota
{
    private const int MaxTasks = IncidentQuota.MaxTasks;
    private const int Half = MaxTasks / 2;

    private static readonly IncidentKey Overflow = new(IncidentKind.MoreFailing, Subject: 0);

    private readonly IncidentTable _table;
    private readonly AlertDeliveries _deliveries;

    // The revision of the table in which no room was found, for a task that begins to fail and for a task that keeps
    // failing. The search is then not repeated for each of many failures.
    private (long ForNew, long ForFailing) _fullAt;

    public FormerIncidentQuota(IncidentTable table, AlertDeliveries deliveries)
    {
        _table = table;
        _deliveries = deliveries;
        table.Removed += EndOverflowIfHalfIsFree;
    }

    /// <summary>Begins an incident of a task. If there is no room, returns the overflow incident instead.</summary>
    public Incident Begin(IncidentKey key, TaskRecord task, long nowMs, bool wasFailing)
    {
        if (_table.Contains(key) || _table.TaskCount < MaxTasks || TryMakeRoom(wasFailing))
            return _table.Begin(key, task.Definition.Name, nowMs);

        // If an address has already received the overflow incident, a higher count would send no alert. So a task that
        // begins to fail starts a new one.
        if (!wasFailing && _table.FindOpen(Overflow) is { } earlier && earlier.Opened <= _deliveries.ToAny)
            _table.Remove(earlier);
        return _table.FindOpen(Overflow) ?? _table.Begin(Overflow, name: "", nowMs);
    }

    private static Incident? OldestIfOverHalf(IEnumerable<Incident> candidates) =>
        candidates.Skip(Half).Any() ? candidates.First() : null;

    private bool TryMakeRoom(bool wasFailing)
    {
        ref var fullAt = ref wasFailing ? ref _fullAt.ForFailing : ref _fullAt.ForNew;
        if (fullAt != _table.Revision && FindReplaceable(wasFailing) is { } replaced)
        {
            _table.Remove(replaced);
            return true;
        }

        fullAt = _table.Revision;
        return false;
    }

    /// <summary>
    /// Only an incident that one address has received can be replaced. If all addresses had to have it, a single
    /// address that is down would keep new failures from the others.
    /// </summary>
    private Incident? FindReplaceable(bool wasFailing)
    {
        var delivered = _deliveries.ToAny;
        var reported = _table.All.Where(incident => incident.IsOfTask() && incident.LastNotification() <= delivered);
        var finished = _table.Finished.Where(incident => incident.LastNotification() <= delivered);

        // A task that keeps failing gets room only after a flood of finished tasks. Otherwise, such tasks would replace
        // each other, and be reported again and again.
        if (wasFailing)
            return OldestIfOverHalf(finished);

        // A task that begins to fail replaces a finished task, or else the oldest task, whose recovery is then not
        // reported. But while half of the table is not reported yet, this is a flood, and failing tasks stay.
        if (finished.FirstOrDefault() is { } oldestFinished)
            return oldestFinished;

        // Notification numbers are unique across incidents. That usually saves counting the reported incidents.
        var mostUnreported = Math.Max(0, _table.LastNotification - delivered);
        return _table.TaskCount - mostUnreported > Half ? reported.First() : OldestIfOverHalf(reported);
    }

    private void EndOverflowIfHalfIsFree(Incident removed)
    {
        if (removed.IsOfTask() && _table.TaskCount <= Half && _table.FindOpen(Overflow) is { } overflow)
            _table.End(overflow, nowMs: 0, needsNotification: false);
    }
}
