using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Storage;

internal sealed class DirectoryLockTests
{
    [Test]
    public void A_directory_has_one_holder_at_a_time()
    {
        using var directory = new TemporaryDirectory();
        var path = Path.Combine(directory.Path, "data");
        using (DirectoryLock.Acquire(path))
        {
            Assert.That(() => DirectoryLock.Acquire(path), Throws.TypeOf<DirectoryLockedException>()
                .With.Message.Contain(path).And.Message.Contain("another process"));
        }

        Assert.That(() => DirectoryLock.Acquire(path).Dispose(), Throws.Nothing);
    }

    [Test]
    public void Neither_a_restore_nor_an_upgrade_touches_a_directory_that_is_in_use()
    {
        using var directory = new TemporaryDirectory();
        using var held = DirectoryLock.Acquire(directory.Path);

        Assert.That(
            () => RaftDirectory.Restore(directory.Path, Stream.Null, "a:1"), Throws.TypeOf<DirectoryLockedException>());
        Assert.That(
            () => RaftDirectory.Upgrade(directory.Path, new UnusedConverter()),
            Throws.TypeOf<DirectoryLockedException>());
    }

    private sealed class UnusedConverter : IDataConverter
    {
        public void Restore(Stream snapshot) => throw new NotSupportedException();

        public void Apply(ReadOnlySpan<byte> command) => throw new NotSupportedException();

        public void WriteSnapshot(Stream destination) => throw new NotSupportedException();

        public ReadOnlyMemory<byte> Convert(ReadOnlySpan<byte> command) => throw new NotSupportedException();
    }
}
