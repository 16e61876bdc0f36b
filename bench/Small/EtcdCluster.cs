using System.Diagnostics;
using bench.Harness;

namespace bench.Small;

/// <summary>Three nodes of the etcd on the path, with its default settings. They end with the benchmark.</summary>
internal sealed class EtcdCluster : IDisposable
{
    private const int Nodes = 3;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("xcron-bench-etcd-");
    private readonly int[] _ports = ServerProcess.FreePorts(2 * Nodes);
    private readonly Process[] _nodes;

    public EtcdCluster() => _nodes = [.. Enumerable.Range(0, Nodes).Select(Start)];

    public static bool IsInstalled => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Any(static folder => File.Exists(Path.Join(folder, "etcd")));

    public int[] ProcessIds => Array.ConvertAll(_nodes, static node => node.Id);

    /// <exception cref="HttpRequestException">A node is not healthy.</exception>
    public async Task RequireHealthyAsync()
    {
        using var client = new HttpClient();
        for (var node = 0; node < Nodes; node++)
            await client.GetStringAsync(new Uri($"{ClientUrlOf(node)}/health"));
    }

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Kill();
            node.WaitForExit();
            node.Dispose();
        }

        _directory.Delete(recursive: true);
    }

    private string ClientUrlOf(int node) => $"http://127.0.0.1:{_ports[node]}";

    private string PeerUrlOf(int node) => $"http://127.0.0.1:{_ports[Nodes + node]}";

    private Process Start(int node)
    {
        var members = string.Join(',', Enumerable.Range(0, Nodes).Select(one => $"node{one}={PeerUrlOf(one)}"));
        string[] arguments =
        [
            "--name", $"node{node}", "--data-dir", Path.Join(_directory.FullName, $"node{node}"),
            "--listen-client-urls", ClientUrlOf(node), "--advertise-client-urls", ClientUrlOf(node),
            "--listen-peer-urls", PeerUrlOf(node), "--initial-advertise-peer-urls", PeerUrlOf(node),
            "--initial-cluster", members, "--logger", "zap", "--log-level", "fatal",
        ];
        return Process.Start("etcd", arguments);
    }
}
