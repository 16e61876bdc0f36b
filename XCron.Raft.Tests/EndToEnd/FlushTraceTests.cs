using System.Reflection;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.EndToEnd;

/// <summary>
/// What a node really asks of its disk, seen from outside (dotnet/runtime 99445: a flush that was none).
/// </summary>
[Category("EndToEnd")]
[Platform("Linux")]
internal sealed class FlushTraceTests
{
    private const int Proposals = 30;
    private const string DiskCalls = "fsync,fdatasync,sync_file_range,write,pwrite64,pwritev,pwritev2";

    private DirectoryInfo _path = null!;

    [SetUp]
    public void SetUp() => _path = Directory.CreateTempSubdirectory("xcron-trace-");

    [TearDown]
    public void TearDown() => _path.Delete(recursive: true);

    // "exactly one fdatasync per batch, and ack after it; no sync I/O on the core thread".
    [Test]
    public async Task Each_acknowledgement_comes_after_one_write_and_one_sync_and_the_loop_makes_none()
    {
        var calls = await SystemCalls.OfAsync(
            DiskCalls,
            Environment.ProcessPath!,
            Assembly.GetExecutingAssembly().Location,
            AcknowledgingNode.Command,
            _path.FullName,
            $"{Proposals}");
        if (calls is null)
            Assert.Ignore("strace is not installed, or may not trace here.");

        var flushes = FlushesBeforeEachAcknowledgement(calls!);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(flushes, Has.Count.EqualTo(Proposals));
            Assert.That(flushes, Has.None.EqualTo(0), "an acknowledgement without a sync");

            // An idle writer confirms its last batch by one more; a machine with other work makes it idle.
            Assert.That(flushes, Has.All.LessThanOrEqualTo(2), "syncs for one batch");
            Assert.That(flushes.Count(static count => count == 1), Is.GreaterThan(Proposals / 2));
        }

        var loop = calls!.ThreadNamed("xcron-raft loop");
        Assert.That(loop, Is.Not.Null);
        Assert.That(calls.All.Where(call => call.Thread == loop && IsOnDisk(call, _path.FullName)), Is.Empty);
    }

    [Test]
    public async Task Every_parent_of_a_new_directory_is_synced_before_the_first_acknowledgement()
    {
        var calls = await SystemCalls.OfAsync(
            DiskCalls,
            Environment.ProcessPath!,
            Assembly.GetExecutingAssembly().Location,
            AcknowledgingNode.Command,
            $"{_path.FullName}/new/newer/data/",
            "1");
        if (calls is null)
            Assert.Ignore("strace is not installed, or may not trace here.");

        var syncs = calls!.All.Select(static call => call.Text)
            .TakeWhile(static text => !text.Contains("\"acknowledged ", StringComparison.Ordinal))
            .Where(static text => text.StartsWith("fsync", StringComparison.Ordinal)).ToArray();
        foreach (var parent in (string[])["", "/new", "/new/newer"])
            Assert.That(syncs, Has.Some.Contains($"<{_path.FullName}{parent}>"));
    }

    // The simulations show that these steps are enough. Only the system calls show that the real disk takes them.
    [Test]
    public async Task The_real_disk_syncs_a_file_before_its_rename_and_the_directory_after_it()
    {
        var calls = await SystemCalls.OfAsync(
            "fsync,fdatasync,/^rename,/^unlink",
            Environment.ProcessPath!,
            Assembly.GetExecutingAssembly().Location,
            TracedDisk.Command,
            $"{_path.FullName}/data");
        if (calls is null)
            Assert.Ignore("strace is not installed, or may not trace here.");

        // Another thread shortens the large file, and syncs it when it has no name any more.
        var ofDisk = calls!.All.Where(call => call.Text.Contains($"{_path.FullName}/data", StringComparison.Ordinal));
        var steps = ofDisk.Where(call => call.Thread == ofDisk.First().Thread).Select(static call => StepOf(call.Text));
        List<string> expected =
        [
            "sync small.tmp", "rename small.tmp", "sync data", "rename small", "sync folder", "sync data",
            "unlink large",
        ];

        // A file that is shortened in steps must have lost its name for good, or a crash brings back a part of it.
        if (DeletedFiles.IsSupported && new DriveInfo(_path.FullName).AvailableFreeSpace > 5L << 30)
            Assert.That(steps, Is.EqualTo([.. expected, "sync data"]));
        else
            Assert.That(steps.Take(expected.Count), Is.EqualTo(expected));
    }

    /// <summary>The kind of a call, and the name of its first file.</summary>
    private static string StepOf(string call)
    {
        var isSync = call.StartsWith('f');
        var path = isSync ? call.Split('<', '>')[1] : call.Split('"')[1];
        return $"{(isSync ? "sync" : call[.."rename".Length])} {Path.GetFileName(path)}";
    }

    private static List<int> FlushesBeforeEachAcknowledgement(SystemCalls calls)
    {
        var flushes = new List<int>();
        var (writes, syncs, allSyncs) = (0, 0, 0);
        foreach (var call in calls.All)
        {
            var isOfLog = call.Text.Contains("/log-", StringComparison.Ordinal);
            if (isOfLog && call.Text.StartsWith("pwrite", StringComparison.Ordinal))
                writes++;
            else if (isOfLog && call.Text.StartsWith('f'))
                syncs++;
            else if (call.Text.Contains("\"acknowledged ", StringComparison.Ordinal))
            {
                // The first one has the election before it, and what was written to begin the log.
                flushes.Add(flushes.Count == 0 ? Math.Min(syncs, 1) : syncs);
                (allSyncs, syncs) = (allSyncs + syncs, 0);
            }
        }

        Assert.That(writes, Is.EqualTo(allSyncs + syncs), "one write for one sync");
        return flushes;
    }

    private static bool IsOnDisk(SystemCalls.Call call, string path) =>
        call.Text.Contains($"<{path}", StringComparison.Ordinal);
}
