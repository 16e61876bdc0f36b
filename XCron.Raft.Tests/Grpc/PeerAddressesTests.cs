using System.Net;
using System.Net.Sockets;
using XCron.Raft.Grpc;

namespace XCron.Raft.Tests.Grpc;

[Platform("Linux", Reason = "it drops the first packet of a connection if the backlog is full")]
internal sealed class PeerAddressesTests
{
    private static readonly IPAddress Silent = IPAddress.Parse("127.0.0.2");

    [Test]
    public async Task A_silent_address_delays_neither_the_connection_nor_the_news_that_the_peer_has_exited()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();
        var port = ((IPEndPoint)peer.LocalEndpoint).Port;
        using var full = new TcpListener(Silent, port);
        full.Start(backlog: 0);
        using var filler = new TcpClient();
        await filler.ConnectAsync(Silent, port, limit.Token);
        var addresses = new PeerAddresses(TimeProvider.System);

        using var socket = await addresses.ConnectAsync([Silent, IPAddress.Loopback], port, limit.Token);
        Assert.That(socket.RemoteEndPoint, Is.EqualTo(new IPEndPoint(IPAddress.Loopback, port)));

        peer.Stop();
        var refusal = Assert.ThrowsAsync<SocketException>(
            () => addresses.ConnectAsync([Silent, IPAddress.Loopback], port, limit.Token));
        Assert.That(refusal.SocketErrorCode, Is.EqualTo(SocketError.ConnectionRefused));

        // The peer has moved to its other address.
        using var queued = await full.AcceptSocketAsync(limit.Token);
        using var moved = await addresses.ConnectAsync([IPAddress.Loopback, Silent], port, limit.Token);
        Assert.That(moved.RemoteEndPoint, Is.EqualTo(new IPEndPoint(Silent, port)));
    }
}
