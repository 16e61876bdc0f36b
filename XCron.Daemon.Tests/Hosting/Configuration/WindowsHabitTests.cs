using System.Net;
using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

/// <summary>What people write who run xcron on Windows or in a container.</summary>
internal sealed class WindowsHabitTests
{
    [TestCase(@"""C:\xcron\data""")]
    [TestCase(@"""C:\temp\new""")]
    [TestCase(@"""\\nas\backup""")]
    public void A_path_in_double_quotes_is_told_about_single_ones(string path)
    {
        using var configuration = new LoadedConfiguration().WithFile($"\nraft_dir = {path}\r\n");

        Assert.That(configuration.Error(), Does.StartWith("xcron.toml:2: ").And.Contain("single quotes"));
    }

    [TestCase(@"'C:\xcron\data'")]
    [TestCase(@"""C:\\xcron\\data""")]
    public void A_path_that_TOML_reads_as_it_is_meant_is_accepted(string path)
    {
        using var configuration = new LoadedConfiguration().WithFile($"raft_dir = {path}");

        Assert.That(configuration.Options().RaftDir, Does.EndWith(@"C:\xcron\data"));
    }

    [Test]
    public void A_variable_can_stand_for_a_number()
    {
        using var configuration = new LoadedConfiguration().WithFile("""http_port = "${PORT}" """);

        Assert.That(configuration.WithVariable("PORT", "8123").Options().Get(Settings.HttpPort), Is.EqualTo(8123));
        Assert.That(configuration.WithVariable("PORT", "x").Error(), Does.Contain("http_port"));
    }

    [Test]
    public void A_health_check_finds_the_port_also_if_another_setting_is_wrong()
    {
        using var configuration = new LoadedConfiguration().WithFile("monitor_port = 9000\nno_such = 1");

        Assert.That(
            configuration.Load("--check-ready"),
            Is.EqualTo(new ConfigurationOutcome.Probe(IPAddress.Any, 9000, "readyz")));
    }
}
