namespace XCron.Daemon.Contract.Json;

/// <summary>The first line of a backup.</summary>
internal sealed class BackupHeader
{
    public const int MaxLost = 100;

    public static readonly LineTable<BackupHeader> Table = new LineTable<BackupHeader>("")
        .Text(
            BackupLines.FirstKey, $"\"{BackupLines.Name}\"", _ => BackupLines.Name,
            (_, value) => value == BackupLines.Name)
            .Required().Doc("Only in the first line of a backup, like the next five fields.")
        .Count("version", line => line.Version, (line, value) => line.Version = value).Required()
            .WhenWritten(static (writer, line) => writer.Version = line.Version)
        .Time("time", line => line.TimeMs, (line, value) => line.TimeMs = value).Doc("The moment of the backup.")
        .Text("xcron", 128, line => line.Release, (line, value) => line.Release = value)
            .Doc("The version of xcron that wrote the backup.")
        .Flag("stale", line => line._isStale, (line, value) => line._isStale = value)
            .Doc("Whether the node did not make sure that it was up to date. Later changes can be missing.")
        .Text(
            "lost", 1024, line => string.Join(' ', line.Lost), (line, value) => line.Lost = value.Split(' '))
            .Doc("The clusters with the problem data_lost, separated by spaces. This backup lacks their tasks.");

    private const string StaleRelease = " (stale)";

    private bool _isStale;

    public long Version { get; set; }

    public long TimeMs { get; set; }

    public string Release { get; set; } = "";

    public string[] Lost { get; set; } = [];

    public bool IsStale => _isStale || Release.EndsWith(StaleRelease, StringComparison.Ordinal);

    /// <summary>Older releases refuse unknown fields, so their formats append " (stale)" to the release.</summary>
    public void MarkStale()
    {
        if (Version > BackupLines.VersionOf04)
            _isStale = true;
        else
            Release += StaleRelease;
    }
}
