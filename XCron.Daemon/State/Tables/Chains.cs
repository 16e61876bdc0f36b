using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Keeps the links between tasks and their followers, and passes the end of each run on to the followers. A follower is
/// a task with @after, the task that it names is its predecessor, and each task of such a chain is a step. Only for the
/// applier.
/// </summary>
/// <remarks>
/// Example: "report" follows the successes of "import". When Monday's import succeeds, the same log entry opens
/// Monday's report, so no crash can lose or double that run. If the import is watched (done_within), the report
/// inherits the watch, and now owes Monday by the same deadline.
/// A follower is unlinked while no task has the name that it follows. The task that gets this name adopts it.
/// </remarks>
internal sealed class Chains(StateTables tables)
{
    // The end of a follower's run can be passed on too. A queue instead of recursion, because chains can be long.
    private readonly Queue<EndedRun> _ended = new();
    private readonly Queue<(TaskId Task, FinishedRun Skip)> _dismissed = new();

    // During a batch, the tasks whose watches are updated again when the batch ends. Null at other times.
    private List<TaskId>? _watchesToUpdate;

    /// <summary>
    /// Brings the links of other tasks up to date. A task that gets a name gets the followers of that name.
    /// </summary>
    /// <param name="before">The task as it was, or null if it is new.</param>
    /// <param name="after">The task as it is stored now, or null if it is gone.</param>
    public void Relink(TaskRecord? before, TaskRecord? after)
    {
        if (before?.Links is not null || after?.Links is not null)
        {
            RelinkPredecessors(before, after);
            if (after is null)
            {
                foreach (var id in before!.Followers)
                    tables.Unlinked.Add(tables.Tasks.Find(id)!);
            }
            else if (before is null)
            {
                // A restored task brings the ids of its followers, which were restored before it.
                foreach (var id in after.Followers)
                    tables.Unlinked.Remove(tables.Tasks.Find(id)!);
            }
        }

        if (after is not null && tables.Unlinked.Count > 0 && tables.Version.Has(Rule.AdoptedFollowers))
            Adopt(after.Definition.Name);
        if (after?.Links is not null)
            UpdateWatches(after.Id);
    }

    /// <summary>
    /// Runs the changes of a batch. If one change removes done_within from a chain and a later one brings it back, the
    /// followers keep their debts. So their watches end only after the last change.
    /// </summary>
    public T AsOneChange<T>(Func<T> applyBatch)
    {
        List<TaskId>? changed = tables.Version.Has(Rule.FollowersKeepDebts) ? [] : null;
        _watchesToUpdate = changed;
        var result = applyBatch();
        _watchesToUpdate = null;
        foreach (var id in changed?.Distinct().Where(id => tables.Tasks.Find(id) is not null) ?? [])
        {
            UpdateWatches(id);

            // A watch that ends drops its debts. Their number is added to the batch's entry in the journal.
            tables.Changes.ChargeEndedDebts(id);
        }

        return result;
    }

    /// <summary>Mends the chains that 0.3 has left broken.</summary>
    public void AdoptAll()
    {
        foreach (var name in tables.Unlinked.Names())
            Adopt(name);
    }

    /// <summary>Links followers to the task that has the name which they follow.</summary>
    public void HandOver(IReadOnlyList<TaskId> followers, TaskId heir)
    {
        var predecessor = tables.Tasks.Find(heir)!;
        SetFollowers(predecessor, [.. predecessor.Followers.Union(followers).Order()]);
        foreach (var id in followers)
        {
            var task = tables.Tasks.Find(id)!;
            tables.Unlinked.Remove(task);
            tables.Change(task, task with { Revision = task.Revision + 1, Links = new(heir, task.Followers) });
        }

        UpdateWatches(heir);
    }

    /// <summary>Notes the end of a run for <see cref="PassOn"/>.</summary>
    public void RunEnded(EndedRun ended) => _ended.Enqueue(ended);

    /// <summary>
    /// A due time was settled without a success. The watched followers now owe this time. For example, a person books
    /// Monday by hand and dismisses it. The follower that reconciles the bookings still has to do Monday.
    /// </summary>
    public void TimeDismissed(TaskId task, long timeMs, long nowMs)
    {
        NoteDismissed(task, timeMs, nowMs);
        PassOn();
    }

    /// <summary>
    /// Passes on the dismissal of future times. These times replace the future times dismissed earlier.
    /// </summary>
    public void TimesDismissedAhead(TaskId task, OwedTimes coming, long nowMs)
    {
        foreach (var step in tables.Order.WithFollowers(tables.Find(task)!).Where(static step => step.IsWatched))
        {
            var ledger = DebtRules.WithoutFutureSkips(step, nowMs, long.MaxValue);
            if (!ReferenceEquals(ledger, step.Ledger))
                SetLedger(step, ledger);
        }

        foreach (var timeMs in DebtRules.TimesOf(coming))
            NoteDismissed(task, timeMs, nowMs);
        PassOn();
    }

    /// <summary>The work of a time was done by hand, so the followers of successes go on as after a success.</summary>
    public void DoneByHand(TaskRecord task, TimeView time, long nowMs)
    {
        var done = new FinishedRun
        {
            Sequence = time.Latest?.Sequence ?? time.ScheduledMs,
            ScheduledMs = time.ScheduledMs,
            Attempt = 0,
            Status = RunStatus.Ok,
            EndMs = nowMs,
        };

        // This is passed on like the late success of a failed run. With HadFailed, the followers of every end get no
        // second run. A watched task pays its debt here. With the deadline "now", its followers get their whole
        // done_within from now on.
        var repeatsSuccess = time.Latest?.Flags.HasFlag(RunFlags.RepeatsSuccess) == true;
        RunEnded(new(task.Id, done, HadFailed: true, repeatsSuccess, DeadlineMs: task.IsWatched ? nowMs : 0));
        PassOn();
    }

    /// <summary>
    /// A restore has found a success that was never passed on. Each watched follower that knows nothing of this time
    /// now owes it. Nothing is sent for it.
    /// </summary>
    public void OweRestoredSuccess(TaskId task, long timeMs, long nowMs)
    {
        var skip = SkipOf(timeMs, nowMs);
        foreach (var follower in tables.Tasks.Find(task)!.Followers.Select(id => tables.Tasks.Find(id)!))
        {
            if (follower.IsWatched && FollowerRules.Takes(follower, timeMs)
                && TaskRunsView.WithoutFailureLog(follower).At(timeMs).HasNoTrace)
                Owe(follower, skip);
        }
    }

    /// <summary>
    /// Notes the dismissed times within a row of missed times, for <see cref="PassOn"/>. For example, Tuesday is
    /// dismissed while it waits for Monday. Then in_order is switched off, and Tuesday and Wednesday are missed
    /// together. The followers must still hear that Tuesday was dismissed.
    /// </summary>
    public void TimesMissed(TaskRecord before, FinishedRun skip) =>
        NotePassed(before, ListedTimes(before).Where(timeMs => skip.Touches(timeMs, timeMs)), skip.EndMs);

    /// <summary>Passes on the dismissed times that a command has just skipped.</summary>
    /// <param name="before">The task before the command.</param>
    /// <param name="named">The times that the command names, or null.</param>
    /// <param name="lastMs">The last time that the command skips.</param>
    /// <param name="nowMs">The time of the command.</param>
    public void TimesPassed(TaskRecord before, OwedTimes? named, long lastMs, long nowMs)
    {
        if (before.Followers.IsEmpty || !tables.Version.Has(Rule.LastingDismissals))
            return;
        var times = ListedTimes(before).Union(named is null ? [] : DebtRules.TimesOf(named));
        NotePassed(before, times.Where(timeMs => timeMs <= lastMs), nowMs);
        PassOn();
    }

    /// <summary>Changes the followers for all that was noted, and then their followers.</summary>
    public void PassOn()
    {
        while (_ended.TryDequeue(out var ended))
        {
            foreach (var id in tables.Tasks.Find(ended.Task)!.Followers)
                PassOnTo(tables.Tasks.Find(id)!, ended);
        }

        while (_dismissed.TryDequeue(out var dismissed))
        {
            foreach (var id in tables.Tasks.Find(dismissed.Task)!.Followers)
                OweDismissed(tables.Tasks.Find(id)!, dismissed.Skip);
        }
    }

    /// <summary>The times in the ledger. They include dismissed times that are still to come.</summary>
    private static IEnumerable<long> ListedTimes(TaskRecord task) =>
        new RecordRunsView(task).Debts.Select(static debt => debt.ScheduledMs);

    /// <summary>An entry for one skipped time. It carries the time to the rules that expect an ended run.</summary>
    private static FinishedRun SkipOf(long timeMs, long nowMs, SkipReason reason = default) =>
        RunEnding.RowOfSkip(timeMs, reason, 1, nowMs, 0);

    /// <summary>
    /// Whether the run is an ordinary success for a time of which the follower has forgotten the outcome.
    /// </summary>
    private static bool HasForgotten(TaskRecord follower, FinishedRun run)
    {
        var isOrdinarySuccess =
            run.Status == RunStatus.Ok && (run.Flags & (RunFlags.RepeatsSteps | RunFlags.OffSchedule)) == 0;
        if (!isOrdinarySuccess || follower is not { Ledger: { } ledger, Settled: { } settled })
            return false;

        var timeMs = run.ScheduledMs;
        if (!settled.HasForgotten(timeMs, timeMs) || !FollowerRules.Takes(follower, timeMs))
            return false;
        return timeMs > ledger.SettledUntilMs && TaskRunsView.WithoutFailureLog(follower).At(timeMs).IsForgotten;
    }

    /// <summary>Decides what the end of a run means for one follower. The first case that fits applies.</summary>
    private void PassOnTo(TaskRecord follower, EndedRun ended)
    {
        var after = follower.Definition.After!;
        var run = ended.Run;

        // A follower of every end has already run when this run failed.
        if (ended.HadFailed && after.When == AfterWhen.Ends)
            return;

        var isDismissedFailure = run.IsDismissed && run.Status == RunStatus.Failed;
        if (isDismissedFailure && after.When == AfterWhen.Fails && tables.Version.Has(Rule.DismissalsFailNothing))
            return;

        if (run.IsOfBackfill)
        {
            OweBackfilled(follower, run, ended.DeadlineMs);
            return;
        }

        // Example: Monday succeeds weeks late, and the follower has forgotten whether it did Monday. A run could do the
        // work twice, so the follower only owes Monday, and a person decides. But if the predecessor still owed Monday,
        // the follower cannot have done it.
        if (!ended.HasPaidDebt && HasForgotten(follower, run))
        {
            if (IsFirstSuccess(ended))
                Owe(follower, SkipOf(run.ScheduledMs, run.EndMs));
            return;
        }

        var changed = FollowerRules.Follow(follower, after, run, tables.Version);
        if (ended.HasPaidDebt && follower.IsWatched)
            changed = FollowerRules.Owe(follower, changed, run, ended.DeadlineMs);
        if (changed is null)
            return;

        tables.ChangeFollower(follower, changed);

        // The follower has dismissed this time in advance, so it is the next steps that owe it.
        var isDismissed = tables.Version.Has(Rule.LaterStepsStayOwed)
            ? changed.Ledger?.Dismisses(run.ScheduledMs) == true
            : changed.Skips(run.ScheduledMs);
        if (ended.HasPaidDebt && isDismissed)
            NoteDismissed(follower.Id, run.ScheduledMs, run.EndMs);
    }

    /// <summary>
    /// Whether the time had not succeeded before. Older versions assume this only for the first run of a time, whose
    /// number is the time itself.
    /// </summary>
    private bool IsFirstSuccess(EndedRun ended) => tables.Version.Has(Rule.OwedFirstSuccesses)
        ? !ended.RepeatsSuccess
        : ended.Run.Sequence == ended.Run.ScheduledMs;

    /// <summary>
    /// Notes those of the times that were still to come, and that get no run because they are dismissed.
    /// </summary>
    private void NotePassed(TaskRecord before, IEnumerable<long> times, long nowMs)
    {
        foreach (var timeMs in times.Where(timeMs => before.IsStillDue(timeMs) && before.Skips(timeMs)))
            NoteDismissed(before.Id, timeMs, nowMs);
    }

    private void NoteDismissed(TaskId task, long timeMs, long nowMs) =>
        _dismissed.Enqueue((task, SkipOf(timeMs, nowMs, SkipReason.Dismissed)));

    /// <summary>
    /// A backfill opens the follower's run itself, so the follower only gets the debt here. The debt stays if the
    /// backfill is cancelled before it opens that run.
    /// </summary>
    private void OweBackfilled(TaskRecord follower, FinishedRun run, long deadlineMs)
    {
        if (IsRepetitionOfCancelledBackfill(follower, run))
        {
            var step = new TaskRunsView(follower, tables.Failures);
            if (BackfillRules.MustRepeat(step, run.Sequence, run.ScheduledMs))
            {
                tables.ChangeFollower(
                    follower,
                    BackfillRules.OweAfterCancel(step, run.Sequence, run.ScheduledMs, run.EndMs, tables.Version));
                return;
            }
        }

        var hasPaidDebt = deadlineMs != 0;
        if (hasPaidDebt && follower.IsWatched && FollowerRules.Takes(follower, run.ScheduledMs))
            SetLedger(follower, DebtRules.PassOn(follower, run, deadlineMs));
    }

    /// <summary>
    /// Whether the predecessor has repeated a time with success, in an attempt that was in progress when its backfill
    /// was cancelled. No backfill will then repeat the time in this follower of successes.
    /// </summary>
    private bool IsRepetitionOfCancelledBackfill(TaskRecord follower, FinishedRun run)
    {
        var isSuccessfulRepetition = run.Status == RunStatus.Ok && BackfillRules.IsRepetition(run);
        if (!isSuccessfulRepetition || !tables.Version.Has(Rule.OwedRepetitions))
            return false;
        return follower.Definition.After!.When == AfterWhen.Succeeds
            && !Backfills.HasYetToDo(tables.Find(follower.Predecessor)!, run.ScheduledMs, tables);
    }

    private void OweDismissed(TaskRecord follower, FinishedRun skip)
    {
        if (!tables.Order.OwesDismissed(follower) || !FollowerRules.Takes(follower, skip.ScheduledMs))
            return;

        // If the follower has dismissed the time too, the dismissal goes on to its own followers.
        if (TaskRunsView.WithoutFailureLog(follower).At(skip.ScheduledMs).Status == TimeStatus.Dismissed)
        {
            _dismissed.Enqueue((follower.Id, skip));
            return;
        }

        Owe(follower, skip);
    }

    private void Owe(TaskRecord follower, FinishedRun skip)
    {
        var deadlineMs = skip.ScheduledMs + follower.Ledger!.Spec.WithinMs;
        SetLedger(follower, DebtRules.PassOn(follower, skip, deadlineMs));
    }

    private void SetLedger(TaskRecord follower, Ledger? ledger) =>
        tables.ChangeFollower(follower, follower with { Revision = follower.Revision + 1, Ledger = ledger });

    /// <summary>
    /// Updates the inherited watches of a task and of the steps after it. A follower of successes is watched like its
    /// predecessor. A follower whose predecessor is missing stays as it is, because a restore adds followers first.
    /// </summary>
    private void UpdateWatches(TaskId start)
    {
        if (!tables.Version.Has(Rule.Debts))
            return;
        _watchesToUpdate?.Add(start);
        var first = tables.Tasks.Find(start)!;
        if (tables.Tasks.Find(first.Predecessor) is { } predecessor && predecessor.HasFollower(start))
            first = InheritWatch(first, predecessor) ?? first;
        var predecessors = new Queue<TaskRecord>([first]);
        while (predecessors.TryDequeue(out var task))
        {
            foreach (var id in task.Followers)
            {
                if (InheritWatch(tables.Tasks.Find(id)!, task) is { } follower)
                    predecessors.Enqueue(follower);
            }
        }
    }

    /// <summary>Returns the follower as it is stored with its new watch, or null if nothing changes.</summary>
    private TaskRecord? InheritWatch(TaskRecord follower, TaskRecord predecessor)
    {
        var inherits = predecessor.IsWatched && follower.Definition.After!.When == AfterWhen.Succeeds;
        var spec = inherits ? predecessor.Ledger!.Spec : default;
        var changed = DebtRules.Watch(follower, spec, sinceMs: 0);
        if (ReferenceEquals(changed, follower))
            return null;

        // A later change of the batch may bring the watch back, so a watch ends only after the batch.
        var isInBatch = _watchesToUpdate is not null;
        if (isInBatch && !changed.IsWatched)
            return null;
        return tables.Change(follower, changed with { Revision = follower.Revision + 1 });
    }

    /// <summary>
    /// Moves a task from the followers of its former predecessor to the followers of its new predecessor.
    /// </summary>
    private void RelinkPredecessors(TaskRecord? before, TaskRecord? after)
    {
        var task = (after ?? before)!.Id;
        var hasOtherPredecessor = before?.Predecessor != after?.Predecessor;
        if (before is not null)
            tables.Unlinked.Remove(before);
        if (hasOtherPredecessor && tables.Tasks.Find(before?.Predecessor ?? default) is { } former)
        {
            var index = former.Followers.BinarySearch(task);
            SetFollowers(former, index < 0 ? former.Followers : former.Followers.RemoveAt(index));
        }

        if (after is not { IsFollower: true })
            return;
        var predecessor = tables.Tasks.Find(after.Predecessor);
        if (predecessor is not null && predecessor.HasFollower(task))
            return;

        // The predecessor is missing, or does not list this task. If the id of the predecessor is unchanged, the task
        // was already unlinked. It stays so, because that id may belong to another task by now.
        if (predecessor is null || !hasOtherPredecessor)
        {
            tables.Unlinked.Add(after);
            return;
        }

        var sortedIndex = ~predecessor.Followers.BinarySearch(task);
        SetFollowers(predecessor, predecessor.Followers.Insert(sortedIndex, task));
    }

    /// <summary>
    /// Links the unlinked followers of a name to the task that has this name. Followers that would make a cycle or
    /// exceed the limit stay unlinked. Only the release 0.3 can have left such followers.
    /// </summary>
    private void Adopt(string name)
    {
        var waiting = tables.Unlinked.Of(name);
        if (waiting.Length == 0 || tables.Tasks.FindByName(name) is not { } task)
            return;
        var earlier = new LinkCheck(tables).UpFrom(task);
        TaskId[] followers = [.. waiting.Except(earlier).Take(ChainLinks.MaxFollowers - task.Followers.Length)];
        if (followers.Length > 0)
            HandOver(followers, task.Id);
    }

    private void SetFollowers(TaskRecord task, ImmutableArray<TaskId> sorted) => tables.Change(
        task, task with { Revision = task.Revision + 1, Links = ChainLinks.OfSorted(task.Predecessor, sorted) });
}

/// <summary>The end of a run, as its followers hear of it.</summary>
/// <param name="Task">A task with followers.</param>
/// <param name="Run">The run, or skipped due times.</param>
/// <param name="HadFailed">Whether the same run had failed before its worker reported success.</param>
/// <param name="RepeatsSuccess">Whether its time had succeeded before it began.</param>
/// <param name="DeadlineMs">The deadline of the debt that the run has paid, or 0 if it has paid none.</param>
internal readonly record struct EndedRun(
    TaskId Task, FinishedRun Run, bool HadFailed, bool RepeatsSuccess, long DeadlineMs)
{
    public bool HasPaidDebt => DeadlineMs != 0;
}
