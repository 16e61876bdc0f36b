using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Counts the failed one-time tasks that were removed although nobody had retried or dismissed them, and names some
/// of them. Status warns about them. The table describes this cluster and not its tasks, so it is in no backup.
/// Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class DroppedFailures
{
    public const int MaxNamed = 1000;
    public const long ShownForMs = 7 * 24 * 3600 * 1000L;

    private const int FormerMaxNamed = 100;

    private readonly Lock _lock = new();

    // In the order in which they were dropped.
    private readonly List<DroppedTask> _latest = [];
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
        _latest.AddRange(stored?.Latest ?? []);
        _count = stored?.Count ?? 0;
        _firstMs = stored?.FirstMs ?? 0;
        _lastMs = _latest.LastOrDefault()?.TimeMs ?? 0;
    }

    /// <summary>Notes a dropped task. After a week without a dropped task, the count begins again.</summary>
    public void Add(TaskRecord task, long nowMs, ClusterVersion version)
    {
        lock (_lock)
        {
            if (_count == 0 || nowMs - _lastMs > ShownForMs)
            {
                _latest.Clear();
                _count = 0;
                _firstMs = nowMs;
            }

            if (_latest.Count == FormerMaxNamed && !version.Has(Rule.SharedDroppedFailures))
                _latest.RemoveAt(0);
            if (_latest.Count == MaxNamed)
                MakeRoom(nowMs);
            _latest.Add(new DroppedTask { TaskId = task.Id.Value, Name = task.Definition.Name, TimeMs = nowMs });
            _count++;
            _lastMs = nowMs;
        }
    }

    /// <summary>
    /// Chooses the tasks to keep. The state does not know the prefixes of teams, so the places are shared wherever
    /// names begin to differ. For example, "pay/" has 3 tasks and "shop/" has 900. Of 500 places, "pay/" needs 3, and
    /// "shop/" gets the rest, which it shares in the same way. Each group keeps its latest task.
    /// </summary>
    /// <param name="tasks">Oldest first. Their names are the same before <paramref name="position"/>.</param>
    private static List<DroppedTask> Share(List<DroppedTask> tasks, int places, int position)
    {
        if (tasks.Count <= places)
            return tasks;

        const int EndOfName = -1;
        var groups = tasks.GroupBy(task => position < task.Name.Length ? task.Name[position] : EndOfName)
            .OrderBy(static group => group.Count()).ToList();
        if (groups.Count > places || groups is [{ Key: EndOfName }])
            return tasks[^places..];

        // The smallest group comes first, and leaves what it does not need to the larger ones.
        List<DroppedTask> kept = [];
        foreach (var (index, group) in groups.Index())
            kept.AddRange(Share([.. group], (places - kept.Count) / (groups.Count - index), position + 1));
        return kept;
    }

    /// <summary>Frees half of the table, so that a flood of dropped tasks seldom has to share it anew.</summary>
    private void MakeRoom(long nowMs)
    {
        var shown = _latest.FindAll(task => nowMs - task.TimeMs <= ShownForMs);
        var kept = Share(shown, MaxNamed / 2, position: 0).ToHashSet(ReferenceEqualityComparer.Instance);
        _latest.RemoveAll(task => !kept.Contains(task));
    }
}
