using Microsoft.Extensions.Logging;
using XCron.Raft.Core;

namespace XCron.Raft.Runtime;

/// <summary>
/// Tells the core to which voters the transport cannot connect, and logs the broken links that a leader learns of.
/// Owned by the loop.
/// </summary>
internal sealed class LinkWatch(RaftCore core, IRaftTransport transport, ILogger logger)
{
    private long _nextLookMs = long.MinValue;
    private (NodeId From, NodeId To)[] _logged = [];

    private (NodeId From, NodeId To)[] Broken => core.Role is Leader leader ? leader.Links.Broken : [];

    public void Look(long nowMs)
    {
        if (Broken is { Length: > 0 } broken && broken != _logged)
        {
            _logged = broken;
            RaftTrace.LinksBroken(logger, Describe());
        }

        if (nowMs < _nextLookMs)
            return;

        _nextLookMs = nowMs + core.Options.HeartbeatIntervalMs;
        core.Unreached = [.. core.Membership.Voters.Where(voter => voter != core.Self && transport.CannotReach(voter))];
    }

    public void TransferRefused() => RaftTrace.LeadershipKept(logger, Describe());

    private string Describe() =>
        string.Join(", ", Broken.Select(link => $"{NameOf(link.From)} cannot connect to {NameOf(link.To)}"));

    private string NameOf(NodeId id) => core.Membership.Find(id)?.Address ?? id.ToString();
}
