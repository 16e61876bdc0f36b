using System.Buffers;
using Microsoft.Extensions.ObjectPool;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>POST /xcron/createTasks: creates many tasks with one log entry. Each task has its own result.</summary>
internal sealed class CreateTasksOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, WarningLog warningLog, TaskValidator validator)
    : IBodyOperation<CreateTasksOperation.Request, CreateManyResponse>
{
    private const int MaxTasks = 1000;

    private static readonly Wording ExpectedTasks = FieldRefusals.Tasks(MaxTasks);

    private static readonly ObjectReader<BatchTarget> Reader = new ObjectReader<BatchTarget>().Add(
        new("tasks", FieldType.Array, ExpectedTasks)
        {
            IsRequired = true,
            Fields = static () => TaskJson.ItemFields,
        },
        static (ref json, table, field, target) =>
            json.Array(table, field) && target.Operation.EncodeEach(ref json, target.Tasks, target.Batch));

    private static readonly FieldTable Elements =
        new("tasks.", [new("element", FieldType.Object, FieldRefusals.Task)]);

    // The buffers are reused. As garbage, such large objects would stay in memory for long.
    private readonly ObjectPool<ArrayBufferWriter<byte>> _buffers = ObjectPool.Create<ArrayBufferWriter<byte>>();
    private readonly CreateFlow _flow = new(state, settings, budget, warningLog, validator);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        var batch = Encode(body, out var error);
        request = new Request(batch, batch.Memory.IsLarge ? body.ToArray() : null);
        return error;
    }

    public async ValueTask<ApiResult<CreateManyResponse>> RunAsync(Request request, ICaller caller)
    {
        if (request.LargeBody is not { } body)
            return await CreateAsync(request.Batch, caller);

        // Another node may just have accepted a large request too. So check the memory again, by the current state.
        // Encode checks and reserves the memory task by task, so the first reservation is released and it runs again.
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        request.Batch.Memory.ReleaseAll();
        using var again = Encode(body, out _);
        return await CreateAsync(again, caller);
    }

    private async ValueTask<ApiResult<CreateManyResponse>> CreateAsync(CreateBatch batch, ICaller caller)
    {
        var (outcomes, error) = await _flow.RunAsync(batch, caller.Audit, caller.Aborted);
        if (error is not null)
            return error;
        if (PlainResponseOf(outcomes!) is { } json)
            return new() { Serialized = json };
        return ResponseOf(outcomes!);
    }

    /// <param name="body">The request.</param>
    /// <param name="error">The error of the whole request, or null.</param>
    private CreateBatch Encode(ReadOnlyMemory<byte> body, out ApiError? error)
    {
        var batch = new CreateBatch(budget) { IsRented = true };
        var tasks = _buffers.Get();
        try
        {
            error = Reader.ReadDocument(body, new BatchTarget(this, tasks, batch));
            if (error is null && tasks.WrittenCount > 0)
                batch.Command = CreateCommandEncoder.EncodeBatch(tasks.WrittenSpan, ArrayPool<byte>.Shared);
            return batch;
        }
        finally
        {
            tasks.ResetWrittenCount();
            _buffers.Return(tasks);
        }
    }

    /// <summary>Reads the elements of the array, and appends each valid task to the command's buffer.</summary>
    private bool EncodeEach(ref StrictJson json, ArrayBufferWriter<byte> tasks, CreateBatch batch)
    {
        var nowMs = state.NowMs;
        var growth = new GrowthEstimate(state.Tasks);
        var explained = 0;
        for (var count = 0; json.NextElement(); count++)
        {
            if (count == MaxTasks)
                return json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements("tasks", ExpectedTasks)));

            var atStart = json;
            var task = new TaskDraft();
            var isRead = json.Object(Elements, 0) && TaskJson.Read(ref json, ref task);
            var error = isRead ? Validate(ref task, batch, nowMs) : json.Error;
            if (error is null)
                batch.Memory.AddUnchecked(growth.Add(null, CreateCommandEncoder.Append(tasks, in task, nowMs)));

            // atStart is a copy of the reader from before this task. SkipValue moves it behind the task, and returns
            // the task's JSON. After an invalid task, reading goes on from that copy, which has no error.
            // The batch needs the JSON only if it may have to compare the task with an existing one of the same name.
            var taskJson = !isRead || CreateBatch.NeedsJson(in task, error) ? atStart.SkipValue() : default;

            // Every task has a result, so after many such errors, each names only the first wrong field.
            if (!isRead && explained++ < ApiLimits.MaxShownErrors)
                error = TaskJson.Explain(error!, taskJson);
            batch.Add(in task, error, taskJson.Span);
            if (!isRead)
                json = atStart;
        }

        return json.Error is null;
    }

    private ApiError? Validate(ref TaskDraft task, CreateBatch batch, long nowMs) => task.IsSet(TaskFields.DryRun)
        ? TaskJson.DryRunOfItem
        : validator.CompleteNew(ref task, nowMs) ?? batch.Memory.RefuseIfFull();

    /// <summary>
    /// A <see cref="CreateManyResponse"/> with only ids, or null if there is more to say. Written without the
    /// serializer, which takes a seventh of the time of a create.
    /// </summary>
    private static RawJson? PlainResponseOf(CreateOutcome[] outcomes)
    {
        const int MaxResultBytes = 48;
        if (outcomes.Length == 0 || !Array.TrueForAll(outcomes, static outcome => outcome.IsPlain))
            return null;
        var json = new byte[MaxResultBytes * (outcomes.Length + 1)];
        var length = 0;
        foreach (var outcome in outcomes)
        {
            Put(length == 0 ? """{"results":[{"code":0,"task_id":"""u8 : """},{"code":0,"task_id":"""u8);
            json[length++] = (byte)'"';
            outcome.Task.Value.TryFormat(json.AsSpan(length), out var digits);
            length += digits;
            json[length++] = (byte)'"';
        }

        Put("}]}"u8);
        return new RawJson(json.AsMemory(0, length));

        void Put(ReadOnlySpan<byte> text)
        {
            text.CopyTo(json.AsSpan(length));
            length += text.Length;
        }
    }

    private static CreateManyResponse ResponseOf(CreateOutcome[] outcomes)
    {
        var warnings = new WarningList();
        var first = Array.FindIndex(outcomes, static outcome => outcome.Error is not null);
        if (first >= 0)
        {
            var refused = outcomes.Count(static outcome => outcome.Error is not null);
            warnings.Add([ChangeWarnings.SomeRefused(refused, outcomes.Length, first, outcomes[first].Error!.Text)]);
        }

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
                Message = outcome.Error?.Text,
                Field = outcome.Error?.Field,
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
    private sealed record BatchTarget(CreateTasksOperation Operation, ArrayBufferWriter<byte> Tasks, CreateBatch Batch);

    /// <summary>LargeBody is a copy of the request if its tasks take a large part of the memory, or null.</summary>
    internal sealed record Request(CreateBatch Batch, byte[]? LargeBody) : IDisposable
    {
        public void Dispose() => Batch.Dispose();
    }
}
