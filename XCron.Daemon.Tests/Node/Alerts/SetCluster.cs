using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Api;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>A cluster of one node without problems, until a test sets others.</summary>
internal sealed class SetCluster(NodeId self = default) : IClusterHealth
{
    /// <summary>Runs each time that a loop asks whether this node is a member.</summary>
    public Action? OnCheck { get; init; }

    public MemberStats[] Members { get; set; } = [Member(self, "a:1")];

    public bool IsUpToDate { get; set; } = true;

    public bool IsAlone => Members.Length == 1;

    public bool MayHaveLostData => false;

    public static MemberStats Member(NodeId id, string host)
    {
        var shown = new MemberResponse
        {
            Host = host, HttpHost = null, Id = $"{id}", Role = "", Voter = true, Term = null, CommitIndex = null,
            AppliedIndex = null, Lag = null, Shards = 0, Up = true, Since = null, Version = null, ClockOffset = null,
            ClockOffsetError = null, Machine = null, Drained = false,
        };
        return new MemberStats(id, shown, new() { MissedServices = "" }).WithFreeDisk(percent: 50);
    }

    public static ProblemScope ScopeOf(ITaskReader tasks, TimeProvider time) =>
        new ApiHost().Parts.Problems with { Tasks = tasks, Runs = new RecentRuns(tasks) { Time = time }, Time = time };

    public bool IsMember(NodeId node)
    {
        OnCheck?.Invoke();
        return Array.Exists(Members, member => member.Id == node);
    }

    public (long FirstMs, long LastMs)? FindWritesFailingOnMost() => null;

    public ClusterStats Read() => new()
    {
        Self = self, Leader = self, Term = 1, Version = ClusterVersions.Newest, Members = Members,
        IsUpToDate = IsUpToDate,
    };

    public Task RunOnceAsync(Reconciler reconciler) => reconciler.RunOnceAsync(Read(), () => IsUpToDate);
}

internal static class MemberChanges
{
    public static MemberStats Showing(this MemberStats member, Func<MemberResponse, MemberResponse> change) =>
        member with { Shown = change(member.Shown) };

    public static MemberStats Saying(this MemberStats member, Action<NodeCondition> change)
    {
        var condition = member.Condition!.Clone();
        change(condition);
        return member with { Condition = condition };
    }

    public static MemberStats WithFreeDisk(this MemberStats member, int percent) =>
        member.Showing(shown => shown with
        {
            Machine = new()
            {
                Cpu = 0, MemoryTotal = 1, MemoryAvailable = 1, DiskTotal = 100, DiskFree = percent, Load = 0,
                ProcessMemory = 1,
            },
        });

    /// <param name="failures">Null before the first backup.</param>
    public static MemberStats WithBackups(this MemberStats member, int? failures, string? error = null) => member
        .Showing(shown => shown with { Backups = new() { Newest = null, Error = error } })
        .Saying(said => said.Backups = failures is { } count ? new() { Failures = count } : new());

    public static MemberStats Down(this MemberStats member, long? sinceMs = null) =>
        member.Showing(shown => shown with { Up = false, Since = Moment.OrNull(sinceMs ?? 0) })
            with { Condition = null, Presence = Presence.Down };
}
