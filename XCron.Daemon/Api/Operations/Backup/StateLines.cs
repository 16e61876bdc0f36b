using System.IO.Pipelines;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Writes the state of one moment as a backup or an export, as fast as the destination takes it.</summary>
internal static class StateLines
{
    /// <summary>The first line of a backup, in the newest format that all members read.</summary>
    public static BackupHeader HeaderOf(
        StateView view, long nowMs, string release, IEnumerable<LostBackup> lost) => new()
    {
        Version = (ClusterVersion)view.Header.Version switch
        {
            ClusterVersion.V02 or ClusterVersion.V03 => BackupLines.VersionOf03,
            ClusterVersion.V04 => BackupLines.VersionOf04,
            ClusterVersion.V05 => BackupLines.VersionOf05,
            ClusterVersion.V06 => BackupLines.VersionOf06,
            ClusterVersion.V07 or ClusterVersion.V08 or ClusterVersion.V09 => BackupLines.Version,
        },
        TimeMs = nowMs,
        Release = release,
        Lost = ((ClusterVersion)view.Header.Version).Has(Rule.SeveralLosses)
            ? [.. lost.Select(static backup => backup.Cluster).TakeLast(BackupHeader.MaxLost)]
            : [],
    };

    /// <summary>Writes an export if there is no header. Ends early if the reader of the destination has left.</summary>
    public static async Task WriteAsync(
        PipeWriter destination, StateView view, BackupHeader? header, CancellationToken cancellationToken)
    {
        var isBackup = header is not null;
        using var writer = new LineWriter(destination, isBackup);
        var counts = new BackupFormat.LastLine();
        if (header is not null)
        {
            BackupHeader.Table.Write(writer, header);
            await writer.EndLineAsync(cancellationToken);
        }

        // Only an export is adapted to 0.2. That release cannot read backups anyway, so a backup keeps everything.
        var isFor02 = !isBackup && !((ClusterVersion)view.Header.Version).Has(Rule.Backups);
        foreach (var kind in isBackup ? BackupFormat.Kinds : [TaskLineKind.Instance])
        {
            foreach (var item in kind.ItemsOf(view))
            {
                if (isFor02)
                    LinesOf02.Adapt(item.Task);
                kind.Write(writer, item);
                counts[kind]++;
                if (!await writer.EndLineAsync(cancellationToken))
                    return;
            }
        }

        if (isBackup)
        {
            BackupFormat.Last.Write(writer, counts);
            await writer.EndLineAsync(cancellationToken);
        }

        await destination.FlushAsync(cancellationToken);
    }
}
