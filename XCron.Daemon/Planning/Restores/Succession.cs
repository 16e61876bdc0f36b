using Google.Protobuf;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Restores;

/// <summary>
/// A restore can replace a task of the cluster by a task from the backup. This class gives the restored task what the
/// replaced task has done, so that no work is done twice or lost. The times that the replaced task has used leave the
/// schedule, and are then called <em>taken</em>. Its runs join the history, and its unsettled times become debts. It
/// needs time zones, so the proposer computes it.
/// </summary>
/// <remarks>
/// The backup is from Sunday. Since then, the task in the cluster has succeeded on Monday and failed on Tuesday. The
/// restored task sends neither day again by itself. It shows both runs, and owes Tuesday if it is watched.
/// </remarks>
internal sealed class Succession
{
    /// <summary>
    /// Limits how many single times are compared with the schedule of the restored task. Forgotten times beyond this
    /// number all count as taken.
    /// </summary>
    private const int MaxCompared = 10_000;

    private readonly TaskRunsView _replacedView;
    private readonly Func<TaskRecord, DueTimes?> _dueTimesOf;
    private readonly long _nowMs;
    private readonly ClusterVersion _version;
    private readonly List<TimeView> _replacedTimes;
    private readonly SettledTimes _replacedSettled;

    /// <param name="replaced">The task in the cluster. It must have no attempt under way.</param>
    /// <param name="chain">The replaced task and the steps before it.</param>
    /// <param name="failureLog">The log of failures.</param>
    /// <param name="dueTimesOf">The due times of a task's chain; null if it has none.</param>
    /// <param name="nowMs">The time of the restore.</param>
    /// <param name="version">The version in force.</param>
    public Succession(
        TaskRecord replaced, IEnumerable<TaskRecord> chain, IFailedRuns failureLog,
        Func<TaskRecord, DueTimes?> dueTimesOf, long nowMs, ClusterVersion version)
    {
        _version = version;
        var stored = replaced;
        TaskRecord[] steps = [.. chain];

        // A retry by the restored task would have another run id, so each run that has begun ends with its last
        // attempt.
        foreach (var run in replaced.Runs)
        {
            // A run that a person has opened again can be untouched since then, and still have had attempts before.
            var hasBegun = !run.IsUntouched || run is { IsReopened: true, Attempt: > 0 };
            if (hasBegun)
            {
                var result = run.LastAttempt ?? run.EndedAs(RunStatus.Cancelled, nowMs);
                replaced = RunEnding.MoveToHistory(replaced, result);
            }
        }

        replaced = UnresolvedRules.Carry(stored, replaced, first: steps[^1]);
        _replacedView = new TaskRunsView(DebtRules.Carry(replaced, _version), failureLog);
        _replacedTimes = [.. _replacedView.Times.Select(_replacedView.At)];
        _dueTimesOf = dueTimesOf;
        _nowMs = nowMs;
        _replacedSettled = SettledRules.Of(replaced, steps);
    }

    /// <summary>The times for which the replaced task remembers a run that has ended, oldest first.</summary>
    public IEnumerable<TimeView> Ended => _replacedTimes.Where(static time => time.Latest is { IsOpen: false });

    public long RunCount => Replaced.RunCount;

    /// <summary>
    /// Whether the replaced task may have made up times from before its create, and has forgotten which.
    /// </summary>
    public bool MayLackMakeUps =>
        Replaced is { History.ByHand: > 0, Settled: null } && _replacedView.ForgottenUntilMs != 0;

    private TaskRecord Replaced => _replacedView.Task;

    /// <summary>
    /// Returns the restored task with the taken times, settled times, debts and runs of the replaced task.
    /// </summary>
    /// <param name="restored">The restored task.</param>
    /// <param name="zone">
    /// The time zone of its chain if the chain runs at most once a day, otherwise null. See <see cref="BusinessDays"/>.
    /// </param>
    public TaskRecord PassTo(TaskRecord restored, Zone? zone)
    {
        // The due times of the restored task, including those that are taken.
        var due = _dueTimesOf(restored with { Taken = null });
        var restoredView = TaskRunsView.WithoutFailureLog(restored);

        // If the task runs once a day, the two tasks may do the work of the same day at different hours.
        List<long> otherHours = [];
        HashSet<long> duplicateTimes = [];
        if (SettledRules.AreKeptBy(restored) && due is not null && zone is not null)
        {
            otherHours = OtherHours(due, zone);
            duplicateTimes = FindDuplicateTimes(restored, due, zone);
        }

        restored = restored with { Taken = FindTaken(restored, due, otherHours) };

        // A follower has no schedule of its own that could move past the taken times.
        restored = SkipTakenTimes(restored, restored.IsFollower ? null : due);
        restored = TakeSettled(restored, otherHours);

        // The times of the replaced task that are passed on. A time that the restored task has settled stays so.
        List<TimeView> times =
        [
            .. _replacedTimes.Where(time => !duplicateTimes.Contains(time.ScheduledMs)
                && restoredView.At(time.ScheduledMs).Status is not (TimeStatus.Succeeded or TimeStatus.Dismissed)),
        ];
        restored = TakeDebts(restored, times.FindAll(static time => !time.HasOwnBody), due);
        foreach (var body in Replaced.OwnBodies?.All ?? [])
            restored = restored with { OwnBodies = OwnBodies.Add(restored.OwnBodies, body, restored.Runs) };
        restored = TakeRuns(restored, times);
        restored = TakeUnresolved(restored, times);

        var maxRuns = restored.Definition.Spec.MaxRuns;
        if (maxRuns == 0 || restored.CountedRuns < maxRuns)
            return restored;

        // The runs of both tasks together have reached max_runs. No due time will come any more, so with lastMs 0 the
        // debts that still wait for their run are dropped, whatever their time is.
        var withoutSchedule = restored with { NextDueMs = 0, NextDelayMs = 0, QueuedDueMs = 0 };
        return DebtRules.EndSchedule(withoutSchedule, lastMs: 0, _nowMs, _version);
    }

    private static bool IsDue(DueTimes? due, long timeMs) => due?.NextAfter(timeMs - 1) == timeMs;

    /// <summary>
    /// Whether the time has a run that has ended, or an open run that the schedule did not open. An open run of the
    /// schedule is left to the schedule of the restored task.
    /// </summary>
    private static bool HasRun(TimeView time) => time.Latest is { Open: null or { IsFromSchedule: false } };

    private static bool HaveSameSchedule(TaskRecord one, TaskRecord other)
    {
        var spec = one.Definition.Spec;
        var others = other.Definition.Spec;
        return (spec.Format, spec.Timezone) == (others.Format, others.Timezone)
            && !ScheduleParser.CountsFromStart(spec.Format)
            && one.Definition.Calendar == other.Definition.Calendar;
    }

    private static TaskRecord SkipTakenTimes(TaskRecord restored, DueTimes? due)
    {
        var nextMs = restored.NextDueMs;
        while (due is not null && restored.Taken?.Find(nextMs) is { } range)
            nextMs = due.NextAfter(range.LastMs);
        return restored with
        {
            NextDueMs = nextMs,
            NextDelayMs = nextMs == restored.NextDueMs ? restored.NextDelayMs : (int)due!.DelayMs(nextMs),
            QueuedDueMs = restored.IsTaken(restored.QueuedDueMs) ? 0 : restored.QueuedDueMs,
        };
    }

    /// <summary>The marks that a run of the replaced task has in the history of the restored task.</summary>
    private static RunFlags FlagsOf(TaskRecord restored, TimeView time, FinishedRun run)
    {
        var flags = run.Flags & (RunFlags.OwnBody | RunFlags.OffSchedule);
        if (run.Status == RunStatus.Ok)
            return flags;

        flags |= run.Flags & RunFlags.HadFailed;
        if (time.IsSettled)
            flags |= RunFlags.Dismissed;

        // Extra says that the run pays no debt. Without it, a time that the ledger does not list counts as not owed.
        if (restored.Ledger is { } ledger && !ledger.Owes(run.ScheduledMs))
            flags |= RunFlags.Extra;
        return flags;
    }

    /// <summary>
    /// Sorts the ranges, drops empty ranges, and joins ranges that overlap or have no due time between them.
    /// </summary>
    private static TakenTimes? Merge(IEnumerable<(long FirstMs, long LastMs)> ranges, DueTimes? due)
    {
        List<TimeRange> merged = [];
        foreach (var (firstMs, lastMs) in ranges.Order())
        {
            if (firstMs > lastMs)
                continue;
            if (merged is [.., var last] && (firstMs <= last.LastMs || due?.NextAfter(last.LastMs) >= firstMs))
                last.LastMs = Math.Max(last.LastMs, lastMs);
            else
                merged.Add(new TimeRange { FirstMs = firstMs, LastMs = lastMs });
        }

        return merged.Count == 0 ? null : new TakenTimes([.. merged]);
    }

    /// <summary>
    /// Whether the replaced task has run the time, or has passed it as dismissed. The schedule of the restored task
    /// must not send such a time.
    /// </summary>
    private bool IsUsedByReplaced(TimeView time) => HasRun(time)
        || time.Debt is { Status: RunStatus.Failed or RunStatus.Cancelled }
        || (time.Status == TimeStatus.Dismissed && !Replaced.IsStillDue(time.ScheduledMs));

    /// <summary>
    /// The due times of the restored task on the days that the replaced task has used at another hour. If the replaced
    /// task ran on Monday at 04:00, and the restored task runs at 02:00, the result has Monday at 02:00.
    /// </summary>
    private List<long> OtherHours(DueTimes due, Zone zone)
    {
        var used = _replacedTimes
            .Where(time => !time.HasOwnBody && IsUsedByReplaced(time) && !BusinessDays.IsExtra(time))
            .Select(static time => time.ScheduledMs)
            .Concat(_replacedSettled.Between(1, _nowMs).Take(MaxCompared));
        return
        [
            .. from times in used.Where(BusinessDays.IsOfCron).GroupBy(zone.DateOf)
               let restoredMs = due.NextAfter(zone.StartOf(times.Key) - 1)
               where restoredMs != 0 && restoredMs <= zone.EndOf(times.Key) && !times.Contains(restoredMs)
               select restoredMs,
        ];
    }

    /// <summary>
    /// The unsettled times of the replaced task that would give their day a second debt, because the restored task has
    /// that day at another hour.
    /// </summary>
    private HashSet<long> FindDuplicateTimes(TaskRecord restored, DueTimes due, Zone zone)
    {
        var restoredView =
            TaskRunsView.WithoutFailureLog(restored with { Settled = SettledRules.Of(restored, [restored]) });
        var days = new BusinessDays(restoredView, zone);
        HashSet<long> duplicates = [];
        foreach (var time in _replacedTimes)
        {
            if (!time.IsUnsettled || time.HasOwnBody || BusinessDays.IsExtra(time))
                continue;

            // The restored task's time on that day is that of its run, or else a time that is still to come.
            var day = zone.DateOf(time.ScheduledMs);
            var dueMs = due.NextAfter(zone.StartOf(day) - 1);
            var restoredMs = days.FindRun(time.ScheduledMs)
                ?? (dueMs <= zone.EndOf(day) && restored.IsStillDue(dueMs) ? dueMs : 0);
            if (restoredMs == 0 || restoredMs == time.ScheduledMs)
                continue;

            // If the replaced task has tried the day, its time stays, unless the restored task has settled the day.
            if (!IsUsedByReplaced(time)
                || restoredView.At(restoredMs).Status is TimeStatus.Succeeded or TimeStatus.Dismissed)
                duplicates.Add(time.ScheduledMs);
        }

        return duplicates;
    }

    /// <summary>
    /// Adds the settled times of the replaced task. Also dismisses each time whose day the replaced task has used at
    /// another hour, because that run does the work of the day.
    /// </summary>
    private TaskRecord TakeSettled(TaskRecord restored, List<long> otherHours)
    {
        if (SettledRules.AreKeptBy(restored))
        {
            var times = SettledRules.Of(restored, [restored]).ToDraft();
            times.TakeOver(_replacedSettled);
            restored = restored with { Settled = times.Build() };
        }

        foreach (var timeMs in otherHours.Where(timeMs => restored.Ledger?.Owes(timeMs) == true))
        {
            var ledger = DebtRules.Dismiss(restored.Ledger!, timeMs, _nowMs);
            var runs = restored.Runs.FindAt(timeMs) is { IsWithWorker: false } open
                ? restored.Runs.Without(open.Sequence)
                : restored.Runs;
            restored = RunFlagRules.Dismiss(restored with { Ledger = ledger, Runs = runs }, timeMs, timeMs);
        }

        return restored;
    }

    /// <summary>
    /// The times that the restored task must not send, including those from earlier restores. Null if there are none.
    /// </summary>
    private TakenTimes? FindTaken(TaskRecord restored, DueTimes? due, List<long> otherHours)
    {
        var times = _replacedTimes.Where(time => !time.HasOwnBody && IsUsedByReplaced(time))
            .Select(static time => time.ScheduledMs);
        var ranges = (restored.Taken?.Ranges ?? []).Concat(Replaced.Taken?.Ranges ?? [])
            .Select(static range => (range.FirstMs, range.LastMs));

        if (restored.IsFollower)
        {
            // A follower gets only the times that its predecessor still sends. Of these, the replaced task can have run
            // only times from before its create, which somebody made up by hand.
            times = times.Where(timeMs => timeMs <= Replaced.CreateTimeMs);
        }
        else
        {
            if (due is null)
                return restored.Taken;

            times = times.Concat(otherHours);
            ranges = ranges.Concat(FindForgottenByReplaced(restored, due));

            // A task in order would not have sent the coming times that a person has dismissed.
            if (Replaced is { Ordering.DismissalStopsSending: true, NextDueMs: not 0, Ledger: { } ledger })
                ranges = ranges.Append((Replaced.NextDueMs, ledger.DismissedUntilMs));
        }

        return Merge(ranges.Concat(times.Select(static timeMs => (timeMs, timeMs))), due);
    }

    /// <summary>
    /// The ranges of times that the schedule of the replaced task has passed, and that its history has dropped. If the
    /// two schedules differ, only the times that both have count.
    /// </summary>
    private IEnumerable<(long FirstMs, long LastMs)> FindForgottenByReplaced(TaskRecord restored, DueTimes due)
    {
        var firstUnusedMs = Replaced.QueuedDueMs != 0 ? Replaced.QueuedDueMs : Replaced.NextDueMs;
        var lastMs = Math.Min(_replacedView.ForgottenUntilMs, firstUnusedMs == 0 ? _nowMs : firstUnusedMs - 1);
        var firstMs = Math.Max(Replaced.CreateTimeMs + 1, Replaced.Definition.Spec.StartAtMs);
        if (!HaveSameSchedule(restored, Replaced) && _dueTimesOf(Replaced) is { } other)
        {
            for (var compared = 0; compared < MaxCompared; compared++)
            {
                var timeMs = due.NextAfter(firstMs - 1);
                if (timeMs == 0 || timeMs > lastMs)
                    yield break;
                if (IsDue(other, timeMs))
                    yield return (timeMs, timeMs);
                firstMs = timeMs + 1;
            }
        }

        yield return (firstMs, lastMs);
    }

    /// <summary>Changes the ledger of the restored task by what the replaced task knows about each time.</summary>
    private TaskRecord TakeDebts(TaskRecord restored, List<TimeView> times, DueTimes? due)
    {
        if (restored.Ledger is not { } backupLedger)
            return restored;

        // With in_order, the ledger lists the oldest times, and naming goes on after the last listed one. If the
        // replaced task has failed on Tuesday and the restored task still owes Monday, Monday must be listed first.
        // From here on, restored.Ledger can have more debts than backupLedger.
        if (restored is { Ordering.ListsOldestDebts: true, IsFollower: false })
            restored = DebtRules.AddDebts(restored, DebtPlanner.Register(restored, _dueTimesOf(restored), _nowMs));

        var debts = restored.Ledger!.Debts.Where(debt => !IsLeftToReplaced(debt))
            .ToDictionary(static debt => debt.ScheduledMs);

        // Times up to this one get no debt of their own: they are settled, or only counted among the older debts.
        var listedAfterMs = Math.Max(backupLedger.SettledUntilMs, backupLedger.OlderUntilMs);
        foreach (var time in times.Where(time => time.ScheduledMs > listedAfterMs))
        {
            var timeMs = time.ScheduledMs;
            var debt = backupLedger.Find(timeMs)
                ?? new Debt(timeMs, time.Debt?.DeadlineMs ?? timeMs + backupLedger.Spec.WithinMs);
            var restoredWillSend = restored.IsStillDue(timeMs) && IsDue(due, timeMs);

            // The ledger keeps a dismissal until a run reaches the time.
            var mayStillGetRun = restoredWillSend || (restored.IsFollower && time.Result is null);

            // TimeStatus.Coming means that the replaced task had not reached the time either.
            var needsRepair = time.IsUnsettled && time.Status != TimeStatus.Coming && !restoredWillSend;
            if (time.Status == TimeStatus.Dismissed && mayStillGetRun)
                debts[timeMs] = debt with { State = DebtState.Dismissed };
            else if (time.IsSettled && IsUsedByReplaced(time))
                debts.Remove(timeMs);
            else if (needsRepair && IsOwedByEitherTask(time))
                debts[timeMs] = debt with { Status = time.Result?.Status ?? time.Debt?.Status, Work = time.Work };
        }

        var ledger = IDebtModel.Of(backupLedger)
            .Limit(restored.Ledger, [.. debts.Values.OrderBy(static debt => debt.ScheduledMs)]);

        // With only_latest, the last success of the replaced task pays for all times before it.
        if (ledger.Spec.OnlyLatest && times.FindLast(static time => time.Status == TimeStatus.Succeeded) is { } paid)
            ledger = ledger.Free(paid.ScheduledMs, _nowMs);
        return restored with { Ledger = ledger };

        // The time is taken, and the restored task has no run for it and will never start one. Its debt is dropped, and
        // the loop above adds it again if the replaced task has left the time unsettled.
        bool IsLeftToReplaced(Debt debt) =>
            !backupLedger.StandsForOlderTimes(debt)
            && restored.IsTaken(debt.ScheduledMs)
            && debt.State != DebtState.Dismissed
            && DebtRules.IsUnused(restored, debt);

        bool IsOwedByEitherTask(TimeView time)
        {
            if (time.Debt is not null)
                return true;
            return HasRun(time) && (backupLedger.Owes(time.ScheduledMs) || IsDue(due, time.ScheduledMs));
        }
    }

    /// <summary>
    /// The replaced task has the newer facts. A time that it has settled is no longer unresolved, and its own
    /// unresolved times are passed on.
    /// </summary>
    private static TaskRecord TakeUnresolved(TaskRecord restored, List<TimeView> times)
    {
        var left = restored.Unresolved?.Without(own => times.Exists(time => time.ScheduledMs == own.ScheduledMs
            && (time.Status == TimeStatus.Succeeded || time.Unresolved is not null)));
        foreach (var time in times.Where(static time => time.Status == TimeStatus.Dismissed))
            left = left?.Dismiss(time.ScheduledMs, time.ScheduledMs);

        var passedOn = times.Select(static time => time.Unresolved).OfType<UnresolvedTime>();
        return UnresolvedRules.Add(restored with { Unresolved = left }, passedOn);
    }

    /// <summary>
    /// Adds the counts of the replaced task to the restored task, and one run for each of these times that has a run.
    /// </summary>
    private TaskRecord TakeRuns(TaskRecord restored, List<TimeView> times)
    {
        var before = restored;
        restored = restored with
        {
            RunSequence = Math.Max(restored.RunSequence, Replaced.RunSequence),
            RunCount = restored.RunCount + Replaced.RunCount,
            FailCount = restored.FailCount + Replaced.FailCount,
            History = Replaced.History is { ByHand: > 0 and var byHand }
                ? RunHistory.AddByHand(restored.History, (int)byHand)
                : restored.History,
        };
        var rows = new RecordRunsView(restored).Rows.ToLookup(static row => row.Sequence);
        foreach (var time in times.Where(HasRun).OrderBy(static time => time.Result?.EndMs))
        {
            // An open run of the backup would send the time again, so it is dropped. It stays if a worker has it and
            // can still report, or if the replaced task's run of that time is open too.
            var open = restored.Runs.FindAt(time.ScheduledMs);
            if (open is not null && (open.IsWithWorker || time.Latest!.IsOpen))
                continue;
            if (open is not null)
                restored = restored with { Runs = restored.Runs.Without(open.Sequence) };

            // A success counts even if a later run exists. If the backup has the same run, its row is replaced.
            var success = _replacedView.RunsAt(time.ScheduledMs)
                .Find(run => time.Status == TimeStatus.Succeeded && run.Ended?.Status == RunStatus.Ok);
            var run = success ?? time.Latest!;
            foreach (var row in rows[run.Sequence])
            {
                restored = restored with
                {
                    History = restored.History!.Without(row), RunCount = Math.Max(0, restored.RunCount - 1),
                };
            }

            // An open run whose own body is lost is cancelled, because it must not be sent with another body.
            var isBodyLost = run.HasOwnBody
                && (!restored.TakesOwnBodies || restored.OwnBodies?.Find(run.ScheduledMs) is null);
            var result = run.Ended;
            if (result is null && isBodyLost)
                result = run.Open!.EndedAs(RunStatus.Cancelled, _nowMs) with { Flags = run.Flags };
            restored = result is { } ended
                ? restored.WithEnded(ended with { Secrets = ByteString.Empty, Flags = FlagsOf(restored, time, ended) })
                : restored.WithRun(run.Open!);
        }

        restored = FailureRules.Carry(before, restored);

        // The restored task now lacks the runs that it had forgotten before (ForgottenMs), those that the added rows
        // have pushed out of its history (JustForgottenMs), and those that the replaced task had forgotten.
        var forgottenMs = Math.Max(restored.JustForgottenMs, Math.Min(_replacedView.ForgottenUntilMs, _nowMs));
        restored = restored with { ForgottenMs = Math.Max(restored.ForgottenMs, forgottenMs) };

        // A finished task that has got an open run must become active again to send it.
        return restored is { IsFinished: true, Runs.IsEmpty: false }
            ? restored with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 }
            : restored;
    }
}
