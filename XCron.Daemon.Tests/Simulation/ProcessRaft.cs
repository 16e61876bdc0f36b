using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Raft;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The node of the log as the daemon's executors see it.</summary>
internal sealed class ProcessRaft(NodeId self) : ILocalNode
{
    private RaftNode? _node;
    private NodeAccess? _access;

    public event Action? Changed;

    public NodeId Self => self;

    public RaftNode Node => _node!;

    public RaftStatus Status => Node.Status;

    public Membership Membership => Status.Membership;

    public Membership? CommittedMembership => _access!.CommittedMembership;

    public NodeId Leader => Node.Leadership.Leader;

    public Term Term => Node.Leadership.Term;

    public bool IsLeader => _node?.Leadership.Role == RaftRole.Leader;

    public bool IsAlone => IsAttached && Status.Membership is { Outgoing.IsEmpty: true, Members: [var one] }
        && one.Id == Self;

    public bool IsDiskFull => IsAttached && Status.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full;

    /// <summary>Set before the node is attached.</summary>
    public MembershipHost Members { get; set; } = null!;

    public string? WhyNotReady => Members.WhyNotReady(IsAttached ? Status : null);

    public string? WhyUndecided => Members.Lone.WhyUndecided;

    public string? WhySecondCluster => Members.WhySecondCluster;

    public Exclusion Exclusion => Members.Exclusion;

    public IReadOnlyList<SeatClaim> Claims => Members.Claims.Lasting;

    RaftStatus? ILocalNode.Status => IsAttached ? Status : null;

    private bool IsAttached => _node is not null;

    /// <summary>Returns the loops that keep the members right. To be called as the process.</summary>
    public Task[] Attach(RaftNode node, IRaftTransport transport)
    {
        var access = _access = new NodeAccess(_node = node, transport, leastEpoch: 0);
        access.Changed += () => Changed?.Invoke();
        return [.. Members.Start(access, CancellationToken.None), .. access.Watch(CancellationToken.None)];
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        Node.ReadBarrierAsync(cancellationToken);

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        Node.ProposeAsync(command, CommandUrgency.Of(command.Span));

    public Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken) =>
        Members.ChangeAsync(Enum.Parse<MemberRequest.Types.Action>($"{action}"), host, cancellationToken);

    public Task<TransferOutcome> HandOverAsync() => Node.TransferLeadershipAsync();
}
