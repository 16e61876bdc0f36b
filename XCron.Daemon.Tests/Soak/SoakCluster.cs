using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Soak;

/// <summary>Three servers on loopback, the network between them, a small disk for each where it can be had.</summary>
internal sealed class SoakCluster : IAsyncDisposable
{
    public static readonly TimeSpan Retention = TimeSpan.FromMinutes(5);

    public const int Count = 3;

    private readonly SmallDisk?[] _disks = new SmallDisk?[Count];
    private readonly PeerNetwork _network;
    private volatile int _fullDisks;

    public SoakCluster(string server, string folder, int seed)
    {
        var proxies = FreePorts.Take(Count + 1);
        var command = ServerCommand.For(server, Array.ConvertAll(proxies, port => $"127.0.0.1:{port}"));
        All = new ServerNode[proxies.Length];
        for (var i = 0; i < All.Length; i++)
        {
            var ports = FreePorts.Take(3);
            All[i] = new ServerNode(i, new Ports(ports[0], ports[1], ports[2]), folder, command);
        }

        Nodes = All[..Count];
        Addresses = command.Peers;
        _network = new PeerNetwork(
            Array.ConvertAll(All, node => node.Ports.Peer), proxies,
            () => Array.ConvertAll(All, node => node.ProcessId), seed);
    }

    /// <summary>The members between two faults.</summary>
    public ServerNode[] Nodes { get; }

    /// <summary>A member only during a fault.</summary>
    public ServerNode Spare => All[Count];

    public ServerNode[] All { get; }

    /// <summary>By which the nodes know each other.</summary>
    public string[] Addresses { get; }

    public PeerNetwork Network => _network;

    public bool HasSmallDisks => _disks[0] is not null;

    public bool IsSomeDiskFull => _fullDisks > 0;

    /// <summary>Mounts the disks where that is allowed.</summary>
    public async Task MountAsync()
    {
        for (var i = 0; i < Count; i++)
        {
            var disk = new SmallDisk(Nodes[i].DataFolder);
            if (!await disk.TryMountAsync())
                return;
            _disks[i] = disk;
        }
    }

    /// <summary>Gives a stopped node a new address. Nothing listens at the old one any more.</summary>
    public Task MoveAsync(int node, int? toPort = null)
    {
        var port = toPort ?? FreePorts.Take(1)[0];
        Addresses[node] = $"127.0.0.1:{port}";
        return _network.MoveAsync(node, port);
    }

    public void FillDisk(int node)
    {
        _disks[node]!.Fill();
        Interlocked.Increment(ref _fullDisks);
    }

    public void FreeDisk(int node)
    {
        _disks[node]!.Free();
        Interlocked.Decrement(ref _fullDisks);
    }

    /// <summary>Every server is ended; nothing else is touched.</summary>
    public async Task EndAsync()
    {
        foreach (var node in All)
            await node.KillAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in All)
            await node.DisposeAsync();
        await _network.DisposeAsync();
        foreach (var disk in _disks)
        {
            if (disk is not null)
                await disk.UnmountAsync();
        }
    }
}
