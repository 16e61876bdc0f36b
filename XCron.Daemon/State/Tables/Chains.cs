using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Keeps the links between tasks and their followers, and passes the end of each run on to the followers. This happens
/// in the log entry that ends the run, so no crash can lose or double a follower's run. Only for the applier.
/// </summary>
internal sealed class Chains(StateTables tables)
{
    // The end of a follower's run can be passed on too. A queue instead of recursion, because chains can be long.
    private readonly Queue<EndedRun> _ended = new();
    private readonly Queue<(TaskId Task, FinishedRun Skip)> _dismissed = new();

    // During a batch: the tasks from which watches are inherited when it ends.
    private List<TaskId>? _toRewatch;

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
            foreach (var id in after is null ? before!.Followers : [])
                tables.Unlinked.Add(tables.Tasks.Find(id)!);
            foreach (var id in before is null ? after!.Followers : [])
                tables.Unlinked.Remove(tables.Tasks.Find(id)!);
        }

        if (after is not null && tables.Unlinked.Count > 0 && tables.Version.Has(Rule.AdoptedFollowers))
            Adopt(after.Definition.Name);
        if (after?.Links is not null)
            Rewatch(after.Id);
    }

    /// <summary>Runs the steps of a batch. A chain that is unwatched only between two steps keeps its debts.</summary>
    public T AsOneChange<T>(Func<T> steps)
    {
        var changed = _toRewatch = tables.Version.Has(Rule.FollowersKeepDebts) ? [] : null;
        var result = steps();
        _toRewatch = null;
        foreach (var id in changed?.Distinct().Where(id => tables.Tasks.Find(id) is not null) ?? [])
        {
            Rewatch(id);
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

        Rewatch(heir);
    }

    /// <summary>Notes the end of a run for <see cref="PassOn"/>.</summary>
    public void RunEnded(EndedRun ended) => _ended.Enqueue(ended);

    /// <summary>
    /// A due time was settled without a success. A night that was booked by hand is not yet reconciled, so the
    /// followers for which others wait now owe it.
    /// </summary>
    public void TimeDismissed(TaskId task, long timeMs, long nowMs)
    {
        NoteDismissed(task, timeMs, nowMs);
        PassOn();
    }

    /// <summary>These replace the future times that the task has dismissed before.</summary>
    public void TimesDismissedAhead(TaskId task, OwedTimes coming, long nowMs)
    {
        foreach (var step in tables.Order.Down(tables.Find(task)!).Where(static step => step.IsWatched))
        {
            if (DebtRules.WithoutComing(step, nowMs, long.MaxValue) is var left && !ReferenceEquals(left, step.Ledger))
                tables.ChangeFollower(step, step with { Revision = step.Revision + 1, Ledger = left });
        }

        foreach (var timeMs in DebtRules.TimesOf(coming))
            NoteDismissed(task, timeMs, nowMs);
        PassOn();
    }

    /// <summary>The work of a time was done by hand, so the followers of successes go on as after a success.</summary>
    public void DoneByHand(TaskRecord task, TimeAccount time, long nowMs)
    {
        var done = new FinishedRun
        {
            Sequence = time.Latest?.Sequence ?? time.ScheduledMs,
            ScheduledMs = time.ScheduledMs,
            Attempt = 0,
            Status = RunStatus.Ok,
            EndMs = nowMs,
        };

        // Followers of every end have had their run, as after the late success of a failed run.
        var repeatsSuccess = time.Latest?.Marks.HasFlag(RunMarks.RepeatsSuccess) == true;
        RunEnded(new(task.Id, done, HadFailed: true, repeatsSuccess, DeadlineMs: task.IsWatched ? nowMs : 0));
        PassOn();
    }

    /// <summary>The watched followers owe this time unless they know of it. Nothing is sent for it.</summary>
    public void SuccessWentUnheard(TaskId task, long timeMs, long nowMs)
    {
        var skip = RunEnding.Skipped(timeMs, default, 1, nowMs, 0);
        foreach (var follower in tables.Tasks.Find(task)!.Followers.Select(id => tables.Tasks.Find(id)!))
        {
            if (follower.IsWatched && FollowerRules.Takes(follower, timeMs)
                && TaskAccount.WithoutFailureLog(follower).At(timeMs).IsUnheard)
                Owe(follower, skip);
        }
    }

    /// <summary>After in_order is switched off, a dismissed time that waited can be missed along with others.</summary>
    public void TimesMissed(TaskRecord before, FinishedRun skip) =>
        NotePassed(before, ListedTimes(before).Where(timeMs => skip.Touches(timeMs, timeMs)), skip.EndMs);

    /// <summary>Tells the followers of the dismissed times that a command has just skipped.</summary>
    /// <param name="before">The task before the command.</param>
    /// <param name="named">The times that the command names.</param>
    /// <param name="lastMs">The last time that it skips.</param>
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
            {
                var follower = tables.Tasks.Find(id)!;
                var after = follower.Definition.After!;

                // A follower of every end has already had its run for this one.
                if (ended.HadFailed && after.When == AfterWhen.Ends)
                    continue;
                if (ended.Run.IsDismissed && after.When == AfterWhen.Fails && ended.Run.Status == RunStatus.Failed
                    && tables.Version.Has(Rule.DismissalsFailNothing))
                    continue;

                if (ended.Run.IsOfBackfill)
                {
                    OweBackfilled(follower, ended.Run, ended.DeadlineMs);
                    continue;
                }

                // While the predecessor owed the time, the follower cannot have had it.
                if (ended.DeadlineMs == 0 && HasForgotten(follower, ended.Run))
                {
                    var isFirstSuccess = tables.Version.Has(Rule.OwedFirstSuccesses)
                        ? !ended.RepeatsSuccess
                        : ended.Run.Sequence == ended.Run.ScheduledMs;
                    if (isFirstSuccess)
                        Owe(follower, RunEnding.Skipped(ended.Run.ScheduledMs, default, 1, ended.Run.EndMs, 0));
                    continue;
                }

                var changed = FollowerRules.Follow(follower, after, ended.Run, tables.Version);
                if (ended.DeadlineMs != 0 && follower.Ledger is not null)
                    changed = FollowerRules.Owe(follower, changed, ended.Run, ended.DeadlineMs);
                if (changed is not null)
                    tables.ChangeFollower(follower, changed);
                if (ended.DeadlineMs != 0 && changed?.Skips(ended.Run.ScheduledMs) == true)
                    NoteDismissed(id, ended.Run.ScheduledMs, ended.Run.EndMs);
            }
        }

        while (_dismissed.TryDequeue(out var dismissed))
        {
            foreach (var id in tables.Tasks.Find(dismissed.Task)!.Followers)
                OweDismissed(tables.Tasks.Find(id)!, dismissed.Skip);
        }
    }

    private static IEnumerable<long> ListedTimes(TaskRecord task) =>
        new RecordAccount(task).Debts.Select(static debt => debt.ScheduledMs);

    /// <summary>Whether the follower may have done this time. It then owes it, and a person decides.</summary>
    private static bool HasForgotten(TaskRecord follower, FinishedRun run) => run.Status == RunStatus.Ok
        && (run.Marks & (RunMarks.RepeatsSteps | RunMarks.OffSchedule)) == 0
        && follower is { Ledger: not null, Settled: { } settled }
        && settled.HasForgotten(run.ScheduledMs, run.ScheduledMs) && FollowerRules.Takes(follower, run.ScheduledMs)
        && run.ScheduledMs > follower.Ledger.SettledUntilMs
        && TaskAccount.WithoutFailureLog(follower).At(run.ScheduledMs).IsForgotten;

    private void NotePassed(TaskRecord before, IEnumerable<long> times, long nowMs)
    {
        foreach (var timeMs in times.Where(timeMs => before.IsStillDue(timeMs) && before.Skips(timeMs)))
            NoteDismissed(before.Id, timeMs, nowMs);
    }

    private void NoteDismissed(TaskId task, long timeMs, long nowMs) =>
        _dismissed.Enqueue((task, RunEnding.Skipped(timeMs, SkipReason.Dismissed, 1, nowMs, 0)));

    /// <summary>A backfill opens the run itself. The debt stays if the backfill is cancelled before that.</summary>
    private void OweBackfilled(TaskRecord follower, FinishedRun run, long deadlineMs)
    {
        if (run.Status == RunStatus.Ok && BackfillRules.IsRepetition(run) && tables.Version.Has(Rule.OwedRepetitions)
            && follower.Definition.After!.When == AfterWhen.Succeeds
            && !Backfills.HasYetToDo(tables.Find(follower.Predecessor)!, run.ScheduledMs, tables)
            && new TaskAccount(follower, tables.Failures) is var step
            && BackfillRules.MustRepeat(step, run.Sequence, run.ScheduledMs))
        {
            // The attempt was in progress when its backfill was cancelled.
            tables.ChangeFollower(
                follower, BackfillRules.Leave(step, run.Sequence, run.ScheduledMs, run.EndMs, tables.Version));
            return;
        }

        if (deadlineMs == 0 || !follower.IsWatched || !FollowerRules.Takes(follower, run.ScheduledMs))
            return;
        var ledger = DebtRules.PassOn(follower, run, deadlineMs);
        tables.ChangeFollower(follower, follower with { Revision = follower.Revision + 1, Ledger = ledger });
    }

    private void OweDismissed(TaskRecord follower, FinishedRun skip)
    {
        if (!tables.Order.OwesDismissed(follower) || !FollowerRules.Takes(follower, skip.ScheduledMs))
            return;

        if (TaskAccount.WithoutFailureLog(follower).At(skip.ScheduledMs).Standing == Standing.Dismissed)
        {
            _dismissed.Enqueue((follower.Id, skip));
            return;
        }

        Owe(follower, skip);
    }

    private void Owe(TaskRecord follower, FinishedRun skip)
    {
        var ledger = DebtRules.PassOn(follower, skip, skip.ScheduledMs + follower.Ledger!.Terms.WithinMs);
        tables.ChangeFollower(follower, follower with { Revision = follower.Revision + 1, Ledger = ledger });
    }

    /// <summary>
    /// A follower of successes is watched like its predecessor. One whose predecessor is missing stays as it is,
    /// because a restore adds followers first.
    /// </summary>
    private void Rewatch(TaskId start)
    {
        if (!tables.Version.Has(Rule.Debts))
            return;
        _toRewatch?.Add(start);
        var first = tables.Tasks.Find(start)!;
        if (tables.Tasks.Find(first.Predecessor) is { } predecessor && predecessor.HasFollower(start))
            first = Inherit(first, predecessor) ?? first;
        var changed = new Queue<TaskRecord>([first]);
        while (changed.TryDequeue(out var task))
        {
            foreach (var id in task.Followers)
            {
                if (Inherit(tables.Tasks.Find(id)!, task) is { } follower)
                    changed.Enqueue(follower);
            }
        }
    }

    /// <summary>Returns null if nothing changes.</summary>
    private TaskRecord? Inherit(TaskRecord follower, TaskRecord predecessor)
    {
        var terms = predecessor.Ledger is { } ledger
            && follower.Definition.After!.When == AfterWhen.Succeeds ? ledger.Terms : default;
        var watched = DebtRules.Watch(follower, terms, sinceMs: 0);
        return ReferenceEquals(watched, follower) || (!watched.IsWatched && _toRewatch is not null)
            ? null
            : tables.Change(follower, watched with { Revision = follower.Revision + 1 });
    }

    private void RelinkPredecessors(TaskRecord? before, TaskRecord? after)
    {
        var task = (after ?? before)!.Id;
        var former = before?.Predecessor;
        var next = after?.Predecessor;
        if (before is not null)
            tables.Unlinked.Remove(before);
        if (former != next && tables.Tasks.Find(former ?? default) is { } left)
        {
            var index = left.Followers.BinarySearch(task);
            SetFollowers(left, index < 0 ? left.Followers : left.Followers.RemoveAt(index));
        }

        if (after is not { IsFollower: true })
            return;
        var joined = tables.Tasks.Find(after.Predecessor);
        if (joined?.Followers.BinarySearch(task) is >= 0)
            return;
        if (joined is not null && former != next)
            SetFollowers(joined, joined.Followers.Insert(~joined.Followers.BinarySearch(task), task));
        else
            tables.Unlinked.Add(after);
    }

    /// <summary>Only 0.3 can have left followers that would make a cycle, or too many. These stay unlinked.</summary>
    private void Adopt(string name)
    {
        if (tables.Unlinked.Of(name) is not [_, ..] waiting || tables.Tasks.FindByName(name) is not { } task)
            return;
        var earlier = new Linking(tables).UpFrom(task);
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
/// <param name="DeadlineMs">That of the debt which the run has paid, or 0.</param>
internal readonly record struct EndedRun(
    TaskId Task, FinishedRun Run, bool HadFailed, bool RepeatsSuccess, long DeadlineMs);
