using System.IO.Compression;
using System.Text.Json;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Runtime;

/// <summary>What applications do with the streams of a snapshot.</summary>
internal sealed class SnapshotStreamTests
{
    // Several blocks of a snapshot.
    private static readonly string Text = string.Join(' ', Enumerable.Range(0, 60_000));

    private static IEnumerable<TestCaseData<StreamMachine>> Machines()
    {
        yield return Case(
            "StreamWriter",
            static stream =>
            {
                using var writer = new StreamWriter(stream);
                writer.Write(Text);
                return Task.CompletedTask;
            },
            ReadTextAsync);
        yield return Case(
            "GZipStream",
            static async stream =>
            {
                await using var writer = new StreamWriter(new GZipStream(stream, CompressionLevel.Fastest));
                await writer.WriteAsync(Text);
                await writer.FlushAsync();
            },
            static stream => ReadTextAsync(new GZipStream(stream, CompressionMode.Decompress)));
        yield return Case(
            "BinaryWriter",
            static stream =>
            {
                using var writer = new BinaryWriter(stream);
                writer.Write(Text);
                writer.Flush();
                return Task.CompletedTask;
            },
            static stream =>
            {
                using var reader = new BinaryReader(stream);
                return Task.FromResult<string?>(reader.ReadString());
            });
        yield return Case(
            "JsonSerializer",
            static async stream =>
            {
                await using (stream)
                    await JsonSerializer.SerializeAsync(stream, Text);
            },
            static async stream =>
            {
                await using (stream)
                    return await JsonSerializer.DeserializeAsync<string>(stream);
            });
    }

    [TestCaseSource(nameof(Machines))]
    public async Task A_state_machine_may_dispose_the_streams(StreamMachine machine)
    {
        using var single = new SingleNode();
        await single.RunAsync(machine, 1, 0, 1);

        await single.RunAsync(machine);

        Assert.That(machine.Restored, Is.EqualTo(Text));
        Assert.That(single.Events.Warnings, Is.Empty);
    }

    [Test]
    public async Task Damage_is_found_in_the_part_that_the_state_machine_does_not_read()
    {
        using var single = new SingleNode();
        var machine = new StreamMachine(
            static stream => JsonSerializer.SerializeAsync(stream, Text),
            static stream => Task.FromResult<string?>($"{stream.ReadByte()}"));
        await single.RunAsync(machine, 1, 0);

        single.Damage("snapshot-*", ^(SnapshotFooter.Bytes + 1));

        Assert.That(() => single.RunAsync(machine), Throws.InstanceOf<LogDamagedException>());
    }

    private static TestCaseData<StreamMachine> Case(
        string name, Func<Stream, Task> write, Func<Stream, Task<string?>> read)
    {
        var one = new TestCaseData<StreamMachine>(new(write, read));
        one.SetArgDisplayNames(name);
        return one;
    }

    private static async Task<string?> ReadTextAsync(Stream stream)
    {
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }

    internal sealed class StreamMachine(Func<Stream, Task> write, Func<Stream, Task<string?>> read) : IStateMachine
    {
        public string? Restored { get; private set; }

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
        }

        public ISnapshotView Capture() => new View(write);

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken) =>
            Restored = await read(snapshot);

        private sealed class View(Func<Stream, Task> write) : ISnapshotView
        {
            public ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken) =>
                new(write(destination));

            public void Dispose()
            {
            }
        }
    }
}
