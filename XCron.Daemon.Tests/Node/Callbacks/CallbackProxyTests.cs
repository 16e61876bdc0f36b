using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Callbacks;

[CancelAfter(20_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CallbackProxyTests : IDisposable
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    private const string Password = "Proxy-Authorization: Basic b3BzOnBAc3M=\r\n";

    private readonly RawTarget _proxy = new();

    public void Dispose() => _proxy.Dispose();

    [Test]
    public async Task The_proxy_gets_a_signed_http_request_although_its_own_address_is_denied(CancellationToken token)
    {
        var serving = _proxy.ServeAsync(2, Ok, token);
        var answer = await SendAsync("http://outside.test:81/%7ea?b", token, denied: "127.0.0.0/8");

        Assert.That(answer.IsOk, answer.Error);
        Assert.That(
            await serving,
            Does.StartWith("POST http://outside.test:81/%7ea?b HTTP/1.1\r\nHost: outside.test:81\r\n")
                .And.Contain(Password).And.Contain("webhook-signature: v1,"));
    }

    [Test]
    public async Task Other_hosts_get_neither_the_proxy_nor_its_password(CancellationToken token)
    {
        using var target = new RawTarget();

        var serving = target.ServeAsync(2, Ok, token);
        await SendAsync(target.Url, token);

        Assert.That(await serving, Does.StartWith("POST /hook?a=1 ").And.Not.Contain("Proxy-"));
    }

    [Test]
    public async Task Https_asks_for_a_tunnel_and_begins_its_handshake_in_it(CancellationToken token)
    {
        var hello = new byte[1];
        var serving = _proxy.ServeAsync(
            0,
            async (stream, stop) =>
            {
                await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.0 200 Connection established\r\n\r\n"), stop);
                await stream.ReadExactlyAsync(hello, stop);
            },
            token);
        await SendAsync("https://outside.test/secret", token);

        Assert.That(
            await serving,
            Is.EqualTo($"CONNECT outside.test:443 HTTP/1.1\r\nHost: outside.test:443\r\n{Password}\r\n"));
        Assert.That(hello[0], Is.EqualTo(22), "a TLS handshake record");
    }

    [TestCase("HTTP/1.1 407 Who\r\n\r\n", "proxy: no tunnel to outside.test:443: HTTP 407")]
    [TestCase("SSH-2.0\r\n", "proxy: the response is not HTTP")]
    [TestCase("", "proxy: the response is not HTTP")]
    public async Task A_proxy_that_opens_no_tunnel_is_named(string response, string error, CancellationToken token)
    {
        var serving = _proxy.ServeAsync(0, response, token);
        var answer = await SendAsync("https://outside.test/", token);
        await serving;

        Assert.That(answer.Error, Is.EqualTo(error));
    }

    [Test]
    public async Task A_proxy_that_is_down_is_named(CancellationToken token)
    {
        var sending = Sender("10.0.0.0/8");
        _proxy.Dispose();

        Assert.That((await SendAsync(sending, "http://outside.test/", token)).Error, Is.EqualTo(
            "proxy: connection refused"));
    }

    [TestCase("http://known.test/")]
    [TestCase("https://known.test/")]
    [TestCase("http://127.0.0.2/")]
    public async Task The_rules_apply_to_hosts_behind_the_proxy(string url, CancellationToken token)
    {
        var answer = await SendAsync(url, token, denied: "127.0.0.2/32");

        Assert.That(answer.Error, Is.EqualTo("address 127.0.0.2 is not allowed"));
    }

    private static async Task<CallbackAnswer> SendAsync(CallbackSender sender, string url, CancellationToken token)
    {
        using (sender)
            return await sender.SendAsync(new Notice(new Uri(url), "{}"u8.ToArray(), "1") { IsSigned = true }, token);
    }

    private Task<CallbackAnswer> SendAsync(string url, CancellationToken token, string denied = "10.0.0.0/8") =>
        SendAsync(Sender(denied), url, token);

    private CallbackSender Sender(string denied)
    {
        Assert.That(SigningSecret.TryParse("whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYX", out var secret));
        var options = new SenderOptions
        {
            Proxy = new CallbackProxy(
                new Uri($"http://ops:p%40ss@127.0.0.1:{_proxy.Port}"), static host => host != "127.0.0.1"),
            LookUp = static host => host == "known.test"
                ? [IPAddress.Loopback, IPAddress.Parse("127.0.0.2")]
                : throw new SocketException((int)SocketError.HostNotFound),
            DeniedNetworks = [IPNetwork.Parse(denied)],
            SigningSecrets = [secret!],
        };
        var clock = new ManualClock(1_800_000_000_000);
        return new CallbackSender(
            CallbackSender.CreateHandler(options, clock, NullLogger.Instance), options, clock, NullLogger.Instance);
    }
}
