using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real processes whose limit of open files is small, and clients that use it up.</summary>
[Category("EndToEnd")]
[Platform("Linux", Reason = "prlimit(1) is Linux's.")]
[Category("Slow")]
[Category("Release")]
internal sealed class DescriptorTests : DaemonFixture
{
    private const int UsualSoftLimit = 1024;
    private const int Idle = 1000;

    private static readonly string[] SmallSegments = ["--raft.segment_bytes", "1048576"];

    [Test]
    public async Task A_node_that_cannot_open_the_root_certificates_says_so_and_goes_on()
    {
        if (DaemonProcess.ThisVersion.Length > 1)
            Assert.Ignore("needs the native binary in XCRON_TEST_SERVER: dotnet cannot load code without descriptors");
        var daemon = await Daemons.StartOneAsync(SmallSegments);

        await LimitAsync(0);
        await Eventually.HoldsAsync(
            () => Task.FromResult(daemon.Output.Contains("root certificates")), () => daemon.Output);
        await LimitAsync(UsualSoftLimit);

        await daemon.WaitUntilReadyAsync();

        async Task LimitAsync(int files)
        {
            using var limit = Process.Start("prlimit", ["--pid", $"{daemon.ProcessId}", $"--nofile={files}:"]);
            await limit.WaitForExitAsync();
        }
    }

    [Test]
    public async Task A_thousand_idle_connections_to_each_port_stop_neither_callbacks_nor_creates_nor_the_log()
    {
        var daemon = await Daemons.StartOneAsync(SmallSegments, static daemon => daemon.MostFiles = UsualSoftLimit);

        using var idle = new IdleClients();
        await idle.ConnectAsync(Idle, daemon.Ports.Http, daemon.Ports.Monitor, daemon.Ports.Peer);

        await AssertGoesOnAsync([daemon]);
    }

    [Test]
    public async Task A_thousand_idle_connections_to_each_of_three_nodes_end_none_of_them()
    {
        await Daemons.StartThreeAsync(
            static _ => SmallSegments, static (daemon, _) => daemon.MostFiles = UsualSoftLimit);

        using var idle = new IdleClients();
        foreach (var daemon in Daemons.All)
            await idle.ConnectAsync(Idle, daemon.Ports.Http);

        await AssertGoesOnAsync(Daemons.All);
    }

    /// <summary>Creates that need new segments succeed, what is due is called, and nobody has ended.</summary>
    private async Task AssertGoesOnAsync(IReadOnlyList<DaemonProcess> daemons)
    {
        foreach (var daemon in daemons)
        {
            Assert.That(await TryFillLogAsync(daemon), daemon.Output);
            await daemon.CreateOneShotAsync((NowMs / 1000) + 1, Receiver.Url);
        }

        var callbacks = await Receiver.WaitForAsync(daemons.Count);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(callbacks.Select(callback => callback.Headers["X-Xcron-Attempt"]), Is.All.EqualTo("1"));
            foreach (var daemon in daemons)
            {
                Assert.That(daemon.IsRunning, daemon.Output);
                Assert.That(await daemon.ReadinessAsync(), Is.EqualTo("ok\n"));
            }
        }
    }

    private static async Task<bool> TryFillLogAsync(DaemonProcess daemon) =>
        (await FillLogAsync(daemon, megabytes: 3)).All(static code => code == 0);

    private static async Task<List<int>> FillLogAsync(DaemonProcess daemon, int megabytes)
    {
        const int InOneMegabyte = 5;
        var codes = new List<int>();
        var text = new string('x', 200_000);
        for (var i = 0; i < megabytes * InOneMegabyte; i++)
        {
            var answer = await daemon.PostAsync(
                "/xcron/createTask",
                $$"""{"type":2,"format":"+10d","callback":{"url":"http://127.0.0.1:9/","body":{"t":"{{text}}"} } }""");
            codes.Add(answer.GetProperty("code").GetInt32());
        }

        return codes;
    }

    /// <summary>Who connects and says nothing; half of them begin a request and never end it.</summary>
    private sealed class IdleClients : IDisposable
    {
        private readonly List<Socket> _sockets = [];

        public async Task ConnectAsync(int count, params int[] ports)
        {
            foreach (var port in ports)
            {
                for (var i = 0; i < count; i++)
                {
                    var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                    _sockets.Add(socket);
                    await socket.ConnectAsync("127.0.0.1", port);
                    if (i % 2 == 0)
                        socket.Send(Encoding.ASCII.GetBytes("GET /xcron/stats HTTP/1.1\r\nHost: x\r\n"));
                }
            }
        }

        public void Dispose() => _sockets.ForEach(static socket => socket.Dispose());
    }
}
