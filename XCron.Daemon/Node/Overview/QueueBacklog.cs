using System.Numerics;
using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The due runs that wait for one queue, and a forecast for them. The forecast needs all of them, but the figures are
/// only about those that the query wants. Only its search changes it.
/// </summary>
internal sealed class QueueBacklog(TaskQueue queue, QueueProgress progress, long nowMs, long lateByMs)
{
    /// <summary>A forecast beyond a year says nothing.</summary>
    private const double MaxForecastMs = 365 * 86_400_000.0;

    private readonly (long Steps, double PerSecond)? _pace = queue.Limits.IsPaused ? null : progress.Read(nowMs);
    private readonly List<FoundTask> _tasks = [];

    // The runs by their age and by the time to their deadline. Both are rounded, so that the groups stay few.
    private readonly Dictionary<(long AgeMs, long LeftMs), (long All, long Wanted)> _groups = [];
    private long _waiting;
    private long _retrying;
    private long _lateRetrying;

    public string Name => queue.Name;

    public QueueLimits Limits { get; } = queue.Limits;

    /// <summary>Since when the oldest has waited, also if it is a retry. The maximum if none waits.</summary>
    public long OldestMs { get; private set; } = long.MaxValue;

    /// <summary>This and the following leave out the retries of one-time tasks, which runs_retrying counts.</summary>
    public long Count { get; private set; }

    /// <summary>Since when the oldest could have gone, but for the limits of the queue.</summary>
    public long SinceMs { get; private set; } = long.MaxValue;

    public IReadOnlyList<FoundTask> Tasks => _tasks;

    public bool HasDeadlines { get; private set; }

    public bool HasLongJobs { get; private set; }

    public bool IsLate => SinceMs <= lateByMs;

    public double? PerSecond => _pace?.PerSecond;

    /// <summary>When all that wait now will have had their turn. Null if that is not known.</summary>
    public long? EndMs =>
        1000 * _waiting / PerSecond is > 0 and < MaxForecastMs and var leftMs ? nowMs + (long)leftMs : null;

    /// <summary>Whether the slots are mostly spent on attempts that fail, and runs_retrying says so.</summary>
    public bool IsServiceFailing => _lateRetrying > 0 && 2 * _retrying >= (_pace?.Steps ?? 0);

    /// <summary>Whether the forecast has said for long enough that runs will miss their deadline.</summary>
    public bool IsRunningOut { get; set; }

    /// <summary>
    /// Whether the queue has had a backlog for late_after. <see cref="IsLate"/> does not show that, because it includes
    /// the time for which a task was paused.
    /// </summary>
    public bool HasLasted { get; set; }

    public void Add(in TaskFrame task, in WaitingRun run, bool isWanted)
    {
        _waiting++;
        OldestMs = isWanted ? Math.Min(OldestMs, run.SinceMs) : OldestMs;
        if (run.IsRetry && task.Definition.Type == TaskType.OneShot)
            return;

        var key = (Round(nowMs - run.SinceMs), Round(Math.Max(0, run.DeadlineMs - nowMs)));
        ref var group = ref CollectionsMarshal.GetValueRefOrAddDefault(_groups, key, out _);
        group.All++;
        if (!isWanted)
            return;

        group.Wanted++;
        Count++;
        SinceMs = Math.Min(SinceMs, Math.Max(run.SinceMs, progress.ResumedMs));
        HasDeadlines |= run.DeadlineMs != long.MaxValue;
        if (_tasks.Count == Findings.MaxOfKind)
            return;
        _tasks.Add(FoundTasks.Of(task.Id, task.Definition));
        HasLongJobs |= task.Definition.IsAsync;
    }

    /// <summary>Notes a run of a one-time task that has failed, whether its next attempt is due or not.</summary>
    public void AddRetrying(long failingSinceMs, bool isWanted)
    {
        _retrying++;
        _lateRetrying += isWanted && failingSinceMs <= lateByMs ? 1 : 0;
    }

    /// <summary>How many runs will miss their deadline at the recent rate. Null if that rate is not known.</summary>
    public (long All, long Wanted)? CountAtRisk()
    {
        if (PerSecond is not { } perSecond)
            return null;

        // The oldest go first. Those of the same age are mixed, and one that expires takes no turn.
        var ahead = 0.0;
        var all = 0.0;
        var wanted = 0.0;
        foreach (var sameAge in _groups.GroupBy(static one => one.Key.AgeMs).OrderByDescending(static one => one.Key))
        {
            var together = sameAge.Sum(static one => one.Value.All);
            var expired = 0.0;
            foreach (var ((_, leftMs), runs) in sameAge)
            {
                var lateShare = 1 - Math.Clamp(((perSecond * leftMs / 1000) - ahead) / together, 0, 1);
                expired += lateShare * runs.All;
                wanted += lateShare * runs.Wanted;
            }

            all += expired;
            ahead += together - expired;
        }

        return ((long)Math.Round(all), (long)Math.Round(wanted));
    }

    /// <summary>Keeps the highest seven bits, which is exact to 2 %.</summary>
    private static long Round(long ms)
    {
        var dropped = Math.Max(0, BitOperations.Log2((ulong)ms) - 6);
        return ms >> dropped << dropped;
    }
}
