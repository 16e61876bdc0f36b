using XCron.Daemon.Api.Operations;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Backups;

/// <summary>
/// Lets a new cluster look for the backups of an earlier one. If those end before it began, the data directories were
/// probably lost, and nothing else would say so.
/// </summary>
/// <param name="location">The setting [backup] to.</param>
/// <param name="open">Opens that location.</param>
/// <param name="clusterId">This cluster.</param>
/// <param name="tasks">Knows when it began, and which losses are settled.</param>
/// <param name="time">The time of the cluster.</param>
internal sealed class LossWatch(
    string location, Func<IBackupStore> open, Func<Guid> clusterId, ITaskReader tasks, TimeProvider time)
{
    private static readonly TimeSpan LooksFor = TimeSpan.FromDays(7);

    /// <summary>A cluster that shares the location is alive if it writes a new backup, so look again soon.</summary>
    private static readonly TimeSpan AgainIfLost = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Again = TimeSpan.FromMinutes(10);

    // The newest backup of each other cluster. Null until a look has succeeded. Only one look runs at a time.
    private volatile LostBackup[]? _others;
    private volatile bool _hasTried;
    private (long At, bool HasFailed)? _last;
    private Task _look = Task.CompletedTask;

    /// <summary>Whether this cluster may be new, and has not looked yet. Any thread can ask.</summary>
    public bool IsUndecided => tasks.Version.IsInitial() ? tasks.Counters.Tasks == 0 : !_hasTried && IsYoung;

    /// <summary>The newest backup of each lost cluster, oldest first. Any thread can ask.</summary>
    public LostBackup[] Lost =>
    [
        .. from other in _others ?? Reported
           where other.Time.UnixMs < tasks.Start.BeganMs && !tasks.Start.HasSettled(other.Cluster, other.OldestMs)
           orderby other.Time.UnixMs
           select other,
    ];

    private bool IsYoung => tasks.Start is { BeganMs: not 0 and var beganMs, IsRestored: false }
        && time.GetUtcNow().ToUnixTimeMilliseconds() - beganMs < LooksFor.TotalMilliseconds;

    /// <summary>A loss stays after the first days, across restarts, and while the location cannot be read.</summary>
    private LostBackup[] Reported =>
    [
        .. tasks.OpenIncidents.FindingsOf(FindingKinds.DataLost)
            .Select(static found => new LostBackup(found.Name!, found.Detail!, found.Until!.Value)),
    ];

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    public async Task TurnAsync(CancellationToken stopping)
    {
        var wait = Lost is not [] || _last is { HasFailed: true } ? AgainIfLost : Again;
        if (!_look.IsCompleted || (_last is { } last && time.GetElapsedTime(last.At) < wait)
            || (!IsYoung && Reported is []))
            return;

        using var deadline = new BackupDeadline(time, stopping);
        var token = deadline.Token;
        _look = BackupThread.RunAsync(() => LookAsync(token));

        // If the location does not work, BackupLoop reports that.
        await _look.WaitAsync(token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        _last = (time.GetTimestamp(), !_look.IsCompletedSuccessfully);
        _hasTried = true;
    }

    private async Task LookAsync(CancellationToken cancellationToken)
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
