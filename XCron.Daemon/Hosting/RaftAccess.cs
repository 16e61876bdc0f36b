using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Proto.Cluster;
using XCron.Proto.History;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>The library's node, as the other parts of the daemon see it. A simulation has its own.</summary>
internal sealed class RaftAccess(ClusterNode cluster, BindCheck bind) : ILocalNode, IPeerDialer
{
    private const string DirectoryIsGone =
        "raft_dir was deleted or moved, so this node stores and sends nothing. Its tasks are only in its memory now. "
        + "Save them with \"xcron backup FILE\", then restart the node, and restore that file";

    public event Action? Changed;

    public NodeId Self => cluster.Id;

    public RaftStatus? Status => cluster.Node?.Status;

    public bool IsAlone => Status is { Membership: { Outgoing.IsEmpty: true, Members.Length: 1 } } status
        && status.Membership.Members[0].Id == status.Self;

    public bool IsDiskFull => Status?.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full;

    public bool HasEnded => cluster.Completion.IsCompleted;

    public string? WhyNoWrites => cluster.Unfit?.Reason == RejectReason.DirectoryGone && IsAlone
        ? DirectoryIsGone
        : null;

    public string? WhyNotReady => WhyNoWrites ?? bind.Explain(cluster.WhyNotReady);

    public string? WhyUndecided => cluster.WhyUndecided;

    public string? WhySecondCluster => cluster.WhySecondCluster;

    public Exclusion Exclusion => cluster.Exclusion;

    public IReadOnlyList<SeatClaim> Claims => cluster.Claims;

    public bool IsLeader => cluster.Node?.Leadership.Role == RaftRole.Leader;

    public Membership Membership => Node.Status.Membership;

    private RaftNode Node => cluster.Node ?? throw new InvalidOperationException("The node has not started.");

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        cluster.ProposeAsync(command, CommandUrgency.Of(command.Span));

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        cluster.ReadBarrierAsync(cancellationToken);

    public Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken) => action switch
        {
            MemberAction.Add => cluster.AddAsync(host, cancellationToken),
            MemberAction.Remove => cluster.RemoveAsync(host, cancellationToken),
            MemberAction.TransferLeader => cluster.TransferLeadershipAsync(host, cancellationToken),
        };

    public Task<TransferOutcome> HandOverAsync() => Node.TransferLeadershipAsync();

    public Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken) =>
        cluster.IdentifyAsync(address, cancellationToken);

    public Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken) =>
        cluster.CallAsync(
            address, (peer, call) => new ClusterPeer.ClusterPeerClient(peer).StatusAsync(request, call),
            cancellationToken);

    public Task<ProbeReply> ProbeServiceAsync(
        string address, ProbeRequest request, CancellationToken cancellationToken) => cluster.CallAsync(
        address, (peer, call) => new ClusterPeer.ClusterPeerClient(peer).ProbeServiceAsync(request, call),
        cancellationToken);

    public Task<TestReply> TestCallbackAsync(
        string address, TestRequest request, CancellationToken cancellationToken) => cluster.CallAsync(
        address, (peer, call) => new ClusterPeer.ClusterPeerClient(peer).TestCallbackAsync(request, call),
        cancellationToken);

    public Task<CopyReply> CopyHistoryAsync(
        string address, CopyRequest request, CancellationToken cancellationToken) => cluster.CallAsync(
        address, (peer, call) => new ClusterPeer.ClusterPeerClient(peer).CopyHistoryAsync(request, call),
        cancellationToken);

    /// <summary>
    /// Raises <see cref="Changed"/> for every change of the leader and the members, until the node stops.
    /// </summary>
    public Task WatchAsync(CancellationToken stopping) => FirstFailure.OfAsync(
        PassOnAsync(Node.WatchLeadershipAsync(stopping)), PassOnAsync(Node.WatchMembershipAsync(stopping)));

    private async Task PassOnAsync<T>(IAsyncEnumerable<T> changes)
    {
        await foreach (var _ in changes)
            Changed?.Invoke();
    }
}
