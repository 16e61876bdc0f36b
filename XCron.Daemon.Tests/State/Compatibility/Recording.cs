using System.IO.Compression;

namespace XCron.Daemon.Tests.State.Compatibility;

/// <summary>Files that version 0.1 wrote.</summary>
internal static class Recording
{
    /// <summary>
    /// The data directories of a cluster that had replaced a member, and what its API said about some tasks. The nodes
    /// were killed one by one: "behind" first; "follower" after the tasks late0 to late19 were acknowledged; "leader"
    /// after it had appended the task "unknown". The task "retry" waited for a retry, and "hang" was being sent.
    /// </summary>
    public const string Cluster = "cluster-0.1.0.zip";

    public static string PathOf(string zip) => Path.Combine(Repository.Root, "XCron.Daemon.Tests", "Fixtures", zip);

    /// <summary>The files in a folder of a recording, by their names.</summary>
    public static Dictionary<string, byte[]> Read(string zip, string folder = "")
    {
        using var archive = ZipFile.OpenRead(PathOf(zip));
        return archive.Entries.Where(entry => entry.FullName == folder + entry.Name).ToDictionary(
            static entry => entry.Name,
            static entry =>
            {
                var bytes = new byte[entry.Length];
                using var content = entry.Open();
                content.ReadExactly(bytes);
                return bytes;
            });
    }
}
