using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The whole state after one log entry, from which snapshots and backups are written. Any thread can read the view
/// while the state goes on changing.
/// </summary>
/// <param name="Header">Everything but the tasks. Do not modify it.</param>
/// <param name="Tasks">The tasks. A task that changes later is kept twice until the view is disposed.</param>
internal sealed record StateView(SnapshotHeader Header, FrozenTasks Tasks) : IDisposable
{
    /// <summary>Returns a task as <see cref="Records"/> shows it, or null to leave it out.</summary>
    public Func<TaskRecord, TaskRecord?> Show { get; init; } = static task => task;

    /// <summary>The tables must not change during this call.</summary>
    public static StateView Of(StateTables tables)
    {
        var tasks = tables.Tasks.Freeze();
        var header = SnapshotFormat.HeaderOf(tables.Owners, tables.Counters.Copy(), tables.Queues, tasks.Count);
        header.Calendars.Add(tables.Calendars.All.Select(static calendar => calendar.Message));
        header.Alerts = tables.Alerts.Read();
        tables.Failures.WriteTo(header);
        tables.Journal.WriteTo(header);
        tables.Start.WriteTo(header);
        header.Dropped = tables.Dropped.Read();
        header.TargetWaits.Add(tables.TargetWaits.All);
        header.LastTaskId = tables.Ids.Last;
        header.SweptDueMs = tables.SweptDueMs;
        header.Version = (uint)tables.Version;
        return new StateView(header, tasks);
    }

    /// <summary>Returns the tasks. Can be called only once.</summary>
    public IEnumerable<TaskRecord> Records() => Tasks.Tasks().Select(Show).OfType<TaskRecord>();

    public void Dispose() => Tasks.Dispose();
}
