using System.Collections.Concurrent;
using System.Diagnostics;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Peers;

/// <summary>
/// A server of this folder, written by others than us. .ci/release installs their packages into artifacts/peers.
/// Without these, the test is skipped.
/// </summary>
internal sealed class NodePeer : IAsyncDisposable
{
    private readonly Process _process;

    private NodePeer(Process process) => _process = process;

    public ConcurrentQueue<string> Lines { get; } = new();

    /// <summary>Returns when it listens.</summary>
    public static async Task<NodePeer> StartAsync(string script, params string[] arguments)
    {
        var folder = Path.Join(Repository.Root, "artifacts", "peers");
        if (!Directory.Exists(Path.Join(folder, "node_modules")))
            Assert.Ignore($"{folder} has no packages; .ci/release installs them (install_peers)");

        // A module finds its imports only beside the packages.
        var source = await File.ReadAllTextAsync(Path.Join(Repository.Root, "XCron.Daemon.Tests", "Peers", script));
        var peer = new NodePeer(Process.Start(
            new ProcessStartInfo("node", ["--input-type=module", "--eval", source, "--", script, .. arguments])
            {
                WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true,
            })!);
        peer._process.OutputDataReceived += (_, line) => peer.Lines.Enqueue(line.Data ?? "");
        peer._process.ErrorDataReceived += (_, line) => peer.Lines.Enqueue(line.Data ?? "");
        peer._process.BeginOutputReadLine();
        peer._process.BeginErrorReadLine();
        await Eventually.HoldsAsync(
            () => Task.FromResult(peer.Lines.Contains("listening")), () => string.Join('\n', peer.Lines));
        return peer;
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }
}
