using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace XCron.Raft.Storage;

/// <summary>
/// Frees the space of large deleted files in small steps. A file system that discards freed blocks at once would
/// otherwise block every sync of the log, for about half a second per gigabyte. Only on Linux. Thread-safe.
/// </summary>
/// <remarks>
/// A file stays open while it is deleted. It is shortened only when it has no name, not even after a crash. If the
/// process ends before that, the system frees the rest.
/// </remarks>
internal sealed unsafe class DeletedFiles
{
    public const int StepBytes = 2 << 20;

    /// <summary>Further files are freed at once, because each takes a file descriptor.</summary>
    private const int Most = 64;

    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(5);

    private static readonly delegate* unmanaged<int, byte*, int, uint, uint*, int> Statx = OperatingSystem.IsLinux()
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "statx", out var at)
            ? (delegate* unmanaged<int, byte*, int, uint, uint*, int>)at
            : null;

    // Guarded by its own monitor. Invariant: a thread works on the first file as long as there is one.
    private readonly Queue<SafeFileHandle> _files = new();

    public static bool IsSupported => Statx is not null;

    /// <summary>Takes over the handle of a file whose deletion is durable.</summary>
    public void Free(SafeFileHandle file)
    {
        lock (_files)
        {
            if (_files.Count < Most && HasNoName(file) && (_files.Count > 0 || TryStartThread(file)))
            {
                _files.Enqueue(file);
                return;
            }
        }

        file.Dispose();
    }

    /// <summary>A backup may be a hard link to the file, and must keep its content. See statx(2).</summary>
    private static bool HasNoName(SafeFileHandle file)
    {
        const int OfDescriptor = 0x1000;
        const uint LinkCount = 4;
        const int KnownAt = 0;
        const int LinkCountAt = 4;
        var status = stackalloc uint[64];
        byte noPath = 0;
        return Statx((int)file.DangerousGetHandle(), &noPath, OfDescriptor, LinkCount, status) == 0
            && (status[KnownAt] & LinkCount) != 0 && status[LinkCountAt] == 0;
    }

    private bool TryStartThread(SafeFileHandle file)
    {
        try
        {
            new Thread(() => FreeFrom(file)) { Name = "xcron-raft free", IsBackground = true }.Start();
            return true;
        }
        catch (Exception none) when (none is OutOfMemoryException or ThreadStartException)
        {
            // The process may not have more threads.
            return false;
        }
    }

    private void FreeFrom(SafeFileHandle? file)
    {
        while (file is not null)
        {
            using (file)
                Shorten(file);
            lock (_files)
            {
                _files.Dequeue();
                _files.TryPeek(out file);
            }
        }
    }

    private void Shorten(SafeFileHandle file)
    {
        try
        {
            for (var length = RandomAccess.GetLength(file) - StepBytes; length > 0; length -= StepBytes)
            {
                RandomAccess.SetLength(file, length);
                lock (_files)
                    Monitor.Wait(_files, Rest);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Closing the file frees the rest. If the disk has failed, the next write of the log reports it.
        }
    }
}
