using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Accounts;

/// <summary>
/// Answers "what is the state of Monday's run?". It joins the history, the open runs, the kept failure, the ledger and
/// the settled times with the cluster's log of failures. Not thread-safe.
/// </summary>
/// <param name="task">The task.</param>
/// <param name="listed">The log of failures.</param>
/// <param name="version">It matters only for one-time tasks. The applier must give the one in force for those.</param>
internal sealed class TaskAccount(
    TaskRecord task, IFailedRuns listed, ClusterVersion version = ClusterVersions.Newest) : RecordAccount(task)
{
    /// <summary>The failed runs that the history has dropped, but the state still has.</summary>
    public IEnumerable<FinishedRun> OlderFailures =>
        Listed(0, long.MaxValue).Select(static run => run.Ended!).Concat(
            Runs.Select(static run => run.Ended).OfType<FinishedRun>().Where(IsKeptFailure));

    /// <summary>Every time that the state names, oldest first. Of skipped times, it names the first and last.</summary>
    public IEnumerable<long> Times => Runs.Select(static run => run.ScheduledMs)
        .Concat(Skips.SelectMany(static skip => (long[])[skip.ScheduledMs, skip.LastScheduledMs]))
        .Concat(Debts.Select(static debt => debt.ScheduledMs))
        .Concat(listed.Between(Task.Id, 0, long.MaxValue).Select(static run => run.ScheduledMs))
        .Append(Task.QueuedDueMs).Where(static timeMs => timeMs != 0).Distinct().Order();

    /// <summary>Those of <see cref="Times"/> that need a success, oldest first.</summary>
    public IEnumerable<TimeAccount> Unsettled => Times.Select(At).Where(static time => time.IsUnsettled)
        .DistinctBy(static time => time.ScheduledMs);

    /// <summary>
    /// The latest failed time that is not settled, also during its retry; null for none. Runs with their own body come
    /// after those of the schedule.
    /// </summary>
    public TimeAccount? NextRepair
    {
        get
        {
            // A restore can set a task back to before a failure that the log of failures still has.
            var mayHaveFailed = Task.HasAnyFailure || listed.Between(Task.Id, 0, long.MaxValue) is [_, ..];
            var failed = (mayHaveFailed ? Times : []).Reverse().Select(At)
                .Where(static time => time is { HasFailed: true, IsUnsettled: true, IsBodyForgotten: false });
            return (Task.OwnBodies is null ? failed : failed.OrderBy(static time => time.HasOwnBody)).FirstOrDefault();
        }
    }

    private bool IsOrderedByEnd => IsOneTime && version.Has(Rule.LatestByTime);

    private ILookup<long, RunAccount> ByTime => field ??= Runs.ToLookup(static run => run.ScheduledMs);

    /// <summary>
    /// Knows no failure that the history has dropped. It is for the rules through which old log entries replay, and
    /// for a record of another cluster. No answer to a client or an alert uses it.
    /// </summary>
    public static TaskAccount WithoutFailureLog(TaskRecord task, ClusterVersion version = ClusterVersions.Newest) =>
        new(task, IFailedRuns.None, version);

    public RunAccount? FindRun(long sequence) => Runs.Find(run => run.Sequence == sequence) ?? FindListed(sequence);

    /// <summary>The runs that do the work of a time. The latest comes first.</summary>
    public List<RunAccount> RunsAt(long timeMs)
    {
        var all = IsOneTime ? Runs.Concat(Listed(0, long.MaxValue)) : ByTime[timeMs].Concat(Listed(timeMs, timeMs));

        // Each repetition of a periodic task's time has a higher number. A one-time task has two series of numbers.
        List<RunAccount> runs =
            [.. all.OrderBy(run => IsOrderedByEnd ? AgeOf(run) : 0).ThenByDescending(static run => run.Sequence)];

        // A predecessor or a new schedule can bring the very millisecond that a run with its own body has taken.
        if (Task.Ledger?.Find(timeMs) is not null || runs.Exists(static run => !run.HasOwnBody))
            runs.RemoveAll(static run => run.HasOwnBody);
        return runs;
    }

    /// <summary>The time of a run, or null if the state does not have that run.</summary>
    public TimeAccount? OfRun(long sequence) => FindRun(sequence) is { } run ? At(run.ScheduledMs) : null;

    public TimeAccount At(long timeMs)
    {
        var runs = RunsAt(timeMs);
        var entry = Task.Ledger?.Find(timeMs);
        var latest = runs.Find(static run => run.IsOpen) ?? runs.FirstOrDefault();
        var skip = latest is null ? Skips.Find(row => row.Touches(timeMs, timeMs)) : null;
        var body = Task.OwnBodies?.Find(timeMs);
        var hasOwnBody = latest?.HasOwnBody ?? skip?.HasOwnBody ?? (body is not null && entry is null);
        var time = new TimeAccount(latest?.ScheduledMs ?? timeMs)
        {
            HasOwnBody = hasOwnBody,
            IsBodyForgotten = hasOwnBody && (body is null || !Task.TakesOwnBodies),
            IsDueAgain = latest is { IsOnlyListed: true, HasOwnBody: false } && latest.ScheduledMs > ForgottenUntilMs
                && Task.IsStillDue(latest.ScheduledMs),
            Latest = latest,
            Skip = skip,
            Debt = entry is { State: not DebtState.Dismissed } ? entry : null,
            Work = runs.Select(static run => run.Work).Append(entry?.Work ?? skip?.Work ?? Work.None).Max(),
            HasFailed = entry?.Status == RunStatus.Failed || runs.Exists(static run => run.HasFailed),
        };
        if (time.Work <= Work.NotStarted && MayHaveFollowed(time))
            time = time with { Work = Work.Unknown };

        // The log of failures can know of a repetition that came after the backup of the task.
        var isDone = HasSucceeded(latest, runs) || (Task.Settled?.IsDone(timeMs) == true && !hasOwnBody
            && latest is not { IsOpen: true } && (latest is not { IsOnlyListed: true } || latest.Sequence == timeMs));
        time = time with { Standing = isDone ? Standing.Succeeded : StandingOf(time) };
        return time is { Latest: null, Debt: null, IsUnsettled: false } && !isDone && MayHaveForgotten(time)
            ? time with { IsForgotten = true }
            : time;
    }

    /// <summary>
    /// Whoever repeats a success asks for the work again, so the old success does not count. Marks say that, and
    /// not times: after a clock was set back, an old success would look new.
    /// </summary>
    private bool HasSucceeded(RunAccount? latest, List<RunAccount> runs)
    {
        if (latest?.Ended is not { } last)
            return false;

        var isRepaired = latest.IsOnlyListed && !listed.IsUnrepeated(Task.Id.Value, last.ScheduledMs, last.Sequence);
        var repeatsSuccess = (last.Marks & (RunMarks.Backfill | RunMarks.RepeatsSuccess | RunMarks.RepeatsSteps)) != 0;
        var beganMs = last.StartMs != 0 ? last.StartMs : last.EndMs;
        var otherHasSucceededSince = !IsOrderedByEnd && !repeatsSuccess
            && runs.Exists(run => run.Ended is { Status: RunStatus.Ok } success && success.EndMs > beganMs);
        return last.Status == RunStatus.Ok || isRepaired || otherHasSucceededSince;
    }

    /// <summary>
    /// The place of a run in the history, which has the order of the log. A run outside it is older, unless it is open
    /// or has ended after the backup from which the task was restored.
    /// </summary>
    private int AgeOf(RunAccount run)
    {
        if (run.Ended is not { } ended)
            return int.MinValue;

        var place = Rows.FindIndex(row => row.Sequence == ended.Sequence);
        var isAfterBackup = run.IsOnlyListed && ended.EndMs > (Task.LastRun?.EndMs ?? 0);
        return place >= 0 ? place : isAfterBackup ? -1 : int.MaxValue;
    }

    /// <summary>For a time without a known success. The first line that fits decides.</summary>
    private Standing StandingOf(TimeAccount time) => time switch
    {
        { Debt: null } when IsDismissed(time) => Standing.Dismissed,
        { Latest.IsOpen: true } => Standing.Open,
        { Latest: null, Skip: null, Debt: null or { Status: null } } when Task.IsStillDue(time.ScheduledMs) =>
            Standing.Coming,

        // The ledger does not notice when one of these times succeeds.
        { Result: null } when Task.Ledger?.IsAmongOlder(time.ScheduledMs) == true => Standing.Unknown,
        { Debt: null } when !IsOwedWithoutDebt(time) => Standing.NotOwed,
        { Debt: null, Result: null } => Standing.Unknown,
        _ => (time.Latest?.Ended?.Status ?? time.Debt?.Status) switch
        {
            RunStatus.Failed => Standing.Failed,
            RunStatus.Cancelled => Standing.Cancelled,
            _ => Standing.Skipped,
        },
    };

    /// <summary>
    /// Whether a follower may already have run for a time that it owes. It may have forgotten that run, or its backup
    /// may be older than the run. The log stores such a debt as skipped, without any work.
    /// </summary>
    private bool MayHaveFollowed(TimeAccount time)
    {
        if (time.Debt is not { } debt || !Task.IsFollower)
            return false;

        var hasNoRun = debt.Status == RunStatus.Skipped && time is { Latest: null, Skip: null or { Sequence: 0 } };
        var isMadeUp = time.Latest is { AfterRun: "" };
        var followsRepair = listed.RepairedMs(Task.Predecessor, time.ScheduledMs) != 0;
        return (hasNoRun || isMadeUp) && (MayHaveForgotten(time) || followsRepair);
    }

    private bool MayHaveForgotten(TimeAccount time) => Task.Settled is { } settled
        ? settled.HasForgotten(time.ScheduledMs, time.ScheduledMs) && !settled.IsDismissed(time.ScheduledMs)
        : time.Standing == Standing.Unknown && !Task.IsWatched && time.ScheduledMs <= ForgottenUntilMs
            && (time.ScheduledMs > Task.CreateTimeMs || Task.History is { ByHand: > 0 });

    /// <summary>A watched task marks a row of several skipped times if any of them is dismissed.</summary>
    private bool IsDismissed(TimeAccount time) => time.Latest is { } latest
        ? latest.Marks.HasFlag(RunMarks.Dismissed)
        : Task.Ledger?.Dismisses(time.ScheduledMs) == true || Task.Settled?.IsDismissed(time.ScheduledMs) == true
            || (time.Skip is { IsDismissed: true } skip
                && (Task.Ledger is null || !(IsOwedWithoutDebt(time) || (Task.IsFollower && skip.Missed > 1))));

    /// <summary>Whether a time needs a success although the ledger does not list it.</summary>
    private bool IsOwedWithoutDebt(TimeAccount time) => Task.Ledger switch
    {
        // Such a row of a follower only says that its predecessor has had no run.
        _ when Task.IsFollower && time.Skip is { Sequence: 0 } => false,
        null => true,
        _ when time.HasOwnBody => true,
        { Terms.OnlyLatest: true } ledger => time.ScheduledMs > ledger.SettledUntilMs,
        var ledger => ledger.IsAmongOlder(time.ScheduledMs) || time.Latest?.Marks.HasFlag(RunMarks.Extra) == true,
    };

    private bool IsKeptFailure(FinishedRun run) => KeptFailures.Contains(run, ReferenceEqualityComparer.Instance);

    private RunAccount? FindListed(long sequence) =>
        listed.Find(Task.Id, sequence) is { } run ? new(null, run) { IsOnlyListed = true } : null;

    /// <summary>The listed runs that the task has forgotten.</summary>
    private IEnumerable<RunAccount> Listed(long firstMs, long lastMs) =>
        listed.Between(Task.Id, firstMs, lastMs)
            .Where(one => ByTime[one.ScheduledMs].All(run => run.Sequence != one.Sequence))
            .Select(one => FindListed(one.Sequence)).OfType<RunAccount>();
}
