using System.Runtime.InteropServices;

namespace XCron.Daemon.Platform.Files;

/// <summary>The size of a disk, and how much of it this user can still fill.</summary>
internal readonly partial record struct DiskSpace(long TotalBytes, long FreeBytes)
{
    /// <param name="directory">It must exist.</param>
    /// <exception cref="IOException">The system does not say.</exception>
    public static DiskSpace Of(string directory)
    {
        if (!OperatingSystem.IsWindows())
        {
            var drive = new DriveInfo(directory);
            return new(drive.TotalSize, drive.AvailableFreeSpace);
        }

        // There, DriveInfo knows only drive letters, and no share or mounted folder.
        var folder = Path.TrimEndingDirectorySeparator(directory) + '\\';
        return GetDiskFreeSpaceExW(folder, out var free, out var total, out _) != 0
            ? new(total, free)
            : throw new IOException($"the size of {directory} is unknown: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("kernel32", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpaceExW(string directory, out long free, out long total, out long allFree);
}
