using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class OpenPortWarningTests
{
    private const string Keys =
        "auth.api_keys = ['admin:sha256:0000000000000000000000000000000000000000000000000000000000000000']\n";

    private const string Join = "peer.join = ['10.0.0.2:8899']\n";

    [TestCase("", ExpectedResult = "")]
    [TestCase(Join, ExpectedResult = "")]
    [TestCase("auth.trusted_networks = ['gateway', '10.1.0.0/16']", ExpectedResult = "")]
    [TestCase("auth.open = true", ExpectedResult = "http_port")]
    [TestCase(Keys + "auth.open = true", ExpectedResult = "")]
    [TestCase("bind = '127.0.0.1'\nauth.open = true", ExpectedResult = "")]
    public string The_check_warns_of_each_port_that_strangers_can_use(string file)
    {
        using var configuration = new LoadedConfiguration().WithFile(file);

        var warnings = WarningsOf(configuration);

        return string.Join(' ', ((string[])["http_port", "peer_port"]).Where(warnings.Contains));
    }

    [Test]
    public void The_file_that_the_packages_install_needs_no_warning()
    {
        using var configuration = new LoadedConfiguration().WithFile(ConfigurationText.DefaultFile());

        Assert.That(WarningsOf(configuration), Is.Empty);
    }

    private static string WarningsOf(LoadedConfiguration configuration)
    {
        var lines = ((ConfigurationOutcome.Print)configuration.Load("--check-conf")).Text.Split('\n');
        return string.Join('\n', lines.Where(static line => line.StartsWith("warning: ", StringComparison.Ordinal)));
    }
}
