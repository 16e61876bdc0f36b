using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class ConfigurationTextTests
{
    [Test]
    public void The_file_at_the_root_has_every_key_with_its_default_and_a_comment()
    {
        var shipped = File.ReadAllText(Path.Combine(Repository.Root, "xcron.toml")).ReplaceLineEndings("\n");

        Assert.That(
            shipped,
            Is.EqualTo(ConfigurationText.DefaultFile()),
            "dotnet run --project XCron.Daemon -- --default-conf > xcron.toml");
        foreach (var key in Settings.All)
            Assert.That(shipped, Does.Contain($"\n{key.Name} = {key.DefaultToml}\n"), key.Path);
    }

    [Test]
    public void The_file_of_defaults_loads_as_the_defaults()
    {
        using var configuration = new LoadedConfiguration().WithFile(ConfigurationText.DefaultFile(), "all.toml");

        var named = configuration.Options("--conf", "all.toml");
        var none = configuration.Options();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(named, Is.EqualTo(none).UsingPropertiesComparer());
            Assert.That(named.RaftDir, Is.EqualTo(Path.Combine(configuration.WorkingDirectory, "data/")));
        }
    }

    [TestCase("--help")]
    [TestCase("-h")]
    public void Help_has_the_commands_and_the_start_of_a_server_in_70_lines(string ask)
    {
        using var configuration = new LoadedConfiguration();

        var help = ((ConfigurationOutcome.Print)configuration.Load("--http_port", "1", ask)).Text;

        using var _ = Assert.EnterMultipleScope();
        Assert.That(help.Split('\n'), Has.Length.AtMost(70).And.All.Length.AtMost(120));
        Assert.That(help.Split('\n').Take(6), Has.One.StartWith("  status "));
        Assert.That(help, Does.Contain("--conf FILE").And.Contain("help settings").And.Contain("help recover"));
    }

    [TestCase("help", "recover")]
    [TestCase("recover", "--help")]
    public void Recover_has_its_own_help(params string[] arguments)
    {
        using var configuration = new LoadedConfiguration();

        Assert.That(((ConfigurationOutcome.Print)configuration.Load(arguments)).Text, Does.Contain("recover --rejoin"));
    }

    [Test]
    public void Help_shows_every_option_with_its_default()
    {
        using var configuration = new LoadedConfiguration();

        var help = ((ConfigurationOutcome.Print)configuration.Load("help", "settings")).Text;

        using (Assert.EnterMultipleScope())
        {
            foreach (var key in Settings.All)
                Assert.That(help, Does.Contain($"\n  {key.Option} "), key.Path);
            Assert.That(help, Does.Contain("\n  --http_port 8000\n"));
            Assert.That(help, Does.Contain("\n  --peer.peer_hosts \"\"\n"));
            Assert.That(help, Does.Contain("\n  --callback.deny 169.254.0.0/24,169.254.128.0/17,fe80::/10,"));
            Assert.That(help.Split('\n').Max(line => line.Length), Is.AtMost(120));
        }
    }

    [Test]
    public void A_check_warns_of_a_limit_that_no_host_can_reach()
    {
        using var configuration = new LoadedConfiguration();

        var check = (ConfigurationOutcome.Print)configuration.Load("--callback.max_per_host", "256", "--check-conf");

        Assert.That(check.Text, Does.Contain("only 96").And.Contain("max_concurrent = 683"));
    }

    [Test]
    public void Version_is_one_line()
    {
        using var configuration = new LoadedConfiguration();

        var version = ((ConfigurationOutcome.Print)configuration.Load("--version")).Text;

        Assert.That(version, Does.Match(@"^xcron \d+\.\d+\.\d+\S*\n$"));
    }

    [Test]
    public void Keys_are_unique_and_each_is_documented()
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(Settings.All.Select(key => key.Path), Is.Unique);
            Assert.That(Settings.All.Select(key => key.Variable), Is.Unique);
            foreach (var key in Settings.All)
                Assert.That(key.Doc, Does.EndWith("."), key.Path);
        }
    }
}
