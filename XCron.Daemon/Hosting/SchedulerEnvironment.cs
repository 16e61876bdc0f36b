using System.Net;
using Grpc.Core;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Tls;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Everything through which a <see cref="Scheduler"/> touches the world. <see cref="SchedulerHost"/> passes the real
/// things, and the simulation its own.
/// </summary>
internal sealed record SchedulerEnvironment
{
    public required ILocalNode Raft { get; init; }

    public required IPeerDialer Dialer { get; init; }

    public required PeerOptions Peer { get; init; }

    /// <inheritdoc cref="XCron.Raft.ClusterNode.KnowsMachineAsync"/>
    public Func<IPAddress, ValueTask<bool>> KnowsMachine { get; init; } = static _ => ValueTask.FromResult(false);

    /// <inheritdoc cref="XCron.Raft.ClusterNode.CheckCallerAsync"/>
    public required Func<ServerCallContext, ValueTask> CheckPeer { get; init; }

    /// <summary>The machine's clock as it is, with all its jumps.</summary>
    public required TimeProvider Clock { get; init; }

    /// <summary>Identifies this process among those of its node. Never 0.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The source of all seeds.</summary>
    public required Random Random { get; init; }

    /// <inheritdoc cref="FiringOptions.NewSecret"/>
    public Func<Guid> NewSecret { get; init; } = Guid.NewGuid;

    public required CallbackTls CallbackTls { get; init; }

    /// <inheritdoc cref="FiringOptions.ExpectsHttps"/>
    public Action ExpectsHttps { get; init; } = static () => { };

    /// <summary>See <see cref="Hosting.LocalKey"/>. Null if there is none.</summary>
    public ApiKeyHash? LocalKey { get; init; }

    public required IHistoryStore HistoryStore { get; init; }

    public required ILoggerFactory Loggers { get; init; }

    public required IFiringMetrics FiringMetrics { get; init; }

    public required Func<MachineFigures> Machine { get; init; }

    /// <inheritdoc cref="NodeTls.Needed"/>
    public Func<IEnumerable<CertificateTerm>> Certificates { get; init; } = static () => [];

    public Func<RateStats?> Rates { get; init; } = static () => null;

    public Action<string, int> RequestFinished { get; init; } = static (_, _) => { };

    public ProblemLimits ProblemLimits { get; init; } = ProblemLimits.Default;

    /// <summary>Sends callbacks and alerts. Null: over the network.</summary>
    public HttpMessageHandler? Targets { get; init; }

    /// <summary>Starts background work and returns its task. Null: on the thread pool.</summary>
    public Func<Func<Task>, Task>? Start { get; init; }

    /// <summary>How often the memory and the alerts are checked. A simulation of months needs it longer.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="TimingLoop.LongestSleepMs"/>
    public int LongestSleepMs { get; init; } = TimingLoop.MaxSleepMs;
}
