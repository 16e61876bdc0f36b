using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning;

/// <summary>
/// Computes the due times and the plan of a task by one version of its calendar. It needs time zones, so only proposers
/// use it. Pure functions; a plan is never modified, but replaced by a changed copy.
/// </summary>
/// <remarks>
/// A task is <em>current</em> if its plan has the hash of its calendar, and otherwise <em>outdated</em>. The entry that
/// changes a calendar makes all its tasks outdated at once, and the log grants no due time of an outdated task. The
/// owner then claims REPLAN, which makes the task current in one step. Nothing of this is kept outside the log, so a
/// new owner continues wherever the old one died. A proposer that cannot compute a plan writes one with the hash 0.
/// </remarks>
internal sealed class CalendarPlanner
{
    private readonly ScheduleParse.Parsed _parsed;

    /// <param name="parsed">The expression of the task. An interval can start at any of its due times.</param>
    /// <param name="terms">How the task follows the calendar. <see cref="WorkRule.Check"/> has accepted it.</param>
    /// <param name="calendar">The calendar.</param>
    public CalendarPlanner(ScheduleParse.Parsed parsed, CalendarTerms terms, StoredCalendar calendar)
    {
        _parsed = parsed.Schedule is IntervalSchedule every ? parsed with { Schedule = every.Backdate() } : parsed;
        Hash = calendar.Hash;
        Schedule = terms.RuleBy(calendar.Days).Apply(_parsed);
    }

    /// <summary>That of the calendar.</summary>
    public long Hash { get; }

    public IWorkSchedule Schedule { get; }

    public Zone Zone => _parsed.Zone;

    /// <summary>Returns null if the task has no calendar, or if this node lacks its calendar or time zone.</summary>
    public static CalendarPlanner? Of(TaskRecord task, CalendarTable calendars)
    {
        if (task.Plan is not { } plan || task.Definition.Calendar is not { } work
            || calendars.Find(work.Name) is not { } calendar)
            return null;

        // An interval has the phase of any due time, and its marks are due times. There is one exception: if a replan
        // drops a waiting time, it sets UsedMark to just before that time. QueuedMark then has the right phase.
        var anchorMs = task.NextDueMs != 0
            ? task.NextDueMs
            : Math.Max(plan.FirstMark, Math.Max(plan.UsedMark, plan.QueuedMark));
        var terms = task.Definition.Terms;
        return ScheduleParser.Parse(terms.Format, terms.Timezone, anchorMs) is ScheduleParse.Parsed parsed
            ? new CalendarPlanner(parsed, work, calendar)
            : null;
    }

    /// <summary>The task with the due time that it has once its owner has noticed a change of its calendar.</summary>
    public static TaskRecord AsReplanned(TaskRecord task, CalendarTable calendars, long nowMs) =>
        calendars.IsOutdated(task) && Of(task, calendars) is { } planner ? planner.AsReplanned(task, nowMs) : task;

    /// <summary>The task with its due time and its plan by this calendar.</summary>
    public TaskRecord AsReplanned(TaskRecord task, long nowMs) =>
        HasPlanned(task) || Replan(task, nowMs) is not { } claim ? task : task with
        {
            NextDueMs = claim.NextDueMs,
            NextDelayMs = (int)claim.NextDelayMs,
            QueuedDueMs = claim.DropsQueued ? 0 : task.QueuedDueMs,
            Plan = claim.Plan,
            Ledger = task.Ledger is null ? null : task.Ledger with { NextOwedMs = 0 },
        };

    public bool HasPlanned(TaskRecord task) => task.Plan!.CalendarHash == Hash;

    public bool IsDue(long timeMs) => Schedule.NextAfter(timeMs - 1) == timeMs;

    /// <summary>
    /// Whether a new working day could still give a finished task a run. It must not be removed then, because somebody
    /// may be late in extending or correcting its calendar.
    /// </summary>
    public bool MayBringBack(TaskRecord task, long nowMs) =>
        task.Definition.Terms is var terms && !HasAllRuns(task, terms)
        && DuePlanner.DueTimesOf(task, terms, _parsed.Schedule).NextAfter(nowMs) != 0;

    /// <summary>The plan of a schedule that starts at the given time.</summary>
    public CalendarPlan Begin(long startMs, long firstDueMs) =>
        new() { CalendarHash = Hash, StartMs = startMs, FirstMark = Schedule.MarkOf(firstDueMs) };

    /// <summary>The mark of a due time that the task had without a calendar.</summary>
    public long MarkWithoutCalendar(long dueMs) =>
        default(CalendarTerms).RuleBy(CalendarTerms.EveryDay).Apply(_parsed).MarkOf(dueMs);

    /// <summary>The plan after all due times up to the given one were run or skipped.</summary>
    public CalendarPlan Use(CalendarPlan plan, long dueMs)
    {
        var mark = Schedule.MarkOf(dueMs);
        return new CalendarPlan
        {
            // While it finishes a day whose runs were merged, the times that follow may be used already.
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
        ClaimAction.SkipDue => Use(plan, Math.Max(
            claim.ScheduledMs,
            Schedule.LatestAtOrBefore(claim.NextDueMs != 0 ? claim.NextDueMs - 1 : nowMs, claim.ScheduledMs))),
        _ => null,
    };

    /// <summary>The claim that makes a task current. Its next due time may have passed, and is then missed.</summary>
    public ClaimRun Replan(TaskRecord task, long nowMs)
    {
        var terms = task.Definition.Terms;
        var plan = new CalendarPlan(task.Plan!) { CalendarHash = Hash };
        var claim = new ClaimRun
        {
            TaskId = task.Id.Value, Revision = task.Revision, Action = ClaimAction.Replan, Plan = plan,
        };
        if (plan is { StartMs: 0, UsedMark: 0 })
            plan.StartMs = task.NextDueMs != 0 ? Math.Min(AtNewHour(task) - 1, nowMs) : nowMs;

        // A time that waits for the open run has not started. If it is no longer due, it is unused again.
        if (task.QueuedDueMs != 0 && !IsDue(task.QueuedDueMs))
        {
            claim.DropsQueued = true;
            var beforeMs = task.QueuedDueMs - 1;
            task = task with { QueuedDueMs = 0 };
            var usedMs = Math.Max(beforeMs, new RecordAccount(task).PassedDueMs);
            if (plan.QueuedMark != 0)
            {
                plan.UsedMark = plan.QueuedMark - 1;
                plan.UsedMs = usedMs;
            }
        }

        if (HasAllRuns(task, terms))
            return claim;

        var due = DuePlanner.DueTimesOf(task, terms, Schedule);
        if (FirstUnused(plan) is not 0 and var firstMs)
            claim.NextDueMs = PassKnownRuns(task, claim, due, due.NextAfter(firstMs - 1));

        // If a new hour has passed today, the day keeps its run at the old hour.
        if (task.IsInOrder && claim.NextDueMs is not 0 and var newMs && newMs <= nowMs && newMs < task.NextDueMs
            && IsSameDay(newMs, task.NextDueMs) && !IsSameDay(Schedule.NextAfter(newMs), newMs))
            claim.NextDueMs = task.NextDueMs;
        claim.NextDelayMs = claim.NextDueMs == task.NextDueMs ? task.NextDelayMs : due.DelayMs(claim.NextDueMs);
        if (plan.StartMs != 0 && claim.NextDueMs != 0)
            plan.FirstMark = Earlier(plan.FirstMark, Schedule.MarkOf(claim.NextDueMs));
        return claim;
    }

    private static bool HasAllRuns(TaskRecord task, in ScheduleTerms terms) =>
        terms.MaxRuns != 0 && task.CountedRuns + (task.QueuedDueMs != 0 ? 1 : 0) >= terms.MaxRuns;

    /// <summary>The earlier of two times or marks, where 0 means none.</summary>
    private static long Earlier(long one, long other) =>
        one == 0 || other == 0 ? Math.Max(one, other) : Math.Min(one, other);

    /// <summary>The next due time. If the task has moved to an earlier hour, that hour of the same day.</summary>
    private long AtNewHour(TaskRecord task)
    {
        if (!task.IsInOrder || _parsed.Schedule is not CrontabSchedule schedule)
            return task.NextDueMs;
        var firstMs = schedule.NextAfter(Zone.StartOf(Zone.DateOf(task.NextDueMs)) - 1);
        return IsSameDay(firstMs, schedule.NextAfter(firstMs)) ? task.NextDueMs : Earlier(firstMs, task.NextDueMs);
    }

    private long FirstUnused(CalendarPlan plan)
    {
        var afterUsedMs = plan.UsedMark == 0 ? 1 : FirstAfterUsed(plan);
        if (plan.StartMs == 0 || afterUsedMs == 0)
            return afterUsedMs;

        // The first run that was planned is not dropped, even if it moves to before the start.
        var plannedMs = plan.FirstMark == 0 ? 0 : Schedule.FirstUnused(plan.FirstMark - 1, 0);
        var firstMs = Earlier(Schedule.NextAfter(plan.StartMs), plannedMs);
        return firstMs == 0 ? 0 : Math.Max(firstMs, afterUsedMs);
    }

    /// <summary>
    /// If Saturday's runs were merged into Friday's, the mark is Saturday's from Friday's first run on. The rest of
    /// Friday must still run if Saturday becomes a working day.
    /// </summary>
    private long FirstAfterUsed(CalendarPlan plan)
    {
        var nextMs = Schedule.NextAfter(plan.UsedMs);
        var restOfDayMs = nextMs != 0 && IsSameDay(nextMs, plan.UsedMs) ? nextMs : 0;
        return Earlier(Schedule.FirstUnused(plan.UsedMark, plan.UsedMs), restOfDayMs);
    }

    /// <summary>
    /// The time of a run is its id, so the schedule must not pass a time again that has had a run. A run that moves to
    /// such a time has met that run. One that moves to an earlier day is recorded as skipped.
    /// </summary>
    private long PassKnownRuns(TaskRecord task, ClaimRun claim, DueTimes due, long nextMs)
    {
        var usedMs = claim.Plan.UsedMs;
        var account = new RecordAccount(task);

        // A time that was skipped while the clock was ahead is still to come.
        var rows = account.Rows
            .Where(row => row.Sequence != 0 || task.NextDueMs == 0 || row.ScheduledMs < task.NextDueMs);
        List<long> known = [task.QueuedDueMs, .. rows.Select(static run => run.ScheduledMs)];
        foreach (var run in task.Runs)
            known.Add(run.ScheduledMs);

        if (nextMs != 0 && nextMs <= usedMs
            && (nextMs <= account.ForgottenUntilMs || known.Exists(timeMs => timeMs >= nextMs && IsDue(timeMs))))
        {
            if (!known.Contains(nextMs) && !IsSameDay(nextMs, usedMs))
            {
                claim.ScheduledMs = nextMs;
                claim.Missed = 1;
                claim.Reason = SkipReason.Calendar;
            }

            nextMs = due.NextAfter(usedMs);
        }

        // Somebody may have made up by hand for a day that was wrongly a day off.
        while (nextMs != 0 && known.Contains(nextMs))
            nextMs = due.NextAfter(nextMs);
        return nextMs;
    }

    private bool IsSameDay(long oneMs, long otherMs) => _parsed.Zone.DateOf(oneMs) == _parsed.Zone.DateOf(otherMs);
}
