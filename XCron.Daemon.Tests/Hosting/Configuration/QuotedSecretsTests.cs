using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

/// <summary>No refusal and no warning about a setting quotes a secret, wherever and however it is written.</summary>
internal sealed class QuotedSecretsTests
{
    private const string Mark = "hunter";

    /// <summary>These show by their form that they have a secret, also under the wrong key.</summary>
    private static readonly string[] Recognisable =
    [
        $"https://user:{Mark}@store.test", $"s3://KEY:{Mark}@bucket/xcron/", $"s3://KEY:{Mark}/x@bucket",
        $"s3://KEY:{Mark}", $"KEY:{Mark}@store.test:9000", $"http://user:{Mark},x@store.test",
        $"https://{Mark}@store.test", $"https://store.test/?token={Mark}", $"s3://bucket/xcron?key={Mark}",
        $"slack+https://hooks.test/services/{Mark}", $"whsec_{Mark}", $"\"https://user:{Mark}@store.test\"",
        $"-----BEGIN PRIVATE KEY-----\n{Mark}\n-----END PRIVATE KEY-----", $"-----BEGIN PRIVATE KEY----- {Mark}",
    ];

    private static IEnumerable<string> Keys => Settings.All.Select(static key => key.Path);

    private static IEnumerable<string> SecretKeys =>
        Settings.All.Where(static key => key.IsSecret).Select(static key => key.Path);

    [TestCaseSource(nameof(Keys))]
    public void A_value_that_looks_like_a_secret_is_not_quoted_under_any_key(string path) =>
        Assert.That(Recognisable.SelectMany(value => Outputs(path, value)), Has.None.Contains(Mark));

    [TestCaseSource(nameof(SecretKeys))]
    public void No_value_of_a_secret_key_is_quoted(string path) =>
        Assert.That(Outputs(path, Mark).Concat(Outputs(path, $"{Mark},{Mark}")), Has.None.Contains(Mark));

    [TestCase($"peer.shared_secret = {Mark}")]
    [TestCase($"peer.shared_secret = \"a\"{Mark}\"")]
    [TestCase($"peer.shared_secret = [\"a\", {Mark}]")]
    [TestCase($"peer.shared_secret = 12{Mark}")]
    [TestCase($"peer.shared_secret = \"{Mark}")]
    [TestCase("peer.shared_secret = 4711471147114711471147")]
    [TestCase("peer.shared_secret = 47114711")]
    [TestCase($"auth.api_keys = {{ {Mark} = \"admin\" }}")]
    [TestCase($"auth.api_keys.{Mark} = \"admin\"")]
    [TestCase($"[[auth.oidc.roles]]\nrole = \"read\"\ngroup = \"all\"\nclient_secret = \"{Mark}\"")]
    [TestCase($"[auth.oidc]\nclient_secret = \"{Mark}\"")]
    [TestCase($"[tls]\nhttp_cert = \"a.pem\"\nhttp_key = \"-----BEGIN PRIVATE KEY----- {Mark}\"")]
    [TestCase($"[[callback.credentials]]\norigin = \"https://u:{Mark}@a.test\"\ntoken_url = \"{Mark}\"")]
    [TestCase($"[[callback.credentials]]\nclient_secret = [\"{Mark}\"]\nclient_secret_file = \"{Mark}\"")]
    [TestCase($"[[callback.credentials]]\nclient_cert = \"xcron.toml\"\nclient_key = \"-----BEGIN {Mark}\"")]
    public void A_mistake_in_the_file_is_refused_without_the_secret(string toml)
    {
        using var configuration = new LoadedConfiguration().WithFile(toml);

        var outcome = configuration.Load();

        Assert.That(outcome, Is.InstanceOf<ConfigurationOutcome.Refused>());
        Assert.That(TextOf(outcome), Does.Not.Contain(Mark).And.Not.Contain("4711"));
    }

    [TestCase("--peer.shared_secret", "two", Mark)]
    [TestCase("--auth.api_keys=a", Mark)]
    [TestCase($"-peer.shared_secret={Mark}")]
    [TestCase($"peer.shared_secret={Mark}")]
    [TestCase($"--peer.shared_secret:{Mark}")]
    [TestCase($"--peer.shared_secret {Mark}")]
    [TestCase($"whsec_{Mark}")]
    [TestCase("--tls.http_key", $"-----BEGIN PRIVATE KEY-----\n{Mark}")]
    public void A_mistake_in_the_arguments_is_refused_without_the_secret(params string[] arguments)
    {
        using var configuration = new LoadedConfiguration();

        var outcome = configuration.Load(arguments);

        Assert.That(outcome, Is.InstanceOf<ConfigurationOutcome.Refused>());
        Assert.That(TextOf(outcome), Does.Not.Contain(Mark));
    }

    /// <summary>What a start, --check-conf and a reload say, with the value in each source and in each type.</summary>
    private static List<string> Outputs(string path, string value)
    {
        using var configuration = new LoadedConfiguration();
        var running = (ConfigurationOutcome.Run)configuration.Load();
        List<string> outputs = [TextOf(configuration.Load("--check-conf", $"--{path}={value}"))];

        var text = $"'''{value}'''";
        foreach (var toml in (string[])[text, $"[{text}]", $"[[{text}]]", $"{{ a = {text} }}", $"[{{ a = {text} }}]"])
        {
            outputs.Add(TextOf(configuration.WithFile($"{path} = {toml}").Load("--check-conf")));
            outputs.Add(TextOf(ConfigurationLoader.LoadAgain(running, new("xcron.toml", $"{path} = {toml}"))));
        }

        configuration.WithFile($"{path} = \"${{VALUE}}\"").WithVariable("VALUE", value);
        outputs.Add(TextOf(configuration.Load("--check-conf")));
        configuration.WithFile("").WithVariable(Settings.Find(path)!.Variable, value);
        outputs.Add(TextOf(configuration.Load("--check-conf")));
        return outputs;
    }

    private static string TextOf(ConfigurationOutcome outcome) => outcome switch
    {
        ConfigurationOutcome.Refused refused => refused.Message,
        ConfigurationOutcome.Print printed => printed.Text,
        _ => "",
    };
}
