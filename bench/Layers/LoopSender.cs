using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace bench.Layers;

/// <summary>The layers of one request. Each connection has a worker that sends the same run in a loop.</summary>
internal sealed class LoopSender : ILayeredSender
{
    private static readonly TimeProvider Time = TimeProvider.System;

    private readonly SenderOptions _options = new();
    private readonly AttemptTimeouts _timeouts = new(Time);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Layer _layer;
    private readonly Uri _url;
    private readonly TaskDefinition _definition;
    private readonly TaskRecord _record;
    private readonly string _traceParent;
    private readonly HttpMessageInvoker _invoker;
    private readonly CallbackSender _sender;
    private int _left;

    public LoopSender(Layer layer, int runs, string url)
    {
        (_layer, _left, _url, _definition) = (layer, runs, new Uri(url), DefinitionOf(url));
        var nowMs = Time.GetUtcNow().ToUnixTimeMilliseconds();
        _record = new TaskRecord
        {
            Id = new TaskId(nowMs),
            CreateTimeMs = nowMs,
            DefinitionBytes = _definition.ToByteArray(),
            Revision = 2,
            Phase = TaskPhase.Scheduled,
            Run = new OpenRun { State = RunState.Claimed, Sequence = 1, ScheduledMs = nowMs, Attempt = 1 },
        };
        _traceParent = RunTrace.Parent(null, _record.Id, 1);
        var handler = layer >= Layer.LastCheck
            ? CallbackSender.CreateHandler(_options, Time, NullLogger.Instance)
            : new SocketsHttpHandler
            {
                AllowAutoRedirect = false, UseCookies = false, UseProxy = false, ActivityHeadersPropagator = null,
            };
        _invoker = new HttpMessageInvoker(handler, disposeHandler: false);
        _sender = new CallbackSender(handler, _options, Time, NullLogger.Instance);
    }

    public static TaskDefinition DefinitionOf(string url) => new()
    {
        Type = TaskType.OneShot,
        Format = "1800000000",
        Url = url,
        Body = ByteString.CopyFromUtf8("""{"order":9000001}"""),
        TimeoutMs = 30_000,
        MaxAttempts = 3,
    };

    public Task SendAllAsync() =>
        Task.WhenAll(Enumerable.Range(0, _options.MaxPerHost).Select(_ => Task.Run(WorkAsync)));

    public ValueTask DisposeAsync()
    {
        _invoker.Dispose();
        _sender.Dispose();
        _stopping.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task WorkAsync()
    {
        var buffer = new byte[1024];
        while (Interlocked.Decrement(ref _left) >= 0)
        {
            var definition = _layer >= Layer.Definition
                ? EncodedDefinition.Decode(_record.DefinitionBytes)
                : _definition;
            var traceParent = _layer >= Layer.Trace ? RunTrace.Parent(null, _record.Id, 1) : _traceParent;
            if (_layer == Layer.Answer)
            {
                await _sender.SendAsync(_record, definition, traceParent, new(static () => true), _stopping.Token);
                continue;
            }

            if (_layer == Layer.LastCheck)
                CallbackStream.CheckBeforeFirstByte(static () => true);
            using AttemptTimeouts.Timeout? timeout = _layer >= Layer.Timer
                ? _timeouts.Begin(TimeSpan.FromMilliseconds(definition.TimeoutMs), _stopping.Token)
                : null;
            var token = timeout?.Token ?? CancellationToken.None;
            using var request = RequestOf(definition, traceParent);
            using var response = await _invoker.SendAsync(request, token);
            var body = await response.Content.ReadAsStreamAsync(token);
            await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, token);
        }
    }

    private HttpRequestMessage RequestOf(TaskDefinition definition, string traceParent) => _layer == Layer.Bare
        ? new(HttpMethod.Post, _url) { Content = new ReadOnlyMemoryContent(definition.Body.Memory) }
        : CallbackRequest.Build(_record, definition, Time.GetUtcNow().ToUnixTimeMilliseconds(), _options, traceParent);
}
