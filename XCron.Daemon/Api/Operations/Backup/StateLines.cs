using System.IO.Pipelines;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Writes the state of one moment as a backup or an export, as fast as the destination takes it.</summary>
internal static class StateLines
{
    /// <summary>The first line of a backup. <see cref="WriteAsync"/> adds its version.</summary>
    public static BackupHeader HeaderOf(long nowMs, string release, IEnumerable<LostBackup> lost) => new()
    {
        TimeMs = nowMs,
        Release = release,
        Lost = [.. lost.Select(static backup => backup.Cluster).TakeLast(BackupHeader.MaxLost)],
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
            var isUpgraded = ClusterVersions.Read(view.Header.Version) > ClusterVersions.Floor;
            header.Version = isUpgraded ? BackupLines.Version : BackupLines.FloorVersion;
            BackupHeader.Table.Write(writer, header);
            await writer.EndLineAsync(cancellationToken);
        }

        foreach (var kind in isBackup ? BackupFormat.Kinds : [TaskLineKind.Instance])
        {
            foreach (var item in kind.ItemsOf(view))
            {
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

        await writer.FlushAsync(cancellationToken);
    }
}
