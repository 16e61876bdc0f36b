using System.Runtime.InteropServices;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// How many files and sockets this process may open, and how they are divided: some are reserved for the log, the peers
/// and the callbacks, and the clients of http_port get the rest.
/// </summary>
/// <param name="Limit">The process's limit, raised as far as possible.</param>
/// <param name="InUse">How many the runtime had already opened at the start.</param>
internal sealed partial record FileDescriptors(long Limit, int InUse)
{
    /// <summary>An idle connection uses 12 KB, and all must fit into the memory of a small container.</summary>
    public const int MaxClients = 4000;

    public const int ForMonitor = 32;

    /// <summary>A node has about ten connections with each other node.</summary>
    public const int ForPeers = 128;

    private const int FewestClients = 32;

    // The server's own sockets, files that are open for a short time, and DNS lookups.
    private const int ForOthers = 128;

    // Snapshots, spare segments, and segments that are kept while a peer reads a snapshot.
    private const int ForLog = 80;

    // One is reserved for each segment. The log is kept since the older of two snapshots, so it has about twice
    // snapshot_log_bytes. Counting three times as much leaves a margin.
    private const int SnapshotIntervalsInLog = 3;

    // The number of RLIMIT_NOFILE, which selects the limit of open files, on Linux and on macOS.
    private const int LinuxFilesResource = 7;
    private const int DarwinFilesResource = 8;

    // OPEN_MAX of macOS, which can refuse a higher soft limit.
    private const int DarwinMost = 10_240;

    /// <summary>
    /// Raises the soft limit to the hard limit. The usual soft limit of 1024 exists only for programs that use
    /// select(2). The runtime raises it under `dotnet`, but not in a native binary.
    /// </summary>
    public static FileDescriptors OfThisProcess()
    {
        if (OperatingSystem.IsWindows())
            return new FileDescriptors(int.MaxValue, 0);

        var isDarwin = OperatingSystem.IsMacOS();
        var which = isDarwin ? DarwinFilesResource : LinuxFilesResource;
        if (GetLimit(which, out var limit) != 0)
            return new FileDescriptors(int.MaxValue, 0);

        var most = isDarwin ? nuint.Min(limit.Hard, DarwinMost) : limit.Hard;
        if (limit.Soft < most && SetLimit(which, limit with { Soft = most }) == 0)
            limit = limit with { Soft = most };
        return new FileDescriptors((long)nuint.Min(limit.Soft, int.MaxValue), CountOpen() ?? 0);
    }

    /// <summary>
    /// Returns how many are open now; null if the system does not say, or if none is left to read the directory with.
    /// </summary>
    public static int? CountOpen()
    {
        var directory = OperatingSystem.IsLinux() ? "/proc/self/fd" : "/dev/fd";
        try
        {
            return Directory.EnumerateFileSystemEntries(directory).Count();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns how many clients may be connected at the same time; null if too few would be left for them.
    /// </summary>
    public int? Clients(int maxConcurrent, long snapshotLogBytes, int segmentBytes)
    {
        var left = Limit - SetAside(maxConcurrent, snapshotLogBytes, segmentBytes);
        return left < FewestClients ? null : (int)Math.Min(left, MaxClients);
    }

    /// <summary>Returns how many are left when the clients have all that they can use.</summary>
    public long Spare(int maxConcurrent, long snapshotLogBytes, int segmentBytes) =>
        Math.Max(0, Limit - SetAside(maxConcurrent, snapshotLogBytes, segmentBytes) - MaxClients);

    /// <summary>Returns the lowest limit that is enough for these settings.</summary>
    public long Needed(int maxConcurrent, long snapshotLogBytes, int segmentBytes) =>
        SetAside(maxConcurrent, snapshotLogBytes, segmentBytes) + FewestClients;

    private long SetAside(int maxConcurrent, long snapshotLogBytes, int segmentBytes) =>
        InUse + ForOthers + ForMonitor + ForPeers + maxConcurrent + ForLog
        + SnapshotIntervalsInLog * (snapshotLogBytes / segmentBytes);

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int which, out Limits limits);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int which, in Limits limits);

    /// <summary>getrlimit(2): struct rlimit.</summary>
    private readonly record struct Limits(nuint Soft, nuint Hard);
}
