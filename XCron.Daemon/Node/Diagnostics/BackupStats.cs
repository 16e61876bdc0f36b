namespace XCron.Daemon.Node.Diagnostics;

/// <summary>How the automatic backups of this node go.</summary>
internal sealed record BackupStats
{
    /// <summary>The moment of its newest backup. Null if it knows of none.</summary>
    public DateTimeOffset? Newest { get; init; }

    /// <summary>Whether the last attempt succeeded. False until this process has made one.</summary>
    public bool Works { get; init; }

    /// <summary>How many attempts in a row have failed.</summary>
    public int Failures { get; init; }

    /// <summary>Why the last attempt failed, without secrets. Empty if it did not.</summary>
    public string Error { get; init; } = "";
}
