using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The tasks that have an open incident of one kind from the applier. The others need an alert from the reconciler.
/// Create it after the ids of the tasks in trouble are read, and before their records are. A task that fails or
/// recovers in between then does not seem to lack its incident.
/// </summary>
internal sealed class TaskIncidentIds(ITaskReader tasks, IncidentKind kind)
{
    /// <summary>When the incident of each task began.</summary>
    public Dictionary<TaskId, long> BeganMs { get; } = tasks.OpenIncidents.Where(incident => incident.Kind == kind)
        .ToDictionary(static incident => new TaskId((long)incident.Subject), static incident => incident.BeganMs);

    /// <summary>For a task that needs an alert.</summary>
    public IncompleteTraits TraitsOf(TaskId task) =>
        BeganMs.ContainsKey(task) ? IncompleteTraits.None : IncompleteTraits.WithoutIncident;
}
