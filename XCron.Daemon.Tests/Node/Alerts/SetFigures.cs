using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>The figures of a node without problems, until a test sets others.</summary>
internal sealed class SetFigures : INodeFigures
{
    /// <summary>Runs each time that <see cref="OldestOverdueMs"/> is read: once in each check of the node.</summary>
    public Action? OnCheck { get; init; }

    public bool IsUpToDate { get; set; } = true;

    public long OldestOverdueMs
    {
        get
        {
            OnCheck?.Invoke();
            return field;
        }
        set;
    }

    public double? FreeDiskShare { get; set; }

    public string? MissedServices { get; set; }

    public bool LacksKeys => false;

    public BackupFigures? Backups { get; set; }

    public long TaskMemoryLimitBytes => long.MaxValue;

    public bool MayHaveLostData => false;

    public MemberHealth[] Members { get; set; } = [];

    public bool MayReportOutage => false;

    public (long Delayed, long Later) CountUnsent(long outageEndMs, TimeSpan lateAfter) => (0, 0);

    public long TakeLateAtStartMs() => 0;

    public IReadOnlyList<string>? FindOddSettings() => null;

    public IEnumerable<Finding> FindProblems(NamePrefix? team) => [];

    public IReadOnlyList<MemberHealth> ReadMembers() => Members;
}
