using System.Text;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/runFailed: repeats failed runs, each with its own scheduled time. Skips runs that are settled or were
/// already repeated, so the request can safely be sent again.
/// </summary>
internal sealed class RunFailedOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, IRecentRuns recentRuns, LongCalls calls)
    : IBodyOperation<RunFilter, RunFailedResponse>
{
    private const int MaxErrors = 10;

    public BodyRules Rules => PlanTokens.RulesOf(settings);

    public ApiError? Read(ReadOnlyMemory<byte> body, out RunFilter request)
    {
        request = new RunFilter { NowMs = state.NowMs };
        return request.Read(body);
    }

    public async ValueTask<ApiResult<RunFailedResponse>> RunAsync(RunFilter request, ICaller caller)
    {
        // A new id makes the service do the work again, which is more than a repair.
        if (!request.KeepsIds
            && caller.Role.Lacks(ApiRole.Write, ActionRefusals.RetryWithNewIds(RunFilter.SameId)) is { } notAllowed)
            return notAllowed;
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        // After a restart, the recent runs are read from the state in the background.
        await recentRuns.Seeded.WaitAsync(caller.Aborted);
        return await calls.RunAsync(request.Intent.IsDryRun, () => RetryAsync(request, caller), caller.Aborted);
    }

    private async Task<ApiResult<RunFailedResponse>> RetryAsync(RunFilter request, ICaller caller)
    {
        // A person who lists run_ids gets these runs even if their times are settled. A person who selects by error
        // knows how the runs failed, and so accepts that their work may have been done.
        var isByName = request is { Runs: not null, UnlessSettled: false };
        var ask = new RepairRequest(isByName ? RepairRequester.ByName : RepairRequester.Bulk)
        {
            KeepsIds = request.KeepsIds,
            UnlessSettled = !isByName,
            AcceptsInDoubt = request.Error is not null,
        };
        var gate = new RepairGate(state, budget, caller.Role);
        var planner = new BulkPlanner(state, request.Intent, caller.Audit)
        {
            Judge = (check, item, opening) => Judge(gate, ask, check, item, opening),
        };
        var tally = planner.Tally;

        // The caller may have meant a family with a "*" as a pattern, and is warned if that would select more tasks.
        var family = request is { InFamily: { } given, Match: null } ? Encoding.UTF8.GetBytes(given) : null;
        tally.Warnings.Add(FamilyWarnings.WarningsOf(state.Tasks, family, static task => task.HasFailed));
        var isComplete = true;
        using var progress = calls.Begin(caller);
        var items = RunsByTask(request, progress, () => isComplete = false)
            .SelectMany(runs => runs.Where(request.Matches).OrderBy(static run => run.ScheduledMs))
            .Select(static run => new BulkItem(run.Task, run.ScheduledMs, new RunView(null, run.Ended)));
        if (await planner.RunAsync(items, caller.Aborted) is { } error)
            return error;

        if (!request.KeepsIds && tally.Runs > 0)
            tally.Warnings.Add([RunWarnings.NewIds]);
        return new RunFailedResponse
        {
            Started = (int)tally.Runs,
            Existing = (int)tally.CountOf(RepairOutcome.Known),
            Settled = (int)(tally.CountOf(RepairOutcome.Settled) + tally.CountOf(RepairOutcome.DayIsDone)),
            Refused = (int)tally.ErrorCount,
            Complete = isComplete,
            Errors = [.. tally.Errors.Take(MaxErrors).Select(static one => new RefusedRun
            {
                RunId = RunId.Format(one.Item.Task, one.Item.Seen!.Sequence),
                Reason = one.Verdict.Error!.Reason,
                Message = one.Verdict.Error.Text,
            })],
            Plan = planner.Draft?.Token,
            Preview = planner.Draft?.Preview,
            Warnings = tally.WarningsWith(tally.LeftOut.Where(static left => left.Reason == LeftOutRuns.NotShown)),
        };
    }

    /// <summary>
    /// Returns the known runs of each task that has failed, however many tasks these are. The recent runs of the
    /// cluster add the runs that a task has forgotten, and the URL that a run had before an update.
    /// </summary>
    /// <param name="noteForgotten">Called if xcron has forgotten failed runs that may match too.</param>
    private IEnumerable<TaskRun[]> RunsByTask(RunFilter filter, CallProgress progress, Action noteForgotten)
    {
        var mayHaveForgotten = state.Tasks.Failures.ForgottenUntilMs > filter.Selector.BeginMs;
        var recent = recentRuns.Read().GroupBy(static run => run.Task).ToDictionary(static runs => runs.Key);
        using var scan = new TaskScan(state.Tasks) { Filter = new() { Traits = TaskTraits.Troubled } };
        while (scan.MoveNext())
        {
            if (new TaskFrame(scan.Frame).FailCount == 0 || !filter.MatchesSet(new TaskFrame(scan.Frame).Definition))
                continue;
            var task = new TaskFrame(scan.Frame).ToRecord(queue: null);
            var own = from run in state.ViewOf(task).Runs where !run.IsOpen select TaskRun.Of(task, run.Ended!);
            TaskRun[] known = recent.Remove(task.Id, out var runs)
                ? [.. runs.UnionBy(own, static run => run.Cursor.Sequence)]
                : [.. own];
            if (mayHaveForgotten && MayLackMatchingFailures(task, known, filter.Selector))
                noteForgotten();
            progress.AddTask();
            yield return known;
        }

        // The loop above has removed its tasks from recent. The rest are gone, or have not passed its checks.
        foreach (var (task, runs) in recent)
        {
            if (filter.Set is null || (state.Tasks.Find(task) is { } record && filter.MatchesSet(record.Definition)))
                yield return [.. runs];
        }
    }

    /// <summary>
    /// Whether the task may have forgotten failures that the filter selects. For example, the filter begins on Monday,
    /// but the task's oldest known run ended on Tuesday, and the task has counted more failures than it knows.
    /// </summary>
    private static bool MayLackMatchingFailures(TaskRecord task, TaskRun[] known, RunSelector selector)
    {
        var knownFailures = known.Count(static run => run.Ended is { IsFailure: true });
        if (task.FailCount <= knownFailures || !known.Any(run => run.IsOfTaskIn(selector)))
            return false;
        return known.Min(static run => run.Cursor.EndMs) > selector.BeginMs;
    }

    /// <summary>Only a failed run that is still the latest of its time is repeated.</summary>
    /// <param name="opening">How many runs of the task the planner is opening just now.</param>
    private RepairVerdict Judge(RepairGate gate, RepairRequest ask, RepairCheck check, BulkItem item, int opening)
    {
        if (check.View.OfRun(item.Seen!.Sequence) is not { } time)
            return Refusal(ResultCode.UnknownRun);

        var hasLostItsBody = item.Seen.HasOwnBody && time is not { HasOwnBody: true, IsBodyForgotten: false };
        if (hasLostItsBody && !time.IsSettled)
            return Refusal(ResultCode.BodyForgotten);

        // The time can still be retried, and its latest run is the one that this call has seen. Otherwise, the verdict
        // is Known, which the response counts as existing.
        var isUnrepeated = Repair.ForNamed(time) is Repair.Retry && item.Means(time.Latest!);
        return isUnrepeated ? gate.Of(check, time, ask, opening) : new(RepairOutcome.Known);

        RepairVerdict Refusal(long code) =>
            new(RepairOutcome.Refused) { Error = state.ErrorOf(code, new TaskKey(item.Task, null)) };
    }
}
