using XCron.Daemon.Text;

namespace XCron.Daemon.Contract.Json;

/// <summary>The first line of a backup.</summary>
internal sealed class BackupHeader
{
    public const int MaxLost = 100;

    public static readonly LineTable<BackupHeader> Table = new LineTable<BackupHeader>("")
        .Text(
            BackupLines.FirstKey, Wording.Same($"\"{BackupLines.Name}\""), _ => BackupLines.Name,
            (_, value) => value == BackupLines.Name)
            .Required().Doc("Only in the first line of a backup, like the next five fields.")
        .Count("version", line => line.Version, (line, value) => line.Version = value).Required()
        .Time("time", line => line.TimeMs, (line, value) => line.TimeMs = value).Doc("The moment of the backup.")
        .Text("xcron", 128, line => line.Release, (line, value) => line.Release = value)
            .Doc("The version of xcron that wrote the backup.")
        .Flag("stale", line => line.IsStale, (line, value) => line.IsStale = value)
            .Doc("Whether the node did not make sure that it was up to date. Later changes can be missing.")
        .Text(
            "lost", 1024, line => string.Join(' ', line.Lost), (line, value) => line.Lost = value.Split(' '))
            .Doc("The clusters with the problem data_lost, separated by spaces. This backup lacks their tasks.");

    public long Version { get; set; }

    public long TimeMs { get; set; }

    public string Release { get; set; } = "";

    public string[] Lost { get; set; } = [];

    /// <summary>The versions 1 and 2 have no field for this, and say it after the release.</summary>
    public bool IsStale
    {
        get => field || Release.EndsWith(" (stale)", StringComparison.Ordinal);
        set;
    }
}
