using Google.Protobuf;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies dismissRun, by which a person says that a time needs no success. The command names either one time
/// (<c>ScheduledMs</c>) or all times up to <c>UntilMs</c>, which can be in the future; the other field is 0. The
/// handler ends the debts of these times, marks their runs as dismissed, and notifies the followers. The result carries
/// a DismissResult.
/// </summary>
internal static class DismissHandler
{
    public static ApplyResult Apply(StateTables tables, DismissRun command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);
        if (record.Revision != command.Revision)
            return new ApplyResult(ResultCode.Changed);

        var (withoutDue, dueTimes) = DismissedDueRules.Skip(record, command);
        if (dueTimes > 0)
            record = tables.Change(record, withoutDue);

        // "record" is the task as it is stored. "before" also owes the times that the command names, and "after" has
        // the dismissal.
        var before = AddOwedTimes(record, command);
        var debtMs = DebtTimeOf(tables, before, command.ScheduledMs);
        var (after, endedDebts) = EndDebts(before, command, debtMs, tables.Version);
        if (command.UntilMs != 0 && after.Settled is not null)
            after = SettledRules.DismissDebts(before, after, command.NowMs);
        var timesWithoutDebt = 0;
        if (tables.Version.Has(Rule.StoredDismissals))
            (after, timesWithoutDebt) = MarkRuns(tables, before, after, command);

        // Each step above returns the same object if it has nothing to change.
        var hasChanged = !ReferenceEquals(after, before);
        if (!record.IsWatched && !hasChanged && dueTimes == 0)
            return new ApplyResult(ResultCode.NotWatched);
        if (hasChanged)
        {
            // When a run ends, the task keeps the open failure that it had before the change. So if the dismissal may
            // end both, it is stored first.
            var endsFailureFirst = record.HasFailed && MayEndRun(record, tables.Version);
            if (endsFailureFirst)
                after = tables.Change(record, after with { Revision = record.Revision + 1 });
            after = Store(tables, endsFailureFirst ? after : record, after, command);

            // A follower passes on only the debts that it had before this command named any.
            PassToFollowers(tables, record.IsFollower ? record : before, after, command);

            // Coming lists the future times that an until dismisses. Followers cannot compute these times.
            if (command.Coming is not null)
                tables.Chains.TimesDismissedAhead(record.Id, command.Coming, command.NowMs);
        }

        ContinueChain(tables, tables.Find(record.Id)!, command);

        // With only_latest, users see all unsettled times as one.
        var dismissed = endedDebts + timesWithoutDebt + dueTimes;
        if (before.Ledger is { Spec.OnlyLatest: true })
            dismissed = Math.Min(dismissed, 1);
        var changesFuture = DismissedAheadUntilMs(before, command.NowMs, tables.Version)
            != DismissedAheadUntilMs(after, command.NowMs, tables.Version);
        if (dismissed > 0 || changesFuture)
        {
            tables.Changes.NoteEndedDebts(endedDebts);
            tables.Changes.Note(
                ChangeAction.Dismiss, record, new() { ScheduledMs = command.ScheduledMs, UntilMs = command.UntilMs });
        }

        var outstanding = new RecordRunsView(after).OutstandingCount;
        var result = new DismissResult { Dismissed = dismissed, Outstanding = outstanding };
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }

    /// <summary>
    /// Adds the due times that the proposer has computed to the ledger, so that they can be dismissed.
    /// </summary>
    private static TaskRecord AddOwedTimes(TaskRecord task, DismissRun command)
    {
        task = DebtRules.AddDebts(task, command.Owed);

        // The schedule has not reached the dismissed time, so it may be no debt yet.
        if (command.Ahead)
            task = DebtRules.AddDebts(task, new() { Times = { new EvenTimes { FirstMs = command.ScheduledMs } } });
        return command.NextOwedMs != 0 && task.Ledger is { } ledger
            ? task with { Ledger = ledger with { NextOwedMs = command.NextOwedMs } }
            : task;
    }

    /// <summary>
    /// Returns the time of the debt that a dismissal of this time ends. Usually, that is the same time.
    /// <para>
    /// With only_latest, the ledger lists only its oldest and its newest debt, say Monday and Wednesday. If Tuesday has
    /// no run, nothing could store its dismissal. So dismissing Tuesday ends Monday's debt, which stands for Tuesday.
    /// </para>
    /// </summary>
    private static long DebtTimeOf(StateTables tables, TaskRecord task, long timeMs)
    {
        if (!tables.Version.Has(Rule.StoredDismissals))
            return timeMs;
        if (task.Ledger is not { Spec.OnlyLatest: true, Debts: [var oldest, .., var newest] })
            return timeMs;
        var isBetween = oldest.ScheduledMs < timeMs && timeMs < newest.ScheduledMs;
        if (!isBetween)
            return timeMs;
        var isUnsettledWithoutRun = tables.ViewOf(task).At(timeMs) is { Latest: null, IsUnsettled: true };
        return isUnsettledWithoutRun ? oldest.ScheduledMs : timeMs;
    }

    private static (TaskRecord Task, long EndedDebts) EndDebts(
        TaskRecord task, DismissRun command, long debtMs, ClusterVersion version)
    {
        if (task.Ledger is not { } before)
            return (task, 0);

        // A follower can owe a future time: on Monday, its predecessor has dismissed Friday. DismissUntil would take
        // that debt as proof that Friday has passed, and no later call could take the dismissal back. So such debts are
        // removed first.
        var withoutFutureDebts = version.Has(Rule.OwedComingTimes)
            ? DebtRules.WithoutFutureSkips(task, command.NowMs, command.UntilMs)
            : before;
        var after = command.UntilMs != 0
            ? DebtRules.DismissUntil(withoutFutureDebts, command.UntilMs, command.NowMs, version)
            : DebtRules.Dismiss(before, debtMs, command.NowMs);
        if (ReferenceEquals(after, before))
            return (task, 0);
        return (task with { Ledger = after }, CountEndedDebts(before, after));
    }

    private static long CountEndedDebts(Ledger before, Ledger after)
    {
        if (before.Spec.OnlyLatest)
            return before.Debts.Length == after.Debts.Length ? 0 : 1;
        return before.CountDebts() - after.CountDebts();
    }

    /// <summary>
    /// Marks the runs and skips of the dismissed times. Also counts the dismissed times that were no debts.
    /// </summary>
    private static (TaskRecord Task, int TimesWithoutDebt) MarkRuns(
        StateTables tables, TaskRecord before, TaskRecord after, DismissRun command)
    {
        var firstMs = command.ScheduledMs;
        var lastMs = Math.Max(command.ScheduledMs, command.UntilMs);
        if (after.Ledger is { } ledger)
        {
            // The older debts are only counted, and end only together. If the ledger still counts the command's times
            // among them, these times are still owed, and get no mark.
            if (lastMs <= ledger.OlderUntilMs)
                return (after, 0);

            // Times without a run cannot get a mark, so the ledger remembers up to when they are dismissed. If this
            // command has ended all debts up to a time (FreeUntilMs), that is the limit. Otherwise, the part of an
            // earlier dismissal that has already passed stays dismissed.
            var former = before.Ledger!;
            var hasFreedTimes = ledger.FreeUntilMs > former.FreeUntilMs;
            var untilMs = hasFreedTimes ? ledger.FreeUntilMs : Math.Min(former.DismissedUntilMs, ledger.FreeUntilMs);
            if (untilMs > ledger.DismissedUntilMs)
                after = after with { Ledger = ledger with { DismissedUntilMs = untilMs } };

            // With only_latest, the dismissal of one time can free several times. All of them get the flag.
            if (hasFreedTimes && command.UntilMs == 0)
            {
                firstMs = Math.Min(firstMs, former.FreeUntilMs + 1);
                lastMs = ledger.FreeUntilMs;
            }
        }

        var view = tables.ViewOf(before);
        var times = view.Times
            .Where(timeMs => firstMs <= timeMs && timeMs <= lastMs)
            .Select(view.At)
            .Where(time => CanBeMarked(before, time, firstMs, lastMs))
            .DistinctBy(static time => time.ScheduledMs)
            .ToList();

        // If the predecessor has not succeeded for Monday yet, the follower has neither a run nor a debt for it. It can
        // still get both, so Monday gets no mark.
        if (before is { IsFollower: true, IsWatched: true })
            times.RemoveAll(static time => time is { Status: TimeStatus.NotOwed, Latest: null });
        if (times.Count == 0)
            return (after, 0);

        var timesWithoutDebt = times.Count(time => CountsWithoutDebt(view, time));
        lastMs = times[^1].ScheduledMs;
        if (view.IsOneTime)
        {
            // All runs of a one-time task do the same work, so all of them are dismissed.
            firstMs = 0;
            lastMs = long.MaxValue;
        }

        var spared = times.Where(time => IsSpared(time, command));
        return (MarkRange(tables, after, firstMs, lastMs, spared), timesWithoutDebt);
    }

    private static bool CanBeMarked(TaskRecord task, TimeView time, long firstMs, long lastMs)
    {
        if (time.Status == TimeStatus.Succeeded)
            return false;
        if (task.IsWatched || time.Latest is not null || time.Unresolved is not null)
            return true;

        // One row of the history can stand for several skipped times. If the task does not list them one by one,
        // only the whole row can be dismissed.
        return time.Skip is { } skip && firstMs <= skip.ScheduledMs && skip.LastScheduledMs <= lastMs;
    }

    /// <summary>Whether the time is newly dismissed, and is not already counted among the ended debts.</summary>
    private static bool CountsWithoutDebt(TaskRunsView view, TimeView time)
    {
        if (time.Debt is not null || time.Status == TimeStatus.Dismissed)
            return false;
        var hasSomethingToDismiss = time.Latest is not null || time.IsUnsettled;
        return hasSomethingToDismiss && time.ScheduledMs > view.OlderDebts.UntilMs;
    }

    /// <summary>
    /// With only_latest, the dismissal of one time also covers other times. It does not cover a run with its own body,
    /// because that run is separate work.
    /// </summary>
    private static bool IsSpared(TimeView time, DismissRun command) =>
        time.HasOwnBody && command.UntilMs == 0 && time.ScheduledMs != command.ScheduledMs;

    /// <summary>Marks all times from the first to the last as dismissed, except for the spared times.</summary>
    private static TaskRecord MarkRange(
        StateTables tables, TaskRecord task, long firstMs, long lastMs, IEnumerable<TimeView> spared)
    {
        foreach (var time in spared)
        {
            if (firstMs < time.ScheduledMs)
                task = tables.Dismiss(task, firstMs, time.ScheduledMs - 1);
            firstMs = time.ScheduledMs + 1;
        }

        return firstMs <= lastMs ? tables.Dismiss(task, firstMs, lastMs) : task;
    }

    /// <summary>Whether the task has an open run or a queued time, which <see cref="Store"/> can end.</summary>
    private static bool MayEndRun(TaskRecord task, ClusterVersion version) =>
        (!task.Runs.IsEmpty && version.Has(Rule.DismissalsEndFailures))
        || (task.QueuedDueMs != 0 && version.Has(Rule.DismissalsOfQueuedTimes));

    /// <summary>Ends the open runs that a dismissal stops, and stores the task. Returns the stored record.</summary>
    private static TaskRecord Store(StateTables tables, TaskRecord record, TaskRecord after, DismissRun command)
    {
        if (record.Ordering.DismissalStopsSending)
            after = OrderRules.EndDismissed(after, command, tables.Version);
        else if (tables.Version.Has(Rule.RetriesObeyPeople))
            after = OrderRules.SkipDismissed(RetryWindow.EndDismissed(after, command, tables.Version), command);
        else if (record.RetriesForTime)
            after = RetryWindow.EndDismissed(after, command, tables.Version);

        // The person who has dismissed an old failure may still want to look at it, so the task expires anew.
        var isOldFailedOneTime = record.KeptUntilMs != 0;
        if (isOldFailedOneTime)
            after = after with { ExpireAtMs = command.ExpireAtMs };
        return tables.Change(record, after with { Revision = record.Revision + 1 });
    }

    /// <summary>Reports each ended debt to the followers.</summary>
    private static void PassToFollowers(StateTables tables, TaskRecord before, TaskRecord after, DismissRun command)
    {
        if (after.Followers.IsEmpty)
            return;
        var doAllFollowersOwe = tables.Version.Has(Rule.LaterStepsStayOwed);
        if (!doAllFollowersOwe && !after.Ordering.WaitsForEarlierTimes && tables.Needs.IsEmpty)
            return;

        // If the followers start now, they get their debt with the run, and so have their whole done_within.
        var startedMs = doAllFollowersOwe && command.RunsFollowers
            && !Backfills.HasYetToDo(after, command.ScheduledMs, tables)
            && tables.ViewOf(after).At(command.ScheduledMs).Status == TimeStatus.Dismissed
                ? command.ScheduledMs
                : 0;
        foreach (var timeMs in new RecordRunsView(before).Debts.Select(static debt => debt.ScheduledMs))
        {
            var hasEnded = before.Ledger!.Owes(timeMs) && !after.Ledger!.Owes(timeMs);
            if (!hasEnded || timeMs == startedMs)
                continue;

            // With in_order, a time that is still to come is reported later, when the schedule skips it.
            var isReportedLater = after.Ordering.DismissalStopsSending && after.IsStillDue(timeMs);
            if (!isReportedLater)
                tables.Chains.TimeDismissed(after.Id, timeMs, command.NowMs);
        }
    }

    /// <summary>
    /// Lets a backfill go on with its next run. If the person says that the work was done by hand
    /// (<c>RunsFollowers</c>), the followers start as after a success.
    /// </summary>
    private static void ContinueChain(StateTables tables, TaskRecord task, DismissRun command)
    {
        var time = command.RunsFollowers ? tables.ViewOf(task).At(command.ScheduledMs) : null;
        var doneByHand = time is { Status: TimeStatus.Dismissed } ? time : null;
        if (task.Backfill is not null)
            tables.Backfills.Dismissed(task.Id, doneByHand?.ScheduledMs ?? 0, command.NowMs);
        if (doneByHand is not null && !Backfills.HasYetToDo(task, doneByHand.ScheduledMs, tables))
            tables.Chains.DoneByHand(task, doneByHand, command.NowMs);
    }

    /// <summary>The time up to which future due times are dismissed, or 0 for none.</summary>
    private static long DismissedAheadUntilMs(TaskRecord task, long nowMs, ClusterVersion version)
    {
        // With StoredDismissals, the ledger also keeps a limit that has passed.
        var untilMs = task.Ledger?.DismissedUntilMs ?? 0;
        return version.Has(Rule.StoredDismissals) && untilMs <= nowMs ? 0 : untilMs;
    }
}
