using XCron.Raft.Grpc;
using XCron.Raft.Storage;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Cluster;
using XCron.Raft.Tests.Runtime;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

internal sealed class BackupTests
{
    private static readonly Member Self = new(new NodeId(7), "127.0.0.1:1");

    private byte[] _backup = [];
    private Guid _oldCluster;

    [OneTimeSetUp]
    public async Task BackUpAsync()
    {
        using var single = new SingleNode();
        await single.RunAsync(new SumMachine(), 3, 0, 4);
        await using var node = await single.StartAsync(new SumMachine());
        using var content = new MemoryStream();
        await node.BackUpAsync(content);
        (_backup, _oldCluster) = (content.ToArray(), node.Status.Membership.ClusterId);
    }

    [Test]
    public async Task The_restored_node_has_the_state_in_another_cluster_and_is_not_restored_over()
    {
        using var folder = new TemporaryDirectory();
        Assert.That(() => Restore(_backup[..^1]), Throws.TypeOf<LogDamagedException>());

        Restore(_backup);

        Assert.That(() => Restore(_backup), Throws.InvalidOperationException.With.Message.Contains("not empty"));
        using var directory = RaftDirectory.Open(folder.Path);
        var state = new SumMachine();
        await using var node = await RaftNode.StartAsync(directory, new(), state, new GrpcRaftTransport(new()));
        await node.ProposeAsync(new byte[] { 1 });
        Assert.That(state.Sum, Is.EqualTo(8));
        Assert.That(node.Status.Membership.ClusterId, Is.Not.EqualTo(_oldCluster));

        void Restore(byte[] bytes) => RaftDirectory.Restore(folder.Path, new MemoryStream(bytes), Self.Address);
    }

    [Test]
    public void A_directory_that_has_only_the_folder_of_damaged_files_is_not_restored_into()
    {
        using var folder = new TemporaryDirectory();
        Directory.CreateDirectory(Path.Combine(folder.Path, "damaged-001"));

        Assert.That(
            () => RaftDirectory.Restore(folder.Path, new MemoryStream(_backup), Self.Address),
            Throws.InvalidOperationException.With.Message.Contains("not empty"));
    }

    [Test]
    public async Task A_backup_that_arrives_in_small_pieces_is_restored()
    {
        using var folder = new TemporaryDirectory();

        RaftDirectory.Restore(folder.Path, new TricklingStream(_backup), Self.Address);

        using var directory = RaftDirectory.Open(folder.Path);
        var state = new SumMachine();
        await using var node = await RaftNode.StartAsync(directory, new(), state, new GrpcRaftTransport(new()));
        await node.ProposeAsync(new byte[] { 1 });
        Assert.That(state.Sum, Is.EqualTo(8));
    }

    [Test]
    public void A_backup_that_is_cut_or_damaged_anywhere_is_refused()
    {
        for (var at = 0; at < _backup.Length; at++)
        {
            byte[] damaged = [.. _backup[..at], (byte)(_backup[at] ^ 1), .. _backup[(at + 1)..]];
            foreach (var bytes in new[] { damaged, _backup[..at] })
            {
                Assert.That(
                    () => Backup.Restore(new SimulatedDisk(), new MemoryStream(bytes), Self),
                    Throws.TypeOf<LogDamagedException>(), $"byte {at} of {bytes.Length}");
            }
        }
    }

    [Test]
    public void A_power_failure_during_a_restore_leaves_all_or_an_unfinished_restore([Range(1, 3)] int seed)
    {
        var whole = new SimulatedDisk();
        Backup.Restore(whole, new MemoryStream(_backup), Self);
        var random = new Random(seed);
        for (var operation = 1; operation <= whole.Operations; operation++)
        {
            var disk = new SimulatedDisk { CrashAtOperation = operation };
            using var backup = new MemoryStream(_backup);
            Assert.That(() => Backup.Restore(disk, backup, Self), Throws.TypeOf<SimulatedDiskCrash>());
            disk.Crash(random);

            using var recovery = new RaftRecovery("restored", disk, directoryLock: null);

            Assert.That(recovery.Report.Damage, Is.Empty, $"operation {operation}");
            if (disk.Exists(IdentityFile.Name))
            {
                Assert.That(disk.List(), Is.SupersetOf(whole.List()), $"operation {operation}");
                continue;
            }

            using var directory = RaftDirectory.OpenOn("restored", disk);
            Assert.That(directory.HasUnfinishedRestore || backup.Position == 0, $"operation {operation}");
            if (!directory.HasUnfinishedRestore)
                continue;

            Assert.That(Backup.CanRestoreInto(disk), $"operation {operation}");
            Backup.Restore(disk, new MemoryStream(_backup), Self);
            Assert.That(disk.List(), Is.EquivalentTo(whole.List()), $"operation {operation}");
        }
    }

    [Test]
    public async Task A_node_that_may_be_behind_writes_no_backup()
    {
        using var directory = RaftDirectory.OpenOn("data", new MemoryDisk());
        directory.Form(new Membership(Guid.NewGuid(), [new Member(directory.NodeId, "a:1"), Self]));
        var time = new ManualTime();
        var options = new RaftOptions { SegmentBytes = 64 << 10, TimeProvider = time };
        await using var node =
            await RaftNode.StartAsync(directory, options, new SumMachine(), new DirectTransport("a:1", new()));
        using var content = new MemoryStream();

        var backup = node.BackUpAsync(content);
        await time.FireUntilAsync(backup, options.RequestTimeout);

        await Assert.ThatAsync(() => backup, Throws.TypeOf<TimeoutException>());
        Assert.That(content.Length, Is.Zero);
    }

    [Test]
    public void A_restored_directory_notices_the_loss_of_its_log()
    {
        var disk = new SimulatedDisk();
        Backup.Restore(disk, new MemoryStream(_backup), Self);

        Array.ForEach(disk.Segments(), disk.Remove);
        using var directory = RaftDirectory.OpenOn("data", disk);

        Assert.That(directory.RequireLog, Throws.TypeOf<LogDamagedException>());
    }

    /// <summary>Like a stream from the network, it returns less than the reader has room for.</summary>
    private sealed class TricklingStream(byte[] content) : MemoryStream(content)
    {
        private const int PieceBytes = 32;

        // In a subclass of MemoryStream, the method for spans calls this one too.
        public override int Read(byte[] buffer, int offset, int count) =>
            base.Read(buffer, offset, Math.Min(count, PieceBytes));
    }
}
