using XCron.Daemon.Node.Overview;

namespace XCron.Daemon.Hosting;

/// <summary>
/// How much of the available memory each part of a node may use. The rest is for requests, callbacks, garbage, and a
/// second copy of the tasks, which a node needs while it installs a snapshot of another node.
/// </summary>
internal static class MemoryShares
{
    private const long KiB = 1024;
    private const long MiB = 1024 * KiB;

    /// <summary>
    /// A claim, and its entries in the lists from the timing wheel to the result. Lists grow by doubling.
    /// </summary>
    private const long DueRunBytes = 500;

    /// <summary>
    /// The most that the heap may have: three quarters of a container's limit, DOTNET_GCHeapHardLimit, or the memory of
    /// the machine.
    /// </summary>
    private static readonly long Available = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Two fifths, or less if two copies would not leave 56 MiB for all the rest.</summary>
    public static long Tasks => Math.Clamp((Available - (56 * MiB)) / 2, Available / 8, Available / 10 * 4);

    /// <summary>The web server refuses longer request lines and headers with a 4xx response of its own.</summary>
    public static int RequestHead => (int)Math.Clamp(Available / (128 * KiB), 16 * KiB, 64 * KiB);

    /// <summary>
    /// How many connections of clients fit into a quarter. Each can have full buffers, and the longest path, query and
    /// headers as strings.
    /// </summary>
    public static long Connections => Available / 4 / ((64 * KiB) + (3 * sizeof(char) * RequestHead));

    /// <summary>Anyone can open these, each with several calls. A node needs up to four for each other node.</summary>
    public static long PeerConnections => Math.Max(32, Connections / 16);

    /// <summary>For the callbacks in progress.</summary>
    public static long Callbacks => Available / 16;

    /// <summary>How many further connections for queues fit into a sixteenth, each with the buffers of TLS.</summary>
    public static long QueueConnections => Available / 16 / (64 * KiB);

    /// <summary>
    /// How many due runs fit into a sixteenth of the memory plus the unused part of <see cref="Tasks"/>.
    /// </summary>
    public static long DueRuns(long taskBytes) => ((Available / 16) + Math.Max(0, Tasks - taskBytes)) / DueRunBytes;

    /// <summary>For each of the 70,000 URLs and responses in the lists of recent runs: an eighth together.</summary>
    public static int RecentRunCharacters =>
        (int)Math.Max(TaskRun.MinKeptCharacters, Available / 8 / 70_000 / sizeof(char));

    /// <summary>For proposals and log entries that are not yet committed and applied.</summary>
    public static long UncommittedLog => Math.Clamp(Available / 16, 8 * MiB, 64 * MiB);
}
