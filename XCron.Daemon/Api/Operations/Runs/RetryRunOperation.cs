using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/retryRun: sends a run again under its own id, or makes up for a time that had no run. The request names
/// a run, a scheduled time, or all unsettled times of one task. <see cref="RepairGate"/> decides what is allowed.
/// </summary>
internal sealed class RetryRunOperation(StateAccess state, ApiSettings settings, MemoryBudget budget)
    : IBodyOperation<RetryRunOperation.Request, ChangeResponse>
{
    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>()
        .CheckedText(
            new("run_id", FieldType.Text, FieldRefusals.ListedRunId)
            {
                Doc = "The latest run of its scheduled time, which has failed or was cancelled.",
            },
            static (request, id) => (request.Run = RunId.Parse(id)) is not null)
        .Integer(
            new("attempt", FieldType.Integer, FieldRefusals.Attempt)
            {
                Doc = "Retries only if the run's last attempt has this number. This makes the call safe to repeat.",
            },
            1, int.MaxValue, static (request, attempt) => request.Attempt = attempt)
        .Text(TaskKey.IdField, static (request, id) => request.Id = id)
        .Text(TaskKey.NameField, static (request, name) => request.Name = name)
        .Add(
            Field.OfTime("scheduled_time", "With task_id or name, in place of run_id: the time whose run is sent."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.TimeMs)
                && (request.TimeMs != 0 || json.Refuse(table, field)))
        .Flag(
            "unless_settled", "Refuses a run that has succeeded, was dismissed, needs no success or is forgotten.",
            static (request, value) => request.UnlessSettled = value)
        .Flag(
            "all", "With task_id or name: retries all runs that are not done, oldest first, from scheduled_time on.",
            static (request, value) => request.IsAll = value)
        .WithIntent(static request => request.Intent);

    public static FieldTable Fields => Reader.Fields;

    public BodyRules Rules => PlanTokens.RulesOf(settings);

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        if ((Reader.ReadDocument(body, request) ?? request.Intent.ReadPlan()) is { } error)
            return error;
        if (request.Run is { } run)
        {
            request.Key = new TaskKey(run.Task, null);
            return request is { Id: null, Name: null, TimeMs: 0, IsAll: false }
                ? null
                : ApiError.BadRequest(RequestRefusals.RunIdWithTime);
        }

        if (request is { IsAll: true, Attempt: not 0 })
            return ApiError.BadRequest(RequestRefusals.AllWithAttempt);
        return request is { TimeMs: 0, IsAll: false }
            ? ApiError.BadRequest(RequestRefusals.RunMissing)
            : TaskKey.Read(request.Id, request.Name, out request.Key);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(Request request, ICaller caller)
    {
        caller.Audit?.AddTask(request.Key, state.Tasks);
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        if (request.Key.FindIn(state.Tasks) is not { } task)
            return request.Key.NotFound();

        var check = state.CheckOf(task);
        var gate = new RepairGate(state, budget, caller.Role);
        var view = check.View;
        if (request.IsAll)
            return await RepairAllAsync(request, gate, view);

        if (request.Run is { } run)
        {
            // The run had its own body, but the task no longer keeps a body for that time. A retry would send the
            // task's body instead.
            var runWithBody = view.FindRun(run.Sequence) is { HasOwnBody: true } found ? found : null;
            if (runWithBody is not null && !view.At(runWithBody.ScheduledMs).HasOwnBody)
                return state.ErrorOf(ResultCode.BodyForgotten, request.Key)!;
            return view.OfRun(run.Sequence) is { } ofRun
                ? await RepairAsync(request, gate, check, ofRun)
                : state.ErrorOf(ResultCode.NothingToRetry, request.Key)!;
        }

        // If Monday ran at 06:00 and the schedule now says 07:00, a request for Monday 07:00 means the run of 06:00.
        var times = new ScheduledTimes(state, view);
        return times.Find(request.TimeMs) is { } timeMs
            ? await RepairAsync(request, gate, check, view.At(times.OfSameDay(timeMs)))
            : times.NoSuchTime(request.TimeMs);
    }

    private async Task<ApiResult<ChangeResponse>> RepairAsync(
        Request request, RepairGate gate, RepairCheck check, TimeView time)
    {
        // A plan that needed no confirmation was for an unsettled time, and the log checks that it still is.
        var plan = request.Intent.Plan;
        var unlessSettled = request.UnlessSettled || plan is { IsWhole: true, Confirmed: [] };
        var task = check.View.Task;

        // If the time has had a further run or attempt since the plan, the call is a repeat and starts nothing.
        var verdict = gate.Of(
            check,
            time,
            new(RepairRequester.ByName) { UnlessSettled = unlessSettled },
            isMeant: run => request.Means(run) && (!plan.Has(task.Id) || plan.Has(task.Id, time)));
        if (verdict.Error is not null)
            return verdict.Error;

        // This is the result if nothing is written. A task can know of a success whose run it has forgotten. The result
        // then names the first run of that time, whose number is the time itself.
        var repair = Repair.ForNamed(time);
        var sequenceWithoutRun = time.Status == TimeStatus.Succeeded ? time.ScheduledMs : 0;
        var result = new ChangeResult(task.Id, time.Latest?.Sequence ?? sequenceWithoutRun)
        {
            Running = repair is Repair.Wait,
            Existing = verdict.Outcome == RepairOutcome.Known,
        };
        var draft = request.Intent.NewDraft(state);
        if (verdict.Command is not null)
        {
            var confirm = ConfirmationsOf(time, verdict);
            var item = PlanItem.Of(task, PlanAction.Retry).At(time.ScheduledMs, time.Latest, verdict.Warnings.Count);
            if (plan.Refuse(task, item, confirm) is { } outdated)
                return outdated;
            draft?.Confirm.AddRange(confirm);
            draft?.Count(task, [time], verdict.Warnings.Count);
        }

        if (verdict.Command is not null && draft is null)
        {
            var outcome = await state.Replica.ProposeAsync(verdict.Command.ToByteArray());
            if (state.ErrorOf(outcome, request.Key) is { } error)
                return error;
            result = ChangeResult.Decode(((ProposeOutcome.Applied)outcome).Result.Data.Span);
        }

        return ChangePresenter.ResponseOf(result, result.Existing ? null : [.. verdict.Warnings]) with
        {
            ScheduledTime = new Moment(time.ScheduledMs),
            Repair = result switch
            {
                { Existing: true, Running: true } => RepairWords.Wait,
                { Existing: true } => RepairWords.None,
                _ when repair is Repair.MakeUp => RepairWords.MakeUp,
                _ => RepairWords.Retry,
            },
            Owed = time.IsUnsettled,
            Settled = time.IsSettled || time.IsForgotten,
            Forgotten = time.IsForgotten,
            Dismissed = time.Status == TimeStatus.Dismissed,
            Plan = draft?.Token,
            Preview = draft?.Preview,
        };
    }

    /// <summary>A warning about a time that needs a success is no reason to stop a script.</summary>
    private static string[] ConfirmationsOf(TimeView time, RepairVerdict verdict)
    {
        if (time.IsUnsettled || verdict.Warnings.Count == 0)
            return [];
        return [time.Status == TimeStatus.Dismissed ? Confirmations.Dismissed : Confirmations.NotOwed];
    }

    /// <summary>
    /// Opens as many runs as the task has room for. The response has the first time that got no room, at which the
    /// client's next call begins.
    /// </summary>
    private async Task<ApiResult<ChangeResponse>> RepairAllAsync(Request request, RepairGate gate, TaskRunsView view)
    {
        var planner = new BulkPlanner(state, request.Intent)
        {
            Judge = (check, item, opening) => BulkRetries.Judge(gate, RepairRequest.AllOfTask, check, item, opening),
            WaitsForRoom = false,
        };
        var tally = planner.Tally;
        var times = BulkRetries.Find(state, view).Where(time => time.ScheduledMs >= request.TimeMs).ToList();
        tally.LeaveOut(LeftOutRuns.Paused, times.RemoveAll(BulkRetries.IsHeld));
        if (await planner.RunAsync(times.Select(time => BulkRetries.ItemOf(view, time)), default) is { } error)
            return error;
        if (tally.FirstRefusal is { } refusal)
            return planner.AfterEarlierWrites(refusal);

        // A run that waits for its own next attempt is not lost, and one without room is counted as remaining.
        var leftOut = Array.FindAll(
            tally.LeftOut, static left => left.Reason != LeftOutRuns.NoRoom);
        return new ChangeResponse
        {
            TaskId = view.Task.Id.ToString(),
            Running = tally.Runs > 0 || !view.Task.Runs.IsEmpty,
            Started = (int)tally.Runs,
            Remaining = (int)tally.CountOf(RepairOutcome.NoRoom),
            LeftOut = (int)leftOut.Sum(static left => left.Count),
            ScheduledTime = Moment.OrNull(tally.FirstWithoutRoomMs),
            Plan = planner.Draft?.Token,
            Preview = planner.Draft?.Preview,
            Warnings = tally.WarningsWith(leftOut),
        };
    }

    internal sealed class Request
    {
        /// <summary>The time from which a delay in the request counts.</summary>
        public long NowMs;
        public (TaskId Task, long Sequence)? Run;
        public int Attempt;
        public string? Id;
        public string? Name;
        public TaskKey Key;
        public long TimeMs;
        public bool UnlessSettled;
        public Intent Intent = new(PlanAction.Retry);
        public bool IsAll;

        /// <summary>False if the caller has seen an earlier run or attempt than this one.</summary>
        public bool Means(RunView latest) =>
            (Run?.Sequence ?? latest.Sequence) == latest.Sequence && (Attempt == 0 || Attempt == latest.Attempt);
    }
}
