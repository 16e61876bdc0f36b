using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>Two members, of which the second leads and does not answer.</summary>
internal sealed class FixedCluster : IClusterView
{
    public const string Id = "6a1f0b52-3c1e-4c52-9a57-777777777777";

    public NodeId Leader { get; set; } = new(2);

    public LostBackup[] Lost { get; init; } = [];

    public Guid? ClusterId { get; } = new(Id);

    public ClusterFigures Read() => new()
    {
        ClusterId = ClusterId,
        Self = new NodeId(1),
        Leader = Leader,
        Term = 3,
        Version = ClusterVersion.V03,
        Members =
        [
            new MemberFigures
            {
                Id = new NodeId(1),
                Host = "10.0.0.1:8899",
                HttpHost = "10.0.0.1:8000",
                Lost = Lost,
                Role = "follower",
                IsVoter = true,
                Term = 3,
                CommitIndex = 12,
                AppliedIndex = 11,
                Lag = 1,
                Shards = 128,
                IsUp = true,
                SinceMs = FixedTime.StartMs,
                Version = "0.2.0",
                ClockOffset = TimeSpan.FromMilliseconds(-1500),
                ClockOffsetError = TimeSpan.FromMilliseconds(0.3),
                Machine = new MachineLoad
                {
                    CpuShare = 0.25,
                    MemoryTotalBytes = 8,
                    MemoryAvailableBytes = 4,
                    DiskTotalBytes = 100,
                    DiskFreeBytes = 50,
                    Load = 0.5,
                    ProcessResidentBytes = 1,
                },
            },
            new MemberFigures
            {
                Id = new NodeId(2), Host = "10.0.0.2:8899", Role = "leader", IsVoter = true, Shards = 128, IsUp = false,
            },
        ],
    };

    public Task<ClusterFigures> AskAsync(CancellationToken cancellationToken) => Task.FromResult(Read());

    public string? HostOf(NodeId id) => Read().Members.FirstOrDefault(member => member.Id == id)?.Host;
}
