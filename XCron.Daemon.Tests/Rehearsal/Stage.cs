using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Tls;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>Three nodes behind haproxy, set up by docs/operate/production.md.</summary>
internal sealed class Stage : IAsyncDisposable
{
    private const string Operator = "operator";

    private readonly DaemonGroup _nodes;
    private ReverseProxy? _balancer;

    public Stage(DaemonGroup nodes)
    {
        _nodes = nodes;
        Authority = TestAuthority.Create(Folder, "company");
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { Authority.Root },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        Browser = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } });
    }

    public string Folder { get; } = Directory.CreateTempSubdirectory("xcron-rehearsal-").FullName;

    public TestAuthority Authority { get; }

    /// <summary>Trusts the shop's certificates.</summary>
    public HttpClient Browser { get; }

    public string Url => _balancer!.Address;

    public IReadOnlyList<DaemonProcess> Nodes => _nodes.All;

    public static string KeyOf(string client) => $"the-key-of-{client}-0123456789abcdef";

    /// <summary>Starts the nodes with their clocks at an earlier time.</summary>
    public async Task StartAsync(DateTimeOffset past, string chatUrl)
    {
        var clock = new SkewedClock(Path.Join(Folder, "clock"));
        clock.Set(past.ToUnixTimeMilliseconds() - SoakTime.NowMs);
        var keys = ((string[])[Operator, "orders", "prices", "settlement"])
            .Select(static client => $"write:{client}:{ApiKeyHash.Hash(KeyOf(client))}");
        await _nodes.StartThreeAsync(
            place =>
            [
                "--auth.api_keys", string.Join(',', keys),
                "--peer.shared_secret", KeyOf("peers"),
                "--shutdown_delay", "5",
                "--callback.allow", "127.0.0.1/32",
                "--callback.ca", Authority.AuthorityPath,
                "--callback.signing_secrets", DocumentedCodeTests.Secret,
                "--callback.default_retry_for", "24h",
                "--alerts.to", $"slack+{chatUrl}{Chat.Path}",
                "--alerts.heartbeat_url", $"{chatUrl}/heartbeat",
                .. place < 2 ? ["--backup.to", Path.Join(Folder, $"backups-{place}")] : Array.Empty<string>(),
            ],
            (node, _) => clock.AddTo(node.Environment));
        _balancer = await ReverseProxy.StartAsync("haproxy", DocumentedCodeTests.Example("haproxy.cfg"), Nodes);
    }

    /// <summary>All nodes stop, and start again with the true time.</summary>
    public async Task ComeToTodayAsync()
    {
        await Task.WhenAll(Nodes.Select(static node => node.StopAsync(Eventually.Limit)));
        foreach (var node in Nodes)
        {
            node.Environment.Clear();
            node.Start();
        }

        await Task.WhenAll(Nodes.Select(static node => node.WaitUntilReadyAsync()));
    }

    /// <summary>The operator repeats a command until it succeeds.</summary>
    public async Task TypeAsync(params string[] command)
    {
        var shell = new FakeShell(Url) { Variables = { ["XCRON_API_KEY"] = KeyOf(Operator) } };
        CommandOutcome? outcome = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                await SoakTime.Delay(outcome is null ? 0 : 1, default);
                return (outcome = await shell.RunAsync(command)).Exit == 0;
            },
            () => $"xcron {string.Join(' ', command)}: {outcome!.Output}{outcome.Errors}");
    }

    public async ValueTask DisposeAsync()
    {
        await (_balancer?.DisposeAsync() ?? default);
        await Task.WhenAll(Nodes.Select(static node => node.KillAsync()));
        Browser.Dispose();
        Authority.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
