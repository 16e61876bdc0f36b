namespace XCron.Daemon.BackupStores;

/// <summary>
/// Where backups are kept. A call can block its thread. It fails with an <see cref="IOException"/> or an
/// <see cref="UnauthorizedAccessException"/> whose message has no secret.
/// </summary>
internal interface IBackupStore : IDisposable
{
    /// <summary>The size of all parts of an upload but the last.</summary>
    int PartBytes { get; }

    Task<IReadOnlyList<StoredFile>> ListAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>Removes the uploads that were neither completed nor disposed, as after a crash.</summary>
    Task RemoveUnfinishedAsync(string prefix, CancellationToken cancellationToken);

    Task<IBackupUpload> BeginAsync(string name, CancellationToken cancellationToken);

    Task DeleteAsync(string name, CancellationToken cancellationToken);
}

/// <summary>A backup that does not have its name yet. Disposing it tries to remove it, unless it is complete.</summary>
internal interface IBackupUpload : IAsyncDisposable
{
    Task AddAsync(ArraySegment<byte> part, BackupDeadline deadline);

    /// <summary>Checks what was stored, and gives it its name.</summary>
    Task CompleteAsync(CancellationToken cancellationToken);
}

internal sealed record StoredFile(string Name, long Bytes);
