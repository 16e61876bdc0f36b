namespace XCron.Raft.Storage;

/// <summary>
/// A directory with files. This interface has only what the log and the snapshots need, so that tests can simulate the
/// loss of unsynced data. Errors are <see cref="IOException"/>. All members are synchronous and can block. Reads can be
/// called from any thread, and all others from one thread at a time.
/// </summary>
internal interface IDisk
{
    /// <summary>The names of the files, in no order.</summary>
    IReadOnlyList<string> List();

    bool Exists(string name);

    /// <summary>Opens an existing file for reading and writing.</summary>
    IDiskFile Open(string name);

    /// <summary>Creates an empty file. It must not exist yet. Durable only after <see cref="SyncDirectory"/>.</summary>
    IDiskFile Create(string name);

    /// <summary>
    /// Renames a file. Replaces any file with the new name. Durable only after <see cref="SyncDirectory"/>.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file that must exist. Durable only after <see cref="SyncDirectory"/>.</summary>
    void Delete(string name);

    /// <summary>
    /// Moves a file to a folder in the directory. Creates the folder if necessary, and replaces any file with the same
    /// name. Durable only after <see cref="SyncDirectory"/>.
    /// </summary>
    void MoveInto(string folder, string name);

    /// <summary>The names of the folders in the directory, in no order.</summary>
    IReadOnlyList<string> Folders();

    /// <summary>Makes created, renamed and deleted files durable, with an fsync of the directory.</summary>
    void SyncDirectory();

    long FreeBytes { get; }
}

/// <summary>Steps that take several operations of a disk.</summary>
internal static class DiskSteps
{
    /// <summary>
    /// Deletes a file that must exist. Returns false if another program holds it, such as a virus scanner on Windows.
    /// </summary>
    public static bool TryDelete(this IDisk disk, string name)
    {
        try
        {
            disk.Delete(name);
            return true;
        }
        catch (DiskFullException failure) when (failure.IsHeld)
        {
            return false;
        }
    }

    /// <summary>Writes a small file under a temporary name and renames it, so that a crash leaves it whole.</summary>
    public static void Replace(this IDisk disk, string name, string asideName, ReadOnlySpan<byte> content)
    {
        if (disk.Exists(asideName))
            disk.Delete(asideName);
        using (var file = disk.Create(asideName))
        {
            file.Write(0, content);
            file.Sync();
        }

        disk.Rename(asideName, name);
        disk.SyncDirectory();
    }
}

/// <summary>An open file. Positions and lengths are in bytes.</summary>
internal interface IDiskFile : IDisposable
{
    string Name { get; }

    long Length { get; }

    /// <summary>Reads from the offset until the buffer is full or the file ends. Returns the number of bytes.</summary>
    int Read(long offset, Span<byte> buffer);

    /// <summary>Writes all bytes, and extends the file if necessary. Durable only after <see cref="Sync"/>.</summary>
    void Write(long offset, ReadOnlySpan<byte> content);

    void SetLength(long length);

    /// <summary>
    /// Makes the content durable, with fdatasync. After a failure, the file can no longer be trusted.
    /// </summary>
    void Sync();
}
