using XCron.Daemon.Api.Backups;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Connects the two parts that use the location in [backup] to. <see cref="Loop"/> writes the automatic backups, and
/// <see cref="Loss"/> checks whether the location has the backups of a cluster that was lost.
/// </summary>
internal sealed class NodeBackups
{
    private readonly XCronOptions _options;
    private readonly IRaftAccess _raft;
    private readonly NodeId _self;
    private readonly StateAccess _state;
    private readonly Readiness _readiness;
    private readonly ClusterTime _time;
    private readonly ILogger _logger;

    public NodeBackups(
        XCronOptions options, IRaftAccess raft, NodeId self, StateAccess state, Readiness readiness, ClusterTime time,
        ILogger logger)
    {
        _options = options;
        _raft = raft;
        _self = self;
        _state = state;
        _readiness = readiness;
        _time = time;
        _logger = logger;
        Loop = new BackupLoop(options.Backup, OpenSeries, state, MayWriteBackup, logger);
        Loss = new LossMonitor(options.Backup.To, OpenStore, () => raft.Membership.ClusterId, state.Tasks, time);
    }

    public BackupLoop Loop { get; }

    public LossMonitor Loss { get; }

    public Func<Task>[] Loops(TimeSpan interval, CancellationToken stopping) =>
    [
        () => Loop.RunAsync(interval, stopping),
        () => new IterationGuard("Looking for lost data", _time, _logger)
            .RepeatAsync(() => Loss.RunOnceAsync(stopping), interval, stopping),
    ];

    private bool MayWriteBackup() => _readiness.IsUpToDate && _time.Settled.IsCompleted && !Loss.IsUndecided;

    private BackupSeries OpenSeries() =>
        new(OpenStore(), BackupName.PrefixOf(_raft.Membership.ClusterId, _self), _logger) { Lost = () => Loss.Lost };

    private IBackupStore OpenStore() => BackupOptions.IsBucket(_options.Backup.To)
        ? S3Store.Open(_options.Backup)
        : new DirectoryStore(_options.Backup.To, _options.RaftDir, LogReserveBytes);

    /// <summary>The disk space that the next snapshot needs, and the log until then.</summary>
    private long LogReserveBytes() =>
        _state.Tasks.TaskBytes + _options.Get(Settings.SnapshotLogBytes) + _options.Get(Settings.SegmentBytes);
}
