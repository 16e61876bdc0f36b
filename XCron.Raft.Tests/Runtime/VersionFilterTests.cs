using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Runtime;

internal sealed class VersionFilterTests
{
    [Test]
    public async Task A_state_machine_restores_the_bytes_that_it_wrote(
        [Values(0u, 3u)] uint version, [Values(0, 1, 19, 20, 21, 100)] int bytes, [Values(1, 7, 200)] int readBytes)
    {
        var written = new Blob(readBytes) { Content = [.. Enumerable.Range(0, bytes).Select(static i => (byte)i)] };
        var restored = new Blob(readBytes);
        written.Version = restored.Version = version;

        var snapshot = await SnapshotAsync(written);
        await VersionFilter.Around(restored).RestoreAsync(new MemoryStream(snapshot), default);

        Assert.That(restored.Content, Is.EqualTo(written.Content));
        Assert.That(snapshot, Has.Length.EqualTo(version == 0 ? bytes : VersionMarker.Bytes + bytes));
    }

    [Test]
    public async Task A_restore_that_loses_the_version_fails()
    {
        var snapshot = await SnapshotAsync(new Blob(1) { Version = 3 });

        Assert.That(
            async () => await VersionFilter.Around(new Blob(1)).RestoreAsync(new MemoryStream(snapshot), default),
            Throws.InvalidOperationException.With.Message.Contains("is 0 after RestoreAsync; must be 3"));
    }

    [Test]
    public void A_raise_splits_its_batch_and_never_lowers_the_version()
    {
        var state = new Blob(1);
        byte[][] commands = [[1], VersionMarker.Encode(2), VersionMarker.Encode(1), [1]];
        LogEntry[] batch = [.. commands.Select(static (one, i) => new LogEntry(new(i + 1), new(1), one))];
        var results = new ApplyResult[batch.Length];

        VersionFilter.Around(state).Apply(batch, results);

        Assert.That(results.Select(static result => result.Code), Is.EqualTo([100, 0, 0, 102]));
    }

    private static async Task<byte[]> SnapshotAsync(Blob state)
    {
        using var content = new MemoryStream();
        using var view = VersionFilter.Around(state).Capture();
        await view.WriteAsync(content, default);
        return content.ToArray();
    }

    private sealed class Blob(int readBytes) : IVersionedStateMachine
    {
        public List<byte> Content { get; init; } = [];

        public uint NewestVersion => 3;

        public uint Version { get; set; }

        public void ApplyVersion(uint version, LogIndex index) => Version = version;

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results) => results.Fill(new(100 + Version));

        public ISnapshotView Capture() => new BytesView([.. Content]);

        /// <summary>Takes a short read for the end.</summary>
        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            var buffer = new byte[readBytes];
            for (var count = readBytes; count == readBytes;)
                Content.AddRange(buffer[..(count = await snapshot.ReadAsync(buffer, cancellationToken))]);
        }
    }
}
