using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

/// <summary>What is said where the machine lacks something that the settings need.</summary>
internal sealed class MachineRulesTests
{
    [TestCase("--auth.api_keys", "read:sha256:0123456789012345678901234567890123456789012345678901234567890123")]
    [TestCase("--callback.signing_secrets", "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=")]
    [TestCase("--alerts.to", "https://ops.test/,slack+https://chat.test/")]
    [TestCase("--tls.http_cert", "a.pem")]
    public void What_needs_libssl_says_so_where_that_is_missing(string option, string value)
    {
        var error = ErrorOn(new ProcessEnvironment
        {
            WorkingDirectory = "/",
            HasOpenSsl = false,
            Arguments = [option, value],
        });

        Assert.That(error, Does.Contain("needs libssl").And.Contain("libssl3"));
        Assert.That(error, Does.Contain(option[(option.IndexOf('.') + 1)..]));
    }

    [Test]
    public void A_collector_with_https_needs_libssl()
    {
        var error = ErrorOn(new ProcessEnvironment
        {
            WorkingDirectory = "/",
            HasOpenSsl = false,
            Environment = new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = "https://otel.test" },
        });

        Assert.That(error, Does.Contain("OTEL_EXPORTER_OTLP_ENDPOINT: https needs libssl"));
    }

    [Test]
    public void Without_libssl_a_node_that_encrypts_nothing_starts()
    {
        // The xcron.toml that comes with xcron names every setting, most of them empty.
        var root = Raft.Tests.TidyTests.SourceFile.Root;
        var outcome = ConfigurationLoader.Load(new ProcessEnvironment { WorkingDirectory = root, HasOpenSsl = false });

        Assert.That(outcome, Is.InstanceOf<ConfigurationOutcome.Run>());
    }

    [Test]
    public void A_limit_of_open_files_that_is_too_small_says_what_would_do()
    {
        var error = ErrorOn(
            new ProcessEnvironment { WorkingDirectory = "/", Descriptors = new FileDescriptors(512, 20) });

        Assert.That(error, Is.EqualTo(
            "defaults: this process may open 512 files; must be at least 688 with max_concurrent 256. Raise the hard "
            + "limit (ulimit -Hn, LimitNOFILE of systemd) or lower max_concurrent."));
    }

    [TestCase(1024, 368)]
    [TestCase(524_288, FileDescriptors.MaxClients)]
    public void Clients_get_what_the_others_leave(long limit, int clients) =>
        Assert.That(new FileDescriptors(limit, 20).Clients(256, 64 << 20, 16 << 20), Is.EqualTo(clients));

    private static string ErrorOn(ProcessEnvironment environment) =>
        ConfigurationLoader.Load(environment) is ConfigurationOutcome.Refused { Errors: [var only] }
            ? only
            : throw new AssertionException("There is one error.");
}
