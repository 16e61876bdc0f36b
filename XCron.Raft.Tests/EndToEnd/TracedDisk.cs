using XCron.Raft.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>Uses a real directory in a process of its own, so that a test can see the system calls.</summary>
internal static class TracedDisk
{
    public const string Command = "use-disk";

    public static int Run(string path)
    {
        var disk = new PosixDisk(path);
        disk.Replace("small", "small.tmp", [1]);
        disk.MoveInto("folder", "small");
        disk.SyncDirectory();

        using var large = disk.Create("large");
        large.SetLength(2 * DeletedFiles.StepBytes);
        disk.Delete("large");
        return 0;
    }
}
