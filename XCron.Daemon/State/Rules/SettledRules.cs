using XCron.Daemon.Contract;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Keeps the <see cref="SettledTimes"/> of a task, in the log entry that ends or dismisses a run. Pure functions.
/// </summary>
internal static class SettledRules
{
    /// <summary>A watched task and a step of a backfill begin to store their times, and go on for good.</summary>
    public static bool AreKeptBy(TaskRecord task) => task.Ledger is { } ledger
        ? !ledger.Terms.OnlyLatest
        : task.Settled is not null || task.Backfill is { FirstTask.Value: not 0 };

    /// <summary>The stored times of a task. If it has none yet, those of the runs that it remembers.</summary>
    /// <param name="task">The task.</param>
    /// <param name="chain">The task and the steps before it. It is read only if the task has forgotten runs.</param>
    public static SettledTimes Of(TaskRecord task, IEnumerable<TaskRecord> chain)
    {
        if (task.Settled is { } stored)
            return stored;

        var account = new RecordAccount(task);
        var times = SettledTimes.None.ToDraft();
        foreach (var run in Enumerable.Reverse(account.Rows))
            Note(times, run, task.Ledger);
        foreach (var range in task.Taken?.Ranges ?? [])
            times.Forget(range.FirstMs, range.LastMs);
        if (account.ForgottenUntilMs == 0)
            return times.Build();

        // A follower can have had a time that was due before it began.
        var steps = chain.ToList();
        times.Forget(steps[^1].CreateTimeMs + 1, Math.Min(account.ForgottenUntilMs, LastUsedMs(task, steps[^1])));
        foreach (var backfill in steps.SelectMany(static step => step.Backfill?.All ?? []))
        {
            var lastMs = backfill.Times is [var currentMs, ..] ? currentMs - 1
                : backfill.Done < backfill.Total ? backfill.UntilMs - 1
                : backfill.DoneUntilMs;
            if (backfill.BeganMs >= task.CreateTimeMs)
                times.Forget(backfill.SinceMs, lastMs);
        }

        return times.Build();
    }

    /// <summary>Stores the runs that a rule has just ended, and marks new runs for a done time.</summary>
    /// <param name="before">The task before the change.</param>
    /// <param name="after">The task after it. It has settled times, and its ledger still has the dismissals.</param>
    public static TaskRecord Carry(TaskRecord before, TaskRecord after)
    {
        if (!AreKeptBy(after))
            return after with { Settled = null };

        var settled = after.Settled!;
        var draft = (SettledTimes.Draft?)null;
        foreach (var debt in after.Ledger?.Debts ?? [])
        {
            if (debt.State == DebtState.Dismissed && !settled.IsDismissed(debt.ScheduledMs))
                (draft ??= settled.ToDraft()).Dismiss(debt.ScheduledMs);
        }

        foreach (var run in after.JustEnded)
            Note(draft ??= settled.ToDraft(), run, after.Ledger);
        return after with
        {
            Settled = draft?.Build() ?? settled,
            Runs = after.Runs.Map(run =>
                before.Runs.Find(run.Sequence) is null && !run.HasOwnBody && settled.IsDone(run.ScheduledMs)
                    ? run with { Marks = run.Marks | RunMarks.RepeatsSuccess }
                    : run),
        };
    }

    /// <summary>Stores the dismissal of runs that have ended. The ledger lacks those without a debt.</summary>
    public static TaskRecord Dismiss(TaskAccount account, long firstMs, long lastMs)
    {
        if (account.Task.Settled?.ToDraft() is not { } times)
            return account.Task;
        foreach (var time in account.Times.Where(timeMs => firstMs <= timeMs && timeMs <= lastMs).Select(account.At))
        {
            if (time is { Latest.IsOpen: false, HasOwnBody: false, Standing: not Standing.Succeeded })
                times.Dismiss(time.ScheduledMs);
        }

        return account.Task with { Settled = times.Build() };
    }

    /// <summary>Stores the past times whose debts an until has just ended. Some have had no run.</summary>
    public static TaskRecord DismissDebts(TaskRecord before, TaskRecord after, long nowMs)
    {
        var times = after.Settled!.ToDraft();
        foreach (var debt in new RecordAccount(before).Debts)
        {
            if (debt.ScheduledMs <= nowMs && after.Ledger?.Find(debt.ScheduledMs) is null)
                times.Dismiss(debt.ScheduledMs);
        }

        return times.Build() is var settled && settled.Bytes.SequenceEqual(after.Settled.Bytes)
            ? after
            : after with { Settled = settled };
    }

    public static SettledTimes? Rewind(SettledTimes? settled, long nowMs)
    {
        var times = settled?.ToDraft();
        times?.Rewind(nowMs);
        return times?.Build();
    }

    private static void Note(SettledTimes.Draft times, FinishedRun run, Ledger? owed)
    {
        var timeMs = run.ScheduledMs;
        if (run.HasOwnBody || run.Status == RunStatus.Skipped)
            return;

        if (run.Status == RunStatus.Ok)
            times.Succeed(timeMs, isExtra: run.Marks.HasFlag(RunMarks.OffSchedule) && owed?.Find(timeMs) is null);
        else if ((run.Marks & (RunMarks.RepeatsSuccess | RunMarks.Backfill)) != 0)
            times.Undo(timeMs, timeMs);
        if (run.IsDismissed)
            times.Dismiss(timeMs);
    }

    /// <summary>No later time has had a run, unless a clock was ahead.</summary>
    private static long LastUsedMs(TaskRecord task, TaskRecord first) => first.NextDueMs != 0
        ? first.NextDueMs - 1
        : Math.Min(
            UnixTime.LastMs, Math.Max(task.RunSequence % RunSequences.FirstRepetition, task.Ledger?.ChangedMs ?? 0));
}
