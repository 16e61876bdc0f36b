using Microsoft.Win32.SafeHandles;

namespace XCron.Raft.Storage;

/// <summary>A file in the file system. Thread-safe.</summary>
internal sealed class PosixFile : IDiskFile
{
    private const int TooManyFilesInSystem = 23;
    private const int TooManyFiles = 24;
    private const int NoSpace = 28;
    private const int LinuxQuotaExceeded = 122;
    private const int DarwinQuotaExceeded = 69;
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int WindowsSharingViolation = unchecked((int)0x80070020);

    private readonly SafeFileHandle _handle;

    private PosixFile(SafeFileHandle handle, string name)
    {
        _handle = handle;
        Name = name;
    }

    public string Name { get; }

    public long Length => RandomAccess.GetLength(_handle);

    public static PosixFile Open(string path, string name, FileMode mode)
    {
        try
        {
            // No buffering or locking by .NET, because the whole directory is locked.
            var share = FileShare.ReadWrite | FileShare.Delete;
            return new(File.OpenHandle(path, mode, FileAccess.ReadWrite, share), name);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw Translate(name, error);
        }
    }

    public int Read(long offset, Span<byte> buffer)
    {
        var filled = 0;
        while (filled < buffer.Length)
        {
            var count = RandomAccess.Read(_handle, buffer[filled..], offset + filled);
            if (count == 0)
                break;
            filled += count;
        }

        return filled;
    }

    public void Write(long offset, ReadOnlySpan<byte> content)
    {
        try
        {
            RandomAccess.Write(_handle, content, offset);
        }
        catch (Exception error) when (error is IOException or ArgumentOutOfRangeException)
        {
            throw Translate(Name, error);
        }
    }

    public void SetLength(long length)
    {
        try
        {
            RandomAccess.SetLength(_handle, length);
        }
        catch (Exception error) when (error is IOException or ArgumentOutOfRangeException)
        {
            throw Translate(Name, error);
        }
    }

    public void Sync() => DiskSync.SyncFile(_handle, Name);

    public void Dispose() => _handle.Dispose();

    /// <summary>
    /// Whether the error means that the disk or quota is full. A lack of file descriptors is also temporary, so it is
    /// treated the same. So is the limit of file sizes, which the runtime reports as an argument out of range.
    /// </summary>
    internal static IOException Translate(string name, Exception error)
    {
        if (!OperatingSystem.IsWindows() && error.HResult is TooManyFiles or TooManyFilesInSystem)
            return new DiskFullException(name, $"No file descriptor is left to open {name} with.", error);

        if (OperatingSystem.IsWindows() && error.HResult == WindowsSharingViolation)
            return DiskFullException.Held(name, error);

        if (error is ArgumentOutOfRangeException)
            return new DiskFullException(name, $"{name} may not be that large (see ulimit -f).", error);

        var isFull = OperatingSystem.IsWindows()
            ? error.HResult is WindowsDiskFull or WindowsHandleDiskFull
            : error.HResult == NoSpace
                || error.HResult == (OperatingSystem.IsLinux() ? LinuxQuotaExceeded : DarwinQuotaExceeded);
        return isFull ? new DiskFullException(name, $"No space is left on the disk to write {name}.", error)
            : error as IOException ?? new IOException(error.Message, error);
    }
}
