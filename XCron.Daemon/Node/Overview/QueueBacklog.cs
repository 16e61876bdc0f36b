using System.Numerics;
using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The due runs that wait for one queue, and a forecast of when they will start. <see cref="QueueBacklogs"/> fills it
/// during one search, and status shows it. A run is "wanted" if the query selects its task, for example by team. The
/// forecast uses all runs, because they share the queue. The counts and times cover only the wanted runs.
/// </summary>
/// <param name="lateByMs">Now minus late_after. A run that has waited since this time or longer is late.</param>
internal sealed class QueueBacklog(TaskQueue queue, QueueProgress progress, long nowMs, long lateByMs)
{
    /// <summary>A forecast beyond a year says nothing.</summary>
    private const double MaxForecastMs = 365 * 86_400_000.0;

    // The recent rate of the queue, and from how many steps it was measured. A step is a first attempt, or a retry that
    // succeeds. Null if the queue is paused, or the rate is not known.
    private readonly (long Steps, double PerSecond)? _rate = queue.Limits.IsPaused ? null : progress.Read(nowMs);
    private readonly List<FoundTask> _tasks = [];

    // The runs by their age and by the time to their deadline. Both are rounded, so that the groups stay few.
    private readonly Dictionary<(long AgeMs, long LeftMs), (long All, long Wanted)> _groups = [];

    // All runs that wait. Unlike Count, this includes all retries and the runs that are not wanted.
    private long _waiting;

    // The failing runs of one-time tasks, and the wanted ones among them that have been failing for late_after.
    private long _retrying;
    private long _lateRetrying;

    public string Name => queue.Name;

    public QueueLimits Limits { get; } = queue.Limits;

    /// <summary>Since when the oldest run has waited, even if it is a retry. long.MaxValue if no run waits.</summary>
    public long OldestMs { get; private set; } = long.MaxValue;

    /// <summary>
    /// How many runs wait. This count, SinceMs and Tasks leave out the retries of one-time tasks, because the finding
    /// runs_retrying counts those retries.
    /// </summary>
    public long Count { get; private set; }

    /// <summary>Since when only the limits of the queue have held the oldest run back.</summary>
    public long SinceMs { get; private set; } = long.MaxValue;

    public IReadOnlyList<FoundTask> Tasks => _tasks;

    public bool HasDeadlines { get; private set; }

    public bool HasLongJobs { get; private set; }

    public bool IsLate => SinceMs <= lateByMs;

    public double? PerSecond => _rate?.PerSecond;

    /// <summary>When all runs that wait now will have started. Null if that is not known.</summary>
    public long? EndMs
    {
        get
        {
            var remainingMs = 1000 * _waiting / PerSecond;
            return remainingMs is > 0 and < MaxForecastMs ? nowMs + (long)remainingMs.Value : null;
        }
    }

    /// <summary>
    /// Whether the slots are mostly spent on attempts that fail, and runs_retrying says so. That is assumed if a run
    /// has been failing for late_after, and the failing runs are at least half as many as the recent steps.
    /// </summary>
    public bool IsServiceFailing => _lateRetrying > 0 && 2 * _retrying >= (_rate?.Steps ?? 0);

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
        if (isWanted)
            OldestMs = Math.Min(OldestMs, run.SinceMs);
        if (run.IsRetry && task.Definition.Type == TaskType.OneShot)
            return;

        var key = (RoundDuration(nowMs - run.SinceMs), RoundDuration(Math.Max(0, run.DeadlineMs - nowMs)));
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
        if (isWanted && failingSinceMs <= lateByMs)
            _lateRetrying++;
    }

    /// <summary>
    /// Returns how many runs will miss their deadline at the recent rate, or null if that rate is not known. For
    /// example, a queue starts 2 runs a second, and 100 runs of the same age have 30 seconds left. If 10 older runs
    /// start first, 50 of the 100 start in time, and 50 are at risk.
    /// </summary>
    public (long All, long Wanted)? CountAtRisk()
    {
        if (PerSecond is not { } perSecond)
            return null;

        // The oldest runs start first. Runs of the same age start in any order, and a run that expires takes no turn.
        var ahead = 0.0;
        var all = 0.0;
        var wanted = 0.0;
        foreach (var sameAge in _groups.GroupBy(static one => one.Key.AgeMs).OrderByDescending(static one => one.Key))
        {
            var together = sameAge.Sum(static one => one.Value.All);
            var expired = 0.0;
            foreach (var ((_, leftMs), runs) in sameAge)
            {
                var turnsInTime = (perSecond * leftMs / 1000) - ahead;
                var lateShare = 1 - Math.Clamp(turnsInTime / together, 0, 1);
                expired += lateShare * runs.All;
                wanted += lateShare * runs.Wanted;
            }

            all += expired;
            ahead += together - expired;
        }

        return ((long)Math.Round(all), (long)Math.Round(wanted));
    }

    /// <summary>Keeps the highest seven bits, which is exact to 2 %.</summary>
    private static long RoundDuration(long ms)
    {
        var dropped = Math.Max(0, BitOperations.Log2((ulong)ms) - 6);
        return ms >> dropped << dropped;
    }
}
