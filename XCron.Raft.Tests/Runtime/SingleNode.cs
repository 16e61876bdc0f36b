using XCron.Raft.Grpc;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Runtime;

/// <summary>The directory of a cluster of one, on which a test starts one real node after another.</summary>
internal sealed class SingleNode : IDisposable
{
    private readonly TemporaryDirectory _folder = new();

    public SingleNode()
    {
        Directory = RaftDirectory.Open(_folder.Path);
        Directory.Form(new Membership(Guid.NewGuid(), [new Member(Directory.NodeId, "127.0.0.1:1")]));
    }

    public RaftDirectory Directory { get; }

    public RecordedEvents Events { get; } = new();

    /// <summary>Starts a node as AddRaft does, and waits until it is up to date.</summary>
    public async Task<RaftNode> StartAsync(IStateMachine machine)
    {
        var node = await RaftNode.StartNodeAsync(
            Directory, new(), machine, new GrpcRaftTransport(new()), Events, new(), ensuresEmptyState: true, default);
        Assert.That(await node.ReadBarrierAsync());
        return node;
    }

    /// <summary>One process: it proposes each amount, and takes a snapshot for each 0.</summary>
    public async Task RunAsync(IStateMachine machine, params byte[] amounts)
    {
        await using var node = await StartAsync(machine);
        foreach (var amount in amounts)
        {
            if (amount == 0)
                await node.SnapshotAsync();
            else
                Assert.That(await node.ProposeAsync(new[] { amount }), Is.InstanceOf<ProposeOutcome.Applied>());
        }
    }

    /// <summary>Flips a bit in the last file with this pattern.</summary>
    public void Damage(string pattern, Index at)
    {
        var path = System.IO.Directory.GetFiles(_folder.Path, pattern).Max(StringComparer.Ordinal)!;
        var bytes = File.ReadAllBytes(path);
        bytes[at] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    public void Dispose()
    {
        Directory.Dispose();
        _folder.Dispose();
    }
}
