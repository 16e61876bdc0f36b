using XCron.Daemon.Api.Operations.Status;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Reach;
using XCron.Daemon.State;

namespace XCron.Daemon.Hosting;

/// <summary>Answers the questions of the <see cref="AlertLoop"/> from the parts of the node that know.</summary>
/// <param name="backups">Null if this node writes no backups.</param>
/// <param name="statusOf">
/// See <see cref="Scheduler.StatusOf"/>. It is a callback because the API is built after the alerts, which it uses.
/// </param>
internal sealed class NodeFigures(
    Surroundings around,
    Readiness readiness,
    FiringPipeline firing,
    Handover handover,
    TaskMemory memory,
    PeerPoll poll,
    ClusterView cluster,
    NodeBackups? backups,
    Func<NamePrefix?, StatusOperation> statusOf) : INodeFigures
{
    public required OutageWatch Outages { get; init; }

    public required UnsentRuns Unsent { get; init; }

    public bool IsUpToDate => readiness.IsUpToDate;

    public long OldestOverdueMs => firing.OldestOverdueMs;

    public double? FreeDiskShare => (double?)around.Machine().DiskFreeBytes / around.Machine().DiskTotalBytes;

    public string? MissedServices => handover.MissedServices;

    public bool LacksKeys => poll.LacksKeys;

    public BackupFigures? Backups => backups?.Loop.Figures;

    public long TaskMemoryLimitBytes => memory.LimitBytes;

    public bool MayHaveLostData => backups is { Loss.IsUndecided: true }
        || cluster.Read().Members.Any(static member => member.Lost.Count > 0);

    public bool MayReportOutage => Outages.MayReport;

    public (long Delayed, long Later) CountUnsent(long outageEndMs, TimeSpan lateAfter) =>
        Unsent.Count(outageEndMs, lateAfter);

    public long TakeLateAtStartMs() => firing.TakeLateAtStartMs();

    public IReadOnlyList<string>? FindOddSettings() => around.Raft.IsAlone ? [] : poll.FindOddSettings();

    public IEnumerable<Finding> FindProblems(NamePrefix? team) => statusOf(team).FindForAlerts();

    public IReadOnlyList<MemberHealth> ReadMembers() => cluster.ReadHealth();
}
