using Google.Protobuf;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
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
    /// The most forgotten times for which two different schedules are compared. Later times count as run.
    /// </summary>
    private const int MaxCompared = 10_000;

    private readonly TaskAccount _replaced;
    private readonly Func<TaskRecord, DueTimes?> _dueTimesOf;
    private readonly long _nowMs;
    private readonly ClusterVersion _version;
    private readonly List<TimeAccount> _times;

    /// <summary>
    /// The settled times of the replaced task. Null until the cluster has 0.7, because a command for older nodes cannot
    /// carry them.
    /// </summary>
    private readonly SettledTimes? _settled;

    /// <param name="replaced">The task in the cluster. It must have no attempt under way.</param>
    /// <param name="chain">The replaced task and the steps before it.</param>
    /// <param name="listed">The log of failures.</param>
    /// <param name="dueTimesOf">The due times of a task's chain; null if it has none.</param>
    /// <param name="nowMs">The time of the restore.</param>
    /// <param name="version">The version in force.</param>
    public Succession(
        TaskRecord replaced, IEnumerable<TaskRecord> chain, IFailedRuns listed, Func<TaskRecord, DueTimes?> dueTimesOf,
        long nowMs, ClusterVersion version)
    {
        // The proposer computes the result, so it can use the rule for lasting dismissals even before the cluster has
        // it.
        _version = version.AtLeast(Rule.LastingDismissals);

        // A retry by the restored task would have another run id, so each run that has begun ends with its last
        // attempt.
        foreach (var run in replaced.Runs)
        {
            var hasBegun = !run.IsUntouched || run is { IsReopened: true, Attempt: > 0 };
            if (hasBegun)
            {
                var result = run.LastAttempt ?? run.EndedAs(RunStatus.Cancelled, nowMs);
                replaced = RunEnding.MoveToHistory(replaced, result);
            }
        }

        _replaced = new TaskAccount(DebtRules.Carry(replaced, _version), listed);
        _times = [.. _replaced.Times.Select(_replaced.At)];
        _dueTimesOf = dueTimesOf;
        _nowMs = nowMs;
        _settled = version.Has(Rule.SettledTimes) ? SettledRules.Of(replaced, chain) : null;
    }

    /// <summary>The times for which the replaced task remembers a run that has ended, oldest first.</summary>
    public IEnumerable<TimeAccount> Ended => _times.Where(static time => time.Latest is { IsOpen: false });

    public long RunCount => Replaced.RunCount;

    /// <summary>
    /// Whether the replaced task may have made up times from before its create, and has forgotten which.
    /// </summary>
    public bool MayLackMakeUps =>
        Replaced is { History.ByHand: > 0, Settled: null } && _replaced.ForgottenUntilMs != 0;

    private TaskRecord Replaced => _replaced.Task;

    /// <summary>
    /// Returns the restored task with the taken times, settled times, debts and runs of the replaced task.
    /// </summary>
    /// <param name="task">The restored task.</param>
    /// <param name="zone">
    /// The time zone of its chain if the chain runs at most once a day, otherwise null. See <see cref="BusinessDays"/>.
    /// </param>
    public TaskRecord PassTo(TaskRecord task, Zone? zone)
    {
        var due = _dueTimesOf(task with { Taken = null });
        var own = TaskAccount.WithoutFailureLog(task);

        // If the task runs once a day, the two tasks may do the work of the same day at different hours.
        List<long> otherHours = [];
        HashSet<long> duplicateDays = [];
        if (SettledRules.AreKeptBy(task) && due is not null && zone is not null)
        {
            otherHours = OtherHours(due, zone);
            duplicateDays = FindDuplicateDays(task, due, zone);
        }

        task = task with { Taken = FindTaken(task, due, otherHours) };
        task = SkipTakenTimes(task, task.IsFollower ? null : due);
        task = TakeSettled(task, otherHours);

        // A time that the restored task has settled stays so.
        List<TimeAccount> times =
        [
            .. _times.Where(time => !duplicateDays.Contains(time.ScheduledMs)
                && own.At(time.ScheduledMs).Standing is not (Standing.Succeeded or Standing.Dismissed)),
        ];
        task = TakeDebts(task, times.FindAll(static time => !time.HasOwnBody), due);
        foreach (var body in Replaced.OwnBodies?.All ?? [])
            task = task with { OwnBodies = OwnBodies.Add(task.OwnBodies, body, task.Runs) };
        task = TakeRuns(task, times);

        var maxRuns = task.Definition.Terms.MaxRuns;
        if (maxRuns == 0 || task.CountedRuns < maxRuns)
            return task;

        // The runs of both tasks together have reached max_runs.
        var withoutSchedule = task with { NextDueMs = 0, NextDelayMs = 0, QueuedDueMs = 0 };
        return DebtRules.EndSchedule(withoutSchedule, lastMs: 0, _nowMs, _version);
    }

    private static bool IsDue(DueTimes? due, long timeMs) => due?.NextAfter(timeMs - 1) == timeMs;

    /// <summary>
    /// Whether the time has a run that has ended, or an open run that the schedule did not open. An open run of the
    /// schedule is left to the schedule of the restored task.
    /// </summary>
    private static bool HasRun(TimeAccount time) => time.Latest is { Open: null or { IsFromSchedule: false } };

    private static bool HaveSameSchedule(TaskRecord one, TaskRecord other)
    {
        var terms = one.Definition.Terms;
        var others = other.Definition.Terms;
        return (terms.Format, terms.Timezone) == (others.Format, others.Timezone)
            && !ScheduleParser.CountsFromStart(terms.Format)
            && one.Definition.Calendar == other.Definition.Calendar;
    }

    private static TaskRecord SkipTakenTimes(TaskRecord task, DueTimes? due)
    {
        var nextMs = task.NextDueMs;
        while (due is not null && task.Taken?.Find(nextMs) is { } range)
            nextMs = due.NextAfter(range.LastMs);
        return task with
        {
            NextDueMs = nextMs,
            NextDelayMs = nextMs == task.NextDueMs ? task.NextDelayMs : (int)due!.DelayMs(nextMs),
            QueuedDueMs = task.IsTaken(task.QueuedDueMs) ? 0 : task.QueuedDueMs,
        };
    }

    /// <summary>The marks that a run of the replaced task has in the history of the restored task.</summary>
    private static RunMarks MarksOf(TaskRecord task, TimeAccount time, FinishedRun run)
    {
        var marks = run.Marks & (RunMarks.OwnBody | RunMarks.OffSchedule);
        if (run.Status == RunStatus.Ok)
            return marks;

        marks |= run.Marks & RunMarks.HadFailed;
        if (time.IsSettled)
            marks |= RunMarks.Dismissed;
        if (task.Ledger is { } ledger && !ledger.Owes(run.ScheduledMs))
            marks |= RunMarks.Extra;
        return marks;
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
    /// Whether the replaced task has used the time, so that the schedule of the restored task must not send it.
    /// </summary>
    private bool IsUsed(TimeAccount time) => HasRun(time)
        || time.Debt is { Status: RunStatus.Failed or RunStatus.Cancelled }
        || (time.Standing == Standing.Dismissed && !Replaced.IsStillDue(time.ScheduledMs));

    /// <summary>
    /// The due times of the restored task on the days that the replaced task has used at another hour. If the replaced
    /// task ran on Monday at 04:00, and the restored task runs at 02:00, the result has Monday at 02:00.
    /// </summary>
    private List<long> OtherHours(DueTimes due, Zone zone)
    {
        var used = _times.Where(time => !time.HasOwnBody && IsUsed(time) && !BusinessDays.IsExtra(time))
            .Select(static time => time.ScheduledMs).Concat(_settled?.Between(1, _nowMs).Take(MaxCompared) ?? []);
        return
        [
            .. from times in used.Where(BusinessDays.IsOfCron).GroupBy(zone.DateOf)
               let ownMs = due.NextAfter(zone.StartOf(times.Key) - 1)
               where ownMs != 0 && ownMs <= zone.EndOf(times.Key) && !times.Contains(ownMs)
               select ownMs,
        ];
    }

    /// <summary>
    /// The unsettled times of the replaced task that would give their day a second debt, because the restored task has
    /// that day at another hour.
    /// </summary>
    private HashSet<long> FindDuplicateDays(TaskRecord task, DueTimes due, Zone zone)
    {
        var own = TaskAccount.WithoutFailureLog(task with { Settled = SettledRules.Of(task, [task]) });
        var days = new BusinessDays(own, zone);
        HashSet<long> duplicates = [];
        foreach (var time in _times)
        {
            if (!time.IsUnsettled || time.HasOwnBody || BusinessDays.IsExtra(time))
                continue;

            // The restored task's time on that day is that of its run, or else a time that is still to come.
            var day = zone.DateOf(time.ScheduledMs);
            var dueMs = due.NextAfter(zone.StartOf(day) - 1);
            var ownMs = days.FindRun(time.ScheduledMs)
                ?? (dueMs <= zone.EndOf(day) && task.IsStillDue(dueMs) ? dueMs : 0);
            if (ownMs == 0 || ownMs == time.ScheduledMs)
                continue;

            // If the replaced task has tried the day, its time stays, unless the restored task has settled the day.
            if (!IsUsed(time) || own.At(ownMs).Standing is Standing.Succeeded or Standing.Dismissed)
                duplicates.Add(time.ScheduledMs);
        }

        return duplicates;
    }

    /// <summary>
    /// Adds the settled times of the replaced task. Also dismisses each time whose day the replaced task has used at
    /// another hour, because that run does the work of the day.
    /// </summary>
    private TaskRecord TakeSettled(TaskRecord task, List<long> otherHours)
    {
        if (_settled is not null && SettledRules.AreKeptBy(task))
        {
            var times = SettledRules.Of(task, [task]).ToDraft();
            times.TakeOver(_settled);
            task = task with { Settled = times.Build() };
        }

        foreach (var timeMs in otherHours.Where(timeMs => task.Ledger?.Owes(timeMs) == true))
        {
            var ledger = DebtRules.Dismiss(task.Ledger!, timeMs, _nowMs);
            var runs = task.Runs.FindAt(timeMs) is { IsWithWorker: false } open
                ? task.Runs.Without(open.Sequence)
                : task.Runs;
            task = MarkRules.Dismiss(task with { Ledger = ledger, Runs = runs }, timeMs, timeMs);
        }

        return task;
    }

    /// <summary>
    /// The times that the restored task must not send, including those from earlier restores. Null if there are none.
    /// </summary>
    private TakenTimes? FindTaken(TaskRecord task, DueTimes? due, List<long> otherHours)
    {
        var times = _times.Where(time => !time.HasOwnBody && IsUsed(time)).Select(static time => time.ScheduledMs);
        var ranges = (task.Taken?.Ranges ?? []).Concat(Replaced.Taken?.Ranges ?? [])
            .Select(static range => (range.FirstMs, range.LastMs));

        if (task.IsFollower)
        {
            // A follower gets only the times that its predecessor still sends. Of these, the replaced task can have run
            // only times from before its create, which somebody made up by hand.
            times = times.Where(timeMs => timeMs <= Replaced.CreateTimeMs);
        }
        else
        {
            if (due is null)
                return task.Taken;

            times = times.Concat(otherHours);
            ranges = ranges.Concat(FindForgotten(task, due));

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
    private IEnumerable<(long FirstMs, long LastMs)> FindForgotten(TaskRecord task, DueTimes due)
    {
        var unusedMs = Replaced.QueuedDueMs != 0 ? Replaced.QueuedDueMs : Replaced.NextDueMs;
        var lastMs = Math.Min(_replaced.ForgottenUntilMs, unusedMs == 0 ? _nowMs : unusedMs - 1);
        var firstMs = Math.Max(Replaced.CreateTimeMs + 1, Replaced.Definition.Terms.StartAtMs);
        if (!HaveSameSchedule(task, Replaced) && _dueTimesOf(Replaced) is { } other)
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
    private TaskRecord TakeDebts(TaskRecord task, List<TimeAccount> times, DueTimes? due)
    {
        if (task.Ledger is not { } ledger)
            return task;

        // In order, the times before a failure of the replaced task must be listed before it is.
        if (task is { Ordering.ListsOldestDebts: true, IsFollower: false })
            task = DebtRules.AddDebts(task, DebtPlanner.Name(task, _dueTimesOf(task), _nowMs));

        var debts = task.Ledger!.Debts.Where(debt => !IsTakenAndUnused(debt))
            .ToDictionary(static debt => debt.ScheduledMs);
        var listedAfterMs = Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs);
        foreach (var time in times.Where(time => time.ScheduledMs > listedAfterMs))
        {
            var timeMs = time.ScheduledMs;
            var debt = ledger.Find(timeMs) ?? new Debt(timeMs, time.Debt?.DeadlineMs ?? timeMs + ledger.Terms.WithinMs);
            var isComing = task.IsStillDue(timeMs) && IsDue(due, timeMs);

            // The ledger keeps a dismissal until a run reaches the time.
            var mayStillGetRun = isComing || (task.IsFollower && time.Result is null);
            var needsRepair = time.IsUnsettled && time.Standing != Standing.Coming && !isComing;
            if (time.Standing == Standing.Dismissed && mayStillGetRun)
                debts[timeMs] = debt with { State = DebtState.Dismissed };
            else if (time.IsSettled && IsUsed(time))
                debts.Remove(timeMs);
            else if (needsRepair && IsOwedByEitherTask(time))
                debts[timeMs] = debt with { Status = time.Result?.Status ?? time.Debt?.Status, Work = time.Work };
        }

        ledger = IDebtModel.Of(ledger).Limit(task.Ledger, [.. debts.Values.OrderBy(static debt => debt.ScheduledMs)]);
        if (ledger.Terms.OnlyLatest && times.FindLast(static time => time.Standing == Standing.Succeeded) is { } paid)
            ledger = ledger.Free(paid.ScheduledMs, _nowMs);
        return task with { Ledger = ledger };

        // The restored task has not sent this time and never will, so the replaced task decides whether it is owed.
        bool IsTakenAndUnused(Debt debt) =>
            !ledger.StandsForOlderTimes(debt)
            && task.IsTaken(debt.ScheduledMs)
            && debt.State != DebtState.Dismissed
            && DebtRules.IsUnused(task, debt);

        bool IsOwedByEitherTask(TimeAccount time)
        {
            if (time.Debt is not null)
                return true;
            return HasRun(time) && (ledger.Owes(time.ScheduledMs) || IsDue(due, time.ScheduledMs));
        }
    }

    /// <summary>
    /// Adds the counts of the replaced task to the restored task, and one run for each of these times that has a run.
    /// </summary>
    private TaskRecord TakeRuns(TaskRecord task, List<TimeAccount> times)
    {
        var before = task;
        task = task with
        {
            RunSequence = Math.Max(task.RunSequence, Replaced.RunSequence),
            RunCount = task.RunCount + Replaced.RunCount,
            FailCount = task.FailCount + Replaced.FailCount,
            History = Replaced.History is { ByHand: > 0 and var byHand }
                ? RunHistory.AddByHand(task.History, (int)byHand)
                : task.History,
        };
        var rows = new RecordAccount(task).Rows.ToLookup(static row => row.Sequence);
        foreach (var time in times.Where(HasRun).OrderBy(static time => time.Result?.EndMs))
        {
            // An open run of the backup would send the time again, so it is dropped. It stays if a worker has it and
            // can still report, or if the replaced task's run of that time is open too.
            var open = task.Runs.FindAt(time.ScheduledMs);
            if (open is not null && (open.IsWithWorker || time.Latest!.IsOpen))
                continue;
            if (open is not null)
                task = task with { Runs = task.Runs.Without(open.Sequence) };

            // A success counts even if a later run exists. If the backup has the same run, its row is replaced.
            var success = _replaced.RunsAt(time.ScheduledMs)
                .Find(run => time.Standing == Standing.Succeeded && run.Ended?.Status == RunStatus.Ok);
            var run = success ?? time.Latest!;
            foreach (var row in rows[run.Sequence])
                task = task with { History = task.History!.Without(row), RunCount = Math.Max(0, task.RunCount - 1) };

            // An open run whose own body is lost is cancelled, because it must not be sent with another body.
            var isBodyLost = run.HasOwnBody && (!task.TakesOwnBodies || task.OwnBodies?.Find(run.ScheduledMs) is null);
            var result = run.Ended;
            if (result is null && isBodyLost)
                result = run.Open!.EndedAs(RunStatus.Cancelled, _nowMs) with { Marks = run.Marks };
            task = result is { } ended
                ? task.WithEnded(ended with { Secrets = ByteString.Empty, Marks = MarksOf(task, time, ended) })
                : task.WithRun(run.Open!);
        }

        task = FailureRules.Carry(before, task);
        var forgottenMs = Math.Max(task.JustForgottenMs, Math.Min(_replaced.ForgottenUntilMs, _nowMs));
        task = task with { ForgottenMs = Math.Max(task.ForgottenMs, forgottenMs) };
        return task is { IsFinished: true, Runs.IsEmpty: false }
            ? task with { Phase = TaskPhase.Scheduled, ExpireAtMs = 0 }
            : task;
    }
}
