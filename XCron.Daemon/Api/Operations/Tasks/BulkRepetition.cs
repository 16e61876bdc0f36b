using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Repeats the ended runs of the matching tasks under new ids, for changeTasks. That is for a service which has
/// answered 200 without doing the work. It finds the runs for the <see cref="BulkPlanner"/>. Use it once.
/// </summary>
internal sealed class BulkRepetition(StateAccess state, RepairGate gate, BulkRequest request)
{
    private readonly long _untilMs = request.UntilMs == 0 ? long.MaxValue : request.UntilMs;

    private BulkTally _tally = null!;
    private long _matched;

    // Whether any of the runs has succeeded, and how many are repetitions themselves.
    private bool _hasSuccess;
    private long _repeated;

    /// <param name="audit">Gets the tasks that change, or null.</param>
    public async Task<BulkOutcome> RunAsync(AuditNotes? audit)
    {
        var planner = new BulkPlanner(state, request.Intent, audit) { Judge = Judge };
        _tally = planner.Tally;
        _matched = request.CountGone(state.Tasks);
        var error = await planner.RunAsync(Matches().SelectMany(ItemsOf), CancellationToken.None);
        if (planner.Draft is { } draft && _tally.Runs > 0)
        {
            draft.Confirm.AddRange(_hasSuccess ? [Confirmations.Succeeded] : []);
            _tally.Warnings.Add([RunWarnings.RepeatsAll]);
            _tally.Warnings.Add(_repeated > 0 ? [RunWarnings.SomeAreRepetitions(_repeated)] : []);
        }

        return new(_tally.ResponseOf(request.Intent, _matched), error, planner.Draft);
    }

    private IEnumerable<TaskRecord> Matches()
    {
        using var scan = request.Scan(state.Tasks);
        while (scan.MoveNext())
        {
            if (!request.Filter.Matches(new TaskFrame(scan.Frame)))
                continue;
            _matched++;
            request.Progress?.AddTask();
            yield return new TaskFrame(scan.Frame).ToRecord(queue: null);
        }
    }

    private List<BulkItem> ItemsOf(TaskRecord task)
    {
        var view = state.ViewOf(task);
        if (!view.IsOneTime && view.ForgottenUntilMs >= request.SinceMs)
            _tally.LeaveOut(LeftOutRuns.Forgotten, 1);

        var times = view.Times.Where(timeMs => request.SinceMs <= timeMs && timeMs <= _untilMs).Select(view.At)
            .DistinctBy(static time => time.ScheduledMs)
            .Where(time => time.Latest?.Ended?.Status is RunStatus.Ok or RunStatus.Failed && !IsRepeatedByPlan(time))
            .ToList();
        _tally.LeaveOut(LeftOutRuns.Dismissed, times.RemoveAll(static time => time.Status == TimeStatus.Dismissed));
        _tally.LeaveOut(LeftOutRuns.Paused, times.RemoveAll(_ => task.IsPausedOnPurpose));
        if (times is [{ ScheduledMs: var firstMs }, ..])
            _tally.Warnings.Add(new RunCautions(state, view).OfFollowers(firstMs, times[^1].ScheduledMs));
        times.ForEach(time => Count(time.Latest!.Ended!));
        return times.ConvertAll(time => BulkRetries.ItemOf(view, time));

        // The same call has been sent before.
        bool IsRepeatedByPlan(TimeView time) =>
            request.Plan.HasTime(task.Id, time.ScheduledMs) && !request.Plan.Has(task.Id, time);
    }

    private RepairVerdict Judge(RepairCheck check, BulkItem item, int opening) =>
        BulkRetries.Judge(gate, RepairRequest.Repetition, check, item, opening);

    private void Count(FinishedRun run)
    {
        _hasSuccess |= run.Status == RunStatus.Ok;
        _repeated += run is { Sequence: > RunSequences.FirstRepetition, HasOwnBody: false } ? 1 : 0;
    }
}
