using Google.Protobuf;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>Ends the debts of some times, and marks their runs. The data of the result is a DismissResult.</summary>
internal static class DismissHandler
{
    public static ApplyResult Apply(StateTables tables, DismissRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        if (record.Revision != command.Revision)
            return new ApplyResult(ResultCode.Changed);

        var before = Name(record, command);
        var (after, debts) = EndDebts(before, command, DebtOf(tables, before, command.ScheduledMs), tables.Version);
        var others = 0;
        if (command.UntilMs != 0 && after.Settled is not null)
            after = SettledRules.DismissDebts(before, after, command.NowMs);
        if (tables.Version.Has(Rule.StoredDismissals))
            (after, others) = MarkRuns(tables, before, after, command);
        if (!record.IsWatched && ReferenceEquals(after, before))
            return new ApplyResult(ResultCode.NotWatched);
        if (!ReferenceEquals(after, before))
        {
            after = record.Ordering.DismissalStopsSending ? OrderRules.EndDismissed(after, command) : after;
            after = record.RetriesForTime ? RetryWindow.EndDismissed(after, command) : after;

            // The person who has dismissed an old failure may still want to look at it.
            after = record.KeptUntilMs != 0 ? after with { ExpireAtMs = command.ExpireAtMs } : after;
            after = tables.Change(record, after with { Revision = record.Revision + 1 });
            PassOn(tables, record.IsFollower ? record : before, after, command.NowMs);
            if (command.Coming is not null)
                tables.Chains.TimesDismissedAhead(record.Id, command.Coming, command.NowMs);
        }

        GoOn(tables, tables.Find(record.Id)!, command);
        var dismissed = before.Ledger is { Terms.OnlyLatest: true } ? Math.Min(debts + others, 1) : debts + others;
        if (dismissed > 0 || PlannedUntilMs(before) != PlannedUntilMs(after))
        {
            tables.Changes.NoteEndedDebts(debts);
            tables.Changes.Note(
                ChangeAction.Dismiss, record, new() { ScheduledMs = command.ScheduledMs, UntilMs = command.UntilMs });
        }

        var outstanding = new RecordAccount(after).OutstandingCount;
        var result = new DismissResult { Dismissed = dismissed, Outstanding = outstanding };
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());

        // From 0.5 on, the ledger also keeps an until that has passed.
        long PlannedUntilMs(TaskRecord task) => task.Ledger?.DismissedUntilMs is { } untilMs
            && (untilMs > command.NowMs || !tables.Version.Has(Rule.StoredDismissals)) ? untilMs : 0;
    }

    /// <summary>
    /// With only_latest, the ledger lacks the times between its oldest and its newest. One without a run has nothing
    /// else to keep its dismissal, so it means the debt that stands for it.
    /// </summary>
    private static long DebtOf(StateTables tables, TaskRecord task, long timeMs) =>
        task.Ledger is { Terms.OnlyLatest: true, Debts: [var oldest, .., var newest] }
        && tables.Version.Has(Rule.StoredDismissals) && oldest.ScheduledMs < timeMs && timeMs < newest.ScheduledMs
        && tables.AccountOf(task).At(timeMs) is { Latest: null, IsUnsettled: true }
            ? oldest.ScheduledMs
            : timeMs;

    private static TaskRecord Name(TaskRecord task, DismissRun command)
    {
        task = DebtRules.Name(task, command.Owed);
        if (command.Ahead)
            task = DebtRules.Name(task, new() { Times = { new EvenTimes { FirstMs = command.ScheduledMs } } });
        return command.NextOwedMs != 0 && task.Ledger is { } ledger
            ? task with { Ledger = ledger with { NextOwedMs = command.NextOwedMs } }
            : task;
    }

    /// <summary>A backfill goes on with its next run. So do the followers, if the work was done by hand.</summary>
    private static void GoOn(StateTables tables, TaskRecord task, DismissRun command)
    {
        var done = command.RunsFollowers
            && tables.AccountOf(task).At(command.ScheduledMs) is { Standing: Standing.Dismissed } time
                ? time
                : null;
        if (task.Backfill is not null)
            tables.Backfills.Dismissed(task.Id, done?.ScheduledMs ?? 0, command.NowMs);
        if (done is not null && !Backfills.HasYetToDo(task, done.ScheduledMs, tables))
            tables.Chains.DoneByHand(task, done, command.NowMs);
    }

    /// <summary>In order, a time that is still to come is passed on when the schedule skips it.</summary>
    private static void PassOn(StateTables tables, TaskRecord before, TaskRecord after, long nowMs)
    {
        if (after.Followers.IsEmpty || (!after.Ordering.WaitsForEarlierTimes && tables.Needs.IsEmpty))
            return;

        foreach (var timeMs in new RecordAccount(before).Debts.Select(static debt => debt.ScheduledMs))
        {
            if (before.Ledger!.Owes(timeMs) && !after.Ledger!.Owes(timeMs)
                && !(after.Ordering.DismissalStopsSending && after.IsStillDue(timeMs)))
                tables.Chains.TimeDismissed(after.Id, timeMs, nowMs);
        }
    }

    private static (TaskRecord Task, long Debts) EndDebts(
        TaskRecord task, DismissRun command, long debtMs, ClusterVersion version)
    {
        if (task.Ledger is not { } before)
            return (task, 0);

        // The coming times of a follower have not passed, so a later call can still take their dismissal back.
        var passed = version.Has(Rule.OwedComingTimes)
            ? DebtRules.WithoutComing(task, command.NowMs, command.UntilMs)
            : before;
        var after = command.UntilMs != 0
            ? DebtRules.DismissUntil(passed, command.UntilMs, command.NowMs)
            : DebtRules.Dismiss(before, debtMs, command.NowMs);
        var debts = before.Terms.OnlyLatest
            ? before.Debts.Length == after.Debts.Length ? 0 : 1
            : before.CountDebts() - after.CountDebts();
        return (ReferenceEquals(after, before) ? task : task with { Ledger = after }, debts);
    }

    /// <returns>The task, and how many times were dismissed that were no debts.</returns>
    private static (TaskRecord Task, int Others) MarkRuns(
        StateTables tables, TaskRecord before, TaskRecord after, DismissRun command)
    {
        var firstMs = command.ScheduledMs;
        var lastMs = Math.Max(command.ScheduledMs, command.UntilMs);
        if (after.Ledger is { } ledger)
        {
            // The ledger has kept its older debts, because they end only together.
            if (lastMs <= ledger.OlderUntilMs)
                return (after, 0);

            // The ledger remembers several times at once, for those that have no run yet.
            var former = before.Ledger!;
            var untilMs = ledger.FreeUntilMs > former.FreeUntilMs
                ? ledger.FreeUntilMs
                : Math.Min(former.DismissedUntilMs, ledger.FreeUntilMs);
            if (untilMs > ledger.DismissedUntilMs)
                after = after with { Ledger = ledger with { DismissedUntilMs = untilMs } };
            if (ledger.FreeUntilMs > former.FreeUntilMs && command.UntilMs == 0)
            {
                firstMs = Math.Min(firstMs, former.FreeUntilMs + 1);
                lastMs = ledger.FreeUntilMs;
            }
        }

        // Without a ledger, a row of skipped times can only be dismissed as a whole.
        var account = tables.AccountOf(before);
        var times = account.Times.Where(timeMs => firstMs <= timeMs && timeMs <= lastMs).Select(account.At)
            .Where(time => time.Standing != Standing.Succeeded && (before.IsWatched || time.Latest is not null
                || (time.Skip is { } skip && firstMs <= skip.ScheduledMs && skip.LastScheduledMs <= lastMs)))
            .DistinctBy(static time => time.ScheduledMs).ToList();

        // A follower can still come to owe a time that has not reached it, so that row stays as it is.
        if (before is { IsFollower: true, IsWatched: true })
            times.RemoveAll(static time => time is { Standing: Standing.NotOwed, Latest: null });
        if (times.Count == 0)
            return (after, 0);

        var others = times.Count(time => time is { Debt: null, Standing: not Standing.Dismissed }
            && (time.Latest is not null || time.IsUnsettled) && time.ScheduledMs > account.OlderDebts.UntilMs);
        (firstMs, lastMs) = account.IsOneTime ? (0, long.MaxValue) : (firstMs, times[^1].ScheduledMs);

        // With only_latest, one time stands for others, but not for those of runs with their own body.
        foreach (var own in times.Where(time =>
            time.HasOwnBody && command.UntilMs == 0 && time.ScheduledMs != command.ScheduledMs))
        {
            after = firstMs < own.ScheduledMs ? tables.Dismiss(after, firstMs, own.ScheduledMs - 1) : after;
            firstMs = own.ScheduledMs + 1;
        }

        return (firstMs <= lastMs ? tables.Dismiss(after, firstMs, lastMs) : after, others);
    }
}
