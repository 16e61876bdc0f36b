using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// The command that ends the pause of a task, and what it will cause. A daily task has missed Monday and Tuesday in a
/// pause. With misfire = skip, the command skips both days. With fire_once, it skips Monday, and Tuesday runs.
/// </summary>
/// <param name="Command">It skips the missed times itself, because the owner would not know about the pause.</param>
/// <param name="Missed">How many due times get no run.</param>
/// <param name="RunsNowMs">The scheduled time of the run that starts at once, or 0.</param>
internal sealed record TaskResume(ResumeTask Command, long Missed = 0, long RunsNowMs = 0)
{
    /// <summary>Says what the task will send, and what stays incomplete. Null if there is nothing to say.</summary>
    public Wording[]? Warnings { get; private init; }

    /// <exception cref="InvalidDataException">This machine does not have the time zone of the task.</exception>
    public static TaskResume Make(TaskRecord record, StateAccess state, ApiSettings settings)
    {
        // A bulk resume can have millions of tasks that have missed nothing, and have nothing open.
        var nowMs = state.NowMs;
        if (record is { Definition.Type: TaskType.OneShot, Runs.IsEmpty: true, QueuedDueMs: 0, IsWatched: false }
            && record.NextDueMs > nowMs)
        {
            return new(NewCommand(record, nowMs));
        }

        var resume = Plan(record, state, settings, nowMs);
        if (record.IsInOrder)
            resume = resume with { RunsNowMs = FindRunNowInOrder(record, state) };

        Wording[] warnings =
            [.. BacklogWarnings.OfResume(state, record, state.Tasks.Calendars), .. OfFireAll(record, resume, state)];
        if (warnings.Length > 0)
            resume = resume with { Warnings = warnings };

        if (resume.RunsNowMs != 0 || IsQueuePaused(record, state))
            return resume;

        // No due time starts at once, but an open run that the pause has held may get its next attempt now.
        var version = state.Tasks.Version;
        var held = record.Runs.Where(static run => run.IsHeld)
            .Select(run => RetryWindow.Resume(record, run, state.NowMs, version))
            .LastOrDefault(run => ClaimRules.IsSentNow(record, run, state.NowMs, version));
        return held is null ? resume : resume with { RunsNowMs = held.ScheduledMs };
    }

    /// <summary>The scheduled time that a task with in_order sends right after the resume, or 0.</summary>
    private static long FindRunNowInOrder(TaskRecord record, StateAccess state)
    {
        var resumed = record with { Phase = TaskPhase.Scheduled };
        var (atMs, next) = IsQueuePaused(record, state) ? default : state.Tasks.Order.NextStart(resumed);

        // The next due time can be dismissed, so this takes the first time that really waits.
        var timeMs = next?.ScheduledMs ?? WaitingTimes.Of(record, state.Tasks.Calendars, state.NowMs).FirstOrDefault();
        var isDue = atMs != 0 && atMs <= state.NowMs;
        return isDue && state.Tasks.Order.BlockingTimeOf(resumed, timeMs) is null ? timeMs : 0;
    }

    /// <summary>Warns if, with misfire = fire_all, the run that starts at once is the first of many.</summary>
    private static Wording[] OfFireAll(TaskRecord record, TaskResume resume, StateAccess state)
    {
        if (record.IsInOrder || resume.RunsNowMs == 0 || record.NextDueMs == 0)
            return [];
        if (record.Definition.Spec is not { Misfire: Misfire.FireAll, Overlap: not Overlap.Skip })
            return [];
        var rest = record with { NextDueMs = Math.Max(record.NextDueMs, resume.RunsNowMs) };
        return WaitingTimes.Of(rest, state.Tasks.Calendars, state.NowMs) is { Count: > 1 } all
            ? [ChangeWarnings.ResumeSends(DebtWarnings.NameOf(record), WaitingTimes.Name(all, record, state.Tasks), "")]
            : [];
    }

    private static ResumeTask NewCommand(TaskRecord record, long nowMs) => new()
    {
        TaskId = record.Id.Value,
        Revision = record.Revision,
        NowMs = nowMs,
        PauseMs = record.Pause?.TimeMs ?? 0,

        // A second pause keeps the time of the first, so only the end shows it.
        PauseUntilMs = record.Pause?.UntilMs ?? 0,
    };

    private static TaskResume Plan(TaskRecord record, StateAccess state, ApiSettings settings, long nowMs)
    {
        var resume = NewCommand(record, nowMs);
        var spec = record.Definition.Spec;
        var isPeriodicWithoutDue = spec.Type == TaskType.Periodic && record is { NextDueMs: 0, QueuedDueMs: 0 };
        var hasUsedAllRuns = spec.MaxRuns != 0 && record.CountedRuns >= spec.MaxRuns;

        // A periodic task can lack a next due time for three reasons. Its runs come from elsewhere (@delay, @after or
        // @manual), it has used max_runs, or, further below, it was imported so. In the first two cases, the command
        // sets no time: the state finds the next due time of @delay itself, or finishes the task.
        if (isPeriodicWithoutDue && (record.HasFuture || hasUsedAllRuns))
        {
            resume.ReplacesDue = true;
            resume.ExpireAtMs = settings.ExpireAtMs(nowMs);
            var waitingMs = record.Runs.FindWaitingOfChain()?.ScheduledMs ?? 0;
            return new(resume, RunsNowMs: MayStart(record, state) ? waitingMs : 0);
        }

        // If the calendar has changed, the owner first plans the task again, and then handles what was missed.
        var calendar = CalendarPlanner.Of(record, state.Tasks.Calendars);
        if (calendar is not null && !calendar.HasPlanned(record))
            return new(resume);

        // A task with in_order skips no time, so its next due time stays where it is.
        if (record is { Ordering.SendsEveryTime: true, HasFuture: true })
            return new(resume);

        var anchorMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var schedule =
            spec.Type == TaskType.OneShot ? null : calendar?.Schedule ?? new ScheduleCache().Find(spec, anchorMs);
        if (isPeriodicWithoutDue)
        {
            // A task may have been imported paused, with nothing left to do but an open run.
            resume.Plan = CalendarPlanRules.Outdate(record.Plan);
            ReplaceDue(resume, DuePlanner.DueTimesOf(record, spec, schedule), nowMs, settings);
            return new(resume);
        }

        // The usual case: find the times that the pause has cost, and move the next due time behind them.
        var planner = new DuePlanner(settings.MisfireThreshold, settings.ExpireAtMs);
        var (missed, runsNowMs) = FindMissed(record, spec, schedule, planner, nowMs);
        if (record.QueuedDueMs != 0
            && planner.PlanQueued(new(), record, spec, schedule, nowMs).Action == ClaimAction.StartQueued)
            runsNowMs = record.QueuedDueMs;

        if (missed is not null)
        {
            var due = DuePlanner.DueTimesOf(record, spec, schedule);
            ReplaceDue(resume, due, missed.LastMs, settings);
            resume.Plan = calendar?.Use(record.Plan!, missed.LastMs);
            resume.Owed = DebtPlanner.RegisterPassed(record, due, missed.LastMs, missed.LastMs);
            resume.Skipped = missed;
            resume.UnresolvedMs.Add(MissedPlanner.OfResume(resume, record, due));
        }

        return new(resume, missed?.Count ?? 0, MayStart(record, state) ? runsNowMs : 0);
    }

    /// <summary>
    /// Finds the missed times as the owner would, except that misfire = skip also drops a run that is only a little
    /// late. RunsMs is the scheduled time that starts at once, or 0.
    /// </summary>
    private static (SkippedTimes? Missed, long RunsMs) FindMissed(
        TaskRecord record, in ScheduleSpec spec, ISchedule? schedule, DuePlanner planner, long nowMs)
    {
        if (record.NextDueMs == 0 || record.NextRunMs > nowMs)
            return default;

        var claim = spec.Misfire == Misfire.Skip
            ? planner.SkipOverlapped(new(), record, spec, schedule, nowMs)
            : planner.PlanDue(new() { Action = ClaimAction.Start }, record, spec, schedule, nowMs);
        var runsMs = claim switch
        {
            { Action: ClaimAction.Start } => claim.ScheduledMs,

            // The claim skips, but the time to which it moves the task may be due already.
            _ when claim.NextDueMs + claim.NextDelayMs <= nowMs => claim.NextDueMs,
            _ => 0,
        };
        return claim.MissedUntilMs == 0
            ? (null, runsMs)
            : (new() { FirstMs = record.NextDueMs, LastMs = claim.MissedUntilMs, Count = claim.Missed }, runsMs);
    }

    private static void ReplaceDue(ResumeTask resume, DueTimes due, long afterMs, ApiSettings settings)
    {
        resume.ReplacesDue = true;
        (resume.NextDueMs, resume.NextDelayMs) = due.NextRunAfter(afterMs);
        resume.ExpireAtMs = resume.NextDueMs == 0 ? settings.ExpireAtMs(resume.NowMs) : 0;
    }

    private static bool IsQueuePaused(TaskRecord record, StateAccess state) =>
        state.Tasks.Queues.Of(record.Definition) is { Limits.IsPaused: true };

    private static bool MayStart(TaskRecord record, StateAccess state) =>
        !IsQueuePaused(record, state) && (record.Runs.CountUnderWay() == 0
            || record.Definition.Overlap == Overlap.Allow);
}
