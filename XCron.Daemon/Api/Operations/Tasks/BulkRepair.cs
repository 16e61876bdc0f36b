using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Retries or dismisses the runs of the matching tasks for changeTasks. It finds their times for
/// <see cref="RepairLoop"/>, and counts what it leaves out. Use it once.
/// </summary>
/// <remarks>
/// A call can confirm a dry run, by sending back its task_ids. These say which runs the person was shown
/// (<see cref="ShownRuns"/>). If the dry run showed Monday's failure and Tuesday has failed since, a retry sends only
/// Monday.
/// </remarks>
internal sealed class BulkRepair(StateAccess state, ApiSettings settings, RepairGate gate, BulkRequest request)
{
    private readonly RepairTally _tally = new(state);

    /// <summary>
    /// The last time to dismiss, or 0 if the request has no until. Unlike dismissRun, this call dismisses no future
    /// times.
    /// </summary>
    private readonly long _untilMs = Math.Min(request.UntilMs, state.NowMs);

    // For list_ids. A task moves from _found to _listed when the loop finds a time of it that can be repaired.
    private readonly Dictionary<TaskId, ListedTask> _found = [];
    private readonly List<ListedTask> _listed = [];

    // The tasks that match, and those in task_ids that are gone. All that are not changed or refused are "unchanged".
    private long _matched;

    private bool Retries => request.Action == BulkAction.Retry;

    private bool AsksForRetrying => request.Filter.State == TaskWords.Retrying;

    private bool AsksForExpired => request.Filter.State == TaskWords.Expired;

    /// <param name="audit">Gets the tasks that change, or null.</param>
    public async Task<ApiResult<ChangeTasksResponse>> RunAsync(AuditNotes? audit)
    {
        _tally.Audit = request.IsDryRun ? null : audit;
        _matched = request.CountGone(state.Tasks);
        var loop = new RepairLoop(state, Judge, CountVerdict) { IsDryRun = request.IsDryRun };
        var items = Matches().TakeWhile(_ => _listed.Count <= BulkRequest.MaxListed).SelectMany(ItemsOf);
        var error = await loop.RunAsync(items, CancellationToken.None);
        if (_listed.Count > BulkRequest.MaxListed)
            return BulkRequest.TooMany;

        var response = _tally.ToResponse(request.IsDryRun, _matched) with
        {
            TaskIds = request.ListsIds ? _listed.Select(static task => task.ToString()) : null,
        };
        if (error is not null && response.Changed > 0)
            error = error.AfterEarlierWrites() with { Text = ActionRefusals.SomeChanged(response.Changed, error.Text) };
        return new(response, error);
    }

    private static bool NeedsRepair(TaskAccount account) =>
        account.Task.HasFailed || account.OutstandingCount > 0 || account.Task.Unresolved is { LastNoticedMs: not 0 };

    private static bool IsRetrying(TimeAccount time) => time.Latest?.Open is { LastAttempt: not null };

    private IEnumerable<TaskRecord> Matches()
    {
        using var scan = request.Scan(state.Tasks);
        while (NextMatch(scan) is { } task)
            yield return task;
    }

    /// <summary>Skips the one-time tasks that have had no failure, so that most tasks need not be decoded.</summary>
    private TaskRecord? NextMatch(TaskScan scan)
    {
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            var matches = AsksForRetrying ? IsRetryingMatch(frame) : request.Filter.Matches(frame);
            if (!matches)
                continue;

            _matched++;
            if (frame is { MayHaveFailed: true } or { Phase: TaskPhase.Expired }
                or { Definition.Type: TaskType.Periodic })
                return frame.ToRecord(queue: null);
        }

        return null;
    }

    /// <summary>
    /// Unlike the filter of a list, this also finds a run whose next attempt is in flight or held just now. A run that
    /// the dry run showed as retrying still matches if it has failed since.
    /// </summary>
    private bool IsRetryingMatch(in TaskFrame frame)
    {
        if (!request.Filter.MatchesInAnyState(frame))
            return false;
        if (WasShownRetrying(frame.Id))
            return true;
        return frame.IsRunning && frame.ToRecord(queue: null).Runs.Any(static run => run.LastAttempt is not null);
    }

    /// <summary>Null unless the call confirms a dry run.</summary>
    private ShownRuns? ShownOf(TaskId task) => request.Only?[task].Runs;

    /// <summary>Whether the dry run has shown an open run of the task.</summary>
    private bool WasShownRetrying(TaskId task) => ShownOf(task) is { OpenSequence: not 0 };

    private IEnumerable<RepairItem> ItemsOf(TaskRecord task)
    {
        var account = state.AccountOf(task);
        var times = Retries ? FindRetries(account) : FindDismissals(account);
        if (times.Count == 0)
            return [];

        if (request.IsEdited(task))
        {
            _tally.Refuse(task.Id, BulkRequest.Edited);
            return [];
        }

        // One command dismisses all times of a task, so the task is left out if the person has not seen one of them.
        var shown = ShownOf(task.Id);
        var unseen = times.RemoveAll(time => shown is { } runs && !runs.Include(time));
        _tally.LeaveOut(LeftOutRuns.NotShown, unseen);
        if (times.Count == 0 || (unseen > 0 && !Retries))
            return [];

        if (!Retries && account.IsOneTime)
            _tally.NoteDismissal(task, times[0].ScheduledMs);
        if (request.ListsIds)
            _found[task.Id] = ListedTask.Of(task) with { Runs = ShownRuns.Of(times) };

        // A retry has one item for each time. A dismissal has one item for the whole task, and opens no run.
        return Retries
            ? times.Select(time => BulkRetries.ItemOf(account, time))
            : [new(task.Id, times[0].ScheduledMs, times[0].Latest) { NeedsRoom = false }];
    }

    /// <summary>
    /// An hourly task can have failed at 9:00 and succeeded at 10:00, so that it is not failing. A call reaches
    /// such an old failure only if task_ids names the task.
    /// </summary>
    private List<TimeAccount> FindRetries(TaskAccount account)
    {
        if (account.IsOneTime && account.Task.LastRun is { IsDismissed: true } && account.Task.Runs.IsEmpty)
            _tally.LeaveOut(LeftOutRuns.Dismissed, 1);

        // The call reaches either all times of the task that can be retried, or only those that are retrying or were
        // shown. An id in task_ids reaches all, unless the task has expired or the dry run showed only open runs.
        var shown = ShownOf(account.Task.Id);
        var showedNoEndedRun = shown is { UntilMs: 0 };
        var isNamed = request.Only is not null && account.Task.Phase != TaskPhase.Expired && !showedNoEndedRun;
        var reachesAll = !AsksForRetrying && (NeedsRepair(account) || isNamed);
        if (!reachesAll && shown is null && account.Task.Runs.IsEmpty)
            return [];

        var times = BulkRetries.Find(state, account)
            .Where(time => reachesAll || IsRetrying(time) || shown?.Include(time) == true).ToList();
        _tally.LeaveOut(LeftOutRuns.Paused, times.RemoveAll(BulkRetries.IsHeld));
        return times;
    }

    private List<TimeAccount> FindDismissals(TaskAccount account) =>
        account.IsOneTime ? FindOneTimeDismissal(account) : FindPeriodicDismissals(account);

    /// <summary>A dismissal cannot be undone, so the request must say with until which times it means.</summary>
    private List<TimeAccount> FindPeriodicDismissals(TaskAccount account)
    {
        var isMeant = NeedsRepair(account) || AsksForRetrying || ShownOf(account.Task.Id) is not null;
        if (!isMeant)
            return [];

        // Without until, no time passes the filter below, so the task is only counted as left out.
        if (_untilMs == 0)
            _tally.LeaveOut(LeftOutRuns.Periodic, 1);
        return [.. account.Unsettled.Where(time => time.ScheduledMs <= _untilMs)];
    }

    /// <summary>A dismissal cannot be undone, so a retrying or expired task needs a request for that state.</summary>
    private List<TimeAccount> FindOneTimeDismissal(TaskAccount account)
    {
        var task = account.Task;
        var isMeantExpiry = task.Phase == TaskPhase.Expired && (AsksForExpired || request.Only is not null);
        var found = account.Unsettled.FirstOrDefault(time => task.HasFailed || IsRetrying(time) || isMeantExpiry);
        if (found is null || (_untilMs != 0 && found.ScheduledMs > _untilMs))
            return [];

        var wasShownRetrying = WasShownRetrying(task.Id);
        var isOpen = found.Latest is { IsOpen: true };
        if (!isOpen || AsksForRetrying || wasShownRetrying)
            return [found];

        _tally.LeaveOut(LeftOutRuns.Retrying, 1);
        return [];
    }

    /// <param name="opening">How many runs of the task the loop is opening just now.</param>
    private RepairVerdict Judge(RepairCheck check, RepairItem item, int opening) => Retries
        ? BulkRetries.Judge(gate, RepairAsk.InBulk, check, item, opening)
        : JudgeDismissal(check.Account, item);

    private RepairVerdict JudgeDismissal(TaskAccount account, RepairItem item)
    {
        // A one-time task is dismissed only if its run is still the one that the call has found. If somebody has
        // retried or dismissed it since, there is nothing to do.
        var isAsSeen = account.At(item.TimeMs) is { IsUnsettled: true } time
            && (time.Latest is { } run ? item.Means(run) : item.Seen is null);
        if (account.IsOneTime && !isAsSeen)
            return new(RepairOutcome.Known);

        var wish = account.IsOneTime
            ? new DismissalWish(ScheduledMs: item.TimeMs, UntilMs: 0)
            : new DismissalWish(ScheduledMs: 0, UntilMs: _untilMs);
        var plan = new DismissalPlan(state, settings, account.Task, wish);
        if (plan.Error is { } error)
            return new(RepairOutcome.Refused) { Error = error };

        var runs = account.IsOneTime ? 1 : plan.Predict().Dismissed;
        return new(RepairOutcome.Dismisses)
        {
            Command = new() { Dismiss = plan.Command }, Runs = runs, Warnings = plan.Check.WarningsOf(runs),
        };
    }

    private void CountVerdict(RepairItem item, RepairVerdict verdict)
    {
        var lacksRoom = verdict.Outcome == RepairOutcome.NoRoom;
        var caution = lacksRoom ? LeftOutRuns.NoRoom : RunReports.CautionOf(verdict.Outcome);
        if (verdict.Outcome is RepairOutcome.Opens or RepairOutcome.Hastens or RepairOutcome.Dismisses)
        {
            _tally.Repair(item, verdict);
            if (_found.Remove(item.Task, out var listed))
                _listed.Add(listed);
        }
        else if (caution is not null)
        {
            _tally.LeaveOut(caution, 1);
        }
        else if (verdict is { Error: { } error, Outcome: not RepairOutcome.Settled, Code: not ResultCode.UnknownTask })
        {
            _tally.Refuse(item.Task, error);
        }
        else if (Retries && item.Seen is { Open.IsRetrying: true } && IsStillWaiting(item))
        {
            _tally.LeaveOut(LeftOutRuns.Backoff, 1);
        }
    }

    /// <summary>
    /// Whether the run still waits for the same attempt. That happens because a retry does not bring the next attempt
    /// of a periodic task forward, unless the task has in_order.
    /// </summary>
    private bool IsStillWaiting(RepairItem item) =>
        state.Tasks.Find(item.Task)?.Runs.Find(item.Seen!.Sequence) is { IsRetrying: true } run
        && run.Attempt == item.Seen.Attempt;
}
