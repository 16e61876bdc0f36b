using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.Api.Backups;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.Node.Tls;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real nodes, set up as an operator would.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class OperatorTests : DaemonFixture
{
    private DirectoryInfo _folder = null!;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("xcron-operator-");

    [TearDown]
    public void DeleteFolder() => _folder.Delete(recursive: true);

    /// <summary>Add each new optional feature here. One that changes the whole process can break the others.</summary>
    [Test]
    public async Task All_optional_features_work_at_once()
    {
        using var authority = TestAuthority.Create(_folder.FullName, "own");
        var (own, secret) = (authority.Issue("node"), await WriteAsync("secret", "between us\n"));
        await using var bucket = await FakeBucket.StartAsync();
        await using var collector = await Collector.StartAsync(listen => listen.UseHttps(
            X509Certificate2.CreateFromPemFile(own.Certificate, own.Key),
            static https => (https.ClientCertificateMode, https.ClientCertificateValidation) =
                (ClientCertificateMode.RequireCertificate, static (shown, _, _) => shown.Subject == "CN=node")));
        var node = await Daemons.StartOneAsync(
            [
                "--tls.http_cert", own.Certificate, "--tls.http_key", own.Key, "--tls.peer_ca", authority.AuthorityPath,
                "--tls.peer_cert", own.Certificate, "--tls.peer_key", own.Key, "--peer.shared_secret_file", secret,
                "--auth.api_keys", $"read:{ApiKeyHash.Hash("a key")}", "--auth.local_key_file", PathOf("key"),
                "--callback.signing_secrets", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "--task_metrics", "true",
                "--callback.ca", authority.AuthorityPath, "--alerts.to", $"{Receiver.Url}/alert",
                "--alerts.heartbeat_url", $"{Receiver.Url}/beat", "--backup.to", "s3://b/", "--log.format", "json",
                "--backup.s3_endpoint", bucket.Url, "--log.audit", "true", "--log.runs", "true",
                "--auth.oidc.issuer", Receiver.Url, "--auth.oidc.audience", "xcron",
                "--auth.oidc.roles", "[{ role = 'read', group = 'all' }]",
            ],
            daemon =>
            {
                daemon.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url;
                daemon.Environment["OTEL_EXPORTER_OTLP_HEADERS"] = "x-key=a%2Cb";
                daemon.Environment["OTEL_EXPORTER_OTLP_CERTIFICATE"] = authority.AuthorityPath;
                daemon.Environment["OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"] = own.Certificate;
                daemon.Environment["OTEL_EXPORTER_OTLP_CLIENT_KEY"] = own.Key;
                daemon.Environment["OTEL_BSP_SCHEDULE_DELAY"] = "100";
                daemon.Environment["AWS_ACCESS_KEY_ID"] = daemon.Environment["AWS_SECRET_ACCESS_KEY"] = "key";
            });
        Receiver.Answer = static call => call.Path == "/pay" ? HttpStatusCode.NotFound : HttpStatusCode.OK;

        // As in the node's container: no URL and no key, but the node's variables.
        var beside = new FakeShell("")
        {
            Variables =
            {
                ["XCRON_HTTP_PORT"] = $"{node.Ports.Http}", ["XCRON_TLS__HTTP_CERT"] = own.Certificate,
                ["XCRON_API_KEY_FILE"] = PathOf("key"),
            },
        };
        var created = await beside.RunAsync("create", "pay", "+1s", $"{Receiver.Url}/pay", "--attempts", "1");
        Assert.That(created.Exit, Is.Zero, created.Errors);

        await Eventually.HoldsAsync(
            () => Task.FromResult(!bucket.Objects.IsEmpty
                && Receiver.Callbacks.Select(static call => call.Path).Distinct().Count() == 4),
            () => node.Output);
        await collector.SpansAsync(2, Eventually.Limit);
        var lines = node.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Assert.That(
            lines.Select(static line => JsonElement.Parse(line).GetProperty("Message").GetString()),
            Has.Some.Contain("/xcron/createTask").And.Some.Contain("local"));
        beside.Variables["XCRON_TLS__HTTP_CERT"] = authority.Issue("other").Certificate;
        Assert.That((await beside.RunAsync("whoami")).Errors, Does.Contain("cannot reach"), "another certificate");
    }

    [Test]
    [Category("Release")]
    public async Task A_shared_secret_is_replaced_without_a_restart_and_a_node_can_restart_at_each_step()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(place => WriteAsync($"{place}", "old")));
        await Daemons.StartThreeAsync(place => ["--peer.shared_secret_file", PathOf($"{place}")]);

        foreach (var (step, secrets) in ((string[])["new\nold", "new"]).Index())
        {
            await WriteAsync("0", secrets);
            await Daemons[0].KillAsync();
            Daemons[0].Start();
            await Daemons[0].WaitUntilReadyAsync();
            await Task.WhenAll(WriteAsync("1", secrets), WriteAsync("2", secrets));
            await Eventually.HoldsAsync(
                () => Task.FromResult(Daemons.All.Skip(1)
                    .All(one => one.Output.Split("Changed: [peer] shared_secret").Length == step + 2)),
                () => Daemons[1].Output);
        }

        var former = Daemons.Add("--peer.join", Daemons[1].Address, "--peer.shared_secret", "old");
        former.Start();
        await Eventually.HoldsAsync(
            () => Task.FromResult(former.Output.Contains("shared secret is different")), () => former.Output);
        Assert.That(Daemons.All.Select(static one => one.Output), Has.None.Contain("the shared secret is wrong"));
    }

    [Test]
    public async Task An_empty_variable_that_would_switch_off_the_keys_stops_the_start()
    {
        await File.WriteAllTextAsync(PathOf("keys.toml"), $"auth.api_keys = ['admin:sha256:{new string('0', 64)}']");
        var node = Daemons.Add("--conf", PathOf("keys.toml"));
        node.Environment["XCRON_AUTH__API_KEYS"] = "";

        node.Start();

        Assert.That(await node.WaitForExitAsync(Eventually.Limit), Is.EqualTo(2));
        Assert.That(node.Output, Does.Contain("XCRON_AUTH__API_KEYS: is empty"));
    }

    [Test]
    [Platform("Linux")]
    [UnsupportedOSPlatform("windows")]
    public async Task The_check_knows_where_the_process_may_not_write_or_read()
    {
        const UnixFileMode ReadOnly = UnixFileMode.UserRead | UnixFileMode.UserExecute;
        Directory.CreateDirectory(PathOf("kept"), ReadOnly);
        Directory.CreateDirectory(PathOf("closed"), UnixFileMode.UserRead);
        await using var node = new DaemonProcess(PathOf("kept/data"), Ports.Free());

        var writing = await node.RunAsync("--check-conf", "--auth.local_key_file", PathOf("kept/key"));
        var reading = await node.RunAsync("--check-conf", "--conf", PathOf("closed/xcron.toml"));

        Assert.That((writing.Code, reading.Code), Is.EqualTo((2, 2)));
        Assert.That(writing.Output, Does.Contain("is not writable").And.Contain("chown").And.Contain("local_key_file"));
        Assert.That(reading.Output, Does.Contain("cannot be read").And.Contain("chown"));
    }

    [Test]
    [Platform("Linux")]
    [Category("Release")]
    public async Task Systemd_hears_why_a_node_waits_and_then_that_it_is_ready()
    {
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(PathOf("notify")));
        var ports = Ports.Free();
        var node = Daemons.Add("--peer.join", $"127.0.0.1:{ports.Peer}");
        node.Environment["NOTIFY_SOCKET"] = PathOf("notify");
        node.Start();
        await node.WaitUntilLiveAsync();
        Daemons.AddAt(ports).Start();

        using var limit = new CancellationTokenSource(Eventually.Limit);
        var (heard, buffer) = (new List<string>(), new byte[4096]);
        while (heard is not [.., "READY=1"])
            heard.Add(Encoding.UTF8.GetString(buffer, 0, await systemd.ReceiveAsync(buffer, limit.Token)));

        Assert.That(heard[0], Does.StartWith("STATUS=not ready: "));
        Assert.That(heard[^2], Is.EqualTo("STATUS=ready"));
    }

    [Test]
    [Platform("Linux")]
    [Category("Release")]
    [Category("Root")]
    public async Task A_check_reads_the_certificates_as_a_user_without_a_home_and_starts_nothing()
    {
        using var authority = TestAuthority.Create(_folder.FullName, "own");
        var own = authority.Issue("node");
        var node = Daemons.Add("--tls.http_cert", own.Certificate, "--tls.http_key", own.Key);
        node.Environment["HOME"] = null;
        node.Program = ["unshare", "--user", "--map-user=54321", .. node.Program];

        var (code, said) = await node.RunAsync("--check-conf");
        Assume.That(said, Does.Not.StartWith("unshare:"), "this machine has no user namespaces");
        await File.WriteAllTextAsync(own.Key, "cut off");
        var wrong = await node.RunAsync("--check-conf");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((code, said), Is.EqualTo((0, "The configuration is valid (no file).\n")));
        Assert.That((wrong.Code, wrong.Output.Contains("[tls] http_key")), Is.EqualTo((2, true)));
        Assert.That(Directory.GetFileSystemEntries(node.Directory), Is.Empty);
    }

    [Test]
    [Category("Release")]
    public async Task A_forced_recovery_has_one_line_in_the_journal_also_after_a_crash()
    {
        var node = await Daemons.StartOneAsync();
        await node.KillAsync();
        node.Environment["USER"] = "li";
        await node.RunAsync("recover", "--force-new-cluster", "--yes");
        var note = Directory.GetFiles(node.Directory, "recovered-*").Single();
        var content = await File.ReadAllBytesAsync(note);

        for (var start = 0; start < 2; start++)
        {
            await node.KillAsync();
            await File.WriteAllBytesAsync(note, content);
            node.Start();
            await Eventually.HoldsAsync(() => Task.FromResult(!File.Exists(note)), () => node.Output);
        }

        var changes = await new FakeShell(node.HttpAddress).RunAsync("changes");
        Assert.That(changes.Lines, Has.Length.EqualTo(2));
        Assert.That(
            changes.Lines[1], Does.Match(@"recover +node 127\.0\.0\.1:\d+ +recover \(claims li\) +.--force-new-cl"));
    }

    private string PathOf(string name) => Path.Join(_folder.FullName, name);

    private async Task<string> WriteAsync(string name, string text)
    {
        await File.WriteAllTextAsync(PathOf(name), text);
        return PathOf(name);
    }
}
