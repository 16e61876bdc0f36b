using Microsoft.Win32.SafeHandles;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Storage;

internal sealed class DiskSyncTests
{
    private const int Interrupted = 4;
    private const int InputOutputError = 5;
    private const int NotSupported = 45;

    [Test, Platform("Linux")]
    public void A_sync_that_the_system_refuses_is_an_error()
    {
        using var device = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);

        Assert.That(
            () => DiskSync.SyncFile(device, "log-1"), Throws.TypeOf<IOException>().With.Message.Contains("log-1"));
    }

    [TestCase(0, InputOutputError, 0)]
    [TestCase(InputOutputError, 0, InputOutputError)]
    [TestCase(NotSupported, 0, 0)]
    [TestCase(NotSupported, InputOutputError, InputOutputError)]
    public void On_macOS_a_plain_sync_replaces_only_a_full_one_that_is_not_supported(int full, int plain, int expected)
    {
        using var file = new SafeFileHandle();
        var results = new Queue<int>([Interrupted, full]);

        Assert.That(DiskSync.SyncFully(file, _ => results.Dequeue(), _ => plain), Is.EqualTo(expected));
    }

    /// <summary>After a failure, the system counts the pages as written. So a second sync would succeed.</summary>
    [Test]
    public void A_sync_that_has_failed_is_not_tried_again()
    {
        using var file = new SafeFileHandle();
        var results = new Queue<int>([InputOutputError, 0]);

        var error = DiskSync.SyncFully(file, _ => results.Dequeue(), _ => results.Dequeue());

        Assert.That((error, results.Count), Is.EqualTo((InputOutputError, 1)));
    }

    [Test, Platform("Linux")]
    public void A_file_of_the_disk_reports_a_sync_that_has_failed()
    {
        using var file = PosixFile.Open("/dev/null", "log-1", FileMode.Open);

        Assert.That(file.Sync, Throws.TypeOf<IOException>());
    }

    [Test, Platform("Linux")]
    public void A_sync_of_a_directory_that_the_system_refuses_is_an_error()
    {
        using var neverOpened = new SafeFileHandle(int.MaxValue, ownsHandle: false);

        Assert.That(() => DiskSync.SyncDirectory(neverOpened, "data"), Throws.TypeOf<IOException>());
    }
}
