using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// When this cluster began, and whether the loss of an earlier one is settled. It describes this cluster and not its
/// tasks, so it is in no backup. Only the applier changes it. Any thread can read it.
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
    /// <param name="cluster">The beginning of its id.</param>
    /// <param name="livedMs">A time at which it wrote a backup. The oldest one gives the best answer.</param>
    public bool HasSettled(string cluster, long livedMs) => IsRestored || HasAccepted(cluster)
        || _start?.Restored.Any(backup => livedMs <= backup.TimeMs && !backup.Lost.Contains(cluster)) == true;

    public void Begin(long nowMs) => _start = nowMs == 0 ? null : new ClusterStart { BeganMs = nowMs };

    public void Load(SnapshotHeader header) => _start = header.Start;

    public void WriteTo(SnapshotHeader header) => header.Start = _start;

    public ApplyResult Apply(SettleLoss command, ChangeRecorder changes)
    {
        var start = _start?.Clone() ?? new();
        if (command.Backup is null)
            start.IsRestored |= command.Cluster.Length == 0;
        else if (!start.Restored.Contains(command.Backup))
            start.Restored.Add(command.Backup);
        if (command.Cluster.Length > 0 && !HasAccepted(command.Cluster))
        {
            start.AcceptedLosses.Add(command.Cluster);
            changes.Note(ChangeKind.Node, $"cluster {command.Cluster}", ChangeAction.Dismiss, null, null);
        }

        if (start.AcceptedLosses.Count > MaxAcceptedLosses)
            start.AcceptedLosses.RemoveAt(0);
        if (start.Restored.Count > MaxAcceptedLosses)
            start.Restored.RemoveAt(0);
        _start = start;
        return new ApplyResult(ResultCode.Ok);
    }
}
