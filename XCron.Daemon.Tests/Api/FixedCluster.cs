using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Alerts;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>Two members, of which the second leads and does not answer.</summary>
internal sealed class FixedCluster : IClusterView
{
    public const string Id = "6a1f0b52-3c1e-4c52-9a57-777777777777";

    public NodeId Leader { get; set; } = new(2);

    public LostBackup[] Lost { get; init; } = [];

    public Guid? ClusterId { get; } = new(Id);

    public ClusterStats Read() => new()
    {
        ClusterId = ClusterId,
        Self = new NodeId(1),
        Leader = Leader,
        Term = 3,
        Version = ClusterVersion.V03,
        Members =
        [
            SetCluster.Member(new NodeId(1), "10.0.0.1:8899").Showing(static shown => shown with
            {
                HttpHost = "10.0.0.1:8000",
                Role = "follower",
                Term = 3,
                CommitIndex = 12,
                AppliedIndex = 11,
                Lag = 1,
                Shards = 128,
                Since = new(FixedTime.StartMs),
                Version = "0.2.0",
                ClockOffset = -1.5m,
                ClockOffsetError = 0.0003m,
                Machine = shown.Machine! with { Cpu = 0.25, MemoryTotal = 8, MemoryAvailable = 4, Load = 0.5 },
            }) with { Lost = Lost },
            SetCluster.Member(new NodeId(2), "10.0.0.2:8899").Down()
                .Showing(static shown => shown with { Role = "leader", Shards = 128, Machine = null })
                with { Presence = Presence.InDoubt },
        ],
    };

    public Task<ClusterStats> AskAsync(CancellationToken cancellationToken) => Task.FromResult(Read());

    public string? HostOf(NodeId id) => Read().Members.FirstOrDefault(member => member.Id == id)?.Host;
}
