using System.Globalization;

namespace XCron.Daemon.Cli.Backups;

/// <summary>How backup and restore describe a file.</summary>
internal static class BackupWords
{
    /// <summary>Counts the lines of a kind, such as "failed_runs".</summary>
    public static string Count(long count, string kind) => Words.Count(count, kind.Replace('_', ' ').TrimEnd('s'));

    public static string Size(long bytes) => bytes < 1 << 20
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0:0.0} KiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024.0 / 1024:N1} MiB");
}
