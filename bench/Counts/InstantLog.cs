using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Planning.Proposals;
using XCron.Proto.Cluster;
using XCron.Proto.History;
using XCron.Raft;

namespace bench.Counts;

/// <summary>Stands in for a single Raft node. It applies each command at once, and stores none.</summary>
internal sealed class InstantLog : ILocalNode, IPeerDialer
{
    private static readonly NodeId Id = new(1);
    private static readonly Term OnlyTerm = new(1);

    private LogIndex _last;

    public event Action? Changed
    {
        add { }
        remove { }
    }

    public IStateMachine? State { get; set; }

    public NodeId Self => Id;

    public Membership Membership { get; } = new(Guid.NewGuid(), [new Member(Id, "127.0.0.1:8899")]);

    public RaftStatus? Status => new()
    {
        Self = Id, Role = RaftRole.Leader, Term = OnlyTerm, Leader = Id, Commit = _last, Applied = _last,
        LastIndex = _last, Durable = _last, SnapshotIndex = default, Membership = Membership, MembershipIndex = default,
        LogBytes = 0, Disk = default, PendingProposals = 0, Peers = [],
    };

    public bool IsLeader => true;

    public bool IsAlone => true;

    public bool IsDiskFull => false;

    public string? WhyNotReady => null;

    public string? WhyUndecided => null;

    public string? WhySecondCluster => null;

    public Exclusion Exclusion => default;

    public IReadOnlyList<SeatClaim> Claims => [];

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        var (entry, result) = (new LogEntry(_last = new(_last.Value + 1), OnlyTerm, EntryKind.Command, command),
            default(ApplyResult));
        State!.Apply(new(in entry), new(ref result));
        return new(new ProposeOutcome.Applied(_last, OnlyTerm, result));
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => new(true);

    public Task<MemberOutcome> ChangeMembersAsync(
        MemberAction action, string host, CancellationToken cancellationToken) => throw NoPeers();

    public Task<TransferOutcome> HandOverAsync() => throw NoPeers();

    public Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken) => throw NoPeers();

    public Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken) =>
        throw NoPeers();

    public Task<ProbeReply> ProbeServiceAsync(
        string address, ProbeRequest request, CancellationToken cancellationToken) => throw NoPeers();

    public Task<TestReply> TestCallbackAsync(
        string address, TestRequest request, CancellationToken cancellationToken) => throw NoPeers();

    public Task<CopyReply> CopyHistoryAsync(string address, CopyRequest request, CancellationToken cancellationToken) =>
        throw NoPeers();

    private static NotSupportedException NoPeers() => new("This node has no peers.");
}
