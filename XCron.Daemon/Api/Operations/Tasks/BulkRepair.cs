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
/// A retry or a dismissal of changeTasks. It finds the times of the matching tasks for <see cref="RepairLoop"/>, and
/// counts what it leaves out. Use it once.
/// </summary>
internal sealed class BulkRepair(StateAccess state, ApiSettings settings, RepairGate gate, BulkRequest request)
{
    private readonly RepairTally _tally = new(state);

    /// <summary>A dismissal in bulk plans no pause, so it ends at the present.</summary>
    private readonly long _untilMs = Math.Min(request.UntilMs, state.NowMs);

    // The tasks of a dry run that lists them, until the loop has judged one of their times.
    private readonly Dictionary<TaskId, ListedTask> _found = [];
    private readonly List<ListedTask> _listed = [];
    private long _matched;

    private bool Retries => request.Action == BulkAction.Retry;

    private bool AsksForRetrying => request.Filter.State == TaskWords.Retrying;

    private bool AsksForExpired => request.Filter.State == TaskWords.Expired;

    /// <param name="audit">Gets the tasks that change, or null.</param>
    public async Task<ApiResult<ChangeTasksResponse>> RunAsync(AuditNotes? audit)
    {
        _tally.Audit = request.IsDryRun ? null : audit;
        _matched = request.CountGone(state.Tasks);
        var loop = new RepairLoop(state, Judge, Count) { IsDryRun = request.IsDryRun };
        var items = Matches().TakeWhile(_ => _listed.Count <= BulkRequest.MaxListed).SelectMany(ItemsOf);
        var error = await loop.RunAsync(items, CancellationToken.None);
        if (_listed.Count > BulkRequest.MaxListed)
            return BulkRequest.TooMany;

        var response = _tally.ToResponse(request.IsDryRun, _matched) with
        {
            TaskIds = request.ListsIds ? _listed.Select(static task => task.ToString()) : null,
        };
        return new(response, error is null || response.Changed == 0 ? error : error.AfterEarlierWrites() with
        {
            Text = ActionRefusals.SomeChanged(response.Changed, error.Text),
        });
    }

    private static bool NeedsRepair(TaskAccount account) => account.Task.HasFailed || account.OutstandingCount > 0;

    private static bool IsRetrying(TimeAccount time) => time.Latest?.Open is { LastAttempt: not null };

    private IEnumerable<TaskRecord> Matches()
    {
        using var scan = request.Scan(state.Tasks);
        while (NextMatch(scan) is { } task)
            yield return task;
    }

    /// <summary>Most tasks are orders that have had no failure, and need not be decoded.</summary>
    private TaskRecord? NextMatch(TaskScan scan)
    {
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            if (!(AsksForRetrying ? IsRetryingMatch(frame) : request.Filter.Matches(frame)))
                continue;

            _matched++;
            if (frame is { MayHaveFailed: true } or { Phase: TaskPhase.Expired }
                or { Definition.Type: TaskType.Periodic })
                return frame.ToRecord(queue: null);
        }

        return null;
    }

    /// <summary>
    /// Unlike a list, this must not miss the runs whose next attempt is in flight or held just now. A run of a plan
    /// stays meant if it has failed since.
    /// </summary>
    private bool IsRetryingMatch(in TaskFrame frame) => request.Filter.MatchesInAnyState(frame)
        && (ShownOf(frame.Id) is { OpenSequence: not 0 }
            || (frame.IsRunning && frame.ToRecord(queue: null).Runs.Any(static run => run.LastAttempt is not null)));

    /// <summary>Null unless the call confirms a plan.</summary>
    private ShownRuns? ShownOf(TaskId task) => request.Only?[task].Runs;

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

        // One command dismisses all times of a task, so it must wait if any of them is new.
        var shown = ShownOf(task.Id);
        var unseen = times.RemoveAll(time => shown?.Include(time) == false);
        _tally.LeaveOut(LeftOutRuns.NotShown, unseen);
        if (times.Count == 0 || (unseen > 0 && !Retries))
            return [];

        if (!Retries && account.IsOneTime)
            _tally.NoteDismissal(task, times[0].ScheduledMs);
        if (request.ListsIds)
            _found[task.Id] = ListedTask.Of(task) with { Runs = ShownRuns.Of(times) };
        return Retries
            ? times.Select(time => BulkRetries.ItemOf(account, time))
            : [new(task.Id, times[0].ScheduledMs, times[0].Latest) { NeedsRoom = false }];
    }

    /// <summary>A periodic task that is not failing can have old failures. Only its id reaches those.</summary>
    private List<TimeAccount> FindRetries(TaskAccount account)
    {
        if (account.IsOneTime && account.Task.LastRun is { IsDismissed: true } && account.Task.Runs.IsEmpty)
            _tally.LeaveOut(LeftOutRuns.Dismissed, 1);

        var shown = ShownOf(account.Task.Id);
        var isNamed =
            request.Only is not null && account.Task.Phase != TaskPhase.Expired && shown is not { UntilMs: 0 };
        var reachesAll = !AsksForRetrying && (NeedsRepair(account) || isNamed);
        if (!reachesAll && shown is null && account.Task.Runs.IsEmpty)
            return [];

        var times = BulkRetries.Find(state, account)
            .Where(time => reachesAll || IsRetrying(time) || shown?.Include(time) == true).ToList();
        _tally.LeaveOut(LeftOutRuns.Paused, times.RemoveAll(BulkRetries.IsHeld));
        return times;
    }

    /// <summary>A dismissal cannot be undone. So it needs until for periodic tasks, and a filter for orders that are
    /// retrying or have expired.</summary>
    private List<TimeAccount> FindDismissals(TaskAccount account)
    {
        var task = account.Task;
        if (!account.IsOneTime)
        {
            var isMeant = NeedsRepair(account) || AsksForRetrying || ShownOf(task.Id) is not null;
            _tally.LeaveOut(LeftOutRuns.Periodic, isMeant && _untilMs == 0 ? 1 : 0);
            return isMeant ? [.. account.Unsettled.Where(time => time.ScheduledMs <= _untilMs)] : [];
        }

        var isMeantExpiry = task.Phase == TaskPhase.Expired && (AsksForExpired || request.Only is not null);
        var order = account.Unsettled.FirstOrDefault(time => task.HasFailed || IsRetrying(time) || isMeantExpiry);
        if (order is null || (_untilMs != 0 && order.ScheduledMs > _untilMs))
            return [];

        var wasShownRetrying = ShownOf(task.Id) is { OpenSequence: not 0 };
        if (order.Latest is not { IsOpen: true } || AsksForRetrying || wasShownRetrying)
            return [order];

        _tally.LeaveOut(LeftOutRuns.Retrying, 1);
        return [];
    }

    private RepairVerdict Judge(RepairCheck check, RepairItem item, int opening) => Retries
        ? BulkRetries.Judge(gate, RepairAsk.InBulk, check, item, opening)
        : JudgeDismissal(check.Account, item);

    private RepairVerdict JudgeDismissal(TaskAccount account, RepairItem item)
    {
        var isAsSeen = account.At(item.TimeMs) is { IsUnsettled: true } time
            && (time.Latest is { } run ? item.Means(run) : item.Seen is null);
        if (account.IsOneTime && !isAsSeen)
            return new(RepairOutcome.Known);

        DismissalWish wish = account.IsOneTime ? new(item.TimeMs, 0) : new(0, _untilMs);
        var plan = new DismissalPlan(state, settings, account.Task, wish);
        if (plan.Error is { } error)
            return new(RepairOutcome.Refused) { Error = error };

        var runs = account.IsOneTime ? 1 : plan.Predict().Dismissed;
        return new(RepairOutcome.Dismisses)
        {
            Command = new() { Dismiss = plan.Command }, Runs = runs, Warnings = plan.Check.WarningsOf(runs),
        };
    }

    private void Count(RepairItem item, RepairVerdict verdict)
    {
        var lacksRoom = verdict.Outcome == RepairOutcome.NoRoom;
        var caution = lacksRoom ? LeftOutRuns.NoRoom : RunReports.CautionOf(verdict.Outcome);
        if (verdict.Outcome < RepairOutcome.Known)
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

    /// <summary>The retries of a periodic task keep their times, unless it is in order.</summary>
    private bool IsStillWaiting(RepairItem item) =>
        state.Tasks.Find(item.Task)?.Runs.Find(item.Seen!.Sequence) is { IsRetrying: true } run
        && run.Attempt == item.Seen.Attempt;
}
