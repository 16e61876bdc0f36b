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

    /// <summary>A queue that reaches this share of its max_per_second is limited by it.</summary>
    private const double ShareOfRate = 0.8;

    /// <summary>While other runs wait, retries with retry.for get this share of the turns.</summary>
    private const double ShareOfRetries = 1.0 / 8;

    /// <summary>Before so many attempts have ended, nobody knows how long a usual one takes.</summary>
    private const int EnoughEnds = 3;

    /// <summary>
    /// Until an attempt has ended, the rate is a guess: one long job says nothing about the run behind it. But if more
    /// runs than this wait, they need time of their own, and a warning must not wait for a better rate.
    /// </summary>
    private const int MaxRunsWithoutGuess = 10;

    private readonly long _sinceLastStartMs = Math.Max(0, nowMs - progress.LastStartMs);
    private readonly long _running = queue.Running;

    // Null if the queue is paused, or the rate is not known.
    private readonly QueueRate? _rate = queue.Limits.IsPaused ? null : progress.Read(nowMs);
    private readonly List<FoundTask> _tasks = [];

    // The runs by their age and by the time to their deadline. Both are rounded, so that the groups stay few. Retries
    // that use the budget start in any order, so they are apart, and all have the age 0.
    private readonly Dictionary<(long AgeMs, long LeftMs), (long All, long Wanted)> _groups = [];
    private readonly Dictionary<(long AgeMs, long LeftMs), (long All, long Wanted)> _retryGroups = [];

    // All runs that need a turn. Unlike Count, this includes those that are not wanted, and retries that are not due.
    private long _waiting;
    private bool _hasRetryAtFailingService;

    // The due runs that have nearly no time left.
    private (long All, long Wanted) _urgent;

    public string Name => queue.Name;

    public QueueLimits Limits { get; } = queue.Limits;

    /// <summary>Since when the oldest run has waited. long.MaxValue if no run waits.</summary>
    public long OldestMs { get; private set; } = long.MaxValue;

    public long Count { get; private set; }

    /// <summary>Since when only the limits of the queue have held the oldest run back.</summary>
    public long SinceMs { get; private set; } = long.MaxValue;

    public IReadOnlyList<FoundTask> Tasks => _tasks;

    public bool HasDeadlines { get; private set; }

    public bool HasLongJobs { get; private set; }

    /// <summary>Whether a run is late. A retry counts only if its service works, and so waits for the queue.</summary>
    public bool IsLate { get; private set; }

    /// <summary>Whether a run is late that is no retry of a one-time task.</summary>
    public bool IsFirstAttemptLate { get; private set; }

    /// <summary>
    /// Whether the queue has runs that can still miss their deadline, but do not wait for a turn now. They are due but
    /// paused, or wait for the time of their retry.
    /// </summary>
    public bool HasSuspendedRuns { get; set; }

    /// <summary>Null if it is not known.</summary>
    public double? PerSecond =>
        _rate is { Ends: 0 } && IsFull && _waiting <= MaxRunsWithoutGuess ? null : _rate?.PerSecond;

    public bool ReachesItsRate => Limits.MaxPerSecond > 0 && !(PerSecond < ShareOfRate * Limits.MaxPerSecond);

    /// <summary>
    /// Whether the rate is good enough for a warning. The first long jobs may be slower than the others. But if they
    /// hang until a run has used half of its time, somebody must be told.
    /// </summary>
    public bool IsRateTrusted => _rate is { } rate && (rate.Ends >= EnoughEnds || ReachesItsRate || IsHalfOver);

    /// <summary>
    /// Whether runs will miss their deadline even at the full max_per_second, and half of their time is gone, as after
    /// a long pause. That needs no measurement, and a warning that waited for one could come too late.
    /// </summary>
    public bool IsHopeless =>
        Limits is { MaxPerSecond: > 0, IsPaused: false } && IsHalfOver && CountAtRisk(Limits.MaxPerSecond).All > 0;

    /// <summary>Whether a stall must be reported now, if the warning is to come before runs expire.</summary>
    public bool IsStallUrgent => IsStalled && _urgent.All > 0;

    /// <summary>Whether all depends on when a stall ends, so that the rate says nothing.</summary>
    public bool DependsOnStall => IsStallUrgent || (IsStalled && _rate is not { Ends: > 0 });

    /// <summary>When all runs that wait now will have started. Null if unknown, as while most fail.</summary>
    public long? EndMs
    {
        get
        {
            if (_rate is { IsTroubled: true } || DependsOnStall || PerSecond is not { } perSecond)
                return null;
            var remainingMs = 1000 * (_waiting - TurnsUnderWay(perSecond)) / perSecond;
            return remainingMs is > 0 and < MaxForecastMs ? nowMs + (long)remainingMs : null;
        }
    }

    /// <summary>Whether the slots are mostly spent on attempts that fail, and runs_retrying will say so.</summary>
    public bool IsServiceFailing => _hasRetryAtFailingService && _rate is { IsTroubled: true } && !IsHopeless;

    /// <summary>
    /// Whether runs_retrying explains why the rate is low. After an outage that has an alert, that holds for
    /// late_after.
    /// </summary>
    public bool IsExplainedByService { get; set; }

    /// <summary>Whether the forecast has said for long enough that runs will miss their deadline.</summary>
    public bool IsRunningOut { get; set; }

    /// <summary>
    /// Whether the queue has had a backlog for late_after. <see cref="IsLate"/> does not show that, because it includes
    /// the time for which a task was paused.
    /// </summary>
    public bool HasLasted { get; set; }

    private long LateAfterMs => nowMs - lateByMs;

    private bool IsFull => Limits is { MaxConcurrent: > 0, IsPaused: false } && _running >= Limits.MaxConcurrent;

    /// <summary>
    /// Whether all slots are taken, and no run has started for late_after although the rate says that one should have.
    /// </summary>
    private bool IsStalled => IsFull && _sinceLastStartMs >= LateAfterMs
        && (_rate is not { Ends: > 0 } rate || TurnsUnderWay(rate.PerSecond) >= 1);

    private bool IsHalfOver => _groups.Keys.Any(static group => group.AgeMs >= group.LeftMs);

    /// <summary>Adds a due run, or a retry. One that is not due yet needs a turn too, but does not wait.</summary>
    public void Add(in TaskFrame task, in WaitingRun run, bool isWanted, bool isAtFailingService)
    {
        _waiting++;
        var groups = run.UsesBudget ? _retryGroups : _groups;
        var ageMs = run.UsesBudget ? 0 : RoundDuration(Math.Max(0, nowMs - run.SinceMs));
        var leftMs = RoundDuration(Math.Max(0, run.DeadlineMs - nowMs));
        ref var group = ref CollectionsMarshal.GetValueRefOrAddDefault(groups, (ageMs, leftMs), out _);
        var urgent = run.SinceMs <= nowMs && IsUrgent(leftMs, task.Definition.DeadlineMs) ? 1 : 0;
        group.All++;
        _urgent.All += urgent;
        if (!isWanted)
            return;

        group.Wanted++;
        _urgent.Wanted += urgent;
        HasDeadlines |= run.DeadlineMs != long.MaxValue;
        if (run.SinceMs > nowMs)
            return;

        Count++;
        OldestMs = Math.Min(OldestMs, run.SinceMs);
        var sinceMs = Math.Max(run.SinceMs, progress.ResumedMs);
        var isLate = sinceMs <= lateByMs;
        SinceMs = Math.Min(SinceMs, sinceMs);
        IsLate |= isLate && !isAtFailingService;
        IsFirstAttemptLate |= isLate && !(run.IsRetry && task.Definition.Type == TaskType.OneShot);
        if (_tasks.Count == Findings.MaxOfKind)
            return;
        _tasks.Add(FoundTasks.Of(task.Id, task.Definition));
        HasLongJobs |= task.Definition.IsAsync;
    }

    /// <summary>Notes a wanted run whose attempts fail, without evidence that its service works.</summary>
    public void NoteFailingService() => _hasRetryAtFailingService = true;

    /// <summary>
    /// Returns how many runs will miss their deadline at the recent rate, or null if that rate is not known. For
    /// example, a queue starts 2 runs a second, and 100 runs of the same age have 30 seconds left. If 10 older runs
    /// start first, 50 of the 100 start in time, and 50 are at risk. In a stall, the urgent runs are at risk anyway.
    /// </summary>
    public (long All, long Wanted)? CountAtRisk()
    {
        if (_waiting == 0)
            return (0, 0);

        (long All, long Wanted)? forecast = PerSecond is { } perSecond ? CountAtRisk(perSecond) : null;
        return IsStallUrgent && _urgent.All > (forecast?.All ?? 0) ? _urgent : forecast;
    }

    /// <summary>A run is urgent in its last tenth or its last late_after, but never in its first half.</summary>
    private bool IsUrgent(long leftMs, long deadlineMs) =>
        leftMs <= Math.Min(deadlineMs / 2, Math.Max(deadlineMs / 10, LateAfterMs));

    /// <summary>
    /// The part of the next turns that the attempts in progress have done. If jobs take ten minutes, and one has run
    /// for nine, that is 0.9, and the next run starts in a minute.
    /// </summary>
    private double TurnsUnderWay(double perSecond) =>
        Math.Min(Math.Max(1, _running), perSecond * _sinceLastStartMs / 1000);

    private (long All, long Wanted) CountAtRisk(double perSecond)
    {
        var retries = _retryGroups.Values.Sum(static runs => runs.All);
        var ofOthers = CountAtRisk(_groups, perSecond, share: 1 - ShareOfRetries, rivals: retries);
        var ofRetries = CountAtRisk(_retryGroups, perSecond, share: ShareOfRetries, rivals: _waiting - retries);
        return ((long)Math.Round(ofOthers.All + ofRetries.All), (long)Math.Round(ofOthers.Wanted + ofRetries.Wanted));
    }

    /// <param name="share">The share of the turns that these runs get while their rivals wait too.</param>
    /// <param name="rivals">How many runs of the other kind wait.</param>
    private (double All, double Wanted) CountAtRisk(
        Dictionary<(long AgeMs, long LeftMs), (long All, long Wanted)> groups, double perSecond, double share,
        long rivals)
    {
        // The oldest runs start first. Runs of the same age start in any order, and a run that expires takes no turn.
        var ahead = 0.0;
        var all = 0.0;
        var wanted = 0.0;
        foreach (var sameAge in groups.GroupBy(static one => one.Key.AgeMs).OrderByDescending(static one => one.Key))
        {
            var together = sameAge.Sum(static one => one.Value.All);
            var expired = 0.0;
            foreach (var ((_, leftMs), runs) in sameAge.Where(static one => one.Key.LeftMs < MaxForecastMs))
            {
                var turns = leftMs == 0 ? 0 : Math.Floor(TurnsUnderWay(perSecond) + (perSecond * leftMs / 1000));
                var turnsInTime = Math.Max(share * turns, turns - rivals) - ahead;
                var lateShare = 1 - Math.Clamp(turnsInTime / together, 0, 1);
                expired += lateShare * runs.All;
                wanted += lateShare * runs.Wanted;
            }

            all += expired;
            ahead += together - expired;
        }

        return (all, wanted);
    }

    /// <summary>Keeps the highest seven bits, which is exact to 2 %.</summary>
    private static long RoundDuration(long ms)
    {
        var dropped = Math.Max(0, BitOperations.Log2((ulong)ms) - 6);
        return ms >> dropped << dropped;
    }
}
