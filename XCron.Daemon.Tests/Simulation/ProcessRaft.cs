using XCron.Daemon.Node.Cluster;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Raft;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The node of the log as the daemon's stations see it.</summary>
internal sealed class ProcessRaft(NodeId self, ProcessClock clock, SimulatedTimeouts timeouts)
    : ProcessNode(self, clock, timeouts.Request, timeouts.Retry), ILocalNode
{
    public bool IsAlone => IsAttached && Status.Membership is { Outgoing.IsEmpty: true, Members: [var one] }
        && one.Id == Self;

    public bool IsDiskFull => IsAttached && Status.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full;

    /// <summary>Set before the node is attached.</summary>
    public MemberStation Members { get; set; } = null!;

    public string? WhyNotReady => Members.WhyNotReady(IsAttached ? Status : null);

    public string? WhyUndecided => Members.Lone.WhyUndecided;

    public string? WhySecondCluster => Members.WhySecondCluster;

    public Exclusion Exclusion => Members.Exclusion;

    public IReadOnlyList<SeatClaim> Claims => Members.Claims.Lasting;

    RaftStatus? ILocalNode.Status => IsAttached ? Status : null;

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        ProposeAsync(command, CommandUrgency.Of(command.Span));

    public Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken) =>
        Members.ChangeAsync(Enum.Parse<MemberRequest.Types.Action>($"{action}"), host, cancellationToken);

    public Task<TransferOutcome> HandOverAsync() => TransferLeadershipAsync(NodeId.None, CancellationToken.None);
}
