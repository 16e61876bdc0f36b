using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>The command that ends a pause, and what it causes.</summary>
/// <param name="Command">It skips what the pause has cost, because the owner would not know the cause.</param>
/// <param name="Missed">How many due times get no run.</param>
/// <param name="RunsNowMs">The scheduled time of the run that starts at once, or 0.</param>
internal sealed record TaskResume(ResumeTask Command, long Missed = 0, long RunsNowMs = 0)
{
    /// <summary>What the task will send, and what stays undone; or null.</summary>
    public Wording[]? Warnings { get; private init; }

    /// <exception cref="InvalidDataException">This machine does not have the time zone of the task.</exception>
    public static TaskResume Make(TaskRecord record, StateAccess state, ApiSettings settings)
    {
        var resume = Plan(record, state, settings);

        if (record.IsInOrder)
        {
            var resumed = record with { Phase = TaskPhase.Scheduled };
            var (atMs, next) = IsQueuePaused(record, state) ? default : state.Tasks.Order.NextStart(resumed);

            // The next due time can be a dismissed one, which is passed over.
            var timeMs =
                next?.ScheduledMs ?? WaitingTimes.Of(record, state.Tasks.Calendars, state.NowMs).FirstOrDefault();
            var isFree = atMs != 0 && atMs <= state.NowMs && state.Tasks.Order.HoldOf(resumed, timeMs) is null;
            resume = resume with { RunsNowMs = isFree ? timeMs : 0 };
        }

        Wording[] warnings =
            [.. BacklogWarnings.OfResume(state, record, state.Tasks.Calendars), .. OfFireAll(record, resume, state)];
        if (warnings.Length > 0)
            resume = resume with { Warnings = warnings };

        // A run that a restore has held back goes first, unless the next due time ends its retries.
        OpenRun[] runs = [.. record.Runs];
        return resume.RunsNowMs == 0 && !IsQueuePaused(record, state) && Array.FindLast(
            runs, run => run.IsHeld && ClaimRules.IsSentNow(record, run, state.NowMs)) is { } held
            ? resume with { RunsNowMs = held.ScheduledMs }
            : resume;
    }

    /// <summary>The run that starts at once can be the first of many.</summary>
    private static Wording[] OfFireAll(TaskRecord record, TaskResume resume, StateAccess state)
    {
        if (record.IsInOrder || resume.RunsNowMs == 0 || record.NextDueMs == 0
            || record.Definition.Terms is not { Misfire: Misfire.FireAll, Overlap: not Overlap.Skip })
            return [];
        var rest = record with { NextDueMs = Math.Max(record.NextDueMs, resume.RunsNowMs) };
        return WaitingTimes.Of(rest, state.Tasks.Calendars, state.NowMs) is { Count: > 1 } all
            ? [ChangeWarnings.ResumeSends(DebtWarnings.NameOf(record), WaitingTimes.Name(all, record, state.Tasks), "")]
            : [];
    }

    private static TaskResume Plan(TaskRecord record, StateAccess state, ApiSettings settings)
    {
        var nowMs = state.NowMs;
        var resume = new ResumeTask
        {
            TaskId = record.Id.Value, Revision = record.Revision, NowMs = nowMs, PauseMs = record.Pause?.TimeMs ?? 0,
        };
        var terms = record.Definition.Terms;

        // The state finds the next due time of @delay itself, or finishes the task.
        if (terms.Type == TaskType.Periodic && record is { NextDueMs: 0, QueuedDueMs: 0 }
            && (record.HasFuture || (terms.MaxRuns != 0 && record.CountedRuns >= terms.MaxRuns)))
        {
            resume.ReplacesDue = true;
            resume.ExpireAtMs = settings.ExpireAtMs(nowMs);
            var waitingMs = record.Runs.FindWaitingOfChain()?.ScheduledMs ?? 0;
            return new(resume, RunsNowMs: MayStart(record, state) ? waitingMs : 0);
        }

        // If the calendar has changed, the owner first plans the task again, and then handles what was missed.
        // A task in order misses nothing.
        var calendar = CalendarPlanner.Of(record, state.Tasks.Calendars);
        if (calendar?.HasPlanned(record) == false || record is { Ordering.SendsEveryTime: true, HasFuture: true })
            return new(resume);
        var anchorMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var schedule = calendar?.Schedule ?? new ScheduleCache().Find(terms, anchorMs);
        if (terms.Type == TaskType.Periodic && record is { NextDueMs: 0, QueuedDueMs: 0 })
        {
            // A task may have been imported paused, with nothing left to do but an open run.
            resume.Plan = PlanRules.Outdate(record.Plan);
            ReplaceDue(resume, DuePlanner.DueTimesOf(record, terms, schedule), nowMs, settings);
            return new(resume);
        }

        var planner = new DuePlanner(settings.MisfireThreshold, settings.ExpireAtMs);
        var (missed, runsNowMs) = FindMissed(record, terms, schedule, planner, nowMs);
        if (record.QueuedDueMs != 0
            && planner.ServeQueued(new(), record, terms, schedule, nowMs).Action == ClaimAction.StartQueued)
            runsNowMs = record.QueuedDueMs;

        // 0.3 leaves all but misfire = skip to the owner.
        var isNew = state.Tasks.Version.Has(Rule.RowsOfMissedTimes);
        if (missed is not null && (isNew || terms.Misfire == Misfire.Skip))
        {
            var due = DuePlanner.DueTimesOf(record, terms, schedule);
            ReplaceDue(resume, due, missed.LastMs, settings);
            resume.Plan = calendar?.Use(record.Plan!, missed.LastMs);
            resume.Owed = DebtPlanner.NamePassed(record, due, missed.LastMs, missed.LastMs);
            (resume.Skipped, resume.Missed) = isNew ? (missed, 0L) : (null, missed.Count);
        }

        return new(resume, missed?.Count ?? 0, MayStart(record, state) ? runsNowMs : 0);
    }

    /// <summary>As the owner would, except that misfire = skip also drops a run that is a little late.</summary>
    private static (SkippedTimes? Missed, long RunsMs) FindMissed(
        TaskRecord record, in ScheduleTerms terms, ISchedule? schedule, DuePlanner planner, long nowMs)
    {
        if (record.NextDueMs == 0 || record.NextRunMs > nowMs)
            return default;

        var claim = terms.Misfire == Misfire.Skip
            ? planner.SkipOverlapped(new(), record, terms, schedule, nowMs)
            : planner.Consume(new() { Action = ClaimAction.Start }, record, terms, schedule, nowMs);
        var runsMs = claim.Action == ClaimAction.Start ? claim.ScheduledMs
            : claim.NextDueMs + claim.NextDelayMs <= nowMs ? claim.NextDueMs
            : 0;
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
