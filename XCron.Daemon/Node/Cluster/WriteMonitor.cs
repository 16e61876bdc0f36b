using XCron.Daemon.Planning.Proposals;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Passes this node's proposals on, and knows whether they mostly fail. Each urgency has its own tally, so renewals
/// that succeed do not hide creates or claims that fail. In each interval, it <em>follows</em> only the first proposal
/// of each urgency: it awaits the outcome and counts it. So all others allocate nothing. Thread-safe.
/// </summary>
/// <param name="interval">The time between two iterations.</param>
/// <param name="requestTimeout">How long a proposal waits for its outcome.</param>
/// <param name="time">The time of the cluster.</param>
internal sealed class WriteMonitor(
    IReplica replica, ILocalMembership membership, TimeSpan interval, TimeSpan requestTimeout, TimeProvider time)
    : IReplica
{
    private const int AllUrgencies = ~0;

    private readonly long _origin = time.GetTimestamp();
    private readonly Lock _gate = new();

    // Guarded by _gate. One for each urgency.
    private readonly WriteTally[] _tallies =
        Array.ConvertAll(Enum.GetValues<ProposalUrgency>(), _ => new WriteTally(interval, requestTimeout));

    // A bit for each urgency whose next proposal is followed. The iteration sets the bits, and proposals clear them.
    private int _wanted = AllUrgencies;

    // Set by each outcome that is a failure, and cleared by the iteration.
    private volatile bool _hasFailed;

    private TimeSpan Now => time.GetElapsedTime(_origin);

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var urgency = CommandUrgency.Of(command.Span);
        return TakeIfWanted(urgency) ? FollowAsync(command, urgency) : replica.ProposeAsync(command);
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        replica.ReadBarrierAsync(cancellationToken);

    /// <summary>The longest spell of failures that is going on. Null if there is none.</summary>
    public FailingWrites? Read()
    {
        var originUtc = time.GetUtcNow() - Now;
        lock (_gate)
        {
            var spells = _tallies.Select(tally => tally.FindSpell(Now));
            var longest = spells.MaxBy(static spell => spell?.Last - spell?.First);
            return longest is var (first, last)
                ? new() { FirstMs = UnixMsOf(first), LastMs = UnixMsOf(last) }
                : null;
        }

        long UnixMsOf(TimeSpan at) => (originUtc + at).ToUnixTimeMilliseconds();
    }

    /// <summary>Call this once in each interval, from one thread at a time.</summary>
    public async Task RunOnceAsync()
    {
        Volatile.Write(ref _wanted, AllUrgencies);
        if (!_hasFailed)
            return;

        // After a failure, only further writes show whether writing works again. A single node does not renew its
        // session, so in place of renewals it writes a command that changes nothing.
        _hasFailed = false;
        if (membership.IsAlone)
            await FollowAsync(TaskCommands.EncodeProbe(), ProposalUrgency.Vital);
    }

    /// <summary>True for the first caller with this urgency in each interval. The others usually only read.</summary>
    private bool TakeIfWanted(ProposalUrgency urgency)
    {
        var bit = 1 << (int)urgency;
        if ((Volatile.Read(ref _wanted) & bit) == 0)
            return false;

        var wantedBefore = Interlocked.And(ref _wanted, ~bit);
        return (wantedBefore & bit) != 0;
    }

    private async ValueTask<ProposeOutcome> FollowAsync(ReadOnlyMemory<byte> command, ProposalUrgency countsAs)
    {
        var proposed = Now;
        var outcome = await replica.ProposeAsync(command);

        // These two rejections say nothing about the cluster.
        if (outcome is ProposeOutcome.Rejected { Reason: RejectReason.Stopping or RejectReason.TooLarge })
            return outcome;

        lock (_gate)
        {
            if (outcome is ProposeOutcome.Applied)
            {
                _tallies[(int)countsAs].NoteSuccess(Now);
            }
            else
            {
                _tallies[(int)countsAs].NoteFailure(proposed, Now);
                _hasFailed = true;
            }
        }

        return outcome;
    }
}
