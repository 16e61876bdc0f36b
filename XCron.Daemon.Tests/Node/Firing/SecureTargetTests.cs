using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Node.Tls;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>Targets that speak TLS, by real handshakes.</summary>
[CancelAfter(30_000)]
internal sealed class SecureTargetTests
{
    private readonly ManualClock _clock = new(1_581_823_755_999);
    private DirectoryInfo _directory = null!;
    private TestAuthority _authority = null!;

    [SetUp]
    public void SetUp()
    {
        _directory = Directory.CreateTempSubdirectory("xcron-targets-");
        _authority = TestAuthority.Create(_directory.FullName, "corp");
    }

    [TearDown]
    public void TearDown()
    {
        _authority.Dispose();
        _directory.Delete(recursive: true);
    }

    [Test]
    public async Task Nothing_is_fetched_from_where_a_certificate_says_that_its_issuer_is(CancellationToken token)
    {
        await using var target = new IncompleteTarget();
        using var sender = Sender();

        var answer = await SendAsync(sender, target.Url, token);

        Assert.That(target.WasIssuerAsked, Is.False);
        Assert.That(answer.Error, Is.EqualTo(
            "TLS: the target's certificate is not accepted: its authority is unknown or its chain incomplete: "
            + "CN=between is neither a root of this machine or of [callback] ca nor sent with it"));
    }

    [Test]
    public async Task Forty_callbacks_to_such_a_target_make_no_other_late(CancellationToken token)
    {
        await using var bad = new IncompleteTarget();
        await using var good = TlsTarget.With(_authority.Issue("good"));
        using var sender = Sender(_authority.AuthorityPath);

        var refused = Enumerable.Range(0, 40).Select(_ => SendAsync(sender, bad.Url, token)).ToArray();
        var started = TimeProvider.System.GetTimestamp();
        var answer = await SendAsync(sender, good.Url, token);
        var took = TimeProvider.System.GetElapsedTime(started);

        Assert.That(answer.IsOk, answer.Error);
        Assert.That(took, Is.LessThan(TimeSpan.FromSeconds(5)), "one download waits for 15 s");
        Assert.That(await Task.WhenAll(refused), Has.All.Matches<CallbackAnswer>(each => !each.IsOk));
    }

    [Test]
    public async Task A_refused_certificate_is_told_with_its_reason(CancellationToken token)
    {
        using var stranger = TestAuthority.Create(_directory.FullName, "stranger");
        using var sender = Sender(_authority.AuthorityPath);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                await ErrorOfAsync(_authority.Issue("old", until: TimeSpan.FromHours(-1))),
                Does.Match(@"^TLS: the target's certificate is not accepted: it expired at \S+ \S+$"));
            Assert.That(
                await ErrorOfAsync(_authority.Issue("else", host: "192.0.2.7")),
                Is.EqualTo("TLS: the target's certificate is not accepted: it is for 192.0.2.7, not for 127.0.0.1"));
            Assert.That(
                await ErrorOfAsync(stranger.Issue("shop")),
                Does.Contain("its authority is unknown or its chain incomplete: CN=stranger is neither a root"));
            Assert.That(
                await ErrorOfAsync(_authority.Issue("client", isServer: false)),
                Does.Contain("its extended key usage does not allow this"));
        }

        async Task<string?> ErrorOfAsync((string, string) files)
        {
            await using var target = TlsTarget.With(files);
            return (await SendAsync(sender, target.Url, token)).Error;
        }
    }

    [TestCase(new byte[] { 0x15, 3, 1, 0, 2, 2, 70 },
        "the target does not support any TLS version that this machine allows")]
    [TestCase(new byte[] { 0x15, 3, 3, 0, 2, 2, 40 },
        "the target rejected the handshake: there is no common version or cipher, or it requires a client certificate")]
    [TestCase(new byte[] { 0x15, 3, 3, 0, 2, 2, 116 },
        "the target requires a client certificate; see [callback] client_cert")]
    [TestCase(new byte[] { 0x15, 3, 3, 0, 2, 2, 112 }, "the handshake failed: tlsv1 unrecognized name")]
    [TestCase(new byte[] { 0x48, 0x54, 0x54, 0x50, 0x2F, 0x31, 0x2E, 0x31 }, "the target does not respond with TLS")]
    [TestCase(new byte[0], "the target closed the connection during the handshake")]
    public async Task A_failed_handshake_is_told_with_its_reason(byte[] answer, string reason, CancellationToken token)
    {
        using var target = new RawTarget();
        using var sender = Sender();
        var serving = target.AcceptAsync(
            async (stream, cancellation) =>
            {
                _ = await stream.ReadAsync(new byte[16 * 1024], cancellation);
                await stream.WriteAsync(answer, cancellation);
            },
            token);

        var received = await SendAsync(sender, $"https://127.0.0.1:{target.Port}/", token);
        await serving;

        Assert.That(received.Error, Is.EqualTo($"TLS: {reason}"));
    }

    [Test]
    public async Task A_target_of_a_private_authority_is_called_and_sees_the_client_certificate(CancellationToken token)
    {
        using var between = _authority.Below("between");
        var options = TlsTarget.Showing(between.Issue("shop"), between.Root);
        options.ClientCertificateRequired = true;
        options.RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null;
        await using var target = new TlsTarget(options);
        using var sender = Sender(_authority.AuthorityPath, _authority.Issue("xcron"));

        var answer = await SendAsync(sender, target.Url, token);

        Assert.That(answer.IsOk, answer.Error);
        Assert.That(target.Caller, Is.EqualTo("CN=xcron"));
    }

    [Test]
    public async Task Only_the_tasks_of_an_entry_use_its_certificate(CancellationToken token)
    {
        var demands = TlsTarget.Showing(_authority.Issue("shop"));
        demands.ClientCertificateRequired = true;
        demands.RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null;
        await using var target = new TlsTarget(demands);
        var files = new CallbackTlsFiles(Authority: _authority.AuthorityPath);
        var options = new SenderOptions { Tls = new CallbackTls(files, NullLoggerFactory.Instance, _clock) };
        options.Accounts.Replace([new(new Uri(target.Url), "pay/") { Files = _authority.Issue("pay") }], options.Tls);
        using var sender = new CallbackSender(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);

        var own = await SendAsync(sender, target.Url, "pay/a", token);
        var caller = target.Caller;
        var other = await SendAsync(sender, target.Url, "shop/a", token);

        Assert.That((own.IsOk, caller, other.IsOk), Is.EqualTo((true, "CN=pay", false)), own.Error);
        Assert.That(options.Tls.InUse.Select(static one => one.Certificate.Subject), Has.Member("CN=pay"));
    }

    [Test]
    [Platform(Exclude = "MacOsX", Reason = "its loopback has only one IPv4 address")]
    public async Task Retries_go_round_the_allowed_addresses_despite_an_open_connection(CancellationToken token)
    {
        var right = TlsTarget.Showing(_authority.Issue("shop", host: "shop.test"));
        await using var first = new TlsTarget(right);
        var port = new Uri(first.Url).Port;
        await using var wrong = new TlsTarget(TlsTarget.Showing(_authority.Issue("old")), new(Host(2), port));
        await using var denied = new TlsTarget(right, new(Host(3), port));
        await using var last = new TlsTarget(right, new(Host(4), port));
        var options = new SenderOptions
        {
            Tls = new CallbackTls(new(Authority: _authority.AuthorityPath), NullLoggerFactory.Instance, _clock),
            DeniedNetworks = [new IPNetwork(Host(3), 32)],
            LookUp = static _ => [Host(1), Host(4), Host(3), Host(2)],
        };
        using var sender = new CallbackSender(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);
        var (run, definition) = (TestRuns.Claimed(1, 1000, 1), Sample.OneShot($"https://shop.test:{port}/"));

        List<string> results = [];
        foreach (var work in (Work[])[Work.Failed, Work.NotStarted, Work.Unknown, Work.Failed, Work.None, Work.None])
        {
            var route = new AttemptRoute(static () => true);
            var answer = await sender.SendAsync(TestRuns.TaskWith(run), definition, "00-1-2-01", route, token);
            results.Add($"{route.Address!.GetAddressBytes()[^1]}:{answer.HttpStatus}");
            var failed = run.EndedAs(RunStatus.Failed, 1000) with { Address = $"{route.Address}", Work = work };
            run = run with { LastAttempt = work == Work.None ? null : failed };
        }

        Assert.That(results, Is.EqualTo(["1:200", "2:0", "4:200", "4:200", "1:200", "1:200"]));

        static IPAddress Host(byte number) => new([127, 0, 0, number]);
    }

    [TestCase(true, "10.0.0.0/8", "^$")]
    [TestCase(false, "10.0.0.0/8", "certificate is not accepted")]
    [TestCase(true, "127.0.0.0/8", "127.0.0.1 is not allowed")]
    public async Task A_probe_obeys_the_rules_checks_the_certificate_and_sends_nothing(
        bool hasAuthority, string denied, string error, CancellationToken token)
    {
        await using var target = TlsTarget.With(_authority.Issue("shop"));
        var (time, files) = (TimeProvider.System, new CallbackTlsFiles(Authority: _authority.AuthorityPath));
        var options = new SenderOptions
        {
            Tls = new CallbackTls(hasAuthority ? files : new(), NullLoggerFactory.Instance, _clock),
            DeniedNetworks = [IPNetwork.Parse(denied)],
        };
        using var sender = new CallbackSender(
            CallbackSender.CreateHandler(options, time, NullLogger.Instance), options, time, NullLogger.Instance);

        Assert.That(await sender.ProbeAsync(new Service(target.Url), TimeSpan.FromHours(1), token), Does.Match(error));
        Assert.That(target.HasGotRequest, Is.False);
    }

    [Test]
    public async Task A_probe_fails_if_the_service_refuses_this_client_after_the_handshake(CancellationToken token)
    {
        var strict = TlsTarget.Showing(_authority.Issue("shop"));
        strict.ClientCertificateRequired = true;
        await using var target = new TlsTarget(strict);
        using var sender = Sender(_authority.AuthorityPath);

        Assert.That(await sender.ProbeAsync(new Service(target.Url), TimeSpan.FromHours(1), token), Is.Not.Empty);
    }

    private CallbackSender Sender(string? authority = null, (string Certificate, string Key)? own = null)
    {
        var files = new CallbackTlsFiles(own?.Certificate, own?.Key, authority);
        var options = new SenderOptions { Tls = new CallbackTls(files, NullLoggerFactory.Instance, _clock) };
        return new CallbackSender(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);
    }

    private static Task<CallbackAnswer> SendAsync(CallbackSender sender, string url, CancellationToken token) =>
        SendAsync(sender, url, "", token);

    private static Task<CallbackAnswer> SendAsync(
        CallbackSender sender, string url, string name, CancellationToken token)
    {
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1_581_823_751_042, 1));
        return sender.SendAsync(
            record, new(Sample.OneShot(url)) { Name = name },
            "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", new(static () => true), token).AsTask();
    }
}
