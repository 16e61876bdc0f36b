using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/retryRun: sends a run again under its own id, or makes up for a time that had no run. The request names
/// a run, a scheduled time, or all unsettled times of one task. <see cref="RepairGate"/> decides what is allowed.
/// </summary>
internal sealed class RetryRunOperation(StateAccess state, MemoryBudget budget)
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
        .Flag("dry_run", "Says what the call would do.", static (request, value) => request.IsDryRun = value);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        if (Reader.ReadDocument(body, request) is { } error)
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
        var account = check.Account;
        if (request.IsAll)
            return await RepairAllAsync(request, gate, account);

        if (request.Run is { } run)
        {
            // The run had its own body, but the task no longer keeps a body for that time. A retry would send the
            // task's body instead.
            var runWithBody = account.FindRun(run.Sequence) is { HasOwnBody: true } found ? found : null;
            if (runWithBody is not null && !account.At(runWithBody.ScheduledMs).HasOwnBody)
                return state.ErrorOf(ResultCode.BodyForgotten, request.Key)!;
            return account.OfRun(run.Sequence) is { } ofRun
                ? await RepairAsync(request, gate, check, ofRun)
                : state.ErrorOf(ResultCode.NothingToRetry, request.Key)!;
        }

        // If Monday ran at 06:00 and the schedule now says 07:00, a request for Monday 07:00 means the run of 06:00.
        var times = new ScheduledTimes(state, account);
        return times.Find(request.TimeMs) is { } timeMs
            ? await RepairAsync(request, gate, check, account.At(times.OfSameDay(timeMs)))
            : times.NoSuchTime(request.TimeMs);
    }

    private async Task<ApiResult<ChangeResponse>> RepairAsync(
        Request request, RepairGate gate, RepairCheck check, TimeAccount time)
    {
        var ask = new RepairAsk(RepairAsker.ByName) { UnlessSettled = request.UnlessSettled };
        var account = check.Account;
        var plan = gate.Of(check, time, ask, isMeant: request.Means);
        if (plan.Error is not null)
            return plan.Error;

        var repair = Repair.ForNamed(time);

        // This is the result if nothing is written. A task can know of a success whose run it has forgotten. The result
        // then names the first run of that time, whose number is the time itself.
        var sequenceWithoutRun = time.Standing == Standing.Succeeded ? time.ScheduledMs : 0;
        var result = new ChangeResult(account.Task.Id, time.Latest?.Sequence ?? sequenceWithoutRun)
        {
            Running = repair is Repair.Wait,
            Existing = plan.Outcome == RepairOutcome.Known,
        };
        if (plan.Command is not null && !request.IsDryRun)
        {
            var outcome = await state.Replica.ProposeAsync(plan.Command.ToByteArray());
            if (state.ErrorOf(outcome, request.Key) is { } error)
                return error;
            result = ChangeResult.Decode(((ProposeOutcome.Applied)outcome).Result.Data.Span);
        }

        var hasWarnings = !result.Existing && plan.Warnings.Count > 0;
        return ChangePresenter.ResponseOf(result, hasWarnings ? [.. plan.Warnings] : null) with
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
            Dismissed = time.Standing == Standing.Dismissed,
        };
    }

    /// <summary>
    /// Opens as many runs as the task has room for. The response has the first time that got no room, at which the
    /// client's next call begins.
    /// </summary>
    private async Task<ApiResult<ChangeResponse>> RepairAllAsync(Request request, RepairGate gate, TaskAccount account)
    {
        List<(RepairItem Item, RepairVerdict Verdict)> judged = [];
        var loop = new RepairLoop(
            state,
            (check, item, opening) => BulkRetries.Judge(gate, RepairAsk.AllOfTask, check, item, opening),
            (item, verdict) => judged.Add((item, verdict)))
        {
            IsDryRun = request.IsDryRun,
            WaitsForRoom = false,
        };
        var times = BulkRetries.Find(state, account).Where(time => time.ScheduledMs >= request.TimeMs).ToList();
        var heldCount = times.RemoveAll(BulkRetries.IsHeld);
        var error = await loop.RunAsync(times.Select(time => BulkRetries.ItemOf(account, time)), default);

        // The call also fails if one time was refused. Without such a time, Find returns a pair of nulls.
        error ??= judged.Find(static one => one.Verdict.Outcome is RepairOutcome.Refused or RepairOutcome.NoMemory)
            .Verdict?.Error;
        if (error is not null)
        {
            return loop.Repaired == 0 || request.IsDryRun
                ? error
                : error.AfterEarlierWrites() with { Text = ActionRefusals.SomeStarted(loop.Repaired, error.Text) };
        }

        var remaining = judged.FindAll(static one => one.Verdict.Outcome == RepairOutcome.NoRoom);
        var leftOut = judged.Select(static one => RunReports.CautionOf(one.Verdict.Outcome)).OfType<string>()
            .Concat(Enumerable.Repeat(LeftOutRuns.Paused, heldCount)).ToList();
        var warnings = new WarningList();
        warnings.Add(leftOut.CountBy(static why => why).Select(static one => LeftOutWarnings.Of(one.Key, one.Value)));
        warnings.Add(judged.SelectMany(static one => one.Verdict.Warnings));
        return new ChangeResponse
        {
            TaskId = account.Task.Id.ToString(),
            Running = loop.Repaired > 0 || !account.Task.Runs.IsEmpty,
            Started = loop.Repaired,
            Remaining = remaining.Count,
            LeftOut = leftOut.Count,
            ScheduledTime = remaining.Count == 0 ? null : new Moment(remaining.Min(static one => one.Item.TimeMs)),
            Warnings = warnings.ToArray(),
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
        public bool IsDryRun;
        public bool IsAll;

        /// <summary>False if the caller has seen an earlier run or attempt than this one.</summary>
        public bool Means(RunAccount latest) =>
            (Run?.Sequence ?? latest.Sequence) == latest.Sequence && (Attempt == 0 || Attempt == latest.Attempt);
    }
}
