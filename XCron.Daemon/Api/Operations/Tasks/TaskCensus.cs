using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Goes through the matching tasks for a count by family, state and step of time. Of the tasks that these do not tell
/// apart, it usually reads only the earliest.
/// </summary>
/// <param name="fromMs">Where one of the steps begins.</param>
/// <param name="stepMs">The length of each step.</param>
internal sealed class TaskCensus(ITaskReader tasks, TimeProvider time, TaskFilter filter, long fromMs, long stepMs)
{
    /// <summary>Longer than it takes to count a shard.</summary>
    private const long SoonMs = 2000;

    /// <param name="count">For how many tasks this one stands. It is the earliest of them.</param>
    public delegate void Counter(in TaskFrame task, int count);

    /// <summary>For a count that needs more of a task, such as its queue.</summary>
    public bool ReadsEach { get; init; }

    /// <param name="dueByMs">Tasks without a run until this time may be left out.</param>
    public void Take(long dueByMs, Counter add, CancellationToken aborted)
    {
        using var all = filter.Scan(tasks);
        all.DueByMs = Math.Min(all.DueByMs, dueByMs);
        var found = new AlikeTasks(fromMs, stepMs);
        for (var shard = 0; shard < ShardId.Count; shard++)
        {
            aborted.ThrowIfCancellationRequested();
            found.Reset(soonMs: time.GetUtcNow().ToUnixTimeMilliseconds() + SoonMs);

            // A reader groups all shards or none, so nothing is counted yet.
            if (ReadsEach || !filter.IsOnlyByState || !tasks.TryGroupAlike(new ShardId(shard), all.Filter, found))
            {
                AddEach(all, add, aborted);
                return;
            }

            var frames = found.Frames.WrittenSpan;
            foreach (var count in found.Counts)
            {
                Add(frames, count, add);
                frames = frames[TaskFrame.LengthOf(frames)..];
            }

            using var others = new TaskScan(tasks, [.. found.Others]);
            AddEach(others, add, aborted);
        }
    }

    private void AddEach(TaskScan scan, Counter add, CancellationToken aborted)
    {
        while (scan.MoveNext())
        {
            aborted.ThrowIfCancellationRequested();
            Add(scan.Frame, count: 1, add);
        }
    }

    private void Add(ReadOnlySpan<byte> frame, int count, Counter add)
    {
        var task = new TaskFrame(frame);
        if (filter.Matches(task))
            add(task, count);
    }
}
