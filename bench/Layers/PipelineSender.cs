using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Machine;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace bench.Layers;

/// <summary>
/// The layers around a request: the daemon's firing on its real state. In place of a log, this applies each command at
/// once, unless it belongs to a later layer.
/// </summary>
internal sealed class PipelineSender : ILayeredSender, IReplica, IFiringMetrics
{
    private static readonly OwnerSession Self = new(new NodeId(1), 1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly SchedulerState _state = new();
    private readonly Lock _applying = new();
    private readonly TaskCompletionSource _recorded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Layer _layer;
    private readonly FiringPipeline _executor;
    private int _unrecorded;

    public PipelineSender(Layer layer, int runs, string url)
    {
        (_layer, _unrecorded) = (layer, runs);
        var time = TimeProvider.System;
        _executor = new FiringPipeline(
            _state, this, static () => true, Self, new FiringOptions(), time, this, NullLogger.Instance, seed: 1);
        _state.Observe(_executor);
        Apply(TaskCommands.EncodeRenew(new RenewSession
        {
            Session = SessionMessage.Of(Self), Proposed = 1, HoldMs = 2000, OwnerTimeoutMs = 2000, SlowestMs = 1,
            Rules = ShardRules.Newest,
        }));

        // The first turns read the whole state. Later, they would offer runs again whose results were left out.
        while (_executor.RunTimingOnce() == 0)
        {
        }

        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var task = new CreateTask
        {
            CreateTimeMs = nowMs, FirstDueMs = nowMs, Definition = LoopSender.DefinitionOf(url).ToByteString(),
        };
        var created = Apply(new TaskCommand { Create = new() { Tasks = { Enumerable.Repeat(task, runs) } } }
            .ToByteArray());
        if (layer < Layer.Claim)
        {
            var claims = ItemResults.Decode(created.Data.Span).Select(one => new ClaimRun
            {
                TaskId = one.Id.Value, Revision = 1, Action = ClaimAction.Start, ScheduledMs = nowMs,
            });
            Apply(TaskCommands.EncodeClaims(Self, nowMs, claims));
        }
    }

    public async Task SendAllAsync()
    {
        _executor.StartLoops();
        if (_layer >= Layer.Claim)
            _executor.StartTiming();
        var ended = await Task.WhenAny(_recorded.Task, _executor.Failure, Task.Delay(Patience, TimeProvider.System));
        await ended;
        if (ended != _recorded.Task)
            throw new TimeoutException($"{_layer}: {_unrecorded} runs have no result. {_executor.Figures}");
    }

    public ValueTask DisposeAsync() => _executor.DisposeAsync();

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var isResults = WireFormat.GetTagFieldNumber(command.Span[0]) == TaskCommand.FinishFieldNumber;
        var result = isResults && _layer < Layer.Result ? default : Apply(command);
        return new(new ProposeOutcome.Applied(_state.Applied, new Term(1), result));
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => new(true);

    public void ResultsProposed(int results, bool applied)
    {
        if (Interlocked.Add(ref _unrecorded, -results) <= 0)
            _recorded.TrySetResult();
    }

    public void ClaimsProposed(int claims, bool applied)
    {
    }

    public void Lateness(double seconds)
    {
    }

    public void AttemptFinished(bool ok, double seconds)
    {
    }

    private ApplyResult Apply(ReadOnlyMemory<byte> command)
    {
        var results = new ApplyResult[1];
        lock (_applying)
        {
            var index = new LogIndex(_state.Applied.Value + 1);
            _state.Apply([new LogEntry(index, new Term(1), EntryKind.Command, command)], results);
        }

        return results[0];
    }
}
