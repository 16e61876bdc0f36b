using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// A run that waits for a busy target is not missed, even if its owner changes meanwhile. So the owner writes notes to
/// the log (<see cref="TargetWaits"/>) that say since when runs have waited for a host, and the next owner reads them.
/// </summary>
/// <remarks>
/// Runs wait from 9:00, and their owner dies at 9:10. The next owner plans them as of 9:00, unless more than the
/// misfire threshold has passed since the last note. A note that is lost is written again.
/// </remarks>
internal sealed class BusyTargets(ITaskReader tasks, FiringOptions options)
{
    /// <summary>A note is renewed this often within the misfire threshold, so it is never much too old.</summary>
    private const int NotesPerThreshold = 10;

    private readonly long _thresholdMs = (long)options.MisfireThreshold.TotalMilliseconds;

    // Since when due runs of this session have waited, by host and queue. The queue is "" for tasks without one.
    private readonly Dictionary<(uint Host, string Queue), long> _waitingSinceMs = [];

    /// <summary>
    /// Returns the notes that are to be written now, or null. A session that is draining has given up its shards and
    /// waits for its last callbacks. It renews the waits that it last had. Only for the thread of the timing loop.
    /// </summary>
    public List<TargetWait>? FindNotes(ReadyQueues readyQueues, bool isDraining, long nowMs)
    {
        if (!isDraining)
            CollectWaits(readyQueues);

        List<TargetWait>? notes = null;
        foreach (var ((host, queue), sinceMs) in _waitingSinceMs)
        {
            // If a stored wait ended shortly before this one began, this one continues it and keeps its start.
            var stored = Find(host, queue, sinceMs);

            // A wait needs no note while it is new, or was just noted. A clock that is set back also renews the note.
            var notedUntilMs = stored?.UntilMs ?? sinceMs;
            if (Math.Abs(nowMs - notedUntilMs) < _thresholdMs / NotesPerThreshold)
                continue;
            var firstMs = Math.Min(sinceMs, stored?.SinceMs ?? sinceMs);
            notes ??= [];
            notes.Add(new TargetWait { Host = host, Queue = queue, SinceMs = firstMs, UntilMs = nowMs });
        }

        return notes;
    }

    /// <summary>
    /// Since when a task has waited for its busy target under an earlier owner. 0 if no note shows such a wait. The
    /// task's lateness is judged as of that time.
    /// </summary>
    /// <remarks>
    /// This owner first sees the task at 9:11, which is <paramref name="seenMs"/>. A note says that runs waited from
    /// 9:00 to 9:10. If the task was due at 9:05, the result is 9:05, and the task is not late.
    /// </remarks>
    public long WaitedSinceMs(TaskRecord task, long seenMs)
    {
        var host = TargetId.OfUrl(task.Definition.Utf8Url).Host;

        // A queued time could not start before the previous run had ended.
        var dueMs = task.QueuedDueMs != 0 ? Math.Max(task.QueuedDueMs, task.LastRun?.EndMs ?? 0) : task.NextRunMs;
        return Find(host, task.Queue?.Name ?? "", seenMs) is { } wait && wait.SinceMs < seenMs
            ? Math.Max(wait.SinceMs, dueMs)
            : 0;
    }

    private void CollectWaits(ReadyQueues readyQueues)
    {
        _waitingSinceMs.Clear();
        foreach (var ready in readyQueues.Ring)
        {
            var sinceMs = ready.Window?.HeldSinceMs ?? 0;
            var waitsForTarget = ready.Due > 0 && sinceMs != 0;
            if (!waitsForTarget || _waitingSinceMs.Count == TargetWaits.MaxWaits)
                continue;
            var key = (ready.Key.Endpoint.Target.Host, ready.Key.Queue?.Name ?? "");
            _waitingSinceMs[key] = Math.Min(sinceMs, _waitingSinceMs.GetValueOrDefault(key, sinceMs));
        }
    }

    /// <summary>Returns the stored wait, unless it had ended more than the misfire threshold before the time.</summary>
    private TargetWait? Find(uint host, string queue, long atMs) =>
        tasks.TargetWaits.Find(host, queue) is { } wait && atMs - wait.UntilMs <= _thresholdMs ? wait : null;
}
