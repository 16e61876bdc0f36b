using System.Buffers.Binary;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Platform;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Plans a new backfill for <see cref="BackfillOperation"/>: which past times it sends, which steps get a run for each
/// time, and what a person should know. The steps are the task and all tasks that follow its successes. Use it once.
/// </summary>
/// <remarks>
/// A task was created on Wednesday, and the range is Monday to Thursday. The backfill sends Monday and Tuesday, because
/// the later times belong to the task's schedule. With <c>again</c>, it repeats the later times too, with new run ids.
/// The range includes <c>sinceMs</c> and excludes <c>untilMs</c>.
/// </remarks>
internal sealed class BackfillPlanner(StateAccess state, TaskRecord task, long sinceMs, long untilMs, bool again)
{
    private const int MaxNamed = 10;

    private readonly long _nowMs = state.NowMs;

    // The tasks of the chain that come before the first step, the nearest first. They get no runs.
    private readonly List<TaskRecord> _earlier = [.. state.Tasks.Order.WithPredecessors(task).Skip(1)];
    private readonly List<Step> _steps = [];
    private readonly List<Wording> _warnings = [];

    public IReadOnlyList<Wording> Warnings => _warnings;

    /// <summary>The revisions on which the plan rests. The log refuses the backfill if a task has changed.</summary>
    public IEnumerable<ExpectedTask> Expected =>
        Tasks.Select(static one => new ExpectedTask { TaskId = one.Id.Value, Revision = one.Revision });

    private IEnumerable<TaskRecord> Tasks => _earlier.Concat(_steps.Select(static step => step.Task));

    /// <summary>The first task of the whole chain, which has the schedule.</summary>
    private TaskRecord Head => _earlier.LastOrDefault(task);

    private Lazy<Zone?> ZoneOfDays => field ??= new(() => BusinessDays.ZoneOf(Head));

    private Zone Zone => state.Tasks.ZoneOf(Head) ?? Zone.Utc;

    /// <summary>Returns the error, or null. The backfill has no times if all its runs are done or dismissed.</summary>
    /// <param name="plannedSequence">The number that an earlier dry run gave to the first run, or null.</param>
    /// <param name="backfill">The plan.</param>
    public ApiError? Plan(long? plannedSequence, out Backfill backfill)
    {
        backfill = new Backfill { SinceMs = sinceMs, UntilMs = untilMs };
        List<long> times = [];
        var error = FindSteps() ?? RefuseChain() ?? RefuseLaterNeed() ?? FindTimes(times) ?? RefuseOpenRuns(times)
            ?? LeaveOut(times);
        if (error is not null)
            return error;

        backfill.Times.Add(times);
        backfill.Total = times.Count;
        backfill.Steps.Add(_steps.Select(step => new BackfillStep
        {
            TaskId = step.Task.Id.Value, Depth = step.Depth, LeftOut = { times.Where(step.LeftOut.Contains) },
        }));
        if (backfill.Steps.Sum(static step => step.LeftOut.Count) > BackfillState.MaxLeftOut)
            return Limit(ActionRefusals.TooManyLeftOut(BackfillState.MaxLeftOut));

        backfill.FirstSequence = again ? FirstSequenceOfRepetition(plannedSequence) : 0;
        backfill.Plan = HashOf(backfill);
        backfill.BeganMs = _nowMs;
        if (times.Count > 0)
            WarnOfChain(times);
        return null;
    }

    /// <summary>
    /// With again, the runs need new ids, so they are numbered above all due times. This keeps the first number of the
    /// dry run, so that the plan stays the same. If a step has reached that number since, the result is higher, and the
    /// plan no longer matches that of the dry run.
    /// </summary>
    private long FirstSequenceOfRepetition(long? plannedSequence)
    {
        var lowestUnused = _steps.Max(static step => step.Task.RunSequence) + 1;
        var wanted = plannedSequence > RunSequences.FirstRepetition
            ? plannedSequence.Value
            : RunSequences.FirstRepetition + _nowMs;
        return Math.Max(lowestUnused, wanted);
    }

    private static ApiError Limit(Wording message) => new(ApiCode.Conflict, message, ApiReason.LimitReached);

    private static string NameOf(TaskRecord task) => DebtWarnings.NameOf(task);

    private static string NameTasks(IEnumerable<TaskRecord> tasks) =>
        string.Join(", ", tasks.Take(MaxNamed).Select(NameOf));

    private BusinessDays DaysOf(TaskRecord step) =>
        BusinessDays.Of(step, state.Tasks.Order.WithPredecessors(step), state.Tasks.Failures, ZoneOfDays.Value);

    private Step StepOf(TaskRecord step, Step? before)
    {
        var days = DaysOf(step);
        var depth = before is null ? 0 : before.Depth + 1;
        return new(days, new NearbyRuns(state.Tasks, days.View, _nowMs), before, depth);
    }

    /// <summary>Lists the steps depth first. Refuses a chain with tasks that the caller may not see.</summary>
    private ApiError? FindSteps()
    {
        var next = new Stack<Step>([StepOf(task, before: null)]);
        while (next.TryPop(out var step))
        {
            if (_steps.Count == BackfillState.MaxSteps)
                return Limit(ActionRefusals.TooManySteps(BackfillState.MaxSteps));
            _steps.Add(step);
            List<TaskRecord> followers = [];
            foreach (var id in step.Task.Followers)
            {
                // A follower that is not found has just been deleted, or is outside the prefix of the key.
                if (state.Tasks.Find(id) is not { } follower)
                    return state.Guard is null ? StateErrors.KeptChanging : Unseen();
                if (follower.Definition.After?.When == AfterWhen.Succeeds)
                    followers.Add(follower);
            }

            if (followers.Count > BackfillState.MaxSteps)
                return Limit(ActionRefusals.TooManySteps(BackfillState.MaxSteps));
            foreach (var follower in Enumerable.Reverse(StepOrder.Sort(followers, state.Tasks.Order)))
                next.Push(StepOf(follower, step));
        }

        return _earlier.TrueForAll(step => state.Shows(step.Id)) ? null : Unseen();

        static ApiError Unseen() => new(ApiCode.NotAllowed, ActionRefusals.ChainHas(ActionRefusals.UnseenTasks));
    }

    private ApiError? RefuseChain()
    {
        var head = Head;
        var skipping = _steps.Find(static step => step.Task.Definition.Overlap == Overlap.Skip);
        var why = head.Definition switch
        {
            { Type: not TaskType.Periodic } => ActionRefusals.IsOneTime,
            { After: not null } => ActionRefusals.PredecessorMissing,
            { IsManual: true } or { DelayMs: not 0 } => ActionRefusals.HasNoCron,
            _ when ScheduleParser.CountsFromStart(head.Definition.Format) => ActionRefusals.HasNoCron,
            { Watch.OnlyLatest: true } => ActionRefusals.OneRunIsEnough,
            _ when skipping is not null => ActionRefusals.WouldSkip,
            _ => null,
        };
        if (why is not null)
            return ApiError.BadRequest(ActionRefusals.NoBackfill(NameOf(skipping?.Task ?? head), why));

        var hasOtherBackfill = state.Tasks.Order.FindBackfill(task) is not null;
        return hasOtherBackfill ? state.ErrorOf(ResultCode.InBackfill, default(Subject)) : null;
    }

    /// <summary>Refuses a step that would run before a step which it needs.</summary>
    private ApiError? RefuseLaterNeed()
    {
        var later = _steps.Select(static step => step.Task.Definition.Name).ToHashSet();
        foreach (var step in _steps)
        {
            later.Remove(step.Task.Definition.Name);
            if (Array.Find(step.Task.Definition.Needs, later.Contains) is { } needed)
                return new ApiError(ApiCode.Conflict, ActionRefusals.NeedsLaterStep(NameOf(step.Task), needed));
        }

        return null;
    }

    /// <summary>Adds the due times of the range that the backfill may send, and warns of the other times.</summary>
    private ApiError? FindTimes(List<long> times)
    {
        var head = CalendarPlanner.AsReplanned(Head, state.Tasks.Calendars, _nowMs);
        var spec = head.Definition.Spec;
        if (new ScheduleCache().FindWithCalendar(head, state.Tasks.Calendars, _nowMs) is not { } schedule)
            return new ApiError(ApiCode.Conflict, ActionRefusals.ZoneMissing(spec.Timezone));

        // These due times have no jitter and ignore start_at, because a backfill reaches back before the start.
        var due = new DueTimes(schedule, 0, 0, spec.EndAtMs, 0);
        var firstUnusedMs = FirstUnusedMs(head, due);
        var taskBeganMs =
            _earlier.Append(task).Max(static one => Math.Max(one.CreateTimeMs, one.Definition.Spec.StartAtMs - 1));

        // The range is cut three times: at the present, before the first time that the schedule has yet to send, and,
        // without again, where the task began. For example, a task was created on Wednesday and is paused since
        // Thursday evening. On Saturday, the backfill sends Tuesday. It leaves out Wednesday and Thursday, which the
        // schedule has sent, and Friday, which the schedule will send after the pause.
        var pastEndMs = Math.Min(untilMs - 1, _nowMs);
        var usedEndMs = Math.Min(pastEndMs, firstUnusedMs - 1);
        var sentEndMs = again ? usedEndMs : Math.Min(usedEndMs, taskBeganMs);

        var count = CountInRange(due, sinceMs - 1, sentEndMs);
        if (count > BackfillState.MaxTimes)
            return Limit(ActionRefusals.TooManyTimes(count, BackfillState.MaxTimes));
        for (var dueMs = due.NextAfter(sinceMs - 1); dueMs != 0 && dueMs <= sentEndMs; dueMs = due.NextAfter(dueMs))
            times.Add(FindRunOfDay(dueMs) ?? dueMs);

        var alreadySent = CountInRange(due, sentEndMs, usedEndMs);
        if (alreadySent > 0)
        {
            _warnings.Add(RunWarnings.LeftOutLater(InWords.Count(alreadySent, "run", "runs"), alreadySent));
            WarnOfUnowed(due, Math.Max(sentEndMs, sinceMs - 1), usedEndMs);
        }

        var stillDue = CountInRange(due, usedEndMs, pastEndMs);
        if (stillDue > 0)
            _warnings.Add(RunWarnings.LeftOutComing(InWords.Count(stillDue, "run", "runs"), stillDue));
        return times.Count > 0 ? null : new ApiError(
            ApiCode.NoSuchTask,
            Wording.Sentences([ActionRefusals.NothingToBackfill, .. _warnings]),
            ApiReason.NoSuchTime);
    }

    /// <summary>From this time on, the schedule itself will send the runs. The maximum if it sends no more.</summary>
    private long FirstUnusedMs(TaskRecord head, DueTimes due)
    {
        if (head.QueuedDueMs != 0)
            return head.QueuedDueMs;
        if (head.NextDueMs == 0)
            return long.MaxValue;

        // After a change from 18:00 to 06:00, Monday's run can still be due at 18:00. The backfill must not send Monday
        // 06:00 as well, so the whole of Monday is left to the schedule.
        var isOnSchedule = due.NextAfter(head.NextDueMs - 1) == head.NextDueMs;
        return isOnSchedule ? head.NextDueMs : Zone.StartOf(Zone.DateOf(head.NextDueMs));
    }

    /// <summary>The scheduled time of a run that a step has had for the day of this due time, or null.</summary>
    private long? FindRunOfDay(long dueMs) =>
        _steps.Select(step => step.Days.FindRun(dueMs)).FirstOrDefault(static runMs => runMs is not null);

    private long CountInRange(DueTimes due, long afterMs, long upToMs)
    {
        var fromMs = Math.Max(afterMs, sinceMs - 1);
        return fromMs < upToMs ? due.Count(fromMs, upToMs) : 0;
    }

    /// <summary>
    /// Warns of the times after the task began for which it has no run, skip or dismissal. For example, the task ran
    /// only on working days, and now runs daily. It never owed last Sunday, so no list of repairs shows that day.
    /// </summary>
    private void WarnOfUnowed(DueTimes due, long afterMs, long lastMs)
    {
        var days = _steps[0].Days;
        var unowed = new List<long>();
        var timeMs = afterMs;
        for (var count = 0; count < BackfillState.MaxTimes; count++)
        {
            timeMs = due.NextAfter(timeMs);
            if (timeMs == 0 || timeMs > lastMs)
                break;
            var mayHaveRun = days.FindRun(timeMs) is not null || days.IsForgotten(timeMs);
            if (!mayHaveRun && days.View.At(timeMs) is { Skip: null, Status: not TimeStatus.Dismissed })
                unowed.Add(timeMs);
        }

        if (unowed.Count > 0)
            _warnings.Add(RunWarnings.NeverOwed(NameTimes(unowed)));
    }

    /// <summary>
    /// Refuses a range with an open run. With in_order, it also refuses if the backfill would have to wait: for an
    /// unsettled time before the range, or for a task before the first step that has not settled all these times.
    /// </summary>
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

        var waitedFor = state.Tasks.Order.EarlierThan(task, firstMs)?.Task
            ?? _earlier.Find(step => new RecordRunsView(step).FirstUnsettledMs <= times[^1]);
        return (waitedFor ?? open) is not { } cause ? null : new ApiError(
            ApiCode.Conflict,
            ActionRefusals.ChainWaits(NameOf(cause), isInRange: waitedFor is null),
            ApiReason.EarlierTimeOpen);
    }

    /// <summary>
    /// Notes for each step the times for which it gets no run, and removes the times that all steps leave out. If a
    /// step has done Monday, only that step leaves Monday out. If a step has dismissed Monday, the steps after it
    /// leave Monday out too.
    /// </summary>
    private ApiError? LeaveOut(List<long> times)
    {
        // If a task before the first step has not settled Monday, it is too early for any step to do Monday.
        var earlierTasks = _earlier.ConvertAll(DaysOf);
        var tooEarly = times.FindAll(timeMs => earlierTasks.Exists(days => TimeOf(days, timeMs).IsUnsettled));
        if (times.RemoveAll(tooEarly.Contains) > 0)
            _warnings.Add(RunWarnings.LeftOutEarly(NameTimes(tooEarly)));

        // "Left out" means that this step gets no run. "Blocked" means that the steps after it get none either.
        //   The time is after the step's end_at:       left out and blocked.
        //   The step has done the time:                left out only.
        //   Its predecessor has blocked the time:      left out and blocked.
        //   Dismissed, at another hour, or forgotten:  left out and blocked.
        // A step comes after its predecessor in the list, so it can see which times the predecessor has blocked.
        List<(long TimeMs, Verdict Verdict)> verdicts = [];
        foreach (var step in _steps)
        {
            var endMs = step.Task.Definition.Spec.EndAtMs;
            foreach (var timeMs in times)
            {
                var time = TimeOf(step.Days, timeMs);
                var verdict = Judge(step, time, timeMs);
                var isDone = verdict == Verdict.Done;
                var isAfterEnd = endMs != 0 && timeMs > endMs;
                var isBlockedBefore = step.Before is { } previous && previous.Blocked.Contains(timeMs);
                if (verdict is not (Verdict.Send or Verdict.Done) || isAfterEnd || (isBlockedBefore && !isDone))
                    step.Blocked.Add(timeMs);

                if (step.Blocked.Contains(timeMs) || isDone)
                    step.LeftOut.Add(timeMs);
                else if (!again && time.IsUnsettled && Repair.IsInDoubt(step.Task, time, keepsId: true))
                    return InDoubt(step.Task, timeMs);
                verdicts.Add((timeMs, verdict));
            }
        }

        foreach (var same in verdicts.Where(static one => one.Verdict != Verdict.Send)
            .GroupBy(static one => one.Verdict, static one => one.TimeMs).OrderBy(static same => same.Key))
            _warnings.Add(WarningOf(same.Key, NameTimes([.. same.Distinct().Order()])));
        times.RemoveAll(timeMs => _steps.TrueForAll(step => step.LeftOut.Contains(timeMs)));
        return null;
    }

    /// <summary>What a step knows of the day of this time. <c>days</c> finds the step's runs by their day.</summary>
    private static TimeView TimeOf(BusinessDays days, long timeMs) =>
        days.View.At(days.FindRun(timeMs) ?? timeMs);

    /// <summary>
    /// <c>plannedMs</c> is a time of the backfill. <c>time</c> is what the step knows of that day, and can be at
    /// another hour if the schedule has changed.
    /// </summary>
    private Verdict Judge(Step step, TimeView time, long plannedMs)
    {
        // "dismiss --until" also covers the times before the task was created, which nobody has meant to dismiss. So
        // such a time counts as dismissed only if the task knows a run or a result for it.
        var isDismissed = time is { Status: TimeStatus.Dismissed, IsForgotten: false }
            && (time.Result is not null || step.Days.FindRun(plannedMs) is not null
                || time.ScheduledMs > step.Task.CreateTimeMs);

        // A step may have done Monday and forgotten it. But it cannot have, if the step before it has yet to do Monday.
        var waitsForStepBefore = step.Before is { } before && !before.LeftOut.Contains(plannedMs);
        var mayBeDone = !waitsForStepBefore && step.Days.IsForgotten(plannedMs);
        var ofSameDay = !again && time.IsUnsettled ? step.Nearby.OfSameDay(time) : null;

        if (isDismissed)
            return Verdict.Dismissed;
        if (again)
            return Verdict.Send;
        if (time.Status == TimeStatus.Succeeded || ofSameDay?.Status == TimeStatus.Succeeded)
            return Verdict.Done;
        if (time.ScheduledMs != plannedMs || ofSameDay is not null)
            return Verdict.AtOtherHour;

        // What is left is a time that still needs a success, or one that the step never owed or has forgotten.
        var isKnownAsIncomplete = time.IsUnsettled || !mayBeDone;
        return isKnownAsIncomplete ? Verdict.Send : Verdict.Unknown;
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

    private Wording NameTimes(List<long> times) => WaitingTimes.Name(times, task, state.Tasks);

    private void WarnOfChain(List<long> times)
    {
        var tasks = _steps.ConvertAll(static step => step.Task);
        var limited = tasks.FindAll(one => HasLimitThatBackfillIgnores(one, times[0]));
        if (limited.Count > 0)
            _warnings.Add(RunWarnings.IgnoresLimits(NameTasks(limited)));

        _warnings.AddRange(_steps.Select(step => DescribeWait(step, times)).OfType<Wording>().Take(MaxNamed));

        var paused = tasks.FindAll(static one => one.Phase == TaskPhase.Paused);
        if (paused.Count > 0)
            _warnings.Add(RunWarnings.SendsPaused(NameTasks(paused)));

        if (again && _steps.Exists(step => times.Exists(step.Days.IsForgotten)))
            _warnings.Add(RunWarnings.RangeForgotten);

        var withExtraRun = times.FindAll(timeMs => _steps.Exists(step => step.Days.HasExtraRun(timeMs)));
        if (withExtraRun.Count > 0)
            _warnings.Add(RunWarnings.ExtraRun(NameTimes(withExtraRun)));

        if (!again && FindUnmatched(times) is [_, ..] nearby)
            _warnings.Add(RunWarnings.RunsNearby(string.Join(", ", nearby.Select(ms => DebtCauses.Format(ms, Zone)))));
        if (again && FindEarlierRepetition(times) is { } former)
            _warnings.Add(RunWarnings.RepeatedBefore(DebtCauses.Format(former.BeganMs, Zone)));

        // The tasks outside the backfill that have one of its steps in their needs.
        var needers = tasks.SelectMany(one => state.Tasks.Needs.Of(one.Definition.Name)).Distinct()
            .Select(state.Tasks.Find).OfType<TaskRecord>().ExceptBy(tasks.Select(static one => one.Id), one => one.Id);
        _warnings.AddRange(needers.Select(needer => WarningOf(needer, times[0])).OfType<Wording>().Take(MaxNamed));
    }

    /// <summary>Says what a step will wait for, unless the backfill itself sends that run.</summary>
    private Wording? DescribeWait(Step step, List<long> times)
    {
        var lastMs = times.FindLast(timeMs => !step.LeftOut.Contains(timeMs));
        if (lastMs == 0 || state.Tasks.Order.NeedOfBackfill(step.Task, lastMs) is not { } blocking)
            return null;
        if (times.Contains(blocking.ScheduledMs) && _steps.Exists(other => other.Task.Id == blocking.Task?.Id))
            return null;

        var needed = RunReports.Of(blocking, state.Guard?.Prefix);
        return RunWarnings.WaitsForNeed(
            NameOf(step.Task), needed.Name ?? needed.TaskId, DebtCauses.Format(blocking.ScheduledMs, Zone));
    }

    private static bool HasLimitThatBackfillIgnores(TaskRecord step, long firstMs) =>
        step.Definition.Spec.DeadlineMs != 0 || step.Definition.Spec.StartAtMs > firstMs;

    /// <summary>The latest backfill with again that has already repeated some of these times, or null.</summary>
    private Backfill? FindEarlierRepetition(List<long> times) => task.Backfill?.All.LastOrDefault(former =>
    {
        var wasWithAgain = former.FirstSequence != 0;
        return wasWithAgain && former.SinceMs <= times[^1] && times[0] <= former.DoneUntilMs;
    });

    /// <summary>
    /// The first few runs of another schedule that are near these times, and may be for the same period. Only the first
    /// step is asked, because the later steps have had the same times.
    /// </summary>
    private List<long> FindUnmatched(List<long> times) =>
    [
        .. times.Where(timeMs => !_steps[0].LeftOut.Contains(timeMs)).Select(_steps[0].Days.View.At)
            .SelectMany(_steps[0].Nearby.FindOfOtherSchedule).Distinct().Take(MaxNamed),
    ];

    /// <summary>
    /// Warns if a task that needs a step has already succeeded for <c>firstMs</c> or later. The backfill does not run
    /// that task again.
    /// </summary>
    private Wording? WarningOf(TaskRecord needer, long firstMs)
    {
        List<long> ran =
        [
            .. new RecordRunsView(needer).Rows.Where(row => row.Status == RunStatus.Ok && row.ScheduledMs >= firstMs)
                .Select(static row => row.ScheduledMs).Distinct().Order(),
        ];
        return ran.Count == 0
            ? null
            : RunWarnings.NeederIsDone(NameOf(needer), WaitingTimes.Name(ran, needer, state.Tasks));
    }

    /// <summary>Identifies the plan. An edit of a step changes the hash, but a run outside the range does not.
    /// </summary>
    private ulong HashOf(Backfill backfill)
    {
        var hash = new ManagedSha256();
        hash.Add(backfill.ToByteArray());
        _steps.ForEach(step => hash.Add(step.Task.DefinitionBytes));
        return BinaryPrimitives.ReadUInt64LittleEndian(hash.Finish());
    }

    /// <summary>Whether a step gets a run for a time. All values but Send are reasons to leave the time out.</summary>
    private enum Verdict
    {
        Send,
        Dismissed,
        Done,

        /// <summary>The day already has a run at another hour, from an earlier schedule.</summary>
        AtOtherHour,

        /// <summary>The step may have done the day, and has forgotten it.</summary>
        Unknown,
    }

    private sealed record Step(BusinessDays Days, NearbyRuns Nearby, Step? Before, int Depth)
    {
        public TaskRecord Task => Days.View.Task;

        /// <summary>The times for which this step gets no run.</summary>
        public HashSet<long> LeftOut { get; } = [];

        /// <summary>The left-out times for which the steps after it get no run either.</summary>
        public HashSet<long> Blocked { get; } = [];
    }
}
