using System.Security.Cryptography;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Tests.Node.Tls;

namespace XCron.Daemon.Tests.Hosting.Configuration;

/// <summary>[tls]: what is half given or does not fit stops the start, and says what would be right.</summary>
internal sealed class TlsSettingsTests
{
    private LoadedConfiguration _configuration = null!;
    private TestAuthority _authority = null!;

    [SetUp]
    public void SetUp()
    {
        _configuration = new LoadedConfiguration();
        _authority = TestAuthority.Create(_configuration.WorkingDirectory, "c");
        _authority.Issue("n");
        _authority.Issue("m");
    }

    [TearDown]
    public void TearDown()
    {
        _authority.Dispose();
        _configuration.Dispose();
    }

    [Test]
    public void Files_are_named_from_the_working_directory()
    {
        var options = _configuration
            .WithFile(Peers("c-n.pem", "c-n.key", "c-ca.pem") + "http_cert = \"c-n.pem\"\nhttp_key = \"c-n.key\"\n")
            .Options();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(options.Tls.Peer!.Authority, Is.EqualTo(PathOf("c-ca.pem")));
            Assert.That(options.Tls.Http!.Certificate, Is.EqualTo(PathOf("c-n.pem")));
            Assert.That(options.IsPeerPortGuarded);
        }
    }

    [Test]
    public void Without_them_both_ports_are_plain_and_the_peers_unguarded()
    {
        var options = _configuration.Options();

        Assert.That((options.Tls.Peer, options.Tls.Http, options.IsPeerPortGuarded), Is.EqualTo(default(
            (PeerTlsFiles?, HttpTlsFiles?, bool))));
    }

    [TestCase("peer_cert = \"c-n.pem\"", "[tls] peer_cert is \"c-n.pem\"; must come with peer_key and peer_ca.")]
    [TestCase("peer_key = \"c-n.key\"\npeer_ca = \"c-ca.pem\"",
        "[tls] peer_key is \"c-n.key\"; must come with peer_cert.")]
    [TestCase("http_key = \"c-n.key\"", "[tls] http_key is \"c-n.key\"; must come with http_cert.")]
    [TestCase("[callback]\nclient_cert = \"c-n.pem\"",
        "[callback] client_cert is \"c-n.pem\"; must come with client_key.", 3)]
    public void Half_of_them_is_an_error(string settings, string error, int line = 2) =>
        Assert.That(ErrorOf($"[tls]\n{settings}\n"), Is.EqualTo($"xcron.toml:{line}: {error}"));

    [TestCase("origin = 'https://a.test/x'|name_prefix = ''|CERT", 2, "origin must be a scheme, a host")]
    [TestCase("origin = 'https://a.test'|CERT", 1, "name_prefix must be the beginning of task names")]
    [TestCase("origin = 'http://a.test'|name_prefix = ''|CERT", 4, "client_cert is never shown")]
    [TestCase("FOR", 1, "token_url or client_cert must be given")]
    [TestCase("FOR|client_cert = 'c-n.pem'", 4, "client_cert and client_key must both be given")]
    [TestCase("FOR|CERT|scope = 'x'", 6, "scope must come with token_url")]
    [TestCase("FOR|TOKEN", 4, "token_url must come with either client_secret_file or client_secret")]
    [TestCase("FOR|TOKEN|client_secret_file = 'hunter2'", 6, "client_secret_file must name a file")]
    [TestCase("FOR|TOKEN|client_secrets = 'hunter2'", 6, "client_secrets is not a setting; did you mean client_secret")]
    [TestCase("FOR|CERT|[[callback.credentials]]|FOR|CERT", 7, "origin and name_prefix are those of an earlier")]
    public void Wrong_credentials_are_named_with_their_line(string lines, int line, string error) => Assert.That(
        ErrorOf(Credentials(lines)),
        Does.StartWith($"xcron.toml:{line}: [[callback.credentials]] {error}").And.Not.Contains("hunter2"));

    [Test]
    public void Credentials_take_their_secret_from_a_file_as_an_editor_saves_it()
    {
        File.WriteAllText(PathOf("secret"), "\uFEFFhunter2\r\n");

        var entry = _configuration.WithFile(Credentials("FOR|TOKEN|client_secret_file = 'secret'|CERT")).Options()
            .Credentials.Single();

        Assert.That((entry.Client!.ReadSecret(), entry.Files!.Value.Key), Is.EqualTo(("hunter2", PathOf("c-n.key"))));
    }

    [Test]
    public void An_authority_for_targets_needs_no_client_certificate()
    {
        var options = _configuration.WithFile("[callback]\nca = \"c-ca.pem\"\n").Options();

        Assert.That(
            options.Tls.Callback, Is.EqualTo(new CallbackTlsFiles(Authority: PathOf("c-ca.pem"))));
    }

    [Test]
    public void A_file_for_targets_that_is_wrong_is_an_error() => Assert.That(
        ErrorOf("[callback]\nca = \"c-n.pem\"\n"),
        Is.EqualTo("xcron.toml:2: [callback] ca is \"c-n.pem\"; must contain the root certificate itself, which is "
            + "signed with its own key."));

    [Test]
    public void A_file_that_is_not_there_is_an_error() => Assert.That(
        ErrorOf(Peers("c-n.pem", "nowhere.key", "c-ca.pem")),
        Does.StartWith("xcron.toml:3: [tls] peer_key is \"nowhere.key\"; cannot be read: "));

    [Test]
    public void A_key_of_another_certificate_is_an_error() => Assert.That(
        ErrorOf(Peers("c-n.pem", "c-m.key", "c-ca.pem")),
        Does.StartWith("xcron.toml:3: [tls] peer_key is \"c-m.key\"; must be the key of the first certificate in "));

    [Test]
    public void A_certificate_of_another_authority_is_an_error()
    {
        using var foreign = TestAuthority.Create(_configuration.WorkingDirectory, "f");

        Assert.That(
            ErrorOf(Peers("c-n.pem", "c-n.key", "f-ca.pem")),
            Does.StartWith(
                "xcron.toml:2: [tls] peer_cert is \"c-n.pem\"; must be one that the other nodes accept, and its "
                + "authority is unknown or its chain incomplete: CN=c is neither a root of [tls] peer_ca nor sent with "
                + "it (valid "));
    }

    [Test]
    public void A_certificate_that_has_expired_is_an_error()
    {
        _authority.Issue("old", until: TimeSpan.FromHours(-2));

        Assert.That(ErrorOf(Peers("c-old.pem", "c-old.key", "c-ca.pem")), Does.Contain("; must be one that the other "
            + "nodes accept, and it expired at "));
    }

    [Test]
    public void A_key_with_a_passphrase_is_an_error()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var pem = key.ExportEncryptedPkcs8PrivateKeyPem(
            "secret", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000));
        File.WriteAllText(PathOf("locked.key"), pem);

        Assert.That(
            ErrorOf("[tls]\nhttp_cert = \"c-n.pem\"\nhttp_key = \"locked.key\"\n"),
            Is.EqualTo(
                "xcron.toml:3: [tls] http_key is \"locked.key\"; must be a key without a passphrase, but is "
                + "encrypted."));
    }

    [TestCase("c-n.key", "must be certificates in PEM, but has no \"-----BEGIN CERTIFICATE-----\".")]
    [TestCase("damaged.pem", "must be certificates in PEM: ")]
    public void A_file_that_holds_no_certificate_is_an_error(string authority, string requirement)
    {
        File.WriteAllText(
            PathOf("damaged.pem"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");

        Assert.That(
            ErrorOf(Peers("c-n.pem", "c-n.key", authority)),
            Does.StartWith($"xcron.toml:4: [tls] peer_ca is \"{authority}\"; {requirement}"));
    }

    private string ErrorOf(string file) => _configuration.WithFile(file).Error();

    private string PathOf(string file) => Path.Combine(_configuration.WorkingDirectory, file);

    private static string Credentials(string lines) => $"[[callback.credentials]]|{lines}|"
        .Replace("FOR", "origin = 'https://a.test'|name_prefix = 'pay/'")
        .Replace("CERT", "client_cert = 'c-n.pem'|client_key = 'c-n.key'")
        .Replace("TOKEN", "token_url = 'https://login.test/token'|client_id = 'xcron'")
        .Replace('|', '\n');

    private static string Peers(string certificate, string key, string authority) =>
        $"""
         [tls]
         peer_cert = "{certificate}"
         peer_key = "{key}"
         peer_ca = "{authority}"

         """;
}
