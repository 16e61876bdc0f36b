using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Views;

/// <summary>
/// Answers "what is the state of Monday's run?" for the rules, the API and alerts. It joins what the task's record has
/// (history, open runs, kept failures, ledger, settled and unresolved times) with the cluster's log of failures. Start
/// reading at <see cref="At"/>. A run is "only listed" if the log of failures has it and the record does not. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// The version matters only for one-time tasks. For them, the applier must pass the cluster's version.
/// </remarks>
internal sealed class TaskRunsView(
    TaskRecord task, IFailedRuns listed, ClusterVersion version = ClusterVersions.Newest) : RecordRunsView(task)
{
    /// <summary>The failed runs that the history has dropped, but the state still has.</summary>
    public IEnumerable<FinishedRun> OlderFailures
    {
        get
        {
            var onlyListed = OnlyListedRuns(0, long.MaxValue).Select(static run => run.Ended!);
            var keptByRecord = Runs.Select(static run => run.Ended).OfType<FinishedRun>().Where(IsKeptFailure);
            return onlyListed.Concat(keptByRecord);
        }
    }

    /// <summary>
    /// Every scheduled time that the state mentions, oldest first. For a row of several skipped times, only the first
    /// and the last are known.
    /// </summary>
    public IEnumerable<long> Times => Runs.Select(static run => run.ScheduledMs)
        .Concat(Skips.SelectMany(static skip => (long[])[skip.ScheduledMs, skip.LastScheduledMs]))
        .Concat(Debts.Select(static debt => debt.ScheduledMs))
        .Concat((Task.Unresolved?.All ?? []).Select(static time => time.ScheduledMs))
        .Concat(listed.Between(Task.Id, 0, long.MaxValue).Select(static run => run.ScheduledMs))
        .Append(Task.QueuedDueMs).Where(static timeMs => timeMs != 0).Distinct().Order();

    /// <summary>The <see cref="Times"/> that still need a success, oldest first.</summary>
    public IEnumerable<TimeView> Unsettled => Times.Select(At).Where(static time => time.IsUnsettled)
        .DistinctBy(static time => time.ScheduledMs);

    /// <summary>
    /// The latest failed time that is not settled, even if its retry is open. Null if there is none. Times of the
    /// schedule are preferred to runs with their own body.
    /// </summary>
    public TimeView? NextRepair
    {
        get
        {
            // A restore can set a task back to before a failure that the log of failures still has.
            var mayHaveFailed = Task.HasAnyFailure || listed.Between(Task.Id, 0, long.MaxValue).Count > 0;
            if (!mayHaveFailed)
                return null;

            var failed = Times.Reverse().Select(At)
                .Where(static time => time is { HasFailed: true, IsUnsettled: true, IsBodyForgotten: false });
            if (Task.OwnBodies is not null)
                failed = failed.OrderBy(static time => time.HasOwnBody);
            return failed.FirstOrDefault();
        }
    }

    /// <summary>
    /// Whether the latest run is the run that ended last. Otherwise it has the highest number. A one-time task has two
    /// series of numbers, one of them for manual runs, so its numbers say nothing about the order.
    /// </summary>
    private bool IsOrderedByEnd => IsOneTime && version.Has(Rule.LatestByTime);

    private ILookup<long, RunView> ByTime => field ??= Runs.ToLookup(static run => run.ScheduledMs);

    /// <summary>
    /// A view that ignores the log of failures. It is for the rules through which old log entries replay, and for a
    /// record from another cluster. No response to a client and no alert uses it.
    /// </summary>
    public static TaskRunsView WithoutFailureLog(TaskRecord task, ClusterVersion version = ClusterVersions.Newest) =>
        new(task, IFailedRuns.None, version);

    public RunView? FindRun(long sequence) => Runs.Find(run => run.Sequence == sequence) ?? FindListed(sequence);

    /// <summary>The runs for a scheduled time, latest first. For a one-time task, these are all its runs.</summary>
    public List<RunView> RunsAt(long timeMs)
    {
        var all = IsOneTime
            ? Runs.Concat(OnlyListedRuns(0, long.MaxValue))
            : ByTime[timeMs].Concat(OnlyListedRuns(timeMs, timeMs));
        List<RunView> runs =
            [.. all.OrderBy(run => IsOrderedByEnd ? AgeRankOf(run) : 0).ThenByDescending(static run => run.Sequence)];

        // A run with its own body takes the moment of its request as its time. By chance, a predecessor or a new
        // schedule can later bring the same millisecond. That run does other work, so it does not count for the
        // scheduled time.
        var isScheduledTime = Task.Ledger?.Find(timeMs) is not null || runs.Exists(static run => !run.HasOwnBody);
        if (isScheduledTime)
            runs.RemoveAll(static run => run.HasOwnBody);
        return runs;
    }

    /// <summary>The time of a run, or null if the state does not have that run.</summary>
    public TimeView? OfRun(long sequence) => FindRun(sequence) is { } run ? At(run.ScheduledMs) : null;

    /// <summary>Builds the view of a scheduled time and computes its status.</summary>
    public TimeView At(long timeMs)
    {
        var runs = RunsAt(timeMs);
        var time = CollectFacts(timeMs, runs);
        if (time.Work <= Work.NotStarted && MayHaveFollowed(time))
            time = time with { Work = Work.Unknown };

        if (HasSucceeded(time.Latest, runs) || IsStoredAsDone(time, timeMs))
            return time with { Status = TimeStatus.Succeeded };

        time = time with { Status = StatusOf(time) };
        var hasNoTrace = time is { Latest: null, Debt: null, IsUnsettled: false };
        return hasNoTrace && MayHaveForgotten(time) ? time with { IsForgotten = true } : time;
    }

    private TimeView CollectFacts(long timeMs, List<RunView> runs)
    {
        var ledgerEntry = Task.Ledger?.Find(timeMs);
        var latest = runs.Find(static run => run.IsOpen) ?? runs.FirstOrDefault();
        var skip = latest is null ? Skips.Find(row => row.Touches(timeMs, timeMs)) : null;
        var ownBody = Task.OwnBodies?.Find(timeMs);
        var hasOwnBody = latest?.HasOwnBody ?? skip?.HasOwnBody ?? (ownBody is not null && ledgerEntry is null);
        var unresolved = hasOwnBody ? null : Task.Unresolved?.Find(timeMs);
        var workBesideRuns = ledgerEntry?.Work ?? unresolved?.Work ?? skip?.Work ?? Work.None;
        return new TimeView(latest?.ScheduledMs ?? timeMs)
        {
            HasOwnBody = hasOwnBody,
            IsBodyForgotten = hasOwnBody && (ownBody is null || !Task.TakesOwnBodies),
            IsDueAgain = IsDueAgain(latest),
            Latest = latest,
            Skip = skip,
            Debt = ledgerEntry is { State: not DebtState.Dismissed } ? ledgerEntry : null,
            Unresolved = unresolved,
            Work = runs.Select(static run => run.Work).Append(workBesideRuns).Max(),
            HasFailed = ledgerEntry?.Status == RunStatus.Failed || unresolved is { HasFailed: true }
                || runs.Exists(static run => run.HasFailed),
        };
    }

    /// <summary>
    /// For example, Tuesday's run fails, and the task is then restored from Monday's backup. Only the log of failures
    /// has that run, and the schedule will use Tuesday again.
    /// </summary>
    private bool IsDueAgain(RunView? latest) =>
        latest is { IsOnlyInFailureLog: true, HasOwnBody: false }
        && latest.ScheduledMs > ForgottenUntilMs
        && Task.IsStillDue(latest.ScheduledMs);

    /// <summary>Whether the settled times list the time as done, and no later repetition overrules them.</summary>
    private bool IsStoredAsDone(TimeView time, long timeMs)
    {
        if (Task.Settled?.IsDone(timeMs) != true || time.HasOwnBody)
            return false;

        return time.Latest switch
        {
            { IsOpen: true } => false,

            // The log of failures can have a failed repetition that came after the backup of the task, which overrules
            // the stored success. The first run of the time does not, and only it has the time as its number.
            { IsOnlyInFailureLog: true } run => run.Sequence == timeMs,
            _ => true,
        };
    }

    /// <summary>
    /// Whether the latest run has succeeded, or another run has made up for it. For example, Monday succeeds, a person
    /// repeats Monday, and the repetition fails. The person wanted the work done again, so the old success does not
    /// count. The flags of the run show that it is such a repetition. Comparing timestamps would not be enough: after a
    /// clock was set back, an old success would look new.
    /// </summary>
    private bool HasSucceeded(RunView? latest, List<RunView> runs)
    {
        if (latest?.Ended is not { } last)
            return false;

        // If only the log of failures has the run, the history may have dropped a later success. That log notes it:
        // a failed run is "unrepeated" while it is certain that no later run for its time has succeeded or failed.
        var isRepaired = latest.IsOnlyInFailureLog
            && !listed.IsUnrepeated(Task.Id.Value, last.ScheduledMs, last.Sequence);
        var repeatsSuccess = (last.Flags & (RunFlags.Backfill | RunFlags.RepeatsSuccess | RunFlags.RepeatsSteps)) != 0;
        var beganMs = last.StartMs != 0 ? last.StartMs : last.EndMs;
        var otherHasSucceededSince = !IsOrderedByEnd && !repeatsSuccess
            && runs.Exists(run => run.Ended is { Status: RunStatus.Ok } success && success.EndMs > beganMs);
        return last.Status == RunStatus.Ok || isRepaired || otherHasSucceededSince;
    }

    /// <summary>
    /// Sorts runs from the newest to the oldest: a lower rank is newer. The history has the order of the log, so the
    /// rank of a run in the history is its index there.
    /// </summary>
    private int AgeRankOf(RunView run)
    {
        const int StillOpen = int.MinValue;
        const int NewerThanHistory = -1;
        const int OlderThanHistory = int.MaxValue;

        if (run.Ended is not { } ended)
            return StillOpen;

        var index = Rows.FindIndex(row => row.Sequence == ended.Sequence);
        if (index >= 0)
            return index;

        // The run may have ended after the backup from which the task was restored.
        var isAfterBackup = run.IsOnlyInFailureLog && ended.EndMs > (Task.LastRun?.EndMs ?? 0);
        return isAfterBackup ? NewerThanHistory : OlderThanHistory;
    }

    /// <summary>For a time without a known success. The first line that fits decides.</summary>
    private TimeStatus StatusOf(TimeView time) => time switch
    {
        { Debt: null } when IsDismissed(time) => TimeStatus.Dismissed,
        { Latest.IsOpen: true } => TimeStatus.Open,
        { Latest: null, Skip: null, Debt: null or { Status: null } } when Task.IsStillDue(time.ScheduledMs) =>
            TimeStatus.Coming,

        // The ledger only counts its oldest debts, so it does not notice when one of these times succeeds.
        { Result: null } when Task.Ledger?.IsAmongOlder(time.ScheduledMs) == true => TimeStatus.Unknown,
        { Debt: null } when !IsOwedWithoutDebt(time) => TimeStatus.NotOwed,
        { Debt: null, Unresolved: null, Result: null } => TimeStatus.Unknown,
        _ => (time.Latest?.Ended?.Status ?? time.Debt?.Status ?? time.Unresolved?.Status) switch
        {
            RunStatus.Failed => TimeStatus.Failed,
            RunStatus.Cancelled => TimeStatus.Cancelled,
            _ => TimeStatus.Skipped,
        },
    };

    /// <summary>
    /// Whether a follower may already have run for a time that it owes. It may have forgotten that run, or its backup
    /// may be older than the run. The log stores such a debt as skipped, without any work.
    /// </summary>
    private bool MayHaveFollowed(TimeView time)
    {
        if (time.Debt is not { } debt || !Task.IsFollower)
            return false;

        // A skip with the sequence 0 never had a run.
        var hasNoRun = debt.Status == RunStatus.Skipped && time is { Latest: null, Skip: null or { Sequence: 0 } };
        var isMadeUp = time.Latest is { AfterRun: "" }; // The predecessor has not opened this run.

        // The predecessor has failed for this time and later succeeded, which may have opened a run of the follower.
        var followsRepair = listed.RepairedMs(Task.Predecessor, time.ScheduledMs) != 0;
        return (hasNoRun || isMadeUp) && (MayHaveForgotten(time) || followsRepair);
    }

    /// <summary>Whether the time may have had a run or a dismissal that the task no longer knows.</summary>
    private bool MayHaveForgotten(TimeView time)
    {
        var timeMs = time.ScheduledMs;
        if (Task.Settled is { } settled)
            return settled.HasForgotten(timeMs, timeMs) && !settled.IsDismissed(timeMs);
        if (time.Status != TimeStatus.Unknown || Task.IsWatched || timeMs > ForgottenUntilMs)
            return false;

        // Only a manual run can be for a time before the task was created.
        return timeMs > Task.CreateTimeMs || Task.History is { ByHand: > 0 };
    }

    private bool IsDismissed(TimeView time)
    {
        if (time.Latest is { } latest)
            return latest.Flags.HasFlag(RunFlags.Dismissed);
        if (time.Unresolved is { IsDismissed: true })
            return true;
        if (Task.Ledger?.Dismisses(time.ScheduledMs) == true || Task.Settled?.IsDismissed(time.ScheduledMs) == true)
            return true;
        if (time.Skip is not { IsDismissed: true } skip)
            return false;
        if (!Task.IsWatched)
            return true;

        // A watched task marks a row of several skipped times if any of them is dismissed. If one row has Monday and
        // Tuesday, its mark may be about Monday only.
        var mayMeanAnotherTime = IsOwedWithoutDebt(time) || (Task.IsFollower && skip.Missed > 1);
        return !mayMeanAnotherTime;
    }

    /// <summary>Whether a time needs a success although the ledger does not list it.</summary>
    private bool IsOwedWithoutDebt(TimeView time)
    {
        if (time.Unresolved is not null)
            return true;

        // In a follower, a skip without a run number only says that the predecessor has had no run.
        if (Task.IsFollower && time.Skip is { Sequence: 0 })
            return false;

        // No ledger tracks the times of an unwatched task, or runs with their own body.
        if (Task.Ledger is not { } ledger || time.HasOwnBody)
            return true;
        if (ledger.Spec.OnlyLatest)
            return time.ScheduledMs > ledger.SettledUntilMs;

        // A run with the flag Extra pays no debt, so the lack of a debt does not show that its time is settled.
        return ledger.IsAmongOlder(time.ScheduledMs) || time.Latest?.Flags.HasFlag(RunFlags.Extra) == true;
    }

    private bool IsKeptFailure(FinishedRun run) => KeptFailures.Contains(run, ReferenceEqualityComparer.Instance);

    private RunView? FindListed(long sequence) =>
        listed.Find(Task.Id, sequence) is { } run ? new(Open: null, run) { IsOnlyInFailureLog = true } : null;

    /// <summary>The runs between two scheduled times that the log of failures has and the record does not.</summary>
    private IEnumerable<RunView> OnlyListedRuns(long firstMs, long lastMs) =>
        listed.Between(Task.Id, firstMs, lastMs)
            .Where(failure => ByTime[failure.ScheduledMs].All(run => run.Sequence != failure.Sequence))
            .Select(failure => FindListed(failure.Sequence))
            .OfType<RunView>();
}
