namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The daemons of a test, each with a directory of its own; with the group they end and their data goes.
/// </summary>
internal sealed class DaemonGroup : IAsyncDisposable
{
    private readonly List<DaemonProcess> _daemons = [];

    public IReadOnlyList<DaemonProcess> All => _daemons;

    public DaemonProcess this[int place] => _daemons[place];

    /// <summary>Another one, not yet started.</summary>
    /// <param name="more">Options of the command line.</param>
    public DaemonProcess Add(params string[] more) => AddAt(Ports.Free(), more);

    public DaemonProcess AddAt(Ports ports, params string[] more) =>
        AddIn(Directory.CreateTempSubdirectory("xcron-e2e-").FullName, ports, more);

    /// <summary>One with data that is there already; it is deleted in the end.</summary>
    public DaemonProcess AddIn(string directory, Ports ports, params string[] more)
    {
        var daemon = new DaemonProcess(directory, ports, more);
        _daemons.Add(daemon);
        return daemon;
    }

    /// <summary>One that is alone; returns when it is ready.</summary>
    /// <param name="more">What it has on its command line besides.</param>
    /// <param name="prepare">Told of it before it starts.</param>
    public async Task<DaemonProcess> StartOneAsync(string[]? more = null, Action<DaemonProcess>? prepare = null)
    {
        var daemon = Add(more ?? []);
        prepare?.Invoke(daemon);
        daemon.Start();
        await daemon.WaitUntilReadyAsync();
        return daemon;
    }

    /// <summary>Three that form a cluster; returns when all are ready.</summary>
    /// <param name="more">What each has on its command line besides.</param>
    /// <param name="prepare">Told of each by its place, before it starts.</param>
    public async Task StartThreeAsync(
        Func<int, string[]>? more = null, Action<DaemonProcess, int>? prepare = null)
    {
        var ports = new[] { Ports.Free(), Ports.Free(), Ports.Free() };
        for (var i = 0; i < ports.Length; i++)
        {
            var daemon = AddAt(ports[i], [.. Peering(ports, i), .. more?.Invoke(i) ?? []]);
            prepare?.Invoke(daemon, i);
        }

        await StartAllAsync();
    }

    /// <summary>All end, and start again with their data at other addresses.</summary>
    public async Task MoveAllAsync()
    {
        var directories = _daemons.ConvertAll(static daemon => daemon.Directory);
        await EndAllAsync();
        var ports = directories.ConvertAll(static _ => Ports.Free()).ToArray();
        for (var i = 0; i < ports.Length; i++)
            AddIn(directories[i], ports[i], Peering(ports, i));
        await StartAllAsync();
    }

    /// <summary>One at a new address, with a copy of a directory and the old peer_hosts; not started.</summary>
    public DaemonProcess AddCopyOf(string directory, string? self = null)
    {
        var (ports, hosts) = (Ports.Free(), string.Join(",", _daemons.Take(3).Select(static one => one.Address)));
        var copy = AddAt(ports, "--peer.peer_hosts", hosts, "--peer.self", self ?? $"127.0.0.1:{ports.Peer}");
        ReplaceFiles(copy.Directory, directory);
        return copy;
    }

    /// <summary>Gives a directory the files of another one in place of its own; with null, none.</summary>
    public static void ReplaceFiles(string directory, string? from)
    {
        Array.ForEach(Directory.GetFiles(directory), File.Delete);
        foreach (var file in from is null ? [] : Directory.GetFiles(from))
            File.Copy(file, Path.Combine(directory, Path.GetFileName(file)));
    }

    /// <summary>One ends, and starts again with its data at another address, but with the same peer_hosts.</summary>
    public async Task MoveAsync(int place)
    {
        var (former, ports) = (_daemons[place], Ports.Free());
        var hosts = string.Join(",", _daemons.Select(static daemon => daemon.Address));
        await former.DisposeAsync();
        string[] peering = ["--peer.peer_hosts", hosts, "--peer.self", $"127.0.0.1:{ports.Peer}"];
        _daemons[place] = new DaemonProcess(former.Directory, ports, peering);
        _daemons[place].Start();
    }

    /// <summary>Who leads, in the words of one that may not have heard of it yet.</summary>
    public async Task<(DaemonProcess Leader, long Term)> LeaderAsync(DaemonProcess asked)
    {
        DaemonProcess? leader = null;
        var term = 0L;
        await Eventually.HoldsAsync(
            async () =>
            {
                var data = (await asked.GetAsync("/xcron/cluster")).GetProperty("data");
                leader = _daemons.Find(daemon => daemon.Address == data.GetProperty("leader").GetString());
                term = data.GetProperty("term").GetInt64();
                return leader is { IsRunning: true };
            },
            () => $"nobody leads\n{asked.Output}");
        return (leader!, term);
    }

    public async ValueTask DisposeAsync()
    {
        var directories = _daemons.ConvertAll(static daemon => daemon.Directory);
        await EndAllAsync();
        foreach (var directory in directories.Distinct())
            Directory.Delete(directory, recursive: true);
    }

    private static string[] Peering(Ports[] ports, int self) =>
    [
        "--peer.peer_hosts", string.Join(",", ports.Select(static port => $"127.0.0.1:{port.Peer}")),
        "--peer.self", $"127.0.0.1:{ports[self].Peer}",
    ];

    private async Task StartAllAsync()
    {
        foreach (var daemon in _daemons)
            daemon.Start();
        foreach (var daemon in _daemons)
            await daemon.WaitUntilReadyAsync();
    }

    private async Task EndAllAsync()
    {
        foreach (var daemon in _daemons)
            await daemon.DisposeAsync();
        _daemons.Clear();
    }
}
