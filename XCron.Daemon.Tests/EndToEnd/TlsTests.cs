using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using XCron.Daemon.Tests.Node.Tls;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Three daemons that show each other certificates; callers that have none, or another authority's.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class TlsTests : DaemonFixture
{
    private DirectoryInfo _directory = null!;
    private TestAuthority _authority = null!;

    [SetUp]
    public void MakeAuthority()
    {
        _directory = Directory.CreateTempSubdirectory("xcron-tls-");
        _authority = TestAuthority.Create(_directory.FullName, "cluster");
    }

    [TearDown]
    public void DeleteAuthority()
    {
        _authority.Dispose();
        _directory.Delete(recursive: true);
    }

    [Test]
    public async Task A_cluster_forms_by_certificates_and_lets_in_nobody_else()
    {
        using var foreign = TestAuthority.Create(_directory.FullName, "foreign");
        var web = _authority.Issue("web");
        await Daemons.StartThreeAsync(place => [
            .. Certificates(_authority, $"node{place}"),
            .. place == 0 ? ["--tls.http_cert", web.Certificate, "--tls.http_key", web.Key] : Array.Empty<string>()]);
        var id = await CreateByHttpsAsync(Daemons[0].Ports.Http);
        var found = await Daemons[2].GetAsync($"/xcron/queryTask?task_id={id}");
        Assert.That(found.GetProperty("code").GetInt32(), Is.Zero, found.ToString());

        var join = Daemons[0].Address;
        Daemons.Add(["--peer.join", join, .. Certificates(foreign, "stranger")]).Start();
        Daemons.Add("--peer.join", join).Start();
        await UntilSaidAsync(Daemons[0], "CN=foreign is neither a root of [tls] peer_ca");
        await UntilSaidAsync(Daemons[0], "it does not use TLS");
        await UntilSaidAsync(Daemons[3], "Closed a connection to another node. Its certificate (CN=node0");
        await UntilSaidAsync(Daemons[4], $"{join}: it uses TLS, and this node does not");
        var added = await Daemons[1].PostAsync("/xcron/addPeer", $$"""{"host":"{{Daemons[4].Address}}"}""");
        Assert.That(added.ToString(), Does.Contain("it does not use TLS, and this node does"));
        Assert.That(Daemons[3].Output, Does.Not.Contain("does not use TLS"), "only its certificate is wrong");

        await ShakeHandsWithoutCertificateAsync(Daemons[0].Ports.Peer);
        await UntilSaidAsync(Daemons[0], "it has no certificate");
        var members = (await Daemons[1].GetAsync("/xcron/cluster")).GetProperty("data").GetProperty("members");
        Assert.That(members.GetArrayLength(), Is.EqualTo(3), "nobody was let in");
    }

    [Test]
    [Category("Release")]
    public async Task An_authority_that_expires_is_a_problem_and_then_the_reason_why_a_node_does_not_start()
    {
        string[][] arguments = [.. Enumerable.Range(0, 3).Select(place => Certificates(_authority, $"node{place}"))];
        await File.WriteAllTextAsync(_authority.AuthorityPath, _authority.Renew(TimeSpan.FromSeconds(20)));
        await Daemons.StartThreeAsync(place => arguments[place]);

        await UntilStatusSaysAsync(Daemons[0], $"certificate authority of node {Daemons[2].Address} expires soon");
        await UntilStatusSaysAsync(Daemons[0], $"certificate authority of node {Daemons[2].Address} has expired");
        await Daemons[2].KillAsync();
        var (code, said) = await Daemons[2].RunAsync();

        Assert.That(code, Is.EqualTo(2));
        Assert.That(said, Does.Match(@"peer_ca is .*must have a valid authority, but CN=cluster expired at"));
    }

    [Test]
    [Category("Release")]
    public async Task Links_that_fail_for_a_certificate_say_so_in_both_directions()
    {
        var (certificate, key) = _authority.Issue("short", until: TimeSpan.FromSeconds(20));
        await Daemons.StartThreeAsync(place => place == 2
            ? ["--tls.peer_cert", certificate, "--tls.peer_key", key, "--tls.peer_ca", _authority.AuthorityPath]
            : Certificates(_authority, $"node{place}"));
        await UntilStatusSaysAsync(Daemons[0], $"certificate of node {Daemons[2].Address} has expired");

        // The connections between the other two nodes stay open.
        await Daemons[1].KillAsync();
        Daemons[1].Start();
        await Daemons[1].WaitUntilReadyAsync();

        await UntilStatusSaysAsync(Daemons[0], "certificate is not accepted: it expired at");
        await UntilStatusSaysAsync(Daemons[0], "its own certificate has expired");
        Assert.That(await ReadProblemsAsync(Daemons[0]), Does.Contain("Check [tls]").And.Not.Contain("firewall"));
    }

    private static async Task<string> ReadProblemsAsync(DaemonProcess daemon) =>
        $"{(await daemon.GetAsync("/xcron/status")).GetProperty("data").GetProperty("problems")}";

    private static async Task UntilStatusSaysAsync(DaemonProcess daemon, string words)
    {
        var problems = "";
        await Eventually.HoldsAsync(
            async () => (problems = await ReadProblemsAsync(daemon)).Contains(words, StringComparison.Ordinal),
            () => $"no \"{words}\" in {problems}");
    }

    private static string[] Certificates(TestAuthority authority, string name)
    {
        var (certificate, key) = authority.Issue(name);
        return
        [
            "--tls.peer_cert", certificate, "--tls.peer_key", key, "--tls.peer_ca", authority.AuthorityPath,
        ];
    }

    private async Task<string> CreateByHttpsAsync(int port)
    {
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = TrustAuthority();
        using var client = new HttpClient(handler);
        using var body = new StringContent(
            """{"type":2,"format":"+1h","callback":{"url":"http://127.0.0.1:9/"}}""", Encoding.UTF8);
        using var answer = await client.PostAsync(new Uri($"https://127.0.0.1:{port}/xcron/createTask"), body);
        var text = await answer.Content.ReadAsStringAsync();
        using var document = System.Text.Json.JsonDocument.Parse(text);
        Assert.That(document.RootElement.GetProperty("code").GetInt32(), Is.Zero, text);
        return document.RootElement.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    private async Task ShakeHandsWithoutCertificateAsync(int port)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync("127.0.0.1", port);
        await using var stream = new SslStream(socket.GetStream());
        try
        {
            // In TLS 1.3 a client is through before the server has looked: the refusal is what it reads next.
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "127.0.0.1",
                CertificateChainPolicy = TrustAuthority(),
                ApplicationProtocols = [SslApplicationProtocol.Http2],
            });
            var read = await stream.ReadAsync(new byte[1]);
            Assert.That(read, Is.Zero, "no HTTP/2 settings come");
        }
        catch (Exception refused) when (refused is IOException or AuthenticationException)
        {
            Assert.That(refused.Message, Is.Not.Empty);
        }
    }

    private X509ChainPolicy TrustAuthority() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        CustomTrustStore = { _authority.Root },
        RevocationMode = X509RevocationMode.NoCheck,
    };

    private static Task UntilSaidAsync(DaemonProcess daemon, string words) => Eventually.HoldsAsync(
        () => Task.FromResult(daemon.Output.Contains(words, StringComparison.Ordinal)),
        () => $"no \"{words}\" in {daemon.Output}");
}
