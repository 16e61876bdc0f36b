using System.Buffers.Binary;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Platform;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Finds the times and steps of a new backfill, and what a person should know about it. Use it once.</summary>
/// <param name="state">The tasks.</param>
/// <param name="task">Its first step.</param>
/// <param name="sinceMs">The beginning of the range.</param>
/// <param name="untilMs">The end of the range, which is not included.</param>
/// <param name="again">Whether the runs get new ids.</param>
internal sealed class BackfillPlanner(StateAccess state, TaskRecord task, long sinceMs, long untilMs, bool again)
{
    private const int MaxNamed = 10;

    private readonly long _nowMs = state.NowMs;
    private readonly List<TaskRecord> _earlier = [.. state.Tasks.Order.Up(task).Skip(1)];
    private readonly List<Step> _steps = [];
    private readonly List<Wording> _warnings = [];

    public IReadOnlyList<Wording> Warnings => _warnings;

    /// <summary>The tasks from which it is planned.</summary>
    public IEnumerable<ExpectedTask> Expected =>
        Tasks.Select(static one => new ExpectedTask { TaskId = one.Id.Value, Revision = one.Revision });

    private IEnumerable<TaskRecord> Tasks => _earlier.Concat(_steps.Select(static step => step.Task));

    private TaskRecord Head => _earlier.LastOrDefault(task);

    private Lazy<Zone?> ZoneOfDays => field ??= new(() => BusinessDays.ZoneOf(Head));

    private Zone Zone => state.Tasks.ZoneOf(Head) ?? Zone.Utc;

    /// <summary>Returns the error, or null. The backfill has no times if all its runs are done or dismissed.</summary>
    /// <param name="plannedSequence">The number of the first run by an earlier dry run, or null.</param>
    /// <param name="backfill">The plan.</param>
    public ApiError? Plan(long? plannedSequence, out Backfill backfill)
    {
        backfill = new Backfill { SinceMs = sinceMs, UntilMs = untilMs };
        List<long> times = [];
        if ((FindSteps() ?? RefuseChain() ?? FindTimes(times) ?? RefuseOpenRuns(times) ?? LeaveOut(times)) is { } error)
            return error;

        backfill.Times.Add(times);
        backfill.Total = times.Count;
        backfill.Steps.Add(_steps.Select(step => new BackfillStep
        {
            TaskId = step.Task.Id.Value, Depth = step.Depth, LeftOut = { times.Where(step.LeftOut.Contains) },
        }));
        if (backfill.Steps.Sum(static step => step.LeftOut.Count) > BackfillState.MaxLeftOut)
            return Limit(ActionRefusals.TooManyLeftOut(BackfillState.MaxLeftOut));

        // A number that a step has reached since the dry run gives another plan.
        var leastSequence = _steps.Max(static step => step.Task.RunSequence) + 1;
        backfill.FirstSequence = !again ? 0 : Math.Max(
            leastSequence, plannedSequence is > RunSequences.FirstRepetition and { } planned
                ? planned
                : RunSequences.FirstRepetition + _nowMs);
        backfill.Plan = HashOf(backfill);
        backfill.BeganMs = _nowMs;
        if (times.Count > 0)
            WarnOfChain(times);
        return null;
    }

    private static ApiError Limit(Wording message) => new(ApiCode.Conflict, message, ApiReason.LimitReached);

    private static string NameOf(TaskRecord task) => DebtWarnings.NameOf(task);

    private static string Names(IEnumerable<TaskRecord> tasks) =>
        string.Join(", ", tasks.Take(MaxNamed).Select(NameOf));

    private BusinessDays DaysOf(TaskRecord step) =>
        BusinessDays.Of(step, state.Tasks.Order.Up(step), state.Tasks.Failures, ZoneOfDays.Value);

    private Step StepOf(TaskRecord step, Step? before)
    {
        var days = DaysOf(step);
        return new(days, new NearbyRuns(state.Tasks, days.Account, _nowMs), before, (before?.Depth + 1) ?? 0);
    }

    /// <summary>Each step is followed by the steps after it.</summary>
    private ApiError? FindSteps()
    {
        for (var next = new Stack<Step>([StepOf(task, before: null)]); next.TryPop(out var step);)
        {
            if (_steps.Count == BackfillState.MaxSteps)
                return Limit(ActionRefusals.TooManySteps(BackfillState.MaxSteps));
            _steps.Add(step);
            foreach (var id in step.Task.Followers.Reverse())
            {
                if (state.Tasks.Find(id) is not { } follower)
                    return state.Guard is null ? StateErrors.Restless : Unseen();
                if (follower.Definition.After?.When == AfterWhen.Succeeds)
                    next.Push(StepOf(follower, step));
            }
        }

        return _earlier.TrueForAll(step => state.Shows(step.Id)) ? null : Unseen();

        static ApiError Unseen() => new(ApiCode.NotAllowed, ActionRefusals.ChainHas(ActionRefusals.UnseenTasks));
    }

    private ApiError? RefuseChain()
    {
        var head = Head;
        var skipping = _steps.Find(static step => step.Task.Definition.Overlap == Overlap.Skip);
        var why = head.Definition.Type != TaskType.Periodic ? ActionRefusals.IsOneTime
            : head.Definition.After is not null ? ActionRefusals.PredecessorMissing
            : head.Definition.IsManual || head.Definition.DelayMs != 0
                || ScheduleParser.CountsFromStart(head.Definition.Format)
                ? ActionRefusals.HasNoCron
            : head.Definition.Watch.OnlyLatest ? ActionRefusals.OneRunIsEnough
            : skipping is not null ? ActionRefusals.WouldSkip
            : null;
        return why is not null
            ? ApiError.BadRequest(ActionRefusals.NoBackfill(NameOf(skipping?.Task ?? head), why))
            : state.Tasks.Order.FindBackfill(task) is null ? null
            : state.ErrorOf(ResultCode.InBackfill, default(Subject));
    }

    private ApiError? FindTimes(List<long> times)
    {
        var head = CalendarPlanner.AsReplanned(Head, state.Tasks.Calendars, _nowMs);
        var terms = head.Definition.Terms;
        if (new ScheduleCache().FindWithCalendar(head, state.Tasks.Calendars, _nowMs) is not { } schedule)
            return new ApiError(ApiCode.Conflict, ActionRefusals.ZoneMissing(terms.Timezone));

        // After a change of the hour, today's run can be still to come at the old one.
        var due = new DueTimes(schedule, 0, 0, terms.EndAtMs, 0);
        var comingMs = head.QueuedDueMs != 0 ? head.QueuedDueMs
            : head.NextDueMs == 0 ? long.MaxValue
            : due.NextAfter(head.NextDueMs - 1) == head.NextDueMs ? head.NextDueMs
            : Zone.StartOf(Zone.DateOf(head.NextDueMs));
        var beganMs =
            _earlier.Append(task).Max(static one => Math.Max(one.CreateTimeMs, one.Definition.Terms.StartAtMs - 1));
        var pastMs = Math.Min(untilMs - 1, _nowMs);
        var usedMs = Math.Min(pastMs, comingMs - 1);
        var lastMs = again ? usedMs : Math.Min(usedMs, beganMs);
        if (CountAfter(sinceMs - 1, lastMs) is > BackfillState.MaxTimes and var count)
            return Limit(ActionRefusals.TooManyTimes(count, BackfillState.MaxTimes));
        for (var timeMs = due.NextAfter(sinceMs - 1); timeMs != 0 && timeMs <= lastMs; timeMs = due.NextAfter(timeMs))
            times.Add(_steps.Select(step => step.Days.FindRun(timeMs)).FirstOrDefault(ms => ms is not null) ?? timeMs);

        if (CountAfter(lastMs, usedMs) is > 0 and var later)
        {
            _warnings.Add(RunWarnings.LeftOutLater(InWords.Count(later, "run", "runs"), later));
            WarnOfUnowed(due, Math.Max(lastMs, sinceMs - 1), usedMs);
        }

        if (CountAfter(usedMs, pastMs) is > 0 and var coming)
            _warnings.Add(RunWarnings.LeftOutComing(InWords.Count(coming, "run", "runs"), coming));
        return times.Count > 0 ? null : new ApiError(
            ApiCode.NoSuchTask,
            Wording.Sentences([ActionRefusals.NothingToBackfill, .. _warnings]),
            ApiReason.NoSuchTime);

        long CountAfter(long afterMs, long upToMs) =>
            Math.Max(afterMs, sinceMs - 1) is var fromMs && fromMs < upToMs ? due.Count(fromMs, upToMs) : 0;
    }

    /// <summary>An earlier schedule did not have these times, so no list of repairs has them.</summary>
    private void WarnOfUnowed(DueTimes due, long afterMs, long lastMs)
    {
        var days = _steps[0].Days;
        var unowed = new List<long>();
        for (var count = 0; count < BackfillState.MaxTimes; count++)
        {
            if ((afterMs = due.NextAfter(afterMs)) == 0 || afterMs > lastMs)
                break;
            if (days.FindRun(afterMs) is null && !days.IsForgotten(afterMs)
                && days.Account.At(afterMs) is { Skip: null, Standing: not Standing.Dismissed })
                unowed.Add(afterMs);
        }

        if (unowed.Count > 0)
            _warnings.Add(RunWarnings.NeverOwed(Name(unowed)));
    }

    private ApiError? RefuseOpenRuns(List<long> times)
    {
        var firstMs = Math.Min(sinceMs, times[0]);
        var lastMs = Math.Max(untilMs - 1, times[^1]);
        var open =
            Tasks.FirstOrDefault(one => one.Runs.Any(run => firstMs <= run.ScheduledMs && run.ScheduledMs <= lastMs));
        if (!task.IsInOrder)
        {
            return open is null ? null : new ApiError(
                ApiCode.Conflict,
                ActionRefusals.OpenRunInRange(NameOf(open)),
                ApiReason.RunInProgress);
        }

        var earlier = state.Tasks.Order.EarlierThan(task, firstMs)?.Task
            ?? _earlier.Find(step => new RecordAccount(step).FirstUnsettledMs <= times[^1]);
        return (earlier ?? open) is not { } cause ? null : new ApiError(
            ApiCode.Conflict,
            ActionRefusals.ChainWaits(NameOf(cause), earlier is null),
            ApiReason.EarlierTimeOpen);
    }

    /// <summary>Notes the steps that get no run, and removes the times for which none does.</summary>
    private ApiError? LeaveOut(List<long> times)
    {
        var before = _earlier.ConvertAll(DaysOf);
        var early = times.FindAll(timeMs => before.Exists(step => TimeOf(step, timeMs).IsUnsettled));
        if (times.RemoveAll(early.Contains) > 0)
            _warnings.Add(RunWarnings.LeftOutEarly(Name(early)));

        List<(long TimeMs, Verdict Verdict)> verdicts = [];
        foreach (var step in _steps)
        {
            var endMs = step.Task.Definition.Terms.EndAtMs;
            foreach (var timeMs in times)
            {
                var time = TimeOf(step.Days, timeMs);
                var verdict = Judge(step, time, timeMs);
                if (verdict is not (Verdict.Send or Verdict.Done) || (endMs != 0 && timeMs > endMs)
                    || (verdict != Verdict.Done && step.Before?.Blocked.Contains(timeMs) == true))
                    step.Blocked.Add(timeMs);
                if (step.Blocked.Contains(timeMs) || verdict == Verdict.Done)
                    step.LeftOut.Add(timeMs);
                else if (!again && time.IsUnsettled && Repair.IsInDoubt(step.Task, time, keepsId: true))
                    return InDoubt(step.Task, timeMs);
                verdicts.Add((timeMs, verdict));
            }
        }

        foreach (var same in verdicts.Where(static one => one.Verdict != Verdict.Send)
            .GroupBy(static one => one.Verdict, static one => one.TimeMs).OrderBy(static same => same.Key))
            _warnings.Add(WarningOf(same.Key, Name([.. same.Distinct().Order()])));
        times.RemoveAll(timeMs => _steps.TrueForAll(step => step.LeftOut.Contains(timeMs)));
        return null;
    }

    private static TimeAccount TimeOf(BusinessDays step, long timeMs) =>
        step.Account.At(step.FindRun(timeMs) ?? timeMs);

    private Verdict Judge(Step step, TimeAccount time, long plannedMs)
    {
        // "dismiss --until" also covers the times before the task, which nobody has meant.
        var isDismissed = time is { Standing: Standing.Dismissed, IsForgotten: false }
            && (time.Result is not null || step.Days.FindRun(plannedMs) is not null
                || time.ScheduledMs > step.Task.CreateTimeMs);

        // A follower cannot have done a day that the step before it has yet to do.
        var mayBeDone = step.Before?.LeftOut.Contains(plannedMs) != false && step.Days.IsForgotten(plannedMs);
        var ofSameDay = again || !time.IsUnsettled ? null : step.Nearby.OfSameDay(time);
        return isDismissed ? Verdict.Dismissed
            : again ? Verdict.Send
            : time.Standing == Standing.Succeeded || ofSameDay?.Standing == Standing.Succeeded ? Verdict.Done
            : time.ScheduledMs != plannedMs || ofSameDay is not null ? Verdict.AtOtherHour
            : !time.IsUnsettled && mayBeDone ? Verdict.Unknown
            : Verdict.Send;
    }

    private static Wording WarningOf(Verdict verdict, Wording times) => verdict switch
    {
        Verdict.Dismissed => RunWarnings.LeftOutDismissed(times),
        Verdict.Done => RunWarnings.LeftOutDone(times),
        Verdict.AtOtherHour => RunWarnings.LeftOutOtherHour(times),
        _ => RunWarnings.LeftOutForgotten(times),
    };

    private ApiError InDoubt(TaskRecord step, long timeMs) => new(
        ApiCode.Conflict,
        ActionRefusals.StepMayBeDone(NameOf(step), DebtCauses.Format(timeMs, Zone)),
        ApiReason.RunInDoubt);

    private Wording Name(List<long> times) => WaitingTimes.Name(times, task, state.Tasks);

    private void WarnOfChain(List<long> times)
    {
        var tasks = _steps.ConvertAll(static step => step.Task);
        if (tasks.FindAll(one => one.Definition is { Needs: [_, ..] } or { Terms.DeadlineMs: not 0 }
            || one.Definition.Terms.StartAtMs > times[0]) is [_, ..] limited)
            _warnings.Add(RunWarnings.IgnoresLimits(Names(limited)));
        if (tasks.FindAll(static one => one.Phase == TaskPhase.Paused) is [_, ..] paused)
            _warnings.Add(RunWarnings.SendsPaused(Names(paused)));
        if (again && _steps.Exists(step => times.Exists(step.Days.IsForgotten)))
            _warnings.Add(RunWarnings.RangeForgotten);
        if (times.FindAll(timeMs => _steps.Exists(step => step.Days.HasExtraRun(timeMs))) is [_, ..] extra)
            _warnings.Add(RunWarnings.ExtraRun(Name(extra)));
        if (!again && FindUnmatched(times) is [_, ..] nearby)
            _warnings.Add(RunWarnings.RunsNearby(string.Join(", ", nearby.Select(ms => DebtCauses.Format(ms, Zone)))));

        if (again && task.Backfill?.All.LastOrDefault(one =>
            one.FirstSequence != 0 && one.SinceMs <= times[^1] && times[0] <= one.DoneUntilMs) is { } former)
            _warnings.Add(RunWarnings.RepeatedBefore(DebtCauses.Format(former.BeganMs, Zone)));

        var needers = tasks.SelectMany(one => state.Tasks.Needs.Of(one.Definition.Name)).Distinct()
            .Select(state.Tasks.Find).OfType<TaskRecord>().ExceptBy(tasks.Select(static one => one.Id), one => one.Id);
        _warnings.AddRange(needers.Select(needer => WarningOf(needer, times[0])).OfType<Wording>().Take(MaxNamed));
    }

    /// <summary>The first few. The later steps have had the same times as the first.</summary>
    private List<long> FindUnmatched(List<long> times) =>
    [
        .. times.Where(timeMs => !_steps[0].LeftOut.Contains(timeMs)).Select(_steps[0].Days.Account.At)
            .SelectMany(_steps[0].Nearby.Unmatched).Distinct().Take(MaxNamed),
    ];

    private Wording? WarningOf(TaskRecord needer, long firstMs)
    {
        List<long> ran =
        [
            .. new RecordAccount(needer).Rows.Where(row => row.Status == RunStatus.Ok && row.ScheduledMs >= firstMs)
                .Select(static row => row.ScheduledMs).Distinct().Order(),
        ];
        return ran.Count == 0
            ? null
            : RunWarnings.NeederIsDone(NameOf(needer), WaitingTimes.Name(ran, needer, state.Tasks));
    }

    /// <summary>Scheduled runs outside the range do not change it. An edit of a step does.</summary>
    private ulong HashOf(Backfill backfill)
    {
        var hash = new ManagedSha256();
        hash.Add(backfill.ToByteArray());
        _steps.ForEach(step => hash.Add(step.Task.DefinitionBytes));
        return BinaryPrimitives.ReadUInt64LittleEndian(hash.Finish());
    }

    /// <summary>What a step gets for a time. All but the first leave it out.</summary>
    private enum Verdict
    {
        Send,
        Dismissed,
        Done,
        AtOtherHour,
        Unknown,
    }

    private sealed record Step(BusinessDays Days, NearbyRuns Nearby, Step? Before, int Depth)
    {
        public TaskRecord Task => Days.Account.Task;

        public HashSet<long> LeftOut { get; } = [];

        /// <summary>The left-out times for which the steps after it get no run either.</summary>
        public HashSet<long> Blocked { get; } = [];
    }
}
