using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Runtime;

namespace XCron.Raft.Tests.Testing;

/// <summary>What an ordinary test learns about its state machine when it disposes its cluster.</summary>
[CancelAfter(60_000)]
[Parallelizable(ParallelScope.All)]
internal sealed class ReplicaCheckTests
{
    private static readonly string[] Commands = ["a=1", "b=2", "c=3", "a=", "d=4", "e=5"];

    internal enum Fault
    {
        None,
        RandomState,
        RandomResult,
        RestoreThrows,
        CaptureThrows,
        RestoreForgets,
        SnapshotForgets,
        RestoreAdds,
        DependsOnBatch,
        ChangesPayload,
        ReusesResult,
    }

    internal enum Format
    {
        Json,
        Lines,
        GZip,
        Brotli,
        Nonce,
        Checksum,
    }

    [TestCase(Fault.RandomState, "The replicas differ: after command")]
    [TestCase(Fault.RandomResult, "returned another result for command")]
    [TestCase(Fault.RestoreThrows, "Store.RestoreAsync threw NotSupportedException")]
    [TestCase(Fault.CaptureThrows, "Store.Capture threw NotSupportedException")]
    [TestCase(Fault.RestoreForgets, "A restored state differs from the captured one")]
    [TestCase(Fault.SnapshotForgets, "Capture must write the whole state")]
    [TestCase(Fault.RestoreAdds, "RestoreAsync must replace the whole state")]
    [TestCase(Fault.DependsOnBatch, "where a batch ends")]
    [TestCase(Fault.ChangesPayload, "has changed the payload of command")]
    [TestCase(Fault.ReusesResult, "has changed the Data of its result")]
    public void A_fault_fails_the_test(Fault fault, string message)
    {
        foreach (var (nodes, format) in new[] { (1, Format.Json), (3, Format.Lines), (3, Format.GZip) })
        {
            Assert.That(
                () => RunAsync(nodes, _ => new Store(fault, format)),
                Throws.InvalidOperationException.With.Message.Contains(message), $"{nodes} nodes, {format}");
        }
    }

    [TestCase(Fault.RandomState, "The replicas differ")]
    [TestCase(Fault.RestoreThrows, "RestoreAsync threw")]
    [TestCase(Fault.RestoreForgets, "RestoreAsync must")]
    [TestCase(Fault.RestoreAdds, "RestoreAsync must replace the whole state")]
    public void A_fault_of_a_persistent_state_fails_the_test(Fault fault, string message) => Assert.That(
        () => RunAsync(3, _ => new PersistentStore(fault)),
        Throws.InvalidOperationException.With.Message.Contains(message));

    [Test]
    public void A_digest_must_be_rebuilt_by_a_restore([Values] bool rebuilds, [Values(1, 3)] int nodes) => Assert.That(
        async () =>
        {
            await using var cluster = await TestCluster.StartAsync(nodes, _ => new RunningDigest(rebuilds));
            await (await cluster.LeaderAsync()).Node.ProposeAsync(new byte[] { 7 });
        },
        rebuilds ? Throws.Nothing : Throws.InvalidOperationException.With.Message.Contains("must rebuild it"));

    [Test]
    public void One_command_is_enough(
        [Values(Fault.RandomState, Fault.RestoreThrows, Fault.RestoreForgets)] Fault fault) =>
        Assert.That(
            async () =>
            {
                await using var cluster = await TestCluster.StartAsync(3, _ => new Store(fault));
                await cluster.Nodes[0].Node.ProposeAsync("a=1"u8.ToArray());
            },
            Throws.InvalidOperationException);

    [Test]
    public void The_message_names_the_node_and_shows_the_difference() => Assert.That(
        () => RunAsync(
            3, static index => new Store { Suffix = index == 2 ? "!" : "" },
            static async cluster =>
            {
                await cluster.Nodes[2].Node.ReadBarrierAsync();
                await cluster.Nodes[2].KillAsync();
            }),
        Throws.InvalidOperationException.With.Message.Contains("the state of node2.invalid:1")
            .And.Message.Contains("\"b\":\"2\"").And.Message.Contains("\"b\":\"2!\""));

    [Test]
    public void Equal_states_may_write_different_bytes(
        [Values(Format.Json, Format.Lines, Format.GZip, Format.Brotli)] Format format) =>
        Assert.That(() => RunAsync(3, _ => new Store(format: format), CatchUpAsync), Throws.Nothing);

    [Test]
    public void Snapshots_that_cannot_be_compared_fail_the_test_and_name_Describe(
        [Values(Fault.None, Fault.RandomState)] Fault fault, [Values] bool isPersistent) => Assert.That(
        () => RunAsync(3, _ => NewStore(fault, Format.Nonce, isPersistent), CatchUpAsync),
        Throws.InvalidOperationException.With.Message.Contains("cannot be compared").And.Message.Contains("Describe"));

    [Test]
    public void A_description_that_changes_by_itself_fails_the_test() => Assert.That(
        () => RunAsync(3, static _ => new Store(), static cluster =>
        {
            cluster.Describe = static _ => $"{Guid.NewGuid()}";
            return CatchUpAsync(cluster);
        }),
        Throws.InvalidOperationException.With.Message.Contains("Describe returned two different texts"));

    [TestCase(Fault.None, Format.Checksum, false, false)]
    [TestCase(Fault.None, Format.Nonce, false, false)]
    [TestCase(Fault.None, Format.Nonce, true, false)]
    [TestCase(Fault.RandomState, Format.Checksum, false, true)]
    [TestCase(Fault.RandomState, Format.Nonce, false, true)]
    public void A_description_takes_the_place_of_snapshots(
        Fault fault, Format format, bool isPersistent, bool fails) => Assert.That(
        () => RunAsync(3, _ => NewStore(fault, format, isPersistent), static cluster =>
        {
            cluster.Describe = static store => string.Join(',', store.Values.OrderBy(static pair => pair.Key));
            return CatchUpAsync(cluster);
        }),
        fails ? Throws.InvalidOperationException.With.Message.Contains("[b, 2") : Throws.Nothing);

    [Test]
    public void Nodes_may_be_behind_or_gone_at_the_end([Values] bool isPersistent, [Values] bool killsAll) =>
        Assert.That(
            () => RunAsync(5, _ => isPersistent ? new PersistentStore() : new Store(), async cluster =>
            {
                await cluster.Nodes[4].KillAsync();
                await ProposeAsync(cluster, "f=6");
                cluster.Partition(cluster.Nodes[3]);
                await ProposeAsync(cluster, "g=7");
                foreach (var node in cluster.Nodes.Where(_ => killsAll))
                    await node.KillAsync();
            }),
            Throws.Nothing);

    [Test]
    public async Task A_state_that_the_test_keeps_is_left_as_it_was([Values] bool isPersistent)
    {
        Store[] states = [.. Enumerable.Range(0, 3).Select(_ => isPersistent ? new PersistentStore() : new Store())];
        string[] left = ["b", "c", "d", "e"];

        await RunAsync(3, index => states[index], CatchUpAsync);

        Assert.That(states.Select(static state => state.Values.Keys), Has.All.EquivalentTo(left));
        Assert.That(states.Select(static state => state.IsDisposed), Has.All.False);
    }

    [Test]
    public async Task The_check_disposes_only_the_state_machines_that_it_has_created()
    {
        var states = new List<Store>();

        await RunAsync(3, _ =>
        {
            states.Add(new Store());
            return states[^1];
        });

        Assert.That(states[..3].Select(static state => state.IsDisposed), Has.All.False);
        Assert.That(states[3..].Select(static state => state.IsDisposed), Is.Not.Empty.And.All.True);
    }

    [Test]
    public void A_factory_may_work_only_once_for_each_node()
    {
        var states = new Queue<Store>([new(), new(), new()]);

        Assert.That(() => RunAsync(3, _ => states.Dequeue()), Throws.Nothing);
    }

    [Test]
    public void The_test_may_dispose_the_states_first() => Assert.That(
        () => RunAsync(1, static _ => new PersistentStore(), static cluster =>
        {
            cluster.Nodes[0].State.Dispose();
            return Task.CompletedTask;
        }),
        Throws.Nothing);

    [Test]
    public void A_single_node_may_lose_its_disk_and_begin_a_new_log() => Assert.That(
        () => RunAsync(1, static _ => new Store(), static async cluster =>
        {
            await cluster.Nodes[0].RestartAsync(withEmptyDisk: true);
            await ProposeAsync(cluster, "z=9");
        }),
        Throws.Nothing);

    [Test]
    public void A_later_release_may_write_another_format()
    {
        var format = Format.Json;

        Assert.That(
            () => RunAsync(3, _ => new Store(format: format), async cluster =>
            {
                format = Format.Lines;
                await cluster.Nodes[2].RestartAsync();
                await CatchUpAsync(cluster);
            }),
            Throws.Nothing);
    }

    private static Store NewStore(Fault fault, Format format, bool isPersistent) =>
        isPersistent ? new PersistentStore(fault, format) : new Store(fault, format);

    private static async Task RunAsync(int nodes, Func<int, Store> create, Func<TestCluster<Store>, Task>? end = null)
    {
        await using var cluster = await TestCluster.StartAsync(nodes, create);
        foreach (var command in Commands)
            await ProposeAsync(cluster, command);
        await (end?.Invoke(cluster) ?? Task.CompletedTask);
    }

    private static async Task ProposeAsync(TestCluster<Store> cluster, string command) => Assert.That(
        await (await cluster.LeaderAsync()).Node.ProposeAsync(Encoding.UTF8.GetBytes(command)),
        Is.TypeOf<ProposeOutcome.Applied>());

    private static async Task CatchUpAsync(TestCluster<Store> cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            while (!await node.Node.ReadBarrierAsync())
                Assert.That(node.Node.Completion.IsCompleted, Is.False);
        }
    }

    private sealed class RunningDigest(bool rebuilds) : IDigestStateMachine
    {
        private readonly Runtime.SumMachine _sum = new() { StoresIndex = false };
        private ulong _digest;

        public ulong ComputeDigest() => _digest;

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
            _sum.Apply(batch, results);
            foreach (var entry in batch)
                _digest += entry.Payload.Span[0];
        }

        public ISnapshotView Capture() => _sum.Capture();

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            await _sum.RestoreAsync(snapshot, cancellationToken);
            _digest = rebuilds ? (ulong)_sum.Sum : _digest;
        }
    }

    /// <summary>
    /// Applies "key=value", and "key=" to delete. Each result is the number of commands. Each instance writes its keys
    /// in another order.
    /// </summary>
    private class Store(Fault fault = Fault.None, Format format = Format.Json) : IStateMachine, IDisposable
    {
        private const string CountKey = "count";
        private const string IndexKey = "index";

        private readonly int _order = Guid.NewGuid().GetHashCode();
        private readonly byte[] _result = [0];
        private byte _count;

        public Dictionary<string, string> Values { get; } = [];

        public LogIndex Applied { get; private set; }

        public string Suffix { get; init; } = "";

        public bool IsDisposed { get; private set; }

        public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
        {
            for (var i = 0; i < batch.Length; i++)
            {
                var parts = Encoding.UTF8.GetString(batch[i].Payload.Span).Split('=');
                if (parts[1] == "")
                    Values.Remove(parts[0]);
                else
                    Values[parts[0]] = parts[1] + (fault == Fault.RandomState ? $"{Guid.NewGuid()}" : Suffix);
                if (fault == Fault.ChangesPayload)
                    MemoryMarshal.AsMemory(batch[i].Payload).Span.Clear();

                _result[0] = ++_count;
                results[i] = new ApplyResult(
                    fault == Fault.RandomResult ? Guid.NewGuid().GetHashCode() : 0,
                    fault == Fault.ReusesResult ? _result : [_count]);
            }

            Applied = batch[^1].Index;
            if (fault == Fault.DependsOnBatch)
                Values["batch"] = $"{batch.Length}";
        }

        public ISnapshotView Capture()
        {
            ObjectDisposedException.ThrowIf(IsDisposed, this);
            if (fault == Fault.CaptureThrows)
                throw new NotSupportedException();

            var all = new Dictionary<string, string>(Values)
            {
                [CountKey] = $"{(fault == Fault.SnapshotForgets ? 0 : _count)}", [IndexKey] = $"{Applied.Value}",
            }.OrderBy(pair => HashCode.Combine(pair.Key, _order)).ToDictionary();
            var lines = string.Concat(all.Select(static pair => $"{pair.Key}={pair.Value}\n"));
            return new BytesView(format switch
            {
                Format.Json => JsonSerializer.SerializeToUtf8Bytes(all),
                Format.Lines => Encoding.UTF8.GetBytes(lines),
                Format.Nonce => Encoding.UTF8.GetBytes($"{lines}{Guid.NewGuid()}"),
                Format.Checksum => Encoding.UTF8.GetBytes($"{lines}{lines.GetHashCode(StringComparison.Ordinal)}"),
                Format.GZip or Format.Brotli => Compress(lines),
            });
        }

        public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
        {
            if (fault == Fault.RestoreThrows)
                throw new NotSupportedException();

            using var reader = new StreamReader(Packed(snapshot, CompressionMode.Decompress));
            var text = await reader.ReadToEndAsync(cancellationToken);
            var all = text.StartsWith('{')
                ? JsonSerializer.Deserialize<Dictionary<string, string>>(text)!
                : text.Split('\n')[..^1].Select(static line => line.Split('=')).ToDictionary(p => p[0], p => p[1]);
            if (fault != Fault.RestoreAdds)
                Values.Clear();
            foreach (var (key, value) in all.Where(static pair => pair.Key is not (CountKey or IndexKey)))
                Values[key] = value;
            Applied = new LogIndex(JsonSerializer.Deserialize<long>(all[IndexKey]));
            if (fault != Fault.RestoreForgets)
                _count = JsonSerializer.Deserialize<byte>(all[CountKey]);
        }

        public void Dispose() => IsDisposed = true;

        private byte[] Compress(string text)
        {
            using var content = new MemoryStream();
            using (var packed = Packed(content, CompressionMode.Compress))
                packed.Write(Encoding.UTF8.GetBytes(text));
            return content.ToArray();
        }

        private Stream Packed(Stream stream, CompressionMode mode) => format switch
        {
            Format.GZip => new GZipStream(stream, mode),
            Format.Brotli => new BrotliStream(stream, mode),
            _ => stream,
        };
    }

    private sealed class PersistentStore(Fault fault = Fault.None, Format format = Format.Json)
        : Store(fault, format), IPersistentStateMachine;
}
