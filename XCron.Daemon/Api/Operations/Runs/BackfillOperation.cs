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
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/backfill: plans, begins, continues or cancels a backfill. A backfill sends the due times of a past range
/// through a chain of tasks, one time after another. Each task of the chain is a step. The first step stores the
/// backfill. <see cref="BackfillPlanner"/> decides which times and steps a new backfill has.
/// </summary>
internal sealed class BackfillOperation(StateAccess state, ApiSettings settings, MemoryBudget budget)
    : IBodyOperation<BackfillOperation.Request, BackfillResponse>
{
    /// <summary>How often the backfill is planned again because its chain has changed in the meantime.</summary>
    private const int MaxAttempts = 8;

    /// <summary>An estimate of the memory for the open run of one step.</summary>
    private const int StepBytes = 256;

    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>()
        .Text(TaskKey.IdField, static (request, id) => request.Id = id)
        .Text(TaskKey.NameField, static (request, name) => request.Name = name)
        .Add(
            Field.OfTime("since", "The beginning of the range."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.SinceMs)
                && (request.SinceMs != 0 || json.Refuse(table, field)))
        .Add(
            Field.OfTime("until", "The end of the range, which is not included."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.UntilMs)
                && (request.UntilMs != 0 || json.Refuse(table, field)))
        .Flag(
            "again", "Repeats each time with new run ids. Without it, only times before the task began are sent.",
            static (request, value) => request.Again = value)
        .Flag("dry_run", "Says what the call would do.", static (request, value) => request.IsDryRun = value)
        .CheckedText(
            new("plan", FieldType.Text, FieldRefusals.PlanOfDryRun) { Doc = "Required with again." },
            static (request, text) => (request.Plan = BackfillPlan.Parse(text)) is not null)
        .Flag(
            "cancel", "Ends the backfill of which the task is a step. It needs no range.",
            static (request, value) => request.Cancels = value);

    private static readonly ApiError OtherPlan = new(
        ApiCode.Conflict,
        ActionRefusals.OtherPlan,
        ApiReason.ConcurrentChange);

    private readonly OptimisticChange _change = new(state.Replica, MaxAttempts, StateErrors.KeptChanging);

    public static FieldTable Fields => Reader.Fields;

    private RunReports Reports => new(state.Tasks, state.Guard?.Prefix, settings.DefaultZone, state.NowMs);

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        var error = Reader.ReadDocument(body, request) ?? TaskKey.Read(request.Id, request.Name, out request.Key);
        if (error is not null)
            return error;
        if (request.Cancels)
            return null;

        if (request.SinceMs == 0 || request.UntilMs == 0)
            return ApiError.BadRequest(ActionRefusals.RangeMissing(request.SinceMs == 0));
        if (request.SinceMs >= request.UntilMs)
            return ApiError.BadRequest(ActionRefusals.RangeReversed(UnixTime.Format(request.UntilMs)));
        if (request is { Again: true, IsDryRun: false, Plan: null })
            return ApiError.BadRequest(RequestRefusals.AgainWithoutPlan);

        return null;
    }

    public async ValueTask<ApiResult<BackfillResponse>> RunAsync(Request request, ICaller caller)
    {
        if (!request.IsDryRun)
            caller.Audit?.AddTask(request.Key, state.Tasks);
        request.Language = caller.Audience.Language;
        return await _change.RunAsync(() => TryAsync(request), caller.Aborted);
    }

    /// <summary>Returns null if the chain has changed before the command was applied.</summary>
    private async Task<ApiResult<BackfillResponse>?> TryAsync(Request request)
    {
        if (request.Key.FindIn(state.Tasks) is not { } task)
            return request.Key.NotFound();
        if (request.Cancels)
            return await CancelAsync(request, task);

        var known = task.Backfill?.All.LastOrDefault(stored => IsRepeatedBy(request, stored));
        return await (known is null ? StartAsync(request, task) : ContinueAsync(request, task, known));
    }

    /// <summary>Whether the request asks for a backfill that the task already has.</summary>
    private static bool IsRepeatedBy(Request request, Backfill stored)
    {
        var hasSameRange = stored.SinceMs == request.SinceMs && stored.UntilMs == request.UntilMs;
        var hasNewRunIds = stored.FirstSequence != 0;
        if (!hasSameRange || hasNewRunIds != request.Again)
            return false;
        if (request.Plan is { } plan)
            return plan == BackfillPlan.Of(stored);

        // Without a plan, only a backfill that still has times to send is known to be the same.
        return stored.Times.Count > 0;
    }

    private async Task<ApiResult<BackfillResponse>?> StartAsync(Request request, TaskRecord task)
    {
        var planner = new BackfillPlanner(state, task, request.SinceMs, request.UntilMs, request.Again);
        if (planner.Plan(request.Plan?.FirstSequence, out var backfill) is { } error)
            return error;
        var response = ResponseOf(request, task, backfill) with { Warnings = planner.Warnings };
        var isAllLeftOut = backfill.Times.Count == 0;
        if (isAllLeftOut)
            return response with { Existing = true, Plan = null };
        if (request.Plan is { } plan && plan != BackfillPlan.Of(backfill))
            return OtherPlan;

        using var memory = new MemoryReservation(budget);
        if (memory.AddAll(backfill.CalculateSize() + (StepBytes * backfill.Steps.Count)) is { } noMemory)
            return noMemory;
        var start = new StartBackfill
        {
            TaskId = task.Id.Value, NowMs = state.NowMs, Backfill = backfill, Expected = { planner.Expected },
        };
        return request.IsDryRun ? response : await ProposeAsync(request, new() { Backfill = start }, response);
    }

    /// <summary>Reports a known backfill, and restarts it if a pause, a 410 or a restore has stopped it.</summary>
    private async Task<ApiResult<BackfillResponse>?> ContinueAsync(Request request, TaskRecord task, Backfill known)
    {
        var response = ResponseOf(request, task, known) with
        {
            Existing = true, Backfill = Reports.ProgressOf(task, known).WithWords(request.Language),
        };
        var isStopped = known.StoppedBy.Length > 0;
        if (!isStopped)
            return response;
        if (known.Steps.Any(step => state.Tasks.Find(new TaskId(step.TaskId)) is null))
        {
            return new ApiError(ApiCode.Conflict, ActionRefusals.StepMissing);
        }

        // A command that has only the hash of the plan tells the state to continue the stored backfill.
        var start =
            new StartBackfill { TaskId = task.Id.Value, NowMs = state.NowMs, Backfill = new() { Plan = known.Plan } };
        return request.IsDryRun ? response : await ProposeAsync(request, new() { Backfill = start }, response);
    }

    private async Task<ApiResult<BackfillResponse>?> ProposeAsync(
        Request request, TaskCommand command, BackfillResponse response)
    {
        var outcome = await state.Replica.ProposeAsync(command.ToByteArray());
        if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
            return null;
        return state.ErrorOf(outcome, request.Key) is { } error
            ? error
            : response with { Backfill = ProgressOf(new TaskId(command.Backfill.TaskId), request) };
    }

    private async Task<ApiResult<BackfillResponse>?> CancelAsync(Request request, TaskRecord task)
    {
        // The request can name any step, but only the first step stores the backfill.
        var first = task.Backfill?.Active is null ? Backfills.FirstOf(task, state.Tasks) : task;
        if (first is null)
        {
            // No backfill is active. If the task has had a backfill, the call counts as a repeated cancel.
            if (task.Backfill is not { All: [.., var last] })
                return new ApiError(ApiCode.Conflict, ActionRefusals.NotInBackfill);
            return ResponseOf(request, task, last) with { Existing = true, Backfill = ProgressOf(task.Id, request) };
        }

        var active = first.Backfill!.Active!;
        if (request.Plan is { } plan && plan != BackfillPlan.Of(active))
            return OtherPlan;
        if (!request.IsDryRun)
        {
            var cancel = new CancelBackfill { TaskId = first.Id.Value, NowMs = state.NowMs, Plan = active.Plan };
            var outcome = await state.Replica.ProposeAsync(new TaskCommand { CancelBackfill = cancel }.ToByteArray());
            if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
                return null;
            if (state.ErrorOf(outcome, request.Key) is { } error)
                return error;

            // The backfill may have moved on since it was read. The result has it as the cancel found it.
            active = Backfill.Parser.ParseFrom(((ProposeOutcome.Applied)outcome).Result.Data.Span);
        }

        return ResponseOf(request, first, active) with
        {
            Backfill = ProgressOf(first.Id, request), Warnings = WarningsOfCancel(first, active),
        };
    }

    private Wording[] WarningsOfCancel(TaskRecord first, Backfill active)
    {
        var step = state.Tasks.Find(new TaskId(active.Steps[active.Step].TaskId));
        var name = step is null ? RunWarnings.LaterStep : Wording.Same(DebtWarnings.NameOf(step));
        var leavesIncomplete = RunWarnings.LeavesIncomplete(
            WaitingTimes.Name([.. active.Times], first, state.Tasks),
            active.Step == 0 ? Wording.None : RunWarnings.PassedSteps(name));
        var hasAttemptUnderWay = step?.Runs.OfBackfill is { IsUnderWay: true };
        return hasAttemptUnderWay ? [leavesIncomplete, RunWarnings.AttemptGoesOn(name)] : [leavesIncomplete];
    }

    private BackfillProgress? ProgressOf(TaskId id, Request request) =>
        state.Tasks.Find(id) is { Backfill.All: [_, ..] } task
            ? Reports.ProgressOf(task).WithWords(request.Language)
            : null;

    private BackfillResponse ResponseOf(Request request, TaskRecord task, Backfill backfill) => new()
    {
        TaskId = task.Id.ToString(),
        DryRun = request.IsDryRun,
        Plan = BackfillPlan.Of(backfill).ToString(),
        Times = [.. backfill.Times.Select(static timeMs => new Moment(timeMs))],
        Steps =
        [
            .. from one in backfill.Steps.Index()
               let step = state.Tasks.Find(new TaskId(one.Item.TaskId))
               where step is not null
               select new BackfillStepResponse
               {
                   TaskId = step.Id.ToString(),
                   Name = ResponseValue.OrNull(step.Definition.Name),
                   Runs = CountRunsToCome(backfill, one.Index),
               },
        ],
    };

    /// <summary>
    /// Times has the unfinished times, and Step is the step that works on the oldest of them. If Monday is at the
    /// second step, the first step has already done Monday, so its runs count from Tuesday.
    /// </summary>
    private static int CountRunsToCome(Backfill backfill, int stepIndex)
    {
        var hasPassedFirstTime = stepIndex < backfill.Step;
        return backfill.Times.Skip(hasPassedFirstTime ? 1 : 0).Except(backfill.Steps[stepIndex].LeftOut).Count();
    }

    internal sealed class Request
    {
        /// <summary>The time from which a delay in the request counts.</summary>
        public long NowMs;
        public string? Id;
        public string? Name;
        public TaskKey Key;
        public long SinceMs;
        public long UntilMs;
        public bool Again;
        public bool IsDryRun;
        public bool Cancels;
        public BackfillPlan? Plan;
        public Language Language;
    }
}
