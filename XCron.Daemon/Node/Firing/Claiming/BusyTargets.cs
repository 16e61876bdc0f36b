using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Carries the wait for a busy target from one owner to the next, through <see cref="TargetWaits"/>. The wait goes on
/// unless it is interrupted for longer than the misfire threshold. A note that is lost is made again.
/// </summary>
internal sealed class BusyTargets(ITaskReader tasks, FiringOptions options)
{
    /// <summary>So an interruption checks most a tenth of the threshold longer than it was.</summary>
    private const int NotesPerThreshold = 10;

    private readonly long _thresholdMs = (long)options.MisfireThreshold.TotalMilliseconds;
    private readonly Dictionary<(uint Host, string Queue), long> _heldSinceMs = [];

    /// <summary>The waits that are to be stored now, or null. Only for the thread of the timing loop.</summary>
    /// <param name="readyQueues">Those of this session.</param>
    /// <param name="isDraining">Whether it has given up its ready queues, and waits for its last callbacks.</param>
    /// <param name="nowMs">The wall clock.</param>
    public List<TargetWait>? FindNotes(ReadyQueues readyQueues, bool isDraining, long nowMs)
    {
        if (!isDraining)
        {
            _heldSinceMs.Clear();
            foreach (var ready in readyQueues.Ring)
            {
                if (ready is not { Due: > 0, Window.HeldSinceMs: not 0 and var sinceMs }
                    || _heldSinceMs.Count == TargetWaits.MaxWaits)
                    continue;
                var key = (ready.Key.Endpoint.Target.Host, ready.Key.Queue?.Name ?? "");
                _heldSinceMs[key] = Math.Min(sinceMs, _heldSinceMs.GetValueOrDefault(key, sinceMs));
            }
        }

        List<TargetWait>? notes = null;
        foreach (var ((host, queue), sinceMs) in _heldSinceMs)
        {
            var stored = Find(host, queue, sinceMs);
            if (Math.Abs(nowMs - (stored?.UntilMs ?? sinceMs)) < _thresholdMs / NotesPerThreshold)
                continue;
            var firstMs = Math.Min(sinceMs, stored?.SinceMs ?? sinceMs);
            (notes ??= []).Add(new TargetWait { Host = host, Queue = queue, SinceMs = firstMs, UntilMs = nowMs });
        }

        return tasks.Version.Has(Rule.StoredTargetWaits) ? notes : null;
    }

    /// <summary>When an earlier owner would have claimed a task if its target had been free; otherwise 0.</summary>
    /// <param name="task">The task.</param>
    /// <param name="seenMs">When this owner would have.</param>
    public long HeldSinceMs(TaskRecord task, long seenMs)
    {
        var host = TargetId.OfUrl(task.Definition.Utf8Url).Host;
        var dueMs = task.QueuedDueMs != 0 ? Math.Max(task.QueuedDueMs, task.LastRun?.EndMs ?? 0) : task.NextRunMs;
        return Find(host, task.Queue?.Name ?? "", seenMs) is { } wait && wait.SinceMs < seenMs
            ? Math.Max(wait.SinceMs, dueMs)
            : 0;
    }

    private TargetWait? Find(uint host, string queue, long atMs) =>
        tasks.TargetWaits.Find(host, queue) is { } wait && atMs - wait.UntilMs <= _thresholdMs ? wait : null;
}
