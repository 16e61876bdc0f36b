using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// POST /xcron/runTask: starts one run by hand. The run is for now, for a past time (scheduled_time), a repetition of
/// an ended run (again), or a run with its own body. <see cref="ManualRun"/> plans it.
/// </summary>
internal sealed class RunTaskOperation(StateAccess state, MemoryBudget budget)
    : IBodyOperation<RunTaskOperation.Request, ChangeResponse>
{
    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>()
        .Text(TaskKey.IdField, static (request, id) => request.Id = id)
        .Text(TaskKey.NameField, static (request, name) => request.Name = name)
        .Add(
            Field.OfTime(
                "scheduled_time",
                "The past time for which to start the run. By default now. Each time gets only one run: if you repeat "
                    + "the request, you get the run_id of the first one."),
            static (ref json, table, field, request) => json.Time(table, field, request.NowMs, out request.ScheduledMs)
                && (request.ScheduledMs != 0 || json.Refuse(table, field)))
        .Text(
            new("again", FieldType.Text, FieldRefusals.RunOfTask)
            {
                Doc = "Instead of scheduled_time: repeats this run, which must have ended.",
            },
            static (request, runId) => request.Again = runId)
        .Flag(
            "repeat", "Instead of again: repeats the run of scheduled_time, or else the latest unresolved failure.",
            static (request, value) => request.RepeatsLatest = value)
        .Flag(
            "extra",
            "Starts a run now, although a one-time task has yet to run at its time, or a run waits for its retry.",
            static (request, value) => request.AllowsExtra = value)
        .Add(
            new("body", FieldType.ObjectOrArray, FieldRefusals.OwnBody(OwnBodies.MaxBodyBytes))
            {
                Doc = "For a periodic task: an extra run sends this in place of the task's body. It counts for no due "
                    + "time. Not with scheduled_time or again.",
            },
            static (ref json, table, field, request) =>
                json.RawValue(table, field, out var raw) && TrySetBody(ref json, request, "body", raw))
        .Add(
            new("text", FieldType.Text, FieldRefusals.AString) { Doc = "Like body, for a text that is sent as it is." },
            static (ref json, table, field, request) => json.Text(table, field, out var text)
                && TrySetBody(ref json, request, "text", StoredBody.OfText(text)))
        .WithIntent(static request => request.Intent);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new Request { NowMs = state.NowMs };
        if ((Reader.ReadDocument(body, request) ?? request.Intent.ReadPlan()) is { } error)
            return error;
        if (request.HasTime && request.Repeats)
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("scheduled_time", "again"));
        if (request.RepeatsLatest && request.Repeats)
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("repeat", "again"));
        if (!request.Body.IsEmpty && !request.IsForNow)
            return ApiError.BadRequest(RequestRefusals.BodyWithTime);

        if (request.Repeats && !RunId.IsValid(request.Again))
        {
            return ApiError.BadRequest(
                FieldRefusals.Wrong("again", Shown.Text(request.Again), FieldRefusals.RunOfTask));
        }
        return TaskKey.Read(request.Id, request.Name, out request.Key) ?? RefuseFuture(request);
    }

    public async ValueTask<ApiResult<ChangeResponse>> RunAsync(Request request, ICaller caller)
    {
        var key = request.Key;

        // The verdict on a past time needs the current state of that time and of its day. And another node may just
        // have created or replaced a one-time task.
        var mayBeOneTime = key.FindIn(state.Tasks) is not { Definition.Type: TaskType.Periodic };
        var needsCurrentState = !request.IsForNow || request.Intent.IsPlanned || (mayBeOneTime && !request.AllowsExtra);
        if (needsCurrentState && !await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;

        // xcron takes a run at a whole second for a run of the schedule. So a run for now must not get such a time.
        var looksScheduled = request.IsForNow && BusinessDays.IsOfCron(request.NowMs);
        var command = new RunTask
        {
            TaskId = key.Id.Value,
            Name = key.Name ?? "",
            NowMs = looksScheduled ? request.NowMs - 1 : request.NowMs,
            ScheduledMs = request.ScheduledMs,
            Again = request.Again,
            Body = request.Body,
        };
        caller.Audit?.AddTask(key, state.Tasks);
        if (key.FindIn(state.Tasks) is not { } task)
            return needsCurrentState ? key.NotFound() : await state.ChangeAsync(key, TaskCommands.EncodeRun(command));

        var run = new ManualRun(state, task, request, command);
        using var reservation = new MemoryReservation(budget);
        if ((run.Prepare() ?? Reserve(task, command, reservation, caller.Role)) is { } refusal)
            return refusal;

        var draft = request.Intent.NewDraft(state);
        if (draft is null && run.Existing == 0)
        {
            var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeRun(command));
            return state.ResultOf(key, outcome, [.. run.Cautions.Warnings]);
        }

        if (draft is not null)
            run.AddTo(draft);
        var result = new ChangeResult(task.Id, run.Existing)
        {
            Existing = run.Existing != 0, Running = !task.Runs.IsEmpty,
        };
        return ChangePresenter.ResponseOf(result, result.Existing ? null : [.. run.Cautions.Warnings]) with
        {
            ScheduledTime = draft is null ? null : Moment.OrNull(run.TimeMs),
            Plan = draft?.Token,
            Preview = draft?.Preview,
        };
    }

    /// <summary>If the time already has an open run, the call needs no memory for a further one.</summary>
    private ApiError? Reserve(TaskRecord task, RunTask command, MemoryReservation reservation, ApiRole role)
    {
        if (task.Runs.FindAt(command.ScheduledMs) is null
            && new RepairGate(state, budget, role).RefuseMemory(task, isRepair: false) is { } noMemory)
            return noMemory;
        return (command.Body.IsEmpty ? null : TaskSize.CheckRun(task, command.Body.Length))
            ?? reservation.AddAll(command.Body.Length);
    }

    private static bool TrySetBody(ref StrictJson json, Request request, string name, ReadOnlyMemory<byte> stored)
    {
        if (!request.Body.IsEmpty)
            return json.Fail(ApiError.BadRequest(RequestRefusals.LeaveOneOut("body", "text")));
        request.Body = ByteString.CopyFrom(stored.Span);
        return stored.Length <= OwnBodies.MaxBodyBytes || json.Fail(new ApiError(
            ApiCode.TooLarge, FieldRefusals.OwnBodyTooLarge(name, stored.Length, OwnBodies.MaxBodyBytes)));
    }

    private static ApiError? RefuseFuture(Request request) => request.ScheduledMs <= request.NowMs
        ? null
        : ApiError.BadRequest(
            ActionRefusals.TimeToCome(UnixTime.Format(request.ScheduledMs), UnixTime.Format(request.NowMs)));

    internal sealed class Request
    {
        /// <summary>When the request was read.</summary>
        public long NowMs;
        public string? Id;
        public string? Name;
        public TaskKey Key;

        /// <summary>0 for a run for now.</summary>
        public long ScheduledMs;

        /// <summary>The id of the run to repeat, or empty.</summary>
        public string Again = "";

        /// <summary>In the form in which a definition stores a body. Empty if the run sends the task's body.</summary>
        public ByteString Body = ByteString.Empty;

        public bool AllowsExtra;
        public bool RepeatsLatest;
        public Intent Intent = new(PlanAction.Run);

        public bool HasTime => ScheduledMs != 0;

        public bool Repeats => Again.Length > 0;

        public bool IsForNow => !HasTime && !Repeats && !RepeatsLatest;
    }
}
