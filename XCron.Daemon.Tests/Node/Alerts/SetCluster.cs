using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Api;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>A cluster of one node without problems, until a test sets others.</summary>
internal sealed class SetCluster(NodeId self = default) : IClusterHealth
{
    /// <summary>Runs each time that a loop asks whether this node is a member.</summary>
    public Action? OnCheck { get; init; }

    public MemberFigures[] Members { get; set; } = [Member(self, "a:1")];

    public bool IsUpToDate { get; set; } = true;

    public bool IsAlone => Members.Length == 1;

    public bool MayHaveLostData => false;

    public static MemberFigures Member(NodeId id, string host) => new()
    {
        Id = id, Host = host, Role = "", IsVoter = true, Shards = 0, IsUp = true, HasAnswered = true,
        OldestOverdueMs = 0, Machine = WithFree(percent: 50),
    };

    public static MachineLoad WithFree(int percent) => new()
    {
        CpuShare = 0, MemoryTotalBytes = 1, MemoryAvailableBytes = 1, DiskTotalBytes = 100, DiskFreeBytes = percent,
        Load = 0, ProcessResidentBytes = 1,
    };

    public static ProblemScope ScopeOf(ITaskReader tasks, TimeProvider time) =>
        new ApiHost().Parts.Problems with { Tasks = tasks, Runs = new RecentRuns(tasks) { Time = time }, Time = time };

    public bool IsMember(NodeId node)
    {
        OnCheck?.Invoke();
        return Array.Exists(Members, member => member.Id == node);
    }

    public (long FirstMs, long LastMs)? FindWritesFailingOnMost() => null;

    public ClusterFigures Read() => new()
    {
        Self = self, Leader = self, Term = 1, Version = ClusterVersions.Newest, Members = Members,
        IsUpToDate = IsUpToDate,
    };

    public Task TurnAsync(Reconciler reconciler) => reconciler.TurnAsync(Read(), () => IsUpToDate);
}
