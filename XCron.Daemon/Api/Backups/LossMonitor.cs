using XCron.Daemon.BackupStores;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Backups;

/// <summary>
/// Notices that a new cluster has replaced a lost cluster, which nothing else would show. In its first days, a cluster
/// searches the backup location for backups of other clusters. For example, the newest backup of another cluster is
/// from Monday, and this cluster began on Tuesday. Then the data directories were probably lost.
/// </summary>
/// <param name="location">The setting [backup] to.</param>
/// <param name="open">Opens that location.</param>
/// <param name="tasks">Knows when this cluster began, and which losses were restored or accepted.</param>
internal sealed class LossMonitor(
    string location, Func<IBackupStore> open, Func<Guid> clusterId, ITaskReader tasks, TimeProvider time)
{
    /// <summary>For how long after its beginning a cluster counts as young, and searches.</summary>
    private static readonly TimeSpan YoungFor = TimeSpan.FromDays(7);

    /// <summary>
    /// The interval after a failed search, and while a cluster seems lost. That cluster may only share the location,
    /// and its next backup then shows that it is alive.
    /// </summary>
    private static readonly TimeSpan ShortInterval = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan UsualInterval = TimeSpan.FromMinutes(10);

    // The newest backup of each other cluster. Null until a search has succeeded. Only one search runs at a time.
    private volatile LostBackup[]? _others;
    private volatile bool _hasTried;
    private (long At, bool HasFailed)? _lastSearch;
    private Task _search = Task.CompletedTask;

    /// <summary>
    /// Whether this cluster may be new, and has not searched yet. Backups wait meanwhile. Any thread can ask.
    /// </summary>
    public bool IsUndecided => !_hasTried && IsYoung;

    /// <summary>
    /// The newest backup of each lost cluster, oldest first. Another cluster counts as lost if its backups ended before
    /// this cluster began, and nobody has restored its tasks or accepted the loss. Any thread can ask.
    /// </summary>
    public LostBackup[] Lost =>
    [
        .. from other in _others ?? Reported
           where other.Time.UnixMs < tasks.Start.BeganMs && !tasks.Start.HasSettled(other.Cluster, other.OldestMs)
           orderby other.Time.UnixMs
           select other,
    ];

    private bool IsYoung
    {
        get
        {
            var start = tasks.Start;
            var beganMs = start.BeganMs;
            var isBeginningUnknown = beganMs == 0;
            if (isBeginningUnknown || start.IsRestored)
                return false;
            return time.GetUtcNow().ToUnixTimeMilliseconds() - beganMs < YoungFor.TotalMilliseconds;
        }
    }

    /// <summary>
    /// The losses that the log has as open incidents. So a loss stays known after the first days, across restarts, and
    /// while the location cannot be read.
    /// </summary>
    private LostBackup[] Reported =>
    [
        .. tasks.OpenIncidents.FindingsOf(ClusterProblems.DataLost)
            .Select(static found => new LostBackup(
                Cluster: found.Name!, Location: found.Detail!, Time: found.Until!.Value)),
    ];

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        var isUrgent = Lost.Length > 0 || _lastSearch is { HasFailed: true };
        var interval = isUrgent ? ShortInterval : UsualInterval;
        if (!_search.IsCompleted)
            return;
        if (_lastSearch is { } last && time.GetElapsedTime(last.At) < interval)
            return;
        if (!IsYoung && Reported.Length == 0)
            return;

        using var deadline = new BackupDeadline(time, stopping);
        var token = deadline.Token;
        _search = BackupThread.RunAsync(() => SearchAsync(token));

        // If the location does not work, BackupLoop reports that.
        await _search.WaitAsync(token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _lastSearch = (At: time.GetTimestamp(), HasFailed: !_search.IsCompletedSuccessfully);
        _hasTried = true;
    }

    private async Task SearchAsync(CancellationToken cancellationToken)
    {
        using var store = open();
        var files = await store.ListAsync(BackupName.Beginning, cancellationToken);
        var own = BackupName.ShortIdOf(clusterId());
        _others =
        [
            .. from name in files.Select(static file => BackupName.Parse(file.Name)).OfType<BackupName>()
               where name.Cluster != own
               group name by name.Cluster into same
               let newest = BackupName.NewestOf(same)
               select new LostBackup(
                   same.Key, $"{location.TrimEnd('/')}/{newest}", new Moment(newest.Time.ToUnixTimeMilliseconds()))
               {
                   OldestMs = same.Min(static name => name.Time).ToUnixTimeMilliseconds(),
               },
        ];
    }
}
