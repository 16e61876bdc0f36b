using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Cli;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Platform.Network;

[Category("EndToEnd")]
[CancelAfter(120_000)]
[Platform("Linux", Reason = "it reads the timers of sockets in /proc")]
internal sealed class DialerTests
{
    private const string KeepAliveTimer = "02";
    private const int TicksPerSecond = 100;

    [Test]
    public async Task A_connection_that_waits_for_its_response_is_probed_within_15_s(
        [Values("callback", "command line", "telemetry")] string user, CancellationToken token)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var url = $"http://{listener.LocalEndpoint}";
        using var client = user switch
        {
            "callback" => new HttpClient(CallbackSender.CreateHandler(new(), TimeProvider.System, NullLogger.Instance)),
            "command line" => NodeConnection.Open(url, new([url], null)),
            _ => CollectorClient.Open(new(new Dictionary<string, string>()), "LOGS", Timeout.InfiniteTimeSpan),
        };

        var call = client.GetAsync(new Uri(url), token);
        using var connection = await listener.AcceptSocketAsync(token);

        // Until the request is acknowledged, the socket shows another timer.
        string[] timer = [];
        await Eventually.HoldsAsync(
            async () => (timer = await TimerAtOtherEndAsync(connection)) is [KeepAliveTimer, _],
            () => $"the socket has the timer {string.Join(':', timer)}");
        Assert.That(
            int.Parse(timer[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture),
            Is.LessThanOrEqualTo(15 * TicksPerSecond));
        await connection.SendAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), token);
        using var response = await call;
    }

    /// <summary>The kind of the timer, and the ticks until it fires.</summary>
    private static async Task<string[]> TimerAtOtherEndAsync(Socket accepted) =>
    [
        .. from line in await File.ReadAllLinesAsync("/proc/net/tcp")
           let columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
           where columns[1] == HexOf(accepted.RemoteEndPoint) && columns[2] == HexOf(accepted.LocalEndPoint)
           from part in columns[5].Split(':')
           select part,
    ];

    private static string HexOf(EndPoint? end) =>
        $"{BitConverter.ToUInt32(((IPEndPoint)end!).Address.GetAddressBytes()):X8}:{((IPEndPoint)end).Port:X4}";
}
