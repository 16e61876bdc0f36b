using XCron.Daemon.Contract;

namespace XCron.Daemon.Json;

/// <summary>The first line of a backup.</summary>
internal sealed class BackupHeader
{
    public static readonly LineTable<BackupHeader> Table = new LineTable<BackupHeader>("")
        .Text(
            BackupLines.FirstKey, $"\"{BackupLines.Name}\"", _ => BackupLines.Name,
            (_, value) => value == BackupLines.Name)
            .Required().Doc("Only in the first line of a backup, like the next three fields.")
        .Count("version", line => line.Version, (line, value) => line.Version = value).Required()
        .Time("time", line => line.TimeMs, (line, value) => line.TimeMs = value).Doc("The moment of the backup.")
        .Text("xcron", 128, line => line.Release, (line, value) => line.Release = value)
            .Doc("The version of xcron that wrote the backup.");

    public long Version { get; set; }

    public long TimeMs { get; set; }

    public string Release { get; set; } = "";
}
