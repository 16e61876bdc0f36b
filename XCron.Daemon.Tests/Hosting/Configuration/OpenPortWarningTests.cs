using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class OpenPortWarningTests
{
    private const string Keys =
        "auth.api_keys = ['admin:sha256:0000000000000000000000000000000000000000000000000000000000000000']\n";

    private const string Join = "peer.join = ['10.0.0.2:8899']\n";
    private const string Secret = "peer.shared_secret = 'a long random text'\n";

    [TestCase("", ExpectedResult = "http_port peer_port")]
    [TestCase("bind = '::'", ExpectedResult = "http_port peer_port")]
    [TestCase("auth.open = true", ExpectedResult = "http_port peer_port")]
    [TestCase(Secret, ExpectedResult = "http_port")]
    [TestCase(Keys, ExpectedResult = "")]
    [TestCase(Keys + Join, ExpectedResult = "peer_port")]
    [TestCase(Keys + Join + Secret, ExpectedResult = "")]
    [TestCase("bind = '127.0.0.1'", ExpectedResult = "")]
    [TestCase("bind = '::1'", ExpectedResult = "")]
    [TestCase("bind = '127.0.0.1'\npeer.join = ['127.0.0.1:8900']", ExpectedResult = "peer_port")]
    public string The_check_warns_of_each_port_that_strangers_can_use(string file)
    {
        using var configuration = new LoadedConfiguration().WithFile(file);

        var warnings = WarningsOf(configuration);

        return string.Join(' ', ((string[])["http_port", "peer_port"]).Where(warnings.Contains));
    }

    [Test]
    public void The_check_warns_of_the_file_that_the_packages_install()
    {
        using var configuration = new LoadedConfiguration().WithFile(ConfigurationText.DefaultFile());

        Assert.That(WarningsOf(configuration), Does.Contain("http_port 8000").And.Contain("peer_port 8899"));
    }

    [TestCase("", ExpectedResult = true)]
    [TestCase(" \r\n\n", ExpectedResult = true)]
    [TestCase("a long random text\n", ExpectedResult = false)]
    public bool The_check_warns_of_an_empty_file_for_the_secret(string content)
    {
        var path = Path.GetTempFileName();
        File.WriteAllText(path, content);
        using var configuration = new LoadedConfiguration().WithFile($"peer.shared_secret_file = '{path}'");

        var warnings = WarningsOf(configuration);

        File.Delete(path);
        return warnings.Contains($"shared_secret_file {path} is empty", StringComparison.Ordinal);
    }

    private static string WarningsOf(LoadedConfiguration configuration)
    {
        var lines = ((ConfigurationOutcome.Print)configuration.Load("--check-conf")).Text.Split('\n');
        return string.Join('\n', lines.Where(static line => line.StartsWith("warning: ", StringComparison.Ordinal)));
    }
}
