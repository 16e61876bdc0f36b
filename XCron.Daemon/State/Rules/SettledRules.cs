using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Keeps a task's <see cref="SettledTimes"/> up to date: the times that are done or dismissed, and the spans about
/// which nothing is known any more. So the task still knows that Monday succeeded after its history has dropped that
/// run. <c>StateTables</c> calls these pure functions in the log entry that ends or dismisses a run.
/// </summary>
internal static class SettledRules
{
    /// <summary>
    /// Whether a task stores its settled times. A watched task does, unless it has only_latest. Another task begins
    /// when it takes part in a backfill, and then goes on storing them.
    /// </summary>
    public static bool AreKeptBy(TaskRecord task)
    {
        if (task.Ledger is { } ledger)
            return !ledger.Spec.OnlyLatest;

        var isStepOfBackfill = task.Backfill is { FirstTask.Value: not 0 };
        return task.Settled is not null || isStepOfBackfill;
    }

    /// <summary>
    /// The stored times of a task. If it has none yet, they are computed from the runs that it remembers.
    /// <paramref name="chain"/> is the task and then its predecessors. It is read only if the task has forgotten runs.
    /// </summary>
    public static SettledTimes Of(TaskRecord task, IEnumerable<TaskRecord> chain)
    {
        if (task.Settled is { } stored)
            return stored;

        var view = new RecordRunsView(task);
        var times = SettledTimes.None.ToDraft();
        foreach (var run in Enumerable.Reverse(view.Rows))
            Note(times, run, task.Ledger);

        // A task that this one has replaced in a restore has run these times, and their results are not known here.
        foreach (var range in task.Taken?.Ranges ?? [])
            times.Forget(range.FirstMs, range.LastMs);
        if (view.ForgottenUntilMs == 0)
            return times.Build();

        // The history has dropped runs, so nothing is known about their span. A follower that was created on Tuesday
        // can have run Monday, if its predecessor succeeded late. So the span begins when the first task of the chain
        // was created.
        var steps = chain.ToList();
        var firstTask = steps[^1];
        times.Forget(firstTask.CreateTimeMs + 1, Math.Min(view.ForgottenUntilMs, LastUsedMs(task, firstTask)));

        // A backfill can have run even earlier times.
        foreach (var backfill in steps.SelectMany(static step => step.Backfill?.All ?? []))
        {
            if (backfill.BeganMs >= task.CreateTimeMs)
                times.Forget(backfill.SinceMs, LastReachedMs(backfill));
        }

        return times.Build();
    }

    /// <summary>
    /// Stores the runs that a rule has just ended, and the dismissals in the ledger. It also marks each new run whose
    /// time is already done. <paramref name="after"/> must have settled times, and its ledger must still have the
    /// dismissals.
    /// </summary>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (!AreKeptBy(after))
            return after with { Settled = null };

        var settled = after.Settled!;

        // Most changes settle nothing, so the draft is decoded only when it is needed.
        SettledTimes.Draft? draft = null;
        foreach (var debt in after.Ledger is { ListsDismissals: true } ledger ? ledger.Debts : [])
        {
            if (debt.State != DebtState.Dismissed || settled.IsDismissed(debt.ScheduledMs))
                continue;
            draft ??= settled.ToDraft();
            draft.Dismiss(debt.ScheduledMs);
        }

        foreach (var run in after.JustEnded)
        {
            draft ??= settled.ToDraft();
            Note(draft, run, after.Ledger);
        }

        return after with { Settled = draft?.Build() ?? settled, Runs = after.Runs.Map(MarkRepetition) };

        OpenRun MarkRepetition(OpenRun run)
        {
            var isNew = before.Runs.Find(run.Sequence) is null;
            var repeatsSuccess = isNew && !run.HasOwnBody && settled.IsDone(run.ScheduledMs);
            return repeatsSuccess ? run with { Flags = run.Flags | RunFlags.RepeatsSuccess } : run;
        }
    }

    /// <summary>
    /// Stores the dismissal of ended runs between two times. <see cref="Carry"/> finds only the dismissals in the
    /// ledger, which lacks the runs without a debt.
    /// </summary>
    public static TaskRecord Dismiss(TaskRunsView view, long firstMs, long lastMs)
    {
        if (view.Task.Settled?.ToDraft() is not { } times)
            return view.Task;
        foreach (var time in view.Times.Where(timeMs => firstMs <= timeMs && timeMs <= lastMs).Select(view.At))
        {
            if (time is { Latest.IsOpen: false, HasOwnBody: false, Status: not TimeStatus.Succeeded })
                times.Dismiss(time.ScheduledMs);
        }

        return view.Task with { Settled = times.Build() };
    }

    /// <summary>
    /// After a dismissal with until, stores the past times whose debts it has ended, even without a run.
    /// </summary>
    public static TaskRecord DismissDebts(TaskRecord before, TaskRecord after, long nowMs)
    {
        var times = after.Settled!.ToDraft();
        foreach (var debt in new RecordRunsView(before).Debts)
        {
            if (debt.ScheduledMs <= nowMs && after.Ledger?.Find(debt.ScheduledMs) is null)
                times.Dismiss(debt.ScheduledMs);
        }

        var settled = times.Build();
        return settled.Bytes.SequenceEqual(after.Settled.Bytes) ? after : after with { Settled = settled };
    }

    /// <summary>Corrects the times after a clock was ahead: none after now stays done or forgotten.</summary>
    public static SettledTimes? Rewind(SettledTimes? settled, long nowMs)
    {
        var times = settled?.ToDraft();
        times?.Rewind(nowMs);
        return times?.Build();
    }

    private static void Note(SettledTimes.Draft times, FinishedRun run, Ledger? ledger)
    {
        if (run.HasOwnBody || run.Status == RunStatus.Skipped)
            return;

        var timeMs = run.ScheduledMs;
        if (run.Status == RunStatus.Ok)
        {
            // A success off the schedule is stored apart from the done times. But a time with a debt comes from a
            // schedule, whatever the flag of its run says.
            var isOffSchedule = run.Flags.HasFlag(RunFlags.OffSchedule) && ledger?.Find(timeMs) is null;
            times.Succeed(timeMs, isOffSchedule);
        }
        else if ((run.Flags & (RunFlags.RepeatsSuccess | RunFlags.Backfill)) != 0)
        {
            // A person wanted the work done again, and that has not succeeded. So an earlier success no longer counts.
            times.Undo(timeMs, timeMs);
        }

        if (run.IsDismissed)
            times.Dismiss(timeMs);
    }

    /// <summary>
    /// The latest time that a backfill may have finished. While it goes on, the first of its Times is the current one.
    /// If it has ended early, its whole range counts.
    /// </summary>
    private static long LastReachedMs(Backfill backfill)
    {
        if (backfill.Times is [var currentMs, ..])
            return currentMs - 1;

        var hasEndedEarly = backfill.Done < backfill.Total;
        return hasEndedEarly ? backfill.UntilMs - 1 : backfill.DoneUntilMs;
    }

    /// <summary>A time after which the task has had no run, unless a clock was ahead.</summary>
    private static long LastUsedMs(TaskRecord task, TaskRecord firstOfChain)
    {
        if (firstOfChain.NextDueMs != 0)
            return firstOfChain.NextDueMs - 1;

        // The number of a run is a time, plus FirstRepetition if the run is a repetition.
        var lastRunMs = task.RunSequence % RunSequences.FirstRepetition;
        return Math.Min(UnixTime.LastMs, Math.Max(lastRunMs, task.Ledger?.ChangedMs ?? 0));
    }
}
