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
/// Gives a restored task what the task that it replaces has done. The times of that task leave the schedule, its runs
/// join the history, and its unsettled times become debts. It needs time zones, so the proposer computes it.
/// </summary>
internal sealed class Succession
{
    /// <summary>Two different schedules are compared for so many forgotten times. Later ones count as run.</summary>
    private const int MaxCompared = 10_000;

    private readonly TaskAccount _replaced;
    private readonly Func<TaskRecord, DueTimes?> _dueTimesOf;
    private readonly long _nowMs;
    private readonly ClusterVersion _version;
    private readonly List<TimeAccount> _times;

    /// <summary>Null until the cluster has 0.7, because a command for older nodes cannot carry them.</summary>
    private readonly SettledTimes? _settled;

    /// <param name="replaced">It has no attempt under way.</param>
    /// <param name="chain">That task and the steps before it.</param>
    /// <param name="listed">The log of failures.</param>
    /// <param name="dueTimesOf">The due times of a task's chain; null if it has none.</param>
    /// <param name="nowMs">The time of the restore.</param>
    /// <param name="version">The version in force.</param>
    public Succession(
        TaskRecord replaced, IEnumerable<TaskRecord> chain, IFailedRuns listed, Func<TaskRecord, DueTimes?> dueTimesOf,
        long nowMs, ClusterVersion version)
    {
        // The command carries the result, so a cluster of 0.5 can keep these dismissals too.
        _version = version.AtLeast(Rule.LastingDismissals);

        // A retry would have another id, so the run ends with its last attempt.
        foreach (var run in replaced.Runs)
        {
            if (!run.IsUntouched || run is { IsReopened: true, Attempt: > 0 })
                replaced = RunEnding.Finish(replaced, run.LastAttempt ?? run.EndedAs(RunStatus.Cancelled, nowMs));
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

    /// <summary>Whether it may have made up times from before its create, and forgotten which.</summary>
    public bool MayLackMakeUps =>
        Replaced is { History.ByHand: > 0, Settled: null } && _replaced.ForgottenUntilMs != 0;

    private TaskRecord Replaced => _replaced.Task;

    /// <param name="task">The restored task.</param>
    /// <param name="zone">That of its chain, if that has one time of day. See <see cref="BusinessDays"/>.</param>
    public TaskRecord PassTo(TaskRecord task, Zone? zone)
    {
        var due = _dueTimesOf(task with { Taken = null });
        var own = TaskAccount.WithoutFailureLog(task);
        var (others, twins) = SettledRules.AreKeptBy(task) && due is not null && zone is not null
            ? (OtherHours(due, zone), FindTwins(task, due, zone))
            : ([], []);
        task = MoveSchedule(task with { Taken = FindTaken(task, due, others) }, task.IsFollower ? null : due);
        task = TakeSettled(task, others);

        // A time that the restored task has settled stays so.
        List<TimeAccount> times =
        [
            .. _times.Where(time => !twins.Contains(time.ScheduledMs)
                && own.At(time.ScheduledMs).Standing is not (Standing.Succeeded or Standing.Dismissed)),
        ];
        task = TakeDebts(task, times.FindAll(static time => !time.HasOwnBody), due);
        foreach (var body in Replaced.OwnBodies?.All ?? [])
            task = task with { OwnBodies = OwnBodies.Add(task.OwnBodies, body, task.Runs) };
        task = TakeRuns(task, times);
        var maxRuns = task.Definition.Terms.MaxRuns;
        return maxRuns == 0 || task.CountedRuns < maxRuns ? task : DebtRules.EndSchedule(
            task with { NextDueMs = 0, NextDelayMs = 0, QueuedDueMs = 0 }, lastMs: 0, _nowMs, _version);
    }

    private static bool IsDue(DueTimes? due, long timeMs) => due?.NextAfter(timeMs - 1) == timeMs;

    /// <summary>Whether it has had a run, or gets one that is not left to the schedule of the restored task.</summary>
    private static bool HasRun(TimeAccount time) => time.Latest is { Open: null or { IsFromSchedule: false } };

    private static bool HaveSameSchedule(TaskRecord one, TaskRecord other)
    {
        var terms = one.Definition.Terms;
        var others = other.Definition.Terms;
        return (terms.Format, terms.Timezone) == (others.Format, others.Timezone)
            && !ScheduleParser.CountsFromStart(terms.Format)
            && one.Definition.Calendar == other.Definition.Calendar;
    }

    private static TaskRecord MoveSchedule(TaskRecord task, DueTimes? due)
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

    private static RunMarks MarksOf(TaskRecord task, TimeAccount time, FinishedRun run) =>
        run.Status == RunStatus.Ok ? run.Marks & (RunMarks.OwnBody | RunMarks.OffSchedule)
        : (run.Marks & (RunMarks.HadFailed | RunMarks.OwnBody | RunMarks.OffSchedule))
            | (time.IsSettled ? RunMarks.Dismissed : RunMarks.None)
            | (task.Ledger?.Owes(run.ScheduledMs) == false ? RunMarks.Extra : RunMarks.None);

    private bool IsUsed(TimeAccount time) => HasRun(time)
        || time.Debt is { Status: RunStatus.Failed or RunStatus.Cancelled }
        || (time.Standing == Standing.Dismissed && !Replaced.IsStillDue(time.ScheduledMs));

    /// <summary>The due times of the restored task on the days that the replaced one has had at another hour.</summary>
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
    /// The open times of the replaced task that would be a second debt for their day. The restored task has settled
    /// that day at another hour, or has yet to do it while the replaced one has not tried.
    /// </summary>
    private HashSet<long> FindTwins(TaskRecord task, DueTimes due, Zone zone)
    {
        var own = TaskAccount.WithoutFailureLog(task with { Settled = SettledRules.Of(task, [task]) });
        var days = new BusinessDays(own, zone);
        return
        [
            .. from time in _times
               where time is { IsUnsettled: true, HasOwnBody: false } && !BusinessDays.IsExtra(time)
               let day = zone.DateOf(time.ScheduledMs)
               let dueMs = due.NextAfter(zone.StartOf(day) - 1)
               let ownMs = days.FindRun(time.ScheduledMs)
                   ?? (dueMs <= zone.EndOf(day) && task.IsStillDue(dueMs) ? dueMs : 0)
               where ownMs != 0 && ownMs != time.ScheduledMs
                   && (!IsUsed(time) || own.At(ownMs).Standing is Standing.Succeeded or Standing.Dismissed)
               select time.ScheduledMs,
        ];
    }

    /// <summary>The run at the other hour stands for its day, so the task's own time needs no success.</summary>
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

    private TakenTimes? FindTaken(TaskRecord task, DueTimes? due, List<long> otherHours)
    {
        var times = _times.Where(time => !time.HasOwnBody && IsUsed(time)).Select(static time => time.ScheduledMs);
        var ranges = (task.Taken?.Ranges ?? []).Concat(Replaced.Taken?.Ranges ?? [])
            .Select(static range => (range.FirstMs, range.LastMs));

        // A follower gets only times that its predecessor sends. Of those, it has had the ones made up by hand.
        if (task.IsFollower)
            times = times.Where(timeMs => timeMs <= Replaced.CreateTimeMs);
        else if (due is not null)
            ranges = ranges.Concat(FindForgotten(task, due));
        else
            return task.Taken;
        if (!task.IsFollower
            && Replaced is { Ordering.DismissalStopsSending: true, NextDueMs: not 0, Ledger: { } ledger })
            ranges = ranges.Append((Replaced.NextDueMs, ledger.DismissedUntilMs));

        List<TimeRange> merged = [];
        times = times.Concat(task.IsFollower ? [] : otherHours);
        foreach (var (firstMs, lastMs) in ranges.Concat(times.Select(static timeMs => (timeMs, timeMs))).Order())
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

    /// <summary>The schedule of the replaced task has passed these times, and its history has dropped them.</summary>
    private IEnumerable<(long FirstMs, long LastMs)> FindForgotten(TaskRecord task, DueTimes due)
    {
        var unusedMs = Replaced.QueuedDueMs != 0 ? Replaced.QueuedDueMs : Replaced.NextDueMs;
        var lastMs = Math.Min(_replaced.ForgottenUntilMs, unusedMs == 0 ? _nowMs : unusedMs - 1);
        var firstMs = Math.Max(Replaced.CreateTimeMs + 1, Replaced.Definition.Terms.StartAtMs);
        if (!HaveSameSchedule(task, Replaced) && _dueTimesOf(Replaced) is { } other)
        {
            for (var compared = 0; compared < MaxCompared; compared++)
            {
                if (due.NextAfter(firstMs - 1) is not (not 0 and var timeMs) || timeMs > lastMs)
                    yield break;
                if (IsDue(other, timeMs))
                    yield return (timeMs, timeMs);
                firstMs = timeMs + 1;
            }
        }

        yield return (firstMs, lastMs);
    }

    private TaskRecord TakeDebts(TaskRecord task, List<TimeAccount> times, DueTimes? due)
    {
        if (task.Ledger is not { } ledger)
            return task;

        // In order, the times before a failure of the replaced task must be listed before it is.
        if (task is { Ordering.ListsOldestDebts: true, IsFollower: false })
            task = DebtRules.Name(task, DebtPlanner.Name(task, _dueTimesOf(task), _nowMs));
        var debts = task.Ledger!.Debts.Where(debt => ledger.IsOlder(debt) || !task.IsTaken(debt.ScheduledMs)
                || debt.State == DebtState.Dismissed || !DebtRules.IsUnused(task, debt))
            .ToDictionary(static debt => debt.ScheduledMs);
        var freeMs = Math.Max(ledger.SettledUntilMs, ledger.OlderUntilMs);
        foreach (var time in times.Where(time => time.ScheduledMs > freeMs))
        {
            var timeMs = time.ScheduledMs;
            var debt = ledger.Find(timeMs) ?? new Debt(timeMs, time.Debt?.DeadlineMs ?? timeMs + ledger.Terms.WithinMs);
            var isComing = task.IsStillDue(timeMs) && IsDue(due, timeMs);
            if (time.Standing == Standing.Dismissed && (isComing || (task.IsFollower && time.Result is null)))
                debts[timeMs] = debt with { State = DebtState.Dismissed };
            else if (time.IsSettled && IsUsed(time))
                debts.Remove(timeMs);
            else if (time.IsUnsettled && time.Standing != Standing.Coming && !isComing
                && (time.Debt is not null || (HasRun(time) && (ledger.Owes(timeMs) || IsDue(due, timeMs)))))
                debts[timeMs] = debt with { Status = time.Result?.Status ?? time.Debt?.Status, Work = time.Work };
        }

        ledger = IDebtModel.Of(ledger).Limit(task.Ledger, [.. debts.Values.OrderBy(static debt => debt.ScheduledMs)]);
        if (ledger.Terms.OnlyLatest && times.FindLast(static time => time.Standing == Standing.Succeeded) is { } paid)
            ledger = ledger.Free(paid.ScheduledMs, _nowMs);
        return task with { Ledger = ledger };
    }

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
            // An open run of the backup would send the time again. A worker that still has it can report.
            var open = task.Runs.FindAt(time.ScheduledMs);
            if (open is not null && (open.IsWithWorker || time.Latest!.IsOpen))
                continue;
            if (open is not null)
                task = task with { Runs = task.Runs.Without(open.Sequence) };

            var run = _replaced.RunsAt(time.ScheduledMs).Find(
                run => time.Standing == Standing.Succeeded && run.Ended?.Status == RunStatus.Ok) ?? time.Latest!;
            foreach (var row in rows[run.Sequence])
                task = task with { History = task.History!.Without(row), RunCount = Math.Max(0, task.RunCount - 1) };

            // A run that waits must not be sent without its body.
            var isBodyLost = run.HasOwnBody && (!task.TakesOwnBodies || task.OwnBodies?.Find(run.ScheduledMs) is null);
            var result = run.Ended
                ?? (isBodyLost ? run.Open!.EndedAs(RunStatus.Cancelled, _nowMs) with { Marks = run.Marks } : null);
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
