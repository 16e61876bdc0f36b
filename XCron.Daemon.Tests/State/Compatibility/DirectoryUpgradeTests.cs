using XCron.Daemon.State.Compatibility.Version01;
using XCron.Raft;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Version01;

namespace XCron.Daemon.Tests.State.Compatibility;

/// <summary>The files of one node of 0.1, on a simulated disk.</summary>
internal sealed class DirectoryUpgradeTests
{
    private const string Folder = "before-upgrade-001";

    private static readonly Dictionary<string, byte[]> Leader = Recording.Read(Recording.Cluster, "leader/");

    private static string LastSegment => Leader.Keys.Where(static name => LogSegment.IsName(name, out _)).Max()!;

    [Test]
    public void The_node_keeps_its_identity_its_vote_and_what_is_not_committed([Values] bool convertsTasks)
    {
        var disk = DiskOf(Leader);
        var identity = IdentityFile.Load(disk, OldFiles.IdentityFormat);
        var old = OldFiles.Read(disk, identity);

        DirectoryUpgrade.Run(disk, convertsTasks ? new TaskConverter() : null);

        var now = DirectoryExamination.Examine(disk);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(now.Damage, Is.Empty);
            Assert.That(now.Owner, Is.EqualTo(new LogIdentity(identity.ClusterId, identity.Node)));
            Assert.That(now.HardState, Is.EqualTo(old.HardState));
            Assert.That(now.HardState.Vote, Is.EqualTo(identity.Node));
            Assert.That((now.Commit, now.Last, now.LastTerm), Is.EqualTo((old.Commit, old.Last, old.LastTerm)));
            Assert.That(now.Last, Is.GreaterThan(now.Commit));
            Assert.That(now.Snapshot!.Index, Is.EqualTo(convertsTasks ? old.Commit : old.Snapshot!.Index));
            Assert.That(now.Membership!.Voters, Has.Length.EqualTo(3));
            Assert.That(now.Membership.Encode(), Is.Not.EqualTo(identity.InitialMembership.ToArray()));
        }
    }

    [Test]
    public void A_program_that_uses_the_library_gets_its_commands_and_its_snapshot_unchanged()
    {
        var disk = DiskOf(Leader);
        var identity = IdentityFile.Load(disk, OldFiles.IdentityFormat);
        var old = OldFiles.Read(disk, identity);
        var content = ReadAll(OldFiles.OpenSnapshot(disk, old.Snapshot!, identity.ClusterId));

        using var recovery = new RaftRecovery("data", disk, null);

        var now = DirectoryExamination.Examine(disk);
        Assert.That(Describe(now.Entries), Is.Not.Empty.And.EqualTo(Describe(old.Entries)));
        Assert.That(ReadAll(new SnapshotStore(disk, now.Owner!).OpenRead(now.Snapshot!)), Is.EqualTo(content));
    }

    [Test]
    [Category("Slow")]
    public void Crashes_at_any_operations_lead_to_the_same_data_and_keep_the_old_files([Range(1, 2)] int seed)
    {
        var undisturbed = DiskOf(Leader);
        var operations = -undisturbed.Operations;
        DirectoryUpgrade.Run(undisturbed, new TaskConverter());
        operations += undisturbed.Operations;
        for (var crashAt = 1; crashAt <= operations; crashAt++)
        {
            var (disk, random) = (DiskOf(Leader), new Random((seed * 1000) + crashAt));
            foreach (var step in (int[])[crashAt, random.Next(1, operations)])
            {
                disk.CrashAtOperation = disk.Operations + step;
                try
                {
                    DirectoryUpgrade.Run(disk, new TaskConverter());
                }
                catch (SimulatedDiskCrash)
                {
                    disk.Crash(random);
                }
            }

            disk.Disarm();
            DirectoryUpgrade.Run(disk, new TaskConverter());

            Assert.That(Describe(disk), Is.EqualTo(Describe(undisturbed)), $"crash at {crashAt}");
            Assert.That(HasFiles(disk, $"{Folder}/", Leader), $"old files after a crash at {crashAt}");
        }
    }

    [Test]
    public void A_write_that_was_torn_is_left_out()
    {
        var disk = DiskOf(Leader);
        disk.Overwrite(LastSegment, (Leader[LastSegment].AsSpan().LastIndexOfAnyExcept((byte)0) + 8) & ~7, "XFRM"u8);
        var whole = DiskOf(Leader);

        DirectoryUpgrade.Run(disk, new TaskConverter());
        DirectoryUpgrade.Run(whole, new TaskConverter());

        Assert.That(Describe(disk), Is.EqualTo(Describe(whole)));
    }

    [Test]
    public void Damaged_data_is_refused_and_stays_as_it_is()
    {
        var files = new Dictionary<string, byte[]>(Leader) { [LastSegment] = [.. Leader[LastSegment]] };
        files[LastSegment][1000] ^= 1;
        var disk = DiskOf(files);

        var refusal = Assert.Throws<UnsupportedFormatException>(() => DirectoryUpgrade.Run(disk, new TaskConverter()));

        Assert.That(refusal!.Message, Does.Contain(LastSegment).And.Contain("Start version 0.1"));
        Assert.That(disk.List(), Is.EquivalentTo(files.Keys));
        Assert.That(HasFiles(disk, "", files));
    }

    [Test]
    public void A_full_disk_delays_the_conversion()
    {
        var disk = DiskOf(Leader);
        disk.BytesUntilFull = 5000;
        Assert.Throws<DiskFullException>(() => DirectoryUpgrade.Run(disk, new TaskConverter()));
        Assert.That(HasFiles(disk, "", Leader));

        disk.BytesUntilFull = null;

        Assert.That(DirectoryUpgrade.Run(disk, new TaskConverter()), Is.EqualTo(Folder));
    }

    [Test]
    public void Other_files_stay_and_a_converted_directory_is_left_alone()
    {
        var disk = DiskOf(new(Recording.Read(Recording.Cluster, "follower/")) { ["xcron.toml"] = [1] });

        string?[] folders = [DirectoryUpgrade.Run(disk, new TaskConverter()), DirectoryUpgrade.Run(disk, null)];

        Assert.That(folders, Is.EqualTo([Folder, null]));
        Assert.That(disk.List(), Does.Contain("xcron.toml").And.Contain("taken-in"));
    }

    private static SimulatedDisk DiskOf(Dictionary<string, byte[]> files)
    {
        var disk = new SimulatedDisk();
        foreach (var (name, bytes) in files)
            disk.Put(name, bytes);
        return disk;
    }

    private static bool HasFiles(SimulatedDisk disk, string folder, Dictionary<string, byte[]> files) =>
        files.All(file => disk.ReadAll(folder + file.Key).AsSpan().SequenceEqual(file.Value));

    private static string[] Describe(SimulatedDisk disk)
    {
        var found = DirectoryExamination.Examine(disk);
        return
        [
            $"{found.Owner} {found.HardState} {found.Commit} {found.Damage.Count} {string.Join(' ', disk.Folders())}",
            .. found.WholeSnapshots.Select(name => Convert.ToHexString(disk.ReadAll(name))),
            .. Describe(found.Entries),
        ];
    }

    private static string[] Describe(IEnumerable<LogEntry> entries) =>
        [.. entries.Select(static one => $"{one.Index} {one.Term} {one.Kind} {Convert.ToHexString(one.Payload.Span)}")];

    private static string ReadAll(Stream snapshot)
    {
        using var content = new MemoryStream();
        using (snapshot)
            snapshot.CopyTo(content);
        return Convert.ToHexString(content.ToArray());
    }
}
