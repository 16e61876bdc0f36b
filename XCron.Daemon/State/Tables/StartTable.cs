using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Stores when this cluster began, and which losses of earlier clusters are settled. Status warns if it finds the
/// backups of an earlier cluster, because that cluster's tasks may be lost. The loss is settled when a backup is
/// restored, or when a person accepts the loss. The table describes this cluster and not its tasks, so it is in no
/// backup. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class StartTable
{
    public const int MaxAcceptedLosses = 100;

    // Never modified, but replaced by a changed copy. Null until there is something to store.
    private volatile ClusterStart? _start;

    /// <summary>0 if the cluster began before 0.6, or has not raised its version yet.</summary>
    public long BeganMs => _start?.BeganMs ?? 0;

    /// <summary>Before 0.7, any restore settled all losses.</summary>
    public bool IsRestored => _start is { IsRestored: true };

    /// <summary>Whether a backup was restored here, or the loss of a cluster was accepted.</summary>
    public bool FollowsAnother =>
        _start is { IsRestored: true } or { Restored.Count: > 0 } or { AcceptedLosses.Count: > 0 };

    public bool HasAccepted(string cluster) => _start?.AcceptedLosses.Contains(cluster) == true;

    /// <summary>Whether the tasks of a cluster were restored, or their loss was accepted.</summary>
    /// <param name="cluster">The beginning of the cluster's id.</param>
    /// <param name="livedMs">A time at which the cluster wrote a backup. The oldest gives the best answer.</param>
    public bool HasSettled(string cluster, long livedMs)
    {
        if (IsRestored || HasAccepted(cluster))
            return true;

        // Example: the cluster wrote a backup on Monday, and a backup from Tuesday was restored here. The later backup
        // counts as having that cluster's tasks, unless it lists the cluster as still lost.
        return _start?.Restored.Any(backup => livedMs <= backup.TimeMs && !backup.Lost.Contains(cluster)) == true;
    }

    public void Begin(long nowMs) => _start = nowMs == 0 ? null : new ClusterStart { BeganMs = nowMs };

    public void Load(SnapshotHeader header) => _start = header.Start;

    public void WriteTo(SnapshotHeader header) => header.Start = _start;

    public ApplyResult Apply(SettleLoss command, ChangeRecorder changes)
    {
        var start = _start?.Clone() ?? new();
        var acceptsLoss = command.Cluster.Length > 0;

        // Before 0.7, the command of a restore names neither a backup nor a cluster.
        if (command.Backup is null && !acceptsLoss)
            start.IsRestored = true;
        if (command.Backup is not null && !start.Restored.Contains(command.Backup))
            start.Restored.Add(command.Backup);
        if (acceptsLoss && !HasAccepted(command.Cluster))
        {
            start.AcceptedLosses.Add(command.Cluster);
            changes.Note(
                ChangeKind.Node, $"cluster {command.Cluster}", ChangeAction.Dismiss, before: null, after: null);
        }

        if (start.AcceptedLosses.Count > MaxAcceptedLosses)
            start.AcceptedLosses.RemoveAt(0);
        if (start.Restored.Count > MaxAcceptedLosses)
            start.Restored.RemoveAt(0);
        _start = start;
        return new ApplyResult(ResultCode.Ok);
    }
}
