using XCron.Daemon.Cluster;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Encodings;
using XCron.Raft;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Core;
using XCron.Raft.Runtime;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The node of the log as the daemon's stations see it; does what RaftNode does, without its threads.
/// </summary>
internal sealed class ProcessRaft(NodeId self, ProcessClock clock, SimulatedTimeouts timeouts)
    : ILocalNode, IMemberAccess
{
    private NodeAssembly? _node;
    private LeadershipChange? _seen;
    private Membership? _seenMembership;

    public event Action? Changed;

    public NodeId Self => self;

    public NodeId Leader => Node.Loop.Leadership.Current.Leader;

    public bool IsLeader => Node.Loop.Leadership.Current.Role == RaftRole.Leader;

    public Term Term => Node.Loop.Leadership.Current.Term;

    public bool IsAlone => _node is not null && Status.Membership is { Outgoing.IsEmpty: true, Members: [var one] }
        && one.Id == Self;

    public bool IsDiskFull =>
        _node is not null && Status.Disk is DiskHealth.Low or DiskHealth.Scarce or DiskHealth.Full;

    public Membership Membership => Node.Loop.Status.Current.Membership;

    public long Epoch => Node.Epoch;

    public Membership? CommittedMembership =>
        Status is var status && status.MembershipIndex <= status.Commit ? status.Membership : null;

    /// <summary>Set before the node is attached.</summary>
    public MemberStation Members { get; set; } = null!;

    public string? WhyNotReady => Members.WhyNotReady(_node is null ? null : Status);

    public string? WhyUndecided => Members.Lone.WhyUndecided;

    RaftStatus? ILocalNode.Status => _node is null ? null : Status;

    private NodeAssembly Node => _node!;

    private RaftStatus Status => Node.Loop.Status.Current;

    public void Attach(NodeAssembly node) => _node = node;

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var proposal = Node.Proposals.Rent();
        proposal.Begin(command, Node.Clock.NowMs, CommandUrgency.Of(command.Span));
        if (!Node.Loop.TryPost(proposal))
            proposal.Complete(new ProposeOutcome.Rejected(RejectReason.Overloaded));
        return proposal.Outcome;
    }

    public async ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken)
    {
        var began = clock.GetTimestamp();
        while (clock.GetElapsedTime(began) < timeouts.Request && !cancellationToken.IsCancellationRequested)
        {
            if (await TryReadBarrierAsync(cancellationToken))
                return true;
            await Task.Delay(timeouts.Retry, clock, CancellationToken.None);
        }

        return false;
    }

    private async ValueTask<bool> TryReadBarrierAsync(CancellationToken cancellationToken)
    {
        var done = Node.Parts.Reads.Join(out var isNew);
        if (isNew && !Node.Loop.TryPost(new NodeInput.ReadsWaiting()))
            return false;

        // Completes in the process's context, since that is where it is awaited.
        var ended = new TaskCompletionSource<bool>();
        using var timer = clock.CreateTimer(
            _ => ended.TrySetResult(false), null, timeouts.Request, Timeout.InfiniteTimeSpan);
        using var registration = cancellationToken.UnsafeRegister(
            static state => ((TaskCompletionSource<bool>)state!).TrySetResult(false), ended);
        _ = PassOnAsync(done, ended);
        return await ended.Task;
    }

    public Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken) =>
        Members.ChangeAsync(Enum.Parse<MemberRequest.Types.Action>($"{action}"), host, cancellationToken);

    public Task<TransferOutcome> HandOverAsync() => TransferLeadershipAsync(NodeId.None, CancellationToken.None);

    public bool CannotReach(NodeId id) => Node.Parts.Transport.CannotReach(id);

    public bool IsCaughtUp(NodeId id) => PeerOf(id) is { IsCaughtUp: true };

    public bool IsCompleteWithout(NodeId id) => NodeAccess.IsCompleteWithout(Status, id);

    public TimeSpan? SilentFor(NodeId id) => PeerOf(id)?.SinceContact;

    public LogIndex? LastIndexOf(NodeId id) => id == Self ? Status?.LastIndex : PeerOf(id)?.Match;

    public Task<ChangeOutcome> AddLearnerAsync(Member member, CancellationToken cancellationToken) =>
        ChangeAsync(new MemberEdit.AddLearner(member), cancellationToken);

    public Task<ChangeOutcome> ReplaceAsync(NodeId old, Member replacement, CancellationToken cancellationToken) =>
        ChangeAsync(new MemberEdit.Replace(old, replacement), cancellationToken);

    public Task<ChangeOutcome> PromoteAsync(NodeId id, CancellationToken cancellationToken) =>
        ChangeAsync(new MemberEdit.Promote(id), cancellationToken);

    public Task<ChangeOutcome> RemoveAsync(NodeId id, CancellationToken cancellationToken) =>
        ChangeAsync(new MemberEdit.Remove(id), cancellationToken);

    public async Task<TransferOutcome> TransferLeadershipAsync(NodeId target, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<TransferOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        return Node.Loop.TryPost(new NodeInput.TransferLeadership(target, done))
            ? await done.Task
            : new TransferOutcome.Refused(TransferRefusal.Stopping, Leader);
    }

    /// <summary>Tells the stations of what changed since the last look.</summary>
    public void Look()
    {
        var leadership = Node.Loop.Leadership.Current;
        var membership = Membership;
        if (ReferenceEquals(leadership, _seen) && ReferenceEquals(membership, _seenMembership))
            return;

        (_seen, _seenMembership) = (leadership, membership);
        Changed?.Invoke();
    }

    private async Task<ChangeOutcome> ChangeAsync(MemberEdit edit, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<ChangeOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!Node.Loop.TryPost(new NodeInput.ChangeMembers(edit, null, done)))
            return new ChangeOutcome.Refused(ChangeRefusal.Stopping, Leader);

        // As in a read barrier, instead of WaitAsync.
        var ended = new TaskCompletionSource<ChangeOutcome>();
        using var timer = clock.CreateTimer(
            _ => ended.TrySetResult(new ChangeOutcome.Unknown()), null, timeouts.Request, Timeout.InfiniteTimeSpan);
        using var registration = cancellationToken.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource<ChangeOutcome>)state!).TrySetCanceled(token), ended);
        _ = PassOnAsync(done.Task, ended);
        return await ended.Task;
    }

    private PeerStatus? PeerOf(NodeId id) => Status.Peers.FirstOrDefault(peer => peer.Id == id);

    private static async Task PassOnAsync<T>(Task<T> done, TaskCompletionSource<T> ended) =>
        ended.TrySetResult(await done);
}
