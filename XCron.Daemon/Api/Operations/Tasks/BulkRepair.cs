using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Retries or dismisses the runs of the matching tasks for changeTasks. It finds their times for the
/// <see cref="BulkPlanner"/>, and counts those that it does not hand on. Use it once.
/// </summary>
internal sealed class BulkRepair(StateAccess state, ApiSettings settings, RepairGate gate, BulkRequest request)
{
    /// <summary>
    /// The last time to dismiss, or 0 if the request has no until. Unlike dismissRun, this call dismisses no future
    /// times.
    /// </summary>
    private readonly long _untilMs = Math.Min(request.UntilMs, state.NowMs);

    private BulkTally _tally = null!;

    // The tasks that match, and the named ones that are gone. All that are not changed or refused are "unchanged".
    private long _matched;

    // The one-time tasks to dismiss whose deadline has passed, and the others.
    private long _dismissedLate;
    private long _dismissedInTime;

    private bool Retries => request.Intent.Action == PlanAction.Retry;

    private bool AsksForRetrying => request.Filter.State == TaskWords.Retrying;

    private bool AsksForExpired => request.Filter.State == TaskWords.Expired;

    private RepairRequest Ask =>
        field ??= RepairRequest.InBulk with { AcceptsInDoubt = request.IncludesUnknown, AcceptsLate = AsksForExpired };

    /// <param name="audit">Gets the tasks that change, or null.</param>
    public async Task<BulkOutcome> RunAsync(AuditNotes? audit)
    {
        var planner = new BulkPlanner(state, request.Intent, audit) { Judge = Judge };
        _tally = planner.Tally;
        _matched = request.CountGone(state.Tasks) + CountHealthy();
        var error = await planner.RunAsync(Matches().SelectMany(ItemsOf), CancellationToken.None);

        // A person who clears away late runs may not know that the filter also finds runs that are still in time.
        var inTime = _dismissedInTime;
        if (_dismissedLate > 0 && inTime > 0)
            _tally.Warnings.Add([RunWarnings.DismissesTimely(InWords.Count(inTime, "run", "runs"), inTime)]);

        var unknown = Retries ? _tally.UnknownRuns : 0;
        if (unknown > 0)
            _tally.Warnings.Add([RunWarnings.SomeMayBeDone(InWords.Count(unknown, "run", "runs"), unknown)]);
        if (unknown > 0 && request.IncludesUnknown)
            planner.Draft?.Confirm.Add(Confirmations.Unknown);
        return new(_tally.ResponseOf(request.Intent, _matched) with { Unknown = unknown }, error, planner.Draft);
    }

    private static bool NeedsRepair(TaskRunsView view) =>
        view.Task.HasFailed || view.OutstandingCount > 0 || view.Task.Unresolved is { LastNoticedMs: not 0 };

    private static bool IsRetrying(TimeView time) => time.Latest?.Open is { LastAttempt: not null };

    /// <summary>Counts the matching one-time tasks that never failed. Named tasks are read with the others.</summary>
    private long CountHealthy()
    {
        var healthy = 0L;
        var mayMatch = (request.Filter.ScanFilter.Traits & (TaskTraits.Periodic | TaskTraits.Troubled)) == 0;
        if (!mayMatch || request.SkipsHealthy || request.Only is not null)
            return healthy;

        new TaskCensus(state.Tasks, state.Time, request.Filter, fromMs: 0, stepMs: long.MaxValue)
        {
            WithoutTraits = TaskTraits.Repairable,
        }.Take(dueByMs: long.MaxValue, Add, CancellationToken.None);
        return healthy;

        void Add(in TaskFrame task, int count)
        {
            healthy += count;
            request.Progress?.AddTasks(count);
        }
    }

    private IEnumerable<TaskRecord> Matches()
    {
        using var scan = request.Scan(state.Tasks);
        if (request.SkipsHealthy || request.Only is null)
            scan.Filter = scan.Filter with { Traits = scan.Filter.Traits | TaskTraits.Repairable };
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
            request.Progress?.AddTask();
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

    /// <summary>Whether the dry run has shown an open run of the task.</summary>
    private bool WasShownRetrying(TaskId task)
    {
        foreach (var item in request.Plan.ItemsOf(task))
        {
            if (item.Attempt == PlanItem.Open)
                return true;
        }

        return false;
    }

    private IEnumerable<BulkItem> ItemsOf(TaskRecord task)
    {
        var view = state.ViewOf(task);
        if (Retries)
            return FindRetries(view).Select(time => BulkRetries.ItemOf(view, time));

        var times = request.Runs is not null ? NamedTimesOf(view).Where(static time => time.IsUnsettled)
            : view.IsOneTime ? FindOneTimeDismissal(view)
            : FindPeriodicDismissals(view).Take(1);
        return times.Select(time => BulkRetries.ItemOf(view, time) with { NeedsRoom = false });
    }

    /// <summary>A time that has had no run is named by the id that its run would get.</summary>
    private IEnumerable<TimeView> NamedTimesOf(TaskRunsView view) => request.Runs![view.Task.Id]
        .Select(sequence => view.OfRun(sequence) ?? view.At(sequence))
        .DistinctBy(static time => time.ScheduledMs).OrderBy(static time => time.ScheduledMs);

    /// <summary>
    /// An hourly task can have failed at 9:00 and succeeded at 10:00, so that it is not failing. A call reaches
    /// such an old failure only if it names the task or the run.
    /// </summary>
    private List<TimeView> FindRetries(TaskRunsView view)
    {
        var task = view.Task;
        if (view.IsOneTime && task.LastRun is { IsDismissed: true } && task.Runs.IsEmpty)
            _tally.LeaveOut(LeftOutRuns.Dismissed, 1);

        // A run that has expired would come late, so only a request for that state reaches it.
        if (view.IsOneTime && task is { Phase: TaskPhase.Expired, LastRun.IsDismissed: false }
            && request.Runs is null)
        {
            if (AsksForExpired)
                return [.. view.Unsettled.Take(1)];
            _tally.LeaveOut(LeftOutRuns.Expired, 1);
            return [];
        }

        // The call reaches either all times of the task that can be retried, or only those that are retrying or were
        // counted by its dry run.
        var isCounted = request.Plan.Has(task.Id);
        var isNamed = request.Only is not null && task.Phase != TaskPhase.Expired && !isCounted;
        var reachesAll = !AsksForRetrying && (NeedsRepair(view) || isNamed);
        if (!reachesAll && !isCounted && task.Runs.IsEmpty)
            return [];

        var named =
            request.Runs is null ? null : NamedTimesOf(view).Select(static time => time.ScheduledMs).ToHashSet();
        var times = BulkRetries.Find(state, view)
            .Where(time => named?.Contains(time.ScheduledMs) != false)
            .Where(time => reachesAll || IsRetrying(time) || request.Plan.Has(task.Id, time)).ToList();
        _tally.LeaveOut(LeftOutRuns.Paused, times.RemoveAll(BulkRetries.IsHeld));
        return times;
    }

    /// <summary>A dismissal cannot be undone, so the request must say with until which times it means.</summary>
    private IEnumerable<TimeView> FindPeriodicDismissals(TaskRunsView view)
    {
        var isMeant = NeedsRepair(view) || AsksForRetrying || request.Plan.Has(view.Task.Id);
        var paused = PausedTimes.Of(state, view).TakeWhile(time => time.ScheduledMs <= _untilMs);
        if (!isMeant)
            return paused;

        // Without until, no time passes the filter below, so the task is only counted as left out.
        if (_untilMs == 0)
            _tally.LeaveOut(LeftOutRuns.Periodic, 1);
        return view.Unsettled.Where(time => time.ScheduledMs <= _untilMs).Concat(paused);
    }

    /// <summary>A dismissal cannot be undone, so a retrying or expired task needs a request for that state.</summary>
    private TimeView[] FindOneTimeDismissal(TaskRunsView view)
    {
        var task = view.Task;
        var isMeantExpiry = task.Phase == TaskPhase.Expired && (AsksForExpired || request.Only is not null);
        var found = view.Unsettled.FirstOrDefault(time => task.HasFailed || IsRetrying(time) || isMeantExpiry);
        if (found is null || (_untilMs != 0 && found.ScheduledMs > _untilMs))
            return [];

        if (found.Latest is { IsOpen: true } && !AsksForRetrying && !WasShownRetrying(task.Id))
        {
            _tally.LeaveOut(LeftOutRuns.Retrying, 1);
            return [];
        }

        var deadlineMs = task.Definition.DeadlineMs;
        if (deadlineMs != 0 && found.ScheduledMs + deadlineMs < state.NowMs)
            _dismissedLate++;
        else
            _dismissedInTime++;
        return [found];
    }

    /// <param name="opening">How many runs of the task the planner is opening just now.</param>
    private RepairVerdict Judge(RepairCheck check, BulkItem item, int opening) => Retries
        ? BulkRetries.Judge(gate, Ask, check, item, opening)
        : JudgeDismissal(check.View, item);

    /// <summary>The item of a periodic task stands for all its times up to until, unless run_ids names each.</summary>
    private RepairVerdict JudgeDismissal(TaskRunsView view, BulkItem item)
    {
        // One time is dismissed only if its run is still the one that the call has found. If somebody has retried or
        // dismissed it since, there is nothing to do.
        var isOne = view.IsOneTime || request.Runs is not null;
        var isAsSeen = view.At(item.TimeMs) is { IsUnsettled: true } time
            && (time.Latest is { } run ? item.Means(run) : item.Seen is null);
        if (isOne && !isAsSeen)
            return new(RepairOutcome.Settled);

        var wish = isOne
            ? new DismissalRequest(ScheduledMs: item.TimeMs, UntilMs: 0)
            : new DismissalRequest(ScheduledMs: 0, UntilMs: _untilMs);
        var plan = new DismissalBuilder(state, settings, view.Task, wish);
        if (plan.Error is { } error)
            return new(RepairOutcome.Refused) { Error = error };

        var runs = isOne ? 1 : plan.Predict().Dismissed;
        return new(RepairOutcome.Dismisses)
        {
            Command = new() { Dismiss = plan.Command },
            Runs = runs,
            Times = plan.Times,
            Warnings = plan.Check.WarningsOf(runs),
        };
    }
}
