using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages.Errors;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/runFailed: repeats failed runs, each with its own scheduled time. Skips runs that are settled or were
/// already repeated, so the request can safely be sent again.
/// </summary>
internal sealed class RunFailedOperation(StateAccess state, MemoryBudget budget, IRecentRuns recentRuns)
    : IBodyOperation<RunFilter, RunFailedResponse>
{
    /// <summary>The number of concurrent commands, which share a few log entries.</summary>
    private const int AtOnce = 256;

    private const int MostErrors = 10;

    // A task has room for only so many open runs. The call waits with the others until none has ended for 10 s.
    private const int MostWaiting = 100_000;
    private const int MostIdleLooks = 100;
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(100);

    public ApiError? Read(ReadOnlyMemory<byte> body, out RunFilter request) =>
        (request = new RunFilter { NowMs = state.NowMs }).Read(body);

    public async ValueTask<ApiResult<RunFailedResponse>> RunAsync(RunFilter request, ICaller caller)
    {
        var check = new SendCheck(state, budget, caller.Role)
        {
            KeepsIds = request.KeepsIds,
            UnlessSettled = request.Runs is null,
            IsBulk = request.Runs is null,
            IsChosen = request is not { Error: null, Runs: null },
        };
        if (check.RefuseRole() is { } notAllowed)
            return notAllowed;
        if (request.KeepsIds
            && await state.RefuseUntilUpgradedAsync(Rule.RetriesById, RunFilter.SameId, caller.Aborted) is { } tooOld)
            return tooOld;
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.OfBarrier;
        var tally = new Tally(state);
        return await RepeatAsync(request, check, tally, caller.Aborted) is { } error ? error : ResponseOf(tally);
    }

    /// <summary>
    /// Returns the error that stopped the call, or null. A repeated call skips the runs that were already started.
    /// </summary>
    private async Task<ApiError?> RepeatAsync(
        RunFilter filter, SendCheck check, Tally tally, CancellationToken cancellationToken)
    {
        // After a restart, the recent runs are read from the state in the background.
        await recentRuns.Seeded.WaitAsync(cancellationToken);
        var all = RunsByTask(filter, tally)
            .SelectMany(runs => runs.Where(filter.Matches).OrderBy(static run => run.ScheduledMs));
        var error = await StartAsync(all, check, tally, cancellationToken);
        for (var idleLooks = 0; error is null && tally.Waiting.Count > 0 && idleLooks < MostIdleLooks;)
        {
            await Task.Delay(LookAgain, state.Time, cancellationToken);
            TaskRun[] waiting =
                [.. from one in tally.Waiting orderby one.Run.Task.Value, one.Run.ScheduledMs select one.Run];
            tally.Waiting.Clear();
            tally.HasWaited = true;
            error = await StartAsync(waiting, check, tally, cancellationToken);
            idleLooks = tally.Waiting.Count < waiting.Length ? 0 : idleLooks + 1;
        }

        foreach (var (run, why) in tally.Waiting)
            tally.Refuse(run, why);
        return error is null || tally.Started == 0 ? error : error.AfterEarlierWrites() with
        {
            Text = ActionRefusals.SomeFailedStarted(tally.Started, error.Text),
        };
    }

    private async Task<ApiError?> StartAsync(
        IEnumerable<TaskRun> runs, SendCheck check, Tally tally, CancellationToken cancellationToken)
    {
        foreach (var some in CommandsFor(runs, check, tally).Chunk(AtOnce))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var outcomes = await Task.WhenAll(some.Select(async one => await state.Replica.ProposeAsync(one.Command)));
            ProposeOutcome? failed = null;
            for (var place = 0; place < some.Length; place++)
            {
                if (outcomes[place] is ProposeOutcome.Applied applied)
                    tally.Count(some[place].Run, applied.Result);
                else if (failed is not ProposeOutcome.Unknown)
                    failed = outcomes[place];
            }

            if (failed is not null)
                return WriteOutcome.Of(failed);
        }

        return null;
    }

    /// <summary>Returns commands for as many runs of each task as it has room for. The others wait.</summary>
    private IEnumerable<(TaskRun Run, byte[] Command)> CommandsFor(
        IEnumerable<TaskRun> runs, SendCheck check, Tally tally)
    {
        var (account, opening) = (default(TaskAccount), 0);
        foreach (var run in runs)
        {
            if (run.Task != account?.Task.Id)
                (account, opening) = (AccountOf(run.Task), 0);

            // A run that waits is judged again only when it has room.
            var plan = tally.HasWaited && account is not null
                ? check.RefuseRoom(account.Task, run.ScheduledMs, opening)
                : null;
            plan ??= FindUnrepeated(account, run, tally) is { } time ? check.Of(account!, time, opening) : null;
            if (plan is { Command: null })
            {
                tally.Count(run, plan);
            }
            else if (plan is not null)
            {
                opening++;
                yield return (run, plan.Encode());
            }
        }
    }

    /// <summary>
    /// The known runs of each task that has failed, however many tasks these are. The recent runs of the cluster add
    /// those that a task has forgotten, and the URL that a run had before an update.
    /// </summary>
    private IEnumerable<TaskRun[]> RunsByTask(RunFilter filter, Tally tally)
    {
        var mayHaveForgotten = state.Tasks.Failures.ForgottenUntilMs > filter.EarliestEndMs;
        var recent = recentRuns.Read().GroupBy(static run => run.Task).ToDictionary(static runs => runs.Key);
        using var scan = new TaskScan(state.Tasks);
        while (scan.MoveNext())
        {
            if (new TaskFrame(scan.Frame).FailCount == 0 || !filter.MatchesSet(new TaskFrame(scan.Frame).Definition))
                continue;
            var task = new TaskFrame(scan.Frame).ToRecord(queue: null);
            var own = from run in state.AccountOf(task).Runs where !run.IsOpen select TaskRun.Of(task, run.Ended!);
            TaskRun[] known = recent.Remove(task.Id, out var runs)
                ? [.. runs.UnionBy(own, static run => run.Place.Sequence)]
                : [.. own];
            if (mayHaveForgotten && task.FailCount > known.Count(static run => run.Ended is { IsFailure: true })
                && known.Any(filter.MatchesTarget) && known.Min(static run => run.Place.EndMs) > filter.EarliestEndMs)
                tally.IsComplete = false;
            yield return known;
        }

        foreach (var (task, runs) in recent)
        {
            if (filter.Set is null || (state.Tasks.Find(task) is { } record && filter.MatchesSet(record.Definition)))
                yield return [.. runs];
        }
    }

    /// <summary>The time of a failed run that is still its latest one. Any other run is only counted.</summary>
    private static TimeAccount? FindUnrepeated(TaskAccount? account, TaskRun run, Tally tally)
    {
        if (account?.OfRun(run.Ended!.Sequence) is not { } time)
            tally.Refuse(run, account is null ? ResultCode.UnknownTask : ResultCode.UnknownRun);
        else if (run.Ended.HasOwnBody && time is not { HasOwnBody: true, IsBodyForgotten: false } && !time.IsSettled)
            tally.Refuse(run, ResultCode.BodyForgotten);
        else if (Repair.ForNamed(time) is not Repair.Retry { Run: var latest }
            || (latest.Sequence, latest.Attempt) != (run.Ended!.Sequence, run.Ended.Attempt))
            tally.Existing++;
        else
            return time;
        return null;
    }

    private TaskAccount? AccountOf(TaskId id) => state.Tasks.Find(id) is { } task ? state.AccountOf(task) : null;

    private static RunFailedResponse ResponseOf(Tally tally) => new()
    {
        Started = tally.Started,
        Existing = tally.Existing,
        Settled = tally.Settled,
        Refused = tally.Refused,
        Complete = tally.IsComplete,
        Errors = tally.Errors,
    };

    private sealed class Tally(StateAccess state)
    {
        public int Started { get; private set; }

        /// <summary>The run was already repeated, whatever the result was.</summary>
        public int Existing { get; set; }

        public int Settled { get; private set; }

        public int Refused { get; private set; }

        /// <summary>False if xcron has forgotten failed runs that may match too.</summary>
        public bool IsComplete { get; set; } = true;

        /// <summary>The first few.</summary>
        public List<RefusedRun> Errors { get; } = [];

        /// <summary>Runs to try again in this call.</summary>
        public List<(TaskRun Run, ApiError Why)> Waiting { get; } = [];

        public bool HasWaited { get; set; }

        /// <summary>For a plan without a command.</summary>
        public void Count(TaskRun run, SendPlan plan)
        {
            if (plan.Outcome == SendOutcome.Known)
                Existing++;
            else if (plan.Outcome == SendOutcome.Settled)
                Settled++;
            else if (plan.Outcome is SendOutcome.NoRoom or SendOutcome.NoMemory)
                Wait(run, plan.Error!);
            else
                Refuse(run, plan.Error!);
        }

        public void Count(TaskRun run, ApplyResult result)
        {
            if (result.Code == ResultCode.Ok)
            {
                var isExisting = ChangeResult.Decode(result.Data.Span).Existing;
                (Started, Existing) = isExisting ? (Started, Existing + 1) : (Started + 1, Existing);
            }
            else if (result.Code == ResultCode.Settled)
            {
                Settled++;
            }
            else if (result.Code is ResultCode.TooManyRuns or ResultCode.Changed)
            {
                Wait(run, ErrorOf(run, ResultCode.TooManyRuns));
            }
            else
            {
                Refuse(run, result.Code);
            }
        }

        public void Refuse(TaskRun run, long code) => Refuse(run, ErrorOf(run, code));

        public void Refuse(TaskRun run, ApiError why)
        {
            Refused++;
            if (Errors.Count == MostErrors)
                return;
            var id = RunId.Format(run.Task, run.Ended!.Sequence);
            Errors.Add(new RefusedRun { RunId = id, Reason = why.Reason, Message = why.Text });
        }

        private void Wait(TaskRun run, ApiError why)
        {
            if (Waiting.Count < MostWaiting)
                Waiting.Add((run, why));
            else
                Refuse(run, why);
        }

        private ApiError ErrorOf(TaskRun run, long code) => state.ErrorOf(code, new TaskKey(run.Task, null))!;
    }
}
