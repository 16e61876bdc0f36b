using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>POST /xcron/testCallback: sends a callback once from this node, or from each. Nothing is stored.</summary>
internal sealed class TestCallbackOperation(TestSender sender, TaskValidator validator, PrefixGuard? guard)
    : IBodyOperation<TestCallbackOperation.Request, ClusterTestResponse>
{
    private const int MaxAtOnce = 8;
    private const long MaxTimeoutMs = 30_000;
    private const string NameDoc = "The callback is sent as if a task had this name, and so with its credentials.";

    private static readonly ObjectReader<Request> Reader =
        new ObjectReader<Request>()
            .Add(TaskFields.Callback.Describe(FieldUse.Create), ReadCallback)
            .Add(TaskFields.Name.Describe(FieldUse.Create) with { Doc = NameDoc }, ReadName)
            .Flag("all_nodes", "Every node sends it once.", static (request, value) => request.IsForAll = value);

    private static readonly ApiError TooMany = new(ApiCode.Overloaded, ActionRefusals.TooManyTests(MaxAtOnce));

    // The number of tests in progress for each API key.
    private readonly ConcurrentDictionary<string, int> _underWay = new();

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request? request)
    {
        request = new Request();
        ref var task = ref request.Value;
        var error = Reader.ReadDocument(body, request) ?? validator.CompleteRest(ref task);

        // Without a name, a team would get the credentials of unnamed tasks, which it cannot have.
        if (guard is not null && !task.IsSet(TaskFields.Name))
            task.Set(TaskFields.Name, Encoding.UTF8.GetBytes(guard.Prefix.Text));
        error ??= guard?.RefuseName(TaskFields.Name.Name, task.Text(TaskFields.Name));
        task.Set(TaskFields.Timeout, Math.Min(task.Number(TaskFields.Timeout), MaxTimeoutMs));
        request.Definition = error is null ? EncodedDefinition.Decode(task.Encode()) : null;
        return error;
    }

    public async ValueTask<ApiResult<ClusterTestResponse>> RunAsync(Request request, ICaller caller)
    {
        var key = caller.KeyId ?? "";
        try
        {
            var underWay = _underWay.AddOrUpdate(key, 1, static (_, count) => count + 1);
            return underWay > MaxAtOnce ? TooMany : await SendAsync(request, caller.Aborted);
        }
        finally
        {
            _underWay.AddOrUpdate(key, 0, static (_, count) => count - 1);
        }
    }

    private async Task<ClusterTestResponse> SendAsync(Request request, CancellationToken aborted)
    {
        // A node that has no cluster yet gets no results from all_nodes. It then sends the callback by itself.
        var all = request.IsForAll ? await sender.TestOnAllNodes(request.Definition!, aborted) : [];
        if (all.Length == 0)
            return new ClusterTestResponse((await sender.TestCallback(request.Definition!, aborted)).ToResponse());

        // The response as a whole shows a failure if any node has one, because false sorts before true.
        var worst = all.MinBy(static node => node.Test.IsOk);
        return new ClusterTestResponse(worst.Test.ToResponse())
        {
            Nodes = [.. all.Select(static node => new NodeTest(node.Test.ToResponse(), node.Host))],
        };
    }

    private static bool ReadCallback(ref StrictJson json, FieldTable table, int field, StrongBox<TaskDraft> task)
    {
        TaskFields.Callback.Read(ref json, ref task.Value);
        return json.Error is null;
    }

    private static bool ReadName(ref StrictJson json, FieldTable table, int field, StrongBox<TaskDraft> task) =>
        TaskFields.Name.Read(ref json, ref task.Value);

    /// <summary>TaskDraft is a struct. The box has it in the field Value, which the readers change by ref.</summary>
    internal sealed class Request() : StrongBox<TaskDraft>(new TaskDraft())
    {
        public bool IsForAll { get; set; }

        public TaskDefinition? Definition { get; set; }
    }
}

/// <summary>The result of a test callback.</summary>
/// <param name="IsOk">Whether it would have been a success.</param>
/// <param name="HttpStatus">0 where no answer came.</param>
/// <param name="Error">The reason of the failure, or empty.</param>
/// <param name="Duration">The time until the end of the response.</param>
/// <param name="Answer">The beginning of the response body, if it is text.</param>
internal sealed record CallbackTest(bool IsOk, int HttpStatus, string Error, TimeSpan Duration, string Answer)
{
    /// <summary>Whether the response was still open at the timeout.</summary>
    public bool HasHungUp { get; init; }

    public CallbackTestResponse ToResponse() => new()
    {
        Status = IsOk ? "ok" : "failed",
        HttpStatus = ResponseValue.OrNull(HttpStatus),
        Error = ResponseValue.OrNull(Error),
        Duration = ResponseValue.Seconds((long)Duration.TotalMilliseconds),
        Answer = ResponseValue.OrNull(Answer),
        Warning = HasHungUp ? RunWarnings.HungUp : null,
    };
}
