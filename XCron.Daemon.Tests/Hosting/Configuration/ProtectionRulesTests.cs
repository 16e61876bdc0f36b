using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ProtectionRulesTests : IDisposable
{
    private const string Keys = "['admin:sha256:0000000000000000000000000000000000000000000000000000000000000000']";

    private static readonly string[] Nothings = ["", " \t", ",", " , ", "\"\"", "''", "[]", "[\"\"]", "\uFEFF"];

    private static readonly (string Path, string Value)[] Protections =
    [
        ("auth.api_keys", Keys), ("auth.oidc.issuer", "'https://login.test'"), ("auth.oidc.audience", "'xcron'"),
        ("auth.oidc.roles", "[{ role = 'read', group = 'all' }]"), ("peer.shared_secret", "'hidden'"),
        ("peer.shared_secret_file", "'secret'"), ("tls.peer_cert", "'a.pem'"), ("tls.peer_key", "'a.key'"),
        ("tls.peer_ca", "'ca.pem'"), ("tls.http_cert", "'a.pem'"), ("tls.http_key", "'a.key'"),
        ("callback.signing_secrets", "['whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw']"), ("callback.ca", "'ca.pem'"),
        ("callback.client_cert", "'a.pem'"), ("callback.client_key", "'a.key'"), ("callback.allow", "['10.0.0.0/8']"),
        ("callback.deny", "['10.0.0.0/8']"), ("callback.proxy", "'http://proxy.test:3128'"),
        ("callback.proxy_hosts", "['a.test']"), ("alerts.to", "['https://a.test/hidden']"),
        ("alerts.heartbeat_url", "'https://a.test/hidden'"), ("backup.to", "'backups'"),
        ("backup.s3_endpoint", "'https://s3.test'"),
    ];

    private readonly LoadedConfiguration _files = new();

    private static IEnumerable<string> Paths => Protections.Select(static one => one.Path);

    [Test]
    public void No_variable_or_option_without_a_value_replaces_a_protection([ValueSource(nameof(Paths))] string path)
    {
        var key = Settings.Find(path)!;
        _files.WithFile($"{path} = {Protections.Single(one => one.Path == path).Value}").WithFile("hidden", "secret");

        foreach (var nothing in Nothings)
            AssertRefused($"option {key.Option}: ", nothing, _files.Load($"{key.Option}={nothing}"));
        foreach (var nothing in Nothings)
            AssertRefused($"environment {key.Variable}: ", nothing, _files.WithVariable(key.Variable, nothing).Load());

        static void AssertRefused(string where, string nothing, ConfigurationOutcome outcome) => Assert.That(
            (outcome as ConfigurationOutcome.Refused)?.Errors,
            Has.Exactly(1).Items.And.All.StartWith(where).And.All.Contain("Remove").And.None.Contain("hidden"),
            $"<{nothing}>");
    }

    [Test]
    public void The_refusal_names_both_places_and_the_ways_out()
    {
        _files.WithFile($"[auth]\napi_keys = {Keys}").WithVariable("XCRON_AUTH__API_KEYS", "");

        Assert.That(_files.Error("--check-conf"), Is.EqualTo(
            "environment XCRON_AUTH__API_KEYS: is empty, and would switch off [auth] api_keys (xcron.toml:2). Remove "
            + "it, or give it a value. To switch that off on purpose, write api_keys = [] under [auth] in the file."));
    }

    [Test]
    public void A_whole_sign_in_cannot_be_emptied()
    {
        var signIn = Protections.Where(static one => one.Path.Contains("oidc")).ToList();
        _files.WithFile(string.Join('\n', signIn.Select(static one => $"{one.Path} = {one.Value}")));
        signIn.ForEach(one => _files.WithVariable(Settings.Find(one.Path)!.Variable, ""));

        Assert.That((_files.Load() as ConfigurationOutcome.Refused)?.Errors, Has.Count.EqualTo(3));
    }

    [Test]
    public void Only_the_file_can_empty_the_networks_that_are_denied_by_default()
    {
        _files.WithVariable("XCRON_CALLBACK__DENY", "");

        Assert.That(_files.Error(), Does.Contain("would switch off [callback] deny (defaults)"));
        Assert.That(_files.WithFile("callback.deny = []").Options().Get(Settings.Deny), Is.Empty);
    }

    [TestCase("")]
    [TestCase("auth.api_keys = []\npeer.shared_secret = []\nalerts.to = []\nbackup.to = ''")]
    public void An_empty_variable_that_switches_nothing_off_is_harmless(string file)
    {
        _files.WithFile(file);
        foreach (var path in Paths.Except(["callback.deny"]))
            _files.WithVariable(Settings.Find(path)!.Variable, "");

        var check = _files.Load("--check-conf", "--bind=127.0.0.1", "--auth.api_keys=");

        Assert.That((check as ConfigurationOutcome.Print)?.Text, Does.Contain("valid").And.Not.Contain("warning"));
    }

    [Test]
    public void An_empty_variable_is_harmless_if_the_secret_comes_from_elsewhere()
    {
        _files.WithFile("peer.shared_secret = 'first'").WithFile("second", "secret")
            .WithVariable("XCRON_PEER__SHARED_SECRET", "");

        Assert.That(_files.Options("--peer.shared_secret_file=secret").SharedSecrets, Is.EqualTo(["second"]));
        Assert.That(_files.Options("--peer.shared_secret=third").SharedSecrets, Is.EqualTo(["third"]));
    }

    [TestCase("")]
    [TestCase(" \r\n\n")]
    [TestCase("\uFEFF")]
    [TestCase("\uFEFF\uFEFF\r\n")]
    [TestCase("\u00A0\u200B")]
    [TestCase("\"\"\r\n")]
    [TestCase("[]")]
    [TestCase("a long random text\n''\n")]
    public void A_node_does_not_start_with_an_empty_secret_file(string content)
    {
        _files.WithFile("peer.shared_secret_file = 'secret'").WithFile(content, "secret");

        Assert.That(_files.Error(), Does.StartWith("xcron.toml:1: ").And.Contain("\"secret\"").And.Contain("Write"));
    }

    [TestCase("\uFEFFold\r\n\r\nnew \r\n")]
    [TestCase("old\rnew")]
    public void The_form_of_a_secret_file_does_not_matter(string content) => Assert.That(
        _files.WithFile(content, "secret").Options("--peer.shared_secret_file=secret").SharedSecrets,
        Is.EqualTo(["old", "new"]));

    [TestCase("peer.shared_secret = ' '")]
    [TestCase("peer.shared_secret = ['a long random text', ' ']")]
    [TestCase("peer.shared_secret = '${BLANK}'")]
    [TestCase("peer.shared_secret = '${QUOTES}'")]
    [TestCase("[[callback.credentials]]\norigin = 'https://a.test'\nname_prefix = ''\ntoken_url = 'https://b.test'\n"
        + "client_id = 'a'\nclient_secret = '${QUOTES}'")]
    [TestCase("[[callback.credentials]]\norigin = 'https://a.test'\nname_prefix = '${BLANK}'\n"
        + "token_url = 'https://b.test'\nclient_id = 'a'\nclient_secret = 'b'")]
    public void A_blank_is_no_secret(string file)
    {
        _files.WithFile(file).WithVariable("BLANK", " ").WithVariable("QUOTES", "\"\"");

        Assert.That((_files.Load() as ConfigurationOutcome.Refused)?.Errors, Has.Some.Match("no value|is empty"));
    }

    [Test]
    public void A_folder_in_place_of_the_file_is_not_taken_for_no_file()
    {
        // Docker makes one if the source of a mounted file is missing.
        Directory.CreateDirectory(Path.Join(_files.WorkingDirectory, "xcron.toml"));

        Assert.That(_files.Error(), Does.StartWith("xcron.toml: is a folder"));
    }

    [TestCase("", ExpectedResult = false)]
    [TestCase("auth.api_keys = []\nauth.open = true", ExpectedResult = false)]
    [TestCase($"auth.api_keys = {Keys}", ExpectedResult = true)]
    [TestCase("[auth.oidc]\nissuer = 'https://a.test'\naudience = 'a'\nroles = [{ role = 'read', sub = 'a' }]",
        ExpectedResult = true)]
    public bool A_node_that_requires_keys_starts_only_with_keys_or_a_sign_in(string file) =>
        _files.WithFile(file).WithVariable("XCRON_AUTH__REQUIRED", "true").Load() is ConfigurationOutcome.Run;

    public void Dispose() => _files.Dispose();
}
