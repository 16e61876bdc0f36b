using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Limits the incidents of tasks. A task that gets none is not forgotten: status finds it in the state, and the
/// reconciler reports it, together with its family.
/// </summary>
internal sealed class IncidentQuota(IncidentTable table, AlertDeliveries deliveries)
{
    public const int MaxTasks = 1000;

    /// <summary>For periodic tasks, whose incidents can stay open for long. A webhook lists as many at once.</summary>
    public const int MaxOfFamily = 100;

    private readonly FormerIncidentQuota _former = new(table, deliveries);

    // The revision of the table in which no room was found. The search is not repeated for each of many failures.
    private long _fullAt;

    /// <summary>Begins an incident of a task. Returns null if there is no room.</summary>
    public Incident? Begin(IncidentKey key, TaskRecord task, long nowMs, bool wasFailing, ClusterVersion version)
    {
        if (!version.Has(Rule.FamiliesShareIncidents))
            return _former.Begin(key, task, nowMs, wasFailing);

        var name = task.Definition.Name;
        var hasFullFamily = task.Definition.Type == TaskType.Periodic && name.Length > 0
            && table.CountOfFamily(key.Kind, name) >= MaxOfFamily;
        var hasRoom = table.Contains(key) || (!hasFullFamily && (table.TaskCount < MaxTasks || TryMakeRoom()));
        return hasRoom ? table.Begin(key, name, nowMs) : null;
    }

    /// <summary>
    /// Removes an incident that no future run can end, and that one address has received. If all addresses had to have
    /// it, a single address that is down would keep new failures from the others.
    /// </summary>
    private bool TryMakeRoom()
    {
        if (_fullAt != table.Revision
            && table.Finished.FirstOrDefault(
                incident => incident.LastNotification() <= deliveries.ToAny) is { } replaced)
        {
            table.Remove(replaced);
            return true;
        }

        _fullAt = table.Revision;
        return false;
    }
}
