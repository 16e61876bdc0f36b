using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Tests.Node.Tls;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// The platform would send requests that nobody asked for: through a proxy of the environment, and for certificates
/// that a target does not show.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class UnaskedRequestsTests : DaemonFixture
{
    private const int BadTasks = 40;
    private const int MostLateMs = 4000;

    private static readonly string[] ProxyVariables = ["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "ALL_PROXY"];

    private TcpListener _proxy = null!;

    [SetUp]
    public void StartProxy()
    {
        _proxy = new TcpListener(IPAddress.Loopback, 0);
        _proxy.Start();
    }

    [TearDown]
    public void EndProxy() => _proxy.Dispose();

    [Test]
    public async Task No_certificate_is_downloaded_for_a_collector_of_telemetry()
    {
        await using var collector = new IncompleteTarget();
        await Daemons.StartThreeAsync(
            prepare: (daemon, _) => daemon.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url);

        await Eventually.HoldsAsync(
            () => Task.FromResult(collector.WasIssuerAsked || Daemons[0].Output.Contains("SSL connection")),
            () => Daemons[0].Output);

        Assert.That(collector.WasIssuerAsked, Is.False);
    }

    [Test]
    public async Task Three_nodes_call_whom_a_task_names_and_nobody_else()
    {
        await using var bad = new IncompleteTarget();
        await Daemons.StartThreeAsync(prepare: (daemon, _) =>
        {
            foreach (var name in ProxyVariables)
                daemon.Environment[name] = $"http://{_proxy.LocalEndpoint}";
        });

        var refused = "";
        for (var i = 0; i < BadTasks; i++)
            refused = await Daemons[i % 3].CreateOneShotAsync(NowMs / 1000 + 3, bad.Url);
        for (var i = 0; i < 10; i++)
            await Daemons[i % 3].CreateOneShotAsync(NowMs / 1000 + 2, Receiver.Url);
        var calls = await Receiver.WaitForAsync(10);

        Assert.That(calls.Select(call => call.ReceivedMs - call.ScheduledSeconds * 1000), Has.All.LessThan(MostLateMs));
        await Eventually.HoldsAsync(
            async () => (await Daemons[0].GetAsync($"/xcron/listRuns?task_id={refused}")).ToString()
                .Contains("its authority is unknown or its chain incomplete: CN=between", StringComparison.Ordinal),
            () => "a run does not say why it failed");
        Assert.That(bad.WasIssuerAsked, Is.False, "a certificate was looked for where the target says");
        Assert.That(_proxy.Pending(), Is.False, "the proxy of the environment was asked");
    }
}
