using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Goes through the matching tasks for a count by family, state and step of time. Of the tasks that these do not tell
/// apart, it usually reads only one.
/// </summary>
/// <param name="fromMs">Where one of the steps begins.</param>
/// <param name="stepMs">The length of each step.</param>
internal sealed class TaskCensus(ITaskReader tasks, TimeProvider time, TaskFilter filter, long fromMs, long stepMs)
{
    /// <summary>Longer than it takes to count a shard.</summary>
    private const long SoonMs = 2000;

    /// <summary>How many tasks can be grouped in the time that it takes to read one.</summary>
    private const int GroupedPerRead = 50;

    /// <param name="count">How many tasks this one represents. It has the earliest of their due times.</param>
    public delegate void Counter(in TaskFrame task, int count);

    /// <summary>For a count that needs more of a task, such as its queue.</summary>
    public bool ReadsEach { get; init; }

    /// <summary>Tasks with one of these traits are left out.</summary>
    public TaskTraits WithoutTraits { get; init; }

    /// <param name="dueByMs">Tasks without a run until this time may be left out.</param>
    public void Take(long dueByMs, Counter add, CancellationToken aborted)
    {
        using var all = filter.Scan(tasks);
        all.Filter = all.Filter with { DueByMs = Math.Min(all.DueByMs, dueByMs), WithoutTraits = WithoutTraits };
        var found = new AlikeTasks(fromMs, stepMs, filter.IsSameFor);
        for (var shard = 0; shard < ShardId.Count; shard++)
        {
            aborted.ThrowIfCancellationRequested();
            found.SoonMs = time.GetUtcNow().ToUnixTimeMilliseconds() + SoonMs;
            found.Others.Clear();
            var oldGroups = found.Groups.Count;

            // The first shard decides whether to group at all, so nothing is counted yet.
            if (ReadsEach || !filter.IsOnlyByNameAndState || !tasks.TryGroupAlike(new(shard), all.Filter, found)
                || (shard == 0 && AreNamesFaster(all, found)))
            {
                AddEach(all, add, aborted);
                return;
            }

            // A caller has room for only so many families, so it learns of a group before the other tasks.
            AddGroups(found.Groups[oldGroups..], add);
            using var others = new TaskScan(tasks, [.. found.Others]);
            AddEach(others, add, aborted);
        }

        AddGroups(found.Groups, add);
    }

    /// <summary>Whether few tasks have the names of the filter, such as those of one tenant.</summary>
    private bool AreNamesFaster(TaskScan all, AlikeTasks firstShard)
    {
        List<TaskId> named = [];
        var reads = firstShard.Others.Count + (firstShard.Groups.Sum(static group => group.Count) / GroupedPerRead);
        return tasks.TryFindNamed(new ShardId(0), after: default, all.Filter, all.Names, named) && named.Count <= reads;
    }

    private void AddGroups(List<AlikeGroup> groups, Counter add)
    {
        foreach (var group in groups.Where(static group => group.Count > 0))
        {
            Add(group.Sample, group.Count, add);
            group.Count = 0;
        }
    }

    private void AddEach(TaskScan scan, Counter add, CancellationToken aborted)
    {
        while (scan.MoveNext())
        {
            aborted.ThrowIfCancellationRequested();
            Add(new TaskFrame(scan.Frame), count: 1, add);
        }
    }

    private void Add(in TaskFrame task, int count, Counter add)
    {
        if (filter.Matches(task))
            add(task, count);
    }
}
