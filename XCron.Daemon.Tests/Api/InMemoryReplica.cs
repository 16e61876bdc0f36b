using XCron.Daemon.Planning.Proposals;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>A cluster of one that applies at once, unless the test says how a proposal is to end.</summary>
internal sealed class InMemoryReplica(Func<byte[], ApplyResult> apply) : IReplica
{
    public List<byte[]> Proposed { get; } = [];

    /// <summary>How every proposal ends, instead of being applied.</summary>
    public ProposeOutcome? Ending { get; set; }

    /// <summary>How the proposals after so many end.</summary>
    public (int Count, ProposeOutcome Ending)? EndingAfter { get; set; }

    /// <summary>What every proposal waits for.</summary>
    public TaskCompletionSource? Gate { get; set; }

    public bool HasBarrier { get; set; } = true;

    public int Barriers { get; private set; }

    public async ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var bytes = command.ToArray();
        Proposed.Add(bytes);
        if (Gate is not null)
            await Gate.Task;
        if (EndingAfter is { } after && Proposed.Count > after.Count)
            return after.Ending;
        return Ending ?? new ProposeOutcome.Applied(
            new LogIndex(Proposed.Count), new Term(1), apply(bytes));
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken)
    {
        Barriers++;
        return ValueTask.FromResult(HasBarrier);
    }
}
