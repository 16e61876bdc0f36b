using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Hosting;

namespace XCron.Daemon.Tests.Hosting;

[Category("EndToEnd")]
[Platform("Linux")]
[CancelAfter(30_000)]
internal sealed class NewConnectionsTests
{
    // With TCP_DEFER_ACCEPT, a handshake stays unfinished until the client sends data, as behind a slow network.
    private const int TcpLevel = 6;
    private const int DeferAccept = 9;

    [TestCase(false)]
    [TestCase(true)]
    public async Task A_new_connection_is_refused_and_a_handshake_on_its_way_completes(
        bool isDualStack, CancellationToken cancellation)
    {
        Assume.That(Environment.OSVersion.Version, Is.AtLeast(new Version(5, 7)), "the kernel allows it to every user");
        Assume.That(!isDualStack || Socket.OSSupportsIPv6, "this machine has IPv6");
        using var listener = Listen(isDualStack ? IPAddress.Loopback.MapToIPv6() : IPAddress.Loopback);
        using var early = await ConnectAsync(listener, cancellation);

        Assert.That(NewConnections.TryRefuse(listener));

        await Assert.ThatAsync(
            () => ConnectAsync(listener, cancellation),
            Throws.TypeOf<SocketException>().With.Property("SocketErrorCode").EqualTo(SocketError.ConnectionRefused));
        await AssertIsServedAsync(early, listener, cancellation);
    }

    [Test]
    public async Task A_new_connection_is_ignored_until_the_port_closes(CancellationToken cancellation)
    {
        using var listener = Listen(IPAddress.Loopback);
        using var early = await ConnectAsync(listener, cancellation);

        Assume.That(NewConnections.TryIgnore(listener), "the kernel is old, or the tests have CAP_NET_ADMIN");

        var late = ConnectAsync(listener, cancellation);
        await AssertIsServedAsync(early, listener, cancellation);
        listener.Close();
        await Assert.ThatAsync(
            () => late,
            Throws.TypeOf<SocketException>().With.Property("SocketErrorCode").EqualTo(SocketError.ConnectionRefused));
    }

    private static Socket Listen(IPAddress address)
    {
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        if (address.IsIPv4MappedToIPv6)
            listener.DualMode = true;
        listener.SetRawSocketOption(TcpLevel, DeferAccept, BitConverter.GetBytes(60));
        listener.Bind(new IPEndPoint(address, 0));
        listener.Listen();
        return listener;
    }

    private static async Task<TcpClient> ConnectAsync(Socket listener, CancellationToken cancellation)
    {
        var client = new TcpClient(AddressFamily.InterNetwork);
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, ((IPEndPoint)listener.LocalEndPoint!).Port, cancellation);
            return client;
        }
        catch (SocketException)
        {
            client.Dispose();
            throw;
        }
    }

    private static async Task AssertIsServedAsync(TcpClient client, Socket listener, CancellationToken cancellation)
    {
        var request = new byte[1];
        var response = new byte[1];
        await client.Client.SendAsync(new byte[] { 1 }, cancellation);
        using var accepted = await listener.AcceptAsync(cancellation);
        await accepted.ReceiveAsync(request, cancellation);
        await accepted.SendAsync(new byte[] { 2 }, cancellation);
        await client.Client.ReceiveAsync(response, cancellation);

        Assert.That((request[0], response[0]), Is.EqualTo((1, 2)));
    }
}
