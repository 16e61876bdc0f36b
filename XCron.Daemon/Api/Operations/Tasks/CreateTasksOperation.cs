using System.Buffers;
using Microsoft.Extensions.ObjectPool;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Json;
using XCron.Daemon.State.Commands;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/createTasks: creates many tasks with one log entry. Each task has its own result.</summary>
internal sealed class CreateTasksOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator)
    : IBodyOperation<CreateTasksOperation.Batch, CreateManyResponse>
{
    private const int MaxTasks = 1000;
    private const string ExpectedTasks = "an array of at most 1000 tasks";

    private static readonly ObjectReader<BatchTarget> Reader = new ObjectReader<BatchTarget>().Add(
        new("tasks", FieldType.Array, ExpectedTasks)
        {
            IsRequired = true,
            Fields = static () => TaskJson.ItemFields,
        },
        static (ref json, table, field, target) =>
            json.Array(table, field) && target.Operation.EncodeEach(ref json, target.Tasks, target.Batch));

    private static readonly FieldTable Elements =
        new("tasks.", [new("element", FieldType.Object, "an object with the fields of createTask")]);

    // These buffers are large objects, which stay in memory for long as garbage.
    private readonly ObjectPool<ArrayBufferWriter<byte>> _buffers = ObjectPool.Create<ArrayBufferWriter<byte>>();
    private readonly RepeatedCreate _repeated = new(state, warningLog, validator);
    private readonly TaskReplacement _replacement = new(state, settings, budget, warningLog, validator);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Batch request)
    {
        request = new Batch(budget);
        request.Command = Encode(body, request, out var error);
        request.LargeBody = request.Memory.IsLarge ? body.ToArray() : null;
        return error;
    }

    public async ValueTask<ApiResult<CreateManyResponse>> RunAsync(Batch request, ICaller caller)
    {
        if (request.LargeBody is not { } body)
            return await CreateAsync(request, caller);

        // Another node may just have accepted as much.
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.OfBarrier;
        request.Memory.ReleaseAll();
        using var again = new Batch(budget);
        again.Command = Encode(body, again, out _);
        return await CreateAsync(again, caller);
    }

    private async ValueTask<ApiResult<CreateManyResponse>> CreateAsync(Batch request, ICaller caller)
    {
        if (request.Late.Count > 0)
            await SettleAsync(request, caller.Aborted);

        CreateOutcome[] created = [];
        if (request.Command is { } command)
        {
            caller.Audit?.AddCreates(command);
            var outcome = await state.Replica.ProposeAsync(command);
            request.Memory.ReleaseAll();
            if (outcome is not ProposeOutcome.Applied applied)
                return WriteOutcome.Of(outcome)!;
            created = Array.ConvertAll(StepResults.Decode(applied.Result.Data.Span), CreateOutcome.Of);
            _repeated.Complete(command, created);
        }

        var outcomes = request.Merge(created);
        await _replacement.ReplaceAsync(request.Replacing, outcomes, caller.Audit);
        if (PlainResponseOf(outcomes) is { } json)
            return new() { Serialized = json };
        return ResponseOf(outcomes);
    }

    private async Task SettleAsync(Batch batch, CancellationToken cancellationToken)
    {
        var late = batch.Late;
        var found = await _repeated.FindAsync([.. late.Select(static one => one.Create)], cancellationToken);
        for (var position = 0; position < late.Count; position++)
            batch.Settled[late[position].Place] = found[position];
    }

    /// <summary>
    /// Returns the command for the valid tasks. Null if there are none, or if the whole request is invalid.
    /// </summary>
    /// <param name="body">The request.</param>
    /// <param name="batch">Receives what else is known about the tasks.</param>
    /// <param name="error">The error of the whole request, or null.</param>
    private ArraySegment<byte>? Encode(ReadOnlyMemory<byte> body, Batch batch, out ApiError? error)
    {
        var tasks = _buffers.Get();
        try
        {
            error = Reader.ReadDocument(body, new BatchTarget(this, tasks, batch));
            if (error is not null || tasks.WrittenCount == 0)
                return null;
            return CreateCommandEncoder.EncodeBatch(tasks.WrittenSpan, ArrayPool<byte>.Shared);
        }
        finally
        {
            tasks.ResetWrittenCount();
            _buffers.Return(tasks);
        }
    }

    private bool EncodeEach(ref StrictJson json, ArrayBufferWriter<byte> tasks, Batch batch)
    {
        var (nowMs, growth) = (state.NowMs, new GrowthEstimate(state.Tasks));
        while (json.NextElement())
        {
            var place = batch.Count++;
            if (place == MaxTasks)
                return json.Fail(ApiError.BadRequest($"tasks has too many elements; must be {ExpectedTasks}"));

            // If a task is invalid, skip it completely and continue with the next one.
            var atStart = json;
            var task = new TaskDraft();
            var isRead = json.Object(Elements, 0) && TaskJson.Read(ref json, ref task);
            var error = !isRead ? json.Error
                : task.IsSet(TaskFields.DryRun) ? TaskJson.DryRunOfItem
                : validator.CompleteNew(ref task, nowMs) ?? batch.Memory.Refusal();
            if (isRead && TaskReplacement.IsAsked(in task))
                batch.Replacing.Add(new(place, task.Text(TaskFields.Name), atStart.SkipValue().ToArray()));
            else if (error is { MayBeRepeatedCreate: true })
                batch.Late.Add((place, new LateCreate(atStart.SkipValue().ToArray(), error)));
            if (error is null)
                batch.Memory.Hold(growth.Add(null, CreateCommandEncoder.Append(tasks, in task, nowMs)));
            else
                batch.Settled.Add(place, CreateOutcome.Of(error));
            if (isRead)
                continue;
            json = atStart;
            json.SkipValue();
        }

        return json.Error is null;
    }

    /// <summary>
    /// A <see cref="CreateManyResponse"/> with only ids, or null if there is more to say. Written without the
    /// serializer, which takes a seventh of the time of a create.
    /// </summary>
    private static RawJson? PlainResponseOf(CreateOutcome[] outcomes)
    {
        const int MaxResultBytes = 48;
        if (outcomes.Length == 0 || !Array.TrueForAll(outcomes, static outcome => outcome.IsPlain))
            return null;
        var json = new ArrayBufferWriter<byte>(MaxResultBytes * (outcomes.Length + 1));
        foreach (var outcome in outcomes)
        {
            json.Write(json.WrittenCount == 0 ? "{\"results\":["u8 : ","u8);
            json.Write("{\"code\":0,\"task_id\":\""u8);
            outcome.Task.Value.TryFormat(json.GetSpan(), out var digits);
            json.Advance(digits);
            json.Write("\"}"u8);
        }

        json.Write("]}"u8);
        return new RawJson(json.WrittenMemory);
    }

    private static CreateManyResponse ResponseOf(CreateOutcome[] outcomes)
    {
        var warnings = new WarningList();
        for (var task = 0; task < outcomes.Length; task++)
        {
            if (outcomes[task].Warnings is [_, ..] ofTask)
                warnings.Add($"tasks[{task}]", ofTask);
        }

        return new CreateManyResponse
        {
            Results = outcomes.Select(static outcome => new CreateResult
            {
                Code = outcome.Error?.Code ?? ApiCode.Ok,
                Reason = outcome.Error?.Reason,
                Message = outcome.Error?.Message,
                TaskId = outcome.Error is null ? outcome.Task.ToString() : null,
                Existing = outcome.IsExisting,
                State = outcome.State,
                Replaced = outcome.IsReplaced,
                Warnings = outcome.Warnings,
            }),
            Warnings = warnings.ToArray(),
        };
    }

    /// <summary>Tasks are encoded while they are read, so the reader needs more than the batch.</summary>
    private sealed record BatchTarget(CreateTasksOperation Operation, ArrayBufferWriter<byte> Tasks, Batch Batch);

    /// <summary>The tasks of one request, each by its place in it.</summary>
    internal sealed class Batch(MemoryBudget budget) : IDisposable
    {
        /// <summary>Creates the valid tasks. Null if there are none. Its array is rented until the dispose.</summary>
        public ArraySegment<byte>? Command { get; set; }

        /// <summary>The request, if its tasks take a large part of the memory.</summary>
        public byte[]? LargeBody { get; set; }

        /// <summary>The memory of the tasks in the command.</summary>
        public MemoryReservation Memory { get; } = new(budget);

        public int Count { get; set; }

        /// <summary>The outcomes of the tasks that are not in the command.</summary>
        public Dictionary<int, CreateOutcome> Settled { get; } = [];

        /// <summary>The tasks that are too late and may already exist.</summary>
        public List<(int Place, LateCreate Create)> Late { get; } = [];

        /// <summary>The tasks with if_exists = replace.</summary>
        public List<ReplacingCreate> Replacing { get; } = [];

        /// <summary>Returns all outcomes, given those of the tasks in the command.</summary>
        public CreateOutcome[] Merge(CreateOutcome[] created)
        {
            if (Settled.Count == 0)
                return created;
            var outcomes = new CreateOutcome[Count];
            var next = 0;
            for (var place = 0; place < outcomes.Length; place++)
                outcomes[place] = Settled.TryGetValue(place, out var settled) ? settled : created[next++];
            return outcomes;
        }

        public void Dispose()
        {
            Memory.Dispose();
            if (Command?.Array is { } rented)
                ArrayPool<byte>.Shared.Return(rented);
            Command = null;
        }
    }
}
