using XCron.Daemon.Alerts;
using XCron.Daemon.Cluster;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Firing.Station;
using XCron.Daemon.Operations;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Cluster;
using XCron.Raft;
using MachineFigures = XCron.Daemon.Diagnostics.MachineFigures;

namespace XCron.Daemon.Hosting;

/// <summary>
/// The cluster as this node knows it: from its log, and from the other nodes, which it asks on request.
/// </summary>
internal sealed class ClusterView(
    ILocalNode raft,
    ITaskReader tasks,
    Liveness liveness,
    IPeerDialer dialer,
    string httpAddress,
    string sharedSecret,
    Func<MachineFigures> machine,
    TimeProvider time)
    : IClusterView
{
    /// <summary>
    /// How long to wait for answers. For nodes that do not answer, only the data from the log is returned.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    private readonly long _startedMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    public string? HostOf(NodeId id) => raft.Status?.Membership.Find(id)?.Address;

    /// <summary>Returns the values that alerts watch.</summary>
    public NodeFigures ForAlerts(FiringStation firing) => new()
    {
        OldestOverdueMs = () => Math.Max(firing.OldestOverdueMs, firing.TakeLateAtStartMs()),
        FreeDiskShare = () => (double?)machine().DiskFreeBytes / machine().DiskTotalBytes,
        Members = () =>
        [
            .. Read().Members.Select(one => new MemberHealth(
                one.Id, one.Host, one.IsUp,
                liveness.Find(one.Id) is { } heard
                    ? DateTimeOffset.FromUnixTimeMilliseconds(heard.Session.LastRenewal.NowMs)
                    : null)),
        ],
    };

    /// <summary>Returns this node's status for another node.</summary>
    public StatusReply Own() => new()
    {
        Version = DaemonVersion.Number,
        HttpAddress = httpAddress,
        StartedMs = _startedMs,
        NowMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
        CommitIndex = raft.Status?.Commit.Value ?? 0,
        AppliedIndex = raft.Status?.Applied.Value ?? 0,
        Machine = MachineReports.Of(machine()),
    };

    public ClusterFigures Read() => raft.Status is { } status ? Show(status, []) : Unknown();

    public async Task<ClusterFigures> AskAsync(CancellationToken cancellationToken)
    {
        if (raft.Status is not { } status)
            return Unknown();

        var answers = await Task.WhenAll(status.Membership.Members.Select(member => member.Id == status.Self
            ? Task.FromResult<Answer?>(new Answer(member.Id, Own(), TimeSpan.Zero, TimeSpan.Zero))
            : AskAsync(member, cancellationToken)));
        return Show(status, answers);
    }

    private async Task<Answer?> AskAsync(Member member, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            var asked = time.GetTimestamp();
            var reply = await dialer.StatusAsync(
                member.Address, new StatusRequest { SharedSecret = sharedSecret }, either.Token);

            // The other node read its clock about halfway between the request and now (Cristian's algorithm).
            var half = time.GetElapsedTime(asked) / 2;
            var offset = DateTimeOffset.FromUnixTimeMilliseconds(reply.NowMs) - (time.GetUtcNow() - half);
            return new Answer(member.Id, reply, offset, half);
        }
        catch (PeerCallException)
        {
            return null;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private ClusterFigures Unknown() =>
        new() { Self = raft.Self, Leader = NodeId.None, Term = 0, Version = tasks.Version, Members = [] };

    private ClusterFigures Show(RaftStatus status, Answer?[] answers) => new()
    {
        Self = status.Self,
        Leader = status.Leader,
        Term = status.Term.Value,
        Version = tasks.Version,
        Members =
        [
            .. status.Membership.Members.Select(member =>
                Show(status, member, Array.Find(answers, answer => answer?.Id == member.Id))),
        ],
    };

    private MemberFigures Show(RaftStatus status, Member member, Answer? answer)
    {
        var heard = liveness.Find(member.Id);
        var isUp = answer is not null || member.Id == status.Self || !liveness.IsSilent(member.Id);
        return new MemberFigures
        {
            Id = member.Id,
            Host = member.Address,
            HttpHost = answer?.Reply.HttpAddress,
            Role = RoleOf(status, member),
            IsVoter = member.Suffrage == Suffrage.Voter,
            Term = isUp ? status.Term.Value : null,
            CommitIndex = answer?.Reply.CommitIndex,
            AppliedIndex = answer?.Reply.AppliedIndex,
            Lag = answer is null ? null : Math.Max(0, status.Commit.Value - answer.Reply.AppliedIndex),
            Shards = tasks.Ownership.Owners.Count(owner => owner.Node == member.Id),
            IsUp = isUp,
            SinceMs = isUp ? answer?.Reply.StartedMs : heard?.At.ToUnixTimeMilliseconds(),
            Version = answer?.Reply.Version,
            ClockOffset = answer?.ClockOffset,
            ClockOffsetError = answer?.ClockOffsetError,
            Machine = answer is null ? null : LoadOf(answer.Reply.Machine),
        };
    }

    private static string RoleOf(RaftStatus raft, Member member)
    {
        if (member.Suffrage == Suffrage.Learner)
            return "learner";
        if (member.Id == raft.Leader)
            return "leader";
        var isCampaigning = member.Id == raft.Self && raft.Role is RaftRole.Candidate or RaftRole.PreCandidate;
        return isCampaigning ? "candidate" : "follower";
    }

    private static MachineLoad LoadOf(Proto.Cluster.MachineFigures machine) => new()
    {
        CpuShare = machine.CpuShare,
        MemoryTotalBytes = machine.MemoryTotalBytes,
        MemoryAvailableBytes = machine.MemoryAvailableBytes,
        DiskTotalBytes = machine.DiskTotalBytes,
        DiskFreeBytes = machine.DiskFreeBytes,
        Load = machine.Load1M,
        ProcessResidentBytes = machine.ProcessResidentBytes,
    };

    private sealed record Answer(NodeId Id, StatusReply Reply, TimeSpan ClockOffset, TimeSpan ClockOffsetError);
}
