using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Counts the failed one-time tasks that were removed although nobody had retried or dismissed them, and names the
/// latest of them. Status warns about them. The table describes this cluster and not its tasks, so it is in no backup.
/// Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class DroppedFailures
{
    public const int MaxNamed = 100;
    public const long ShownForMs = 7 * 24 * 3600 * 1000L;

    private readonly Lock _lock = new();
    private readonly Queue<DroppedTask> _latest = [];
    private long _count;
    private long _firstMs;
    private long _lastMs;

    /// <summary>Null if none was ever dropped. Do not modify its tasks.</summary>
    public DroppedTasks? Read()
    {
        lock (_lock)
            return _count == 0 ? null : new() { Count = _count, FirstMs = _firstMs, Latest = { _latest } };
    }

    public void Load(DroppedTasks? stored)
    {
        foreach (var task in stored?.Latest ?? [])
            _latest.Enqueue(task);
        _count = stored?.Count ?? 0;
        _firstMs = stored?.FirstMs ?? 0;
        _lastMs = _latest.LastOrDefault()?.TimeMs ?? 0;
    }

    /// <summary>Notes a dropped task. After a week without a dropped task, the count begins again.</summary>
    public void Add(TaskRecord task, long nowMs)
    {
        lock (_lock)
        {
            if (_count == 0 || nowMs - _lastMs > ShownForMs)
            {
                _latest.Clear();
                _count = 0;
                _firstMs = nowMs;
            }

            if (_latest.Count == MaxNamed)
                _latest.Dequeue();
            _latest.Enqueue(new DroppedTask { TaskId = task.Id.Value, Name = task.Definition.Name, TimeMs = nowMs });
            _count++;
            _lastMs = nowMs;
        }
    }
}
