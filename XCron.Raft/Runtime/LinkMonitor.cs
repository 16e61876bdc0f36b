using Microsoft.Extensions.Logging;
using XCron.Raft.Core;

namespace XCron.Raft.Runtime;

/// <summary>
/// Tells the core which links of this node work, and logs the broken links that a leader learns of.
/// Owned by the loop.
/// </summary>
internal sealed class LinkMonitor(RaftCore core, IRaftTransport transport, ILogger logger)
{
    // A voter without a leader asks for votes at least once in two election timeouts.
    private const int LeaderlessTimeouts = 3;

    private readonly Dictionary<NodeId, long> _leaderlessUntilMs = [];
    private long _nextLookMs = long.MinValue;
    private (NodeId From, NodeId To)[] _logged = [];
    private bool _givesWay;

    private (NodeId From, NodeId To)[] Broken => core.Role is Leader leader ? leader.Links.Broken : [];

    public void Received(Message message, long nowMs)
    {
        if (message is Message.VoteRequest { PreVote: true } && core.Membership.IsVoter(message.From))
            _leaderlessUntilMs[message.From] = nowMs + (LeaderlessTimeouts * core.Options.ElectionTimeoutMs);
    }

    public void Look(long nowMs)
    {
        if (Broken is { Length: > 0 } broken && broken != _logged)
        {
            _logged = broken;
            RaftTrace.LinksBroken(logger, Describe());
        }

        var givesWay = core.Role is Leader { GivesWay: true };
        if (givesWay && !_givesWay)
            RaftTrace.LeaderGivesWay(logger, NameOf(core.TransferTarget));
        _givesWay = givesWay;
        if (nowMs < _nextLookMs)
            return;

        _nextLookMs = nowMs + core.Options.HeartbeatIntervalMs;
        core.Unreached = [.. core.Membership.Voters.Where(voter => voter != core.Self && transport.CannotReach(voter))];
        foreach (var (voter, untilMs) in _leaderlessUntilMs)
        {
            if (nowMs >= untilMs || core.Unreached.Contains(voter))
                _leaderlessUntilMs.Remove(voter); // allowed while enumerating
        }

        core.Leaderless = [.. core.Membership.Voters.Where(_leaderlessUntilMs.ContainsKey)];
    }

    public void TransferRefused() => RaftTrace.LeadershipKept(logger, Describe());

    private string Describe() =>
        string.Join(", ", Broken.Select(link => $"{NameOf(link.From)} cannot connect to {NameOf(link.To)}"));

    private string NameOf(NodeId id) => core.Membership.Find(id)?.Address ?? id.ToString();
}
