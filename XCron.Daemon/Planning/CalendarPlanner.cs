using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Computes the due times and the plan of a task by one version of its calendar. It needs time zones, so only proposers
/// use it. Its functions are pure. A stored plan is never modified, but replaced by a changed copy.
/// </summary>
/// <remarks>
/// A calendar can move a run to another day. A <em>mark</em> identifies the run wherever it moves: usually the mark is
/// the time that the run would have without the calendar. The <em>plan</em> of a task remembers the highest mark that
/// is <em>used</em>, which means run, queued or skipped. In a plan, 0 means none.
/// <para>
/// For example, Tuesday is a day off, so Tuesday's run is sent on Monday. Then somebody makes Tuesday a working day
/// again. Tuesday's mark is used, so the run is not sent a second time.
/// </para>
/// <para>
/// A task is <em>current</em> if its plan has the hash of its calendar, and otherwise <em>outdated</em>. The entry that
/// changes a calendar makes all its tasks outdated at once, and the log grants no due time of an outdated task. The
/// owner then claims REPLAN, which makes the task current in one step. Nothing of this is kept outside the log, so a
/// new owner continues wherever the old owner died. A proposer that cannot compute a plan writes a plan with the hash
/// 0.
/// </para>
/// </remarks>
internal sealed class CalendarPlanner
{
    private readonly ScheduleParse.Parsed _parsed;

    /// <param name="parsed">The expression of the task. An interval can start at any of its due times.</param>
    /// <param name="spec">How the task follows the calendar. <see cref="WorkRule.Check"/> has accepted it.</param>
    /// <param name="calendar">The version of the calendar by which to plan.</param>
    public CalendarPlanner(ScheduleParse.Parsed parsed, CalendarSpec spec, StoredCalendar calendar)
    {
        _parsed = parsed.Schedule is IntervalSchedule every ? parsed with { Schedule = every.Backdate() } : parsed;
        Hash = calendar.Hash;
        Schedule = spec.RuleBy(calendar.Days).Apply(_parsed);
    }

    /// <summary>The hash of the calendar by which this planner computes.</summary>
    public long Hash { get; }

    public IWorkSchedule Schedule { get; }

    public Zone Zone => _parsed.Zone;

    /// <summary>Returns null if the task has no calendar, or if this node lacks its calendar or time zone.</summary>
    public static CalendarPlanner? Of(TaskRecord task, CalendarTable calendars)
    {
        if (task.Plan is not { } plan || task.Definition.Calendar is not { } calendarSpec)
            return null;
        if (calendars.Find(calendarSpec.Name) is not { } calendar)
            return null;

        // An interval such as "every 2 hours" needs any of its due times to count from. A task without a next due time
        // has only its marks, which for an interval are due times. The highest is used, because UsedMark alone can be 1
        // ms before a due time (see DropQueued). QueuedMark is then that due time.
        var anchorMs = task.NextDueMs != 0
            ? task.NextDueMs
            : Math.Max(plan.FirstMark, Math.Max(plan.UsedMark, plan.QueuedMark));
        var spec = task.Definition.Spec;
        return ScheduleParser.Parse(spec.Format, spec.Timezone, anchorMs) is ScheduleParse.Parsed parsed
            ? new CalendarPlanner(parsed, calendarSpec, calendar)
            : null;
    }

    /// <summary>The task with the due time that it has once its owner has noticed a change of its calendar.</summary>
    public static TaskRecord AsReplanned(TaskRecord task, CalendarTable calendars, long nowMs) =>
        calendars.IsOutdated(task) && Of(task, calendars) is { } planner ? planner.AsReplanned(task, nowMs) : task;

    /// <summary>The task with its due time and its plan by this calendar.</summary>
    public TaskRecord AsReplanned(TaskRecord task, long nowMs)
    {
        if (HasPlanned(task))
            return task;

        // NextOwedMs is reset, because the times that were named by the old calendar may no longer be the due times.
        var claim = Replan(task, nowMs);
        return task with
        {
            NextDueMs = claim.NextDueMs,
            NextDelayMs = (int)claim.NextDelayMs,
            QueuedDueMs = claim.DropsQueued ? 0 : task.QueuedDueMs,
            Plan = claim.Plan,
            Ledger = task.Ledger is null ? null : task.Ledger with { NextOwedMs = 0 },
        };
    }

    /// <summary>Whether the task's plan was made by this version of the calendar.</summary>
    public bool HasPlanned(TaskRecord task) => task.Plan!.CalendarHash == Hash;

    public bool IsDue(long timeMs) => Schedule.NextAfter(timeMs - 1) == timeMs;

    /// <summary>
    /// Whether a new working day could still give a finished task a run. It must not be removed then, because somebody
    /// may be late in extending or correcting its calendar.
    /// </summary>
    public bool MayBringBack(TaskRecord task, long nowMs)
    {
        var spec = task.Definition.Spec;
        if (HasAllRuns(task, spec))
            return false;

        var withoutCalendar = DuePlanner.DueTimesOf(task, spec, _parsed.Schedule);
        return withoutCalendar.NextAfter(nowMs) != 0;
    }

    /// <summary>The plan of a schedule that starts at the given time.</summary>
    public CalendarPlan Begin(long startMs, long firstDueMs) =>
        new() { CalendarHash = Hash, StartMs = startMs, FirstMark = Schedule.MarkOf(firstDueMs) };

    /// <summary>The mark of a due time that the task had without a calendar.</summary>
    public long MarkWithoutCalendar(long dueMs) =>
        default(CalendarSpec).RuleBy(CalendarSpec.EveryDay).Apply(_parsed).MarkOf(dueMs);

    /// <summary>The plan after all due times up to the given one were run or skipped.</summary>
    public CalendarPlan Use(CalendarPlan plan, long dueMs)
    {
        var mark = Schedule.MarkOf(dueMs);
        return new CalendarPlan
        {
            // A mark can be lower than the used one. Tuesday was a day off, so Monday's first run also stood for
            // Tuesday's and used Tuesday's mark. Then Tuesday became a working day, and the rest of Monday has Monday's
            // marks again. The next due time may be a used time of Tuesday, so the hash 0 makes the owner plan again.
            CalendarHash = mark < plan.UsedMark ? 0 : plan.CalendarHash,
            UsedMark = Math.Max(mark, plan.UsedMark),
            UsedMs = Math.Max(dueMs, plan.UsedMs),
            QueuedMark = plan.QueuedMark,
        };
    }

    /// <summary>The plan after a claim, or null if the claim uses no due time.</summary>
    public CalendarPlan? After(CalendarPlan plan, ClaimRun claim, long nowMs) => claim.Action switch
    {
        ClaimAction.Start or ClaimAction.StartBeside => Use(plan, claim.ScheduledMs),
        ClaimAction.Queue => new(Use(plan, claim.ScheduledMs)) { QueuedMark = Schedule.MarkOf(claim.ScheduledMs) },
        ClaimAction.SkipDue => Use(plan, LastSkippedMs(claim, nowMs)),
        _ => null,
    };

    /// <summary>The claim that makes a task current. Its next due time may have passed, and is then missed.</summary>
    public ClaimRun Replan(TaskRecord task, long nowMs)
    {
        var spec = task.Definition.Spec;
        var plan = new CalendarPlan(task.Plan!) { CalendarHash = Hash };
        var claim = new ClaimRun
        {
            TaskId = task.Id.Value, Revision = task.Revision, Action = ClaimAction.Replan, Plan = plan,
        };

        // A plan that has used no time yet needs a start, after which its due times count. If the task is overdue, the
        // start is just before that due time, so that the run is not lost.
        if (plan is { StartMs: 0, UsedMark: 0 })
            plan.StartMs = task.NextDueMs != 0 ? Math.Min(AtNewHour(task) - 1, nowMs) : nowMs;

        // A time that waits for the open run has not started. If it is no longer due, it is unused again.
        if (task.QueuedDueMs != 0 && !IsDue(task.QueuedDueMs))
        {
            claim.DropsQueued = true;
            task = DropQueued(task, plan);
        }

        if (HasAllRuns(task, spec))
            return claim;

        var due = DuePlanner.DueTimesOf(task, spec, Schedule);
        var firstUnusedMs = FirstUnused(plan);
        if (firstUnusedMs != 0)
            claim.NextDueMs = SkipKnownRuns(task, claim, due, due.NextAfter(firstUnusedMs - 1));
        if (KeepsOldHour(task, claim.NextDueMs, nowMs))
            claim.NextDueMs = task.NextDueMs;

        claim.NextDelayMs = claim.NextDueMs == task.NextDueMs ? task.NextDelayMs : due.DelayMs(claim.NextDueMs);

        // A plan has a start only until it uses its first time. Until then, it remembers the earliest first run that
        // was ever planned. See FirstUnused.
        if (plan.StartMs != 0 && claim.NextDueMs != 0)
            plan.FirstMark = EarlierNonZero(plan.FirstMark, Schedule.MarkOf(claim.NextDueMs));
        return claim;
    }

    /// <summary>
    /// Returns the task without its queued time, and changes the new plan so that this time is unused. For that, the
    /// used mark goes back to just below the mark of the queued time.
    /// </summary>
    private static TaskRecord DropQueued(TaskRecord task, CalendarPlan plan)
    {
        var withoutQueued = task with { QueuedDueMs = 0 };
        var usedMs = Math.Max(task.QueuedDueMs - 1, new RecordRunsView(withoutQueued).PassedDueMs);
        if (plan.QueuedMark != 0)
        {
            plan.UsedMark = plan.QueuedMark - 1;
            plan.UsedMs = usedMs;
        }

        return withoutQueued;
    }

    private static bool HasAllRuns(TaskRecord task, in ScheduleSpec spec) =>
        spec.MaxRuns != 0 && task.CountedRuns + (task.QueuedDueMs != 0 ? 1 : 0) >= spec.MaxRuns;

    /// <summary>The earlier of two times or marks, where 0 means none.</summary>
    private static long EarlierNonZero(long one, long other) =>
        one == 0 || other == 0 ? Math.Max(one, other) : Math.Min(one, other);

    /// <summary>The last due time that a SKIP_DUE claim skips.</summary>
    private long LastSkippedMs(ClaimRun claim, long nowMs)
    {
        var untilMs = claim.NextDueMs != 0 ? claim.NextDueMs - 1 : nowMs;
        return Math.Max(claim.ScheduledMs, Schedule.LatestAtOrBefore(untilMs, claim.ScheduledMs));
    }

    /// <summary>
    /// Whether a watched task keeps today's run at the old hour, because the new hour has passed. On Monday at 10:00,
    /// a daily task is moved from 18:00 to 06:00. Monday still runs at 18:00, and Tuesday at 06:00.
    /// </summary>
    private bool KeepsOldHour(TaskRecord task, long newDueMs, long nowMs)
    {
        if (!task.IsWatched || newDueMs == 0)
            return false;

        var hasMovedIntoPast = newDueMs <= nowMs && newDueMs < task.NextDueMs;
        if (!hasMovedIntoPast || !IsSameDay(newDueMs, task.NextDueMs))
            return false;

        var followingMs = Schedule.NextAfter(newDueMs);
        return followingMs == 0 || followingMs > task.NextDueMs;
    }

    /// <summary>
    /// The task's next due time. If a watched task runs once on that day and has moved to an earlier hour, the result
    /// is that hour of the same day.
    /// </summary>
    private long AtNewHour(TaskRecord task)
    {
        if (!task.IsWatched || _parsed.Schedule is not CrontabSchedule schedule)
            return task.NextDueMs;
        var firstMs = schedule.NextAfter(Zone.StartOf(Zone.DateOf(task.NextDueMs)) - 1);
        var runsSeveralTimes = IsSameDay(firstMs, schedule.NextAfter(firstMs));
        return runsSeveralTimes ? task.NextDueMs : EarlierNonZero(firstMs, task.NextDueMs);
    }

    /// <summary>The time from which the plan has not used the schedule yet. 0 if no due time is left.</summary>
    private long FirstUnused(CalendarPlan plan)
    {
        const long EarliestMs = 1;
        var afterUsedMs = plan.UsedMark == 0 ? EarliestMs : FirstAfterUsed(plan);
        if (plan.StartMs == 0 || afterUsedMs == 0)
            return afterUsedMs;

        // The first run that was planned is not dropped, even if it moves to before the start. To find where it is now,
        // ask for the first due time whose mark is at least FirstMark.
        var plannedMs = plan.FirstMark == 0 ? 0 : Schedule.FirstUnused(plan.FirstMark - 1, lastDueUnixMs: 0);
        var firstMs = EarlierNonZero(Schedule.NextAfter(plan.StartMs), plannedMs);
        return firstMs == 0 ? 0 : Math.Max(firstMs, afterUsedMs);
    }

    /// <summary>
    /// The first due time after the used times, or 0. The mark alone does not say that. If Tuesday is a day off and its
    /// runs were merged into Monday's, the mark is Tuesday's from Monday's first run on. The rest of Monday must still
    /// run if Tuesday becomes a working day.
    /// </summary>
    private long FirstAfterUsed(CalendarPlan plan)
    {
        var nextMs = Schedule.NextAfter(plan.UsedMs);
        var restOfDayMs = nextMs != 0 && IsSameDay(nextMs, plan.UsedMs) ? nextMs : 0;
        return EarlierNonZero(Schedule.FirstUnused(plan.UsedMark, plan.UsedMs), restOfDayMs);
    }

    /// <summary>
    /// Returns the next due time, moved past the times that have had a run. The time of a run is its id, so the
    /// schedule must not use such a time again. A run that the calendar moves to such a time counts as that run. A run
    /// that it moves to before such a time, on an earlier day, is added to the claim as skipped.
    /// </summary>
    private long SkipKnownRuns(TaskRecord task, ClaimRun claim, DueTimes due, long nextMs)
    {
        var usedMs = claim.Plan.UsedMs;
        var view = new RecordRunsView(task);

        // A row without a sequence is a skip. A skip at or after the next due time was made while the clock was ahead.
        // Its time is still to come, so it is not a known run.
        var rows = view.Rows
            .Where(row => row.Sequence != 0 || task.NextDueMs == 0 || row.ScheduledMs < task.NextDueMs);
        List<long> known = [task.QueuedDueMs, .. rows.Select(static run => run.ScheduledMs)];
        foreach (var run in task.Runs)
            known.Add(run.ScheduledMs);

        var isAmongUsedTimes = nextMs != 0 && nextMs <= usedMs;
        var mayReachKnownRun = isAmongUsedTimes
            && (nextMs <= view.ForgottenUntilMs || known.Exists(timeMs => timeMs >= nextMs && IsDue(timeMs)));
        if (mayReachKnownRun)
        {
            // Going on from nextMs could reach a time that has had a run, so the schedule goes on after all used times.
            var losesItsRun = !known.Contains(nextMs) && !IsSameDay(nextMs, usedMs);
            if (losesItsRun)
            {
                claim.ScheduledMs = nextMs;
                claim.Missed = 1;
                claim.Reason = SkipReason.Calendar;
            }

            nextMs = due.NextAfter(usedMs);
        }

        // A later time can have had a run too. Somebody may have run Tuesday by hand while it was wrongly a day off.
        while (nextMs != 0 && known.Contains(nextMs))
            nextMs = due.NextAfter(nextMs);
        return nextMs;
    }

    private bool IsSameDay(long oneMs, long otherMs) => _parsed.Zone.DateOf(oneMs) == _parsed.Zone.DateOf(otherMs);
}
