using System.Net;
using System.Net.Sockets;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// Three processes that live like the pods of deploy/kubernetes: each has a name that resolves only some time after its
/// start, and after a restart another address. What is sent to an address that was left gets no answer.
/// </summary>
[Category("EndToEnd")]
[NonParallelizable]
[Category("Slow")]
[Category("Release")]
[Category("Root")]
internal sealed class PodsTests : DaemonFixture
{
    private const int Pods = 3;

    private static readonly TimeSpan NameDelay = TimeSpan.FromMilliseconds(500);

    private readonly List<IDisposable> _leftAddresses = [];
    private DirectoryInfo _etc = null!;
    private int _addresses;
    private volatile DaemonProcess _asked = null!;

    private string Names => Path.Combine(_etc.FullName, "hosts");

    [SetUp]
    public async Task PrepareAsync()
    {
        _etc = Directory.CreateTempSubdirectory("xcron-etc-");
        _addresses = 0;
        await File.WriteAllTextAsync(Names, "");
        await File.WriteAllTextAsync(Path.Combine(_etc.FullName, "nsswitch.conf"), "hosts: files\n");
        var isolated = Isolated(["true"]);
        using var trial = System.Diagnostics.Process.Start(isolated[0], isolated[1..]);
        await trial.WaitForExitAsync();
        if (trial.ExitCode != 0)
            Assert.Ignore("a process may have no /etc/hosts of its own here");
    }

    [TearDown]
    public void Clean()
    {
        foreach (var address in _leftAddresses)
            address.Dispose();
        _leftAddresses.Clear();
        _etc.Delete(recursive: true);
    }

    [Test]
    public async Task Pods_whose_names_come_late_form_a_cluster_and_a_rolling_update_sends_every_run_once()
    {
        var ports = Ports.Free();
        var hosts = string.Join(',', Enumerable.Range(0, Pods).Select(pod => $"{NameOf(pod)}:{ports.Peer}"));
        for (var i = 0; i < Pods; i++)
        {
            var pod = Daemons.AddAt(
                ports, "--peer.self", $"{NameOf(i)}:{ports.Peer}", "--peer.peer_hosts", hosts);
            pod.Program = Isolated(DaemonProcess.ThisVersion);
            StartElsewhere(pod);
        }

        for (var i = 0; i < Pods; i++)
            await PublishAsync(i);
        foreach (var pod in Daemons.All)
            await pod.WaitUntilReadyAsync();
        using var stopping = new CancellationTokenSource();
        _asked = Daemons[0];
        var load = LoadAsync(stopping.Token);

        // The order of a StatefulSet's update: the last pod first.
        for (var i = Pods - 1; i >= 0; i--)
        {
            _asked = Daemons[(i + 1) % Pods];
            Assert.That(await Daemons[i].StopAsync(TimeSpan.FromSeconds(30)), Is.Zero);
            await File.WriteAllLinesAsync(
                Names, (await File.ReadAllLinesAsync(Names)).Where(line => !line.EndsWith(NameOf(i))));
            _leftAddresses.Add(await LeftAddress.TakeAsync(Daemons[i].Host, ports.Peer));
            StartElsewhere(Daemons[i]);
            await PublishAsync(i);
            await Daemons[i].WaitUntilReadyAsync();
        }

        await stopping.CancelAsync();
        var ids = await load;
        var callbacks = await Receiver.WaitForAsync(ids.Count);
        Assert.That(callbacks.Select(static callback => callback.TaskId), Is.EquivalentTo(ids));
        var lateMs = callbacks.Max(static callback => callback.ReceivedMs - 1000 * callback.ScheduledSeconds);
        await TestContext.Out.WriteLineAsync($"{ids.Count} runs, the latest {lateMs} ms after its time");
        Assert.That(
            Daemons.All.Select(static pod => pod.Output), Has.None.Contains("PeersTrace[4030]"),
            "each pod handed its tasks over, so none waited for a silent node");
    }

    private static string NameOf(int pod) => $"xcron-{pod}.xcron-peers";

    /// <summary>Runs a command that knows the names in the file, and asks no name server.</summary>
    private string[] Isolated(string[] command) =>
    [
        "unshare", "--map-root-user", "--mount", "sh", "-c",
        """
        mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"
        """,
        _etc.FullName, .. command,
    ];

    private void StartElsewhere(DaemonProcess pod)
    {
        pod.Host = $"127.77.0.{++_addresses}";
        pod.Start();
    }

    /// <summary>Lets the others find a pod, some time after it has begun to run.</summary>
    private async Task PublishAsync(int pod)
    {
        await Daemons[pod].WaitUntilLiveAsync();
        await Task.Delay(NameDelay, TimeProvider.System);
        await File.AppendAllLinesAsync(Names, [$"{Daemons[pod].Host} {NameOf(pod)}"]);
    }

    /// <summary>Ten a second, due in a second or two, on a pod that stays; each must be taken.</summary>
    private async Task<List<string>> LoadAsync(CancellationToken stopping)
    {
        var ids = new List<string>();
        while (!stopping.IsCancellationRequested)
        {
            ids.Add(await _asked.CreateOneShotAsync((NowMs / 1000) + 2, Receiver.Url));
            await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, CancellationToken.None);
        }

        return ids;
    }

    /// <summary>
    /// Somebody who connects there hears nothing, as from the address of a pod that is gone: nobody accepts, and the
    /// queue of those who wait is full.
    /// </summary>
    private sealed class LeftAddress : IDisposable
    {
        private readonly TcpListener _listener;
        private readonly List<TcpClient> _waiting = [];

        private LeftAddress(string host, int port)
        {
            _listener = new TcpListener(IPAddress.Parse(host), port);
            _listener.Start(backlog: 0);
        }

        public static async Task<LeftAddress> TakeAsync(string host, int port)
        {
            var address = new LeftAddress(host, port);
            for (var isFull = false; !isFull;)
            {
                var client = new TcpClient();
                address._waiting.Add(client);
                using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
                try
                {
                    await client.ConnectAsync(host, port, limit.Token);
                }
                catch (OperationCanceledException)
                {
                    isFull = true;
                }
            }

            return address;
        }

        public void Dispose()
        {
            foreach (var client in _waiting)
                client.Dispose();
            _listener.Dispose();
        }
    }
}
