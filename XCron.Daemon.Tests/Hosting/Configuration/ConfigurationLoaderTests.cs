using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;

namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class ConfigurationLoaderTests
{
    [TestCase("169.254.1.2", ExpectedResult = true)]
    [TestCase("169.254.169.254", ExpectedResult = false)]
    [TestCase("169.254.170.2", ExpectedResult = false)]
    [TestCase("169.254.0.23", ExpectedResult = false)]
    [TestCase("169.254.42.42", ExpectedResult = false)]
    [TestCase("100.100.100.200", ExpectedResult = false)]
    public bool By_default_a_callback_reaches_the_host_of_podman_and_no_metadata_service(string address) =>
        new CallbackRules(Settings.Allow.Default, Settings.Deny.Default).Allows(IPAddress.Parse(address));

    [TestCase("", ExpectedResult = "172.17.0.1/32 192.168.65.1/32")]
    [TestCase("podman", ExpectedResult = "172.17.0.1/32 192.168.65.1/32 10.0.2.100/32")]
    public string The_gateway_is_each_address_from_which_the_host_of_a_container_calls(string container) => string.Join(
        ' ',
        new TrustedNetwork(null).Resolve(new()
        {
            WorkingDirectory = "/",
            Environment = new Dictionary<string, string> { ["container"] = container },
            Addresses = [IPAddress.Loopback, IPAddress.Parse("10.0.2.100")],
            FindGateways = static () => [IPAddress.Parse("172.17.0.1")],
            LookUp = static name => name == "gateway.docker.internal" ? [IPAddress.Parse("192.168.65.1")] : [],
        }));

    [Test]
    public void Without_a_file_all_defaults_hold()
    {
        using var configuration = new LoadedConfiguration();

        var options = configuration.Options();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(options.Get(Settings.Env), Is.EqualTo("product"));
            Assert.That(options.Get(Settings.HttpPort), Is.EqualTo(8000));
            Assert.That(options.Get(Settings.MonitorPort), Is.EqualTo(9910));
            Assert.That(options.Get(Settings.PeerPort), Is.EqualTo(8899));
            Assert.That(options.Get(Settings.Bind), Is.EqualTo(IPAddress.Any));
            Assert.That(options.RaftDir, Is.EqualTo(Path.Combine(configuration.WorkingDirectory, "data/")));
            Assert.That(options.DefaultTimezone.Timezone, Is.EqualTo("UTC"));
            Assert.That(options.Get(Settings.RequestTimeout), Is.EqualTo(TimeSpan.FromSeconds(3)));
            Assert.That(options.Get(Settings.MaxRequestBytes), Is.EqualTo(262144));
            Assert.That(options.Get(Settings.OwnerTimeout), Is.EqualTo(TimeSpan.FromSeconds(2)));
            Assert.That(options.Get(Settings.CompletedRetention), Is.EqualTo(TimeSpan.FromSeconds(86400)));
            Assert.That(options.Get(Settings.MisfireThreshold), Is.EqualTo(TimeSpan.FromSeconds(60)));
            Assert.That(options.Get(Settings.PeerHosts), Is.Empty);
            Assert.That(options.Self, Is.EqualTo("10.0.0.1:8899"));
            Assert.That(options.Get(Settings.SharedSecret), Is.Empty);
            Assert.That(options.Get(Settings.ElectionTimeout), Is.EqualTo(TimeSpan.FromMilliseconds(1000)));
            Assert.That(options.Get(Settings.HeartbeatInterval), Is.EqualTo(TimeSpan.FromMilliseconds(100)));
            Assert.That(options.Get(Settings.SegmentBytes), Is.EqualTo(16777216));
            Assert.That(options.Get(Settings.SnapshotLogBytes), Is.EqualTo(67108864));
            Assert.That(options.Get(Settings.MaxConcurrent), Is.EqualTo(256));
            Assert.That(options.Get(Settings.MaxPerHost), Is.EqualTo(64));
            Assert.That(options.Get(Settings.Allow), Is.Empty);
            Assert.That(options.Get(Settings.Deny), Does.Contain(IPNetwork.Parse("169.254.128.0/17")));
            Assert.That(options.Get(Settings.Level), Is.EqualTo(LogLevel.Information));
        }
    }

    [TestCase("https://logs.test/s?q={run_id}&job={name}#(from:{from},to:{to})", true)]
    [TestCase("http://grafana.test:3000/explore?left={\"expr\":\"{app=\"pay\"}|=`{run_id}`\"}", true)]
    [TestCase("https://logs.test/?q={runId}", false)]
    [TestCase("https://{name}.logs.test/", false)]
    [TestCase("https://me:secret@logs.test/", false)]
    [TestCase("https://logs.test/?q=a {name}", false)]
    [TestCase("javascript:alert({name})", false)]
    public void A_log_url_is_a_web_address_with_known_placeholders(string url, bool isValid)
    {
        using var configuration = new LoadedConfiguration().WithFile($"log_url = '{url}'\ntask_metrics = true");

        if (isValid)
        {
            Assert.That(configuration.Options().Get(Settings.LogUrl), Is.EqualTo(url));
            Assert.That(configuration.Options().Get(Settings.TaskMetrics), Is.True);
        }
        else
            Assert.That(configuration.Error(), Does.Contain("log_url").And.Contains("{run_id}"));
    }

    [Test]
    public void Every_key_of_the_file_reaches_its_option()
    {
        using var configuration = new LoadedConfiguration().WithFile(
            """
            env = "test"
            http_port = 1
            monitor_port = 2
            peer_port = 3
            bind = "::"
            raft_dir = "/var/lib/xcron"
            default_timezone = "Asia/Shanghai"
            request_timeout = 1.5
            max_request_bytes = 2048
            max_task_memory_bytes = 6000000
            owner_timeout = 4.25
            completed_retention = 0
            misfire_threshold = 5
            [peer]
            peer_hosts = ["10.0.0.1:3", "10.0.0.2:3", "Node3.Example.COM:3"]
            self = "10.0.0.2:3"
            shared_secret = "between us"
            [raft]
            election_timeout_ms = 2000
            heartbeat_interval_ms = 150
            segment_bytes = 1048576
            snapshot_log_bytes = 4294967296
            [callback]
            max_concurrent = 10
            max_per_host = 9
            allow = ["10.0.0.0/8", "192.168.1.7"]
            deny = []
            [log]
            level = "debug"
            """);

        var options = configuration.Options();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(options.Get(Settings.Env), Is.EqualTo("test"));
            Assert.That(options.Get(Settings.HttpPort), Is.EqualTo(1));
            Assert.That(options.Get(Settings.MonitorPort), Is.EqualTo(2));
            Assert.That(options.Get(Settings.PeerPort), Is.EqualTo(3));
            Assert.That(options.Get(Settings.Bind), Is.EqualTo(IPAddress.IPv6Any));
            Assert.That(options.RaftDir, Is.EqualTo(Path.GetFullPath("/var/lib/xcron")));
            Assert.That(options.DefaultTimezone.Timezone, Is.EqualTo("Asia/Shanghai"));
            Assert.That(options.Get(Settings.RequestTimeout), Is.EqualTo(TimeSpan.FromSeconds(1.5)));
            Assert.That(options.Get(Settings.MaxRequestBytes), Is.EqualTo(2048));
            Assert.That(options.Get(Settings.MaxTaskMemoryBytes), Is.EqualTo(6_000_000));
            Assert.That(options.Get(Settings.OwnerTimeout), Is.EqualTo(TimeSpan.FromSeconds(4.25)));
            Assert.That(options.Get(Settings.CompletedRetention), Is.EqualTo(TimeSpan.Zero));
            Assert.That(options.Get(Settings.MisfireThreshold), Is.EqualTo(TimeSpan.FromSeconds(5)));
            Assert.That(
                string.Join(' ', options.Get(Settings.PeerHosts)),
                Is.EqualTo("10.0.0.1:3 10.0.0.2:3 node3.example.com:3"));
            Assert.That(options.Self, Is.EqualTo("10.0.0.2:3"));
            Assert.That(options.Get(Settings.SharedSecret), Is.EqualTo(["between us"]));
            Assert.That(options.Get(Settings.ElectionTimeout), Is.EqualTo(TimeSpan.FromSeconds(2)));
            Assert.That(options.Get(Settings.HeartbeatInterval), Is.EqualTo(TimeSpan.FromMilliseconds(150)));
            Assert.That(options.Get(Settings.SegmentBytes), Is.EqualTo(1048576));
            Assert.That(options.Get(Settings.SnapshotLogBytes), Is.EqualTo(4294967296));
            Assert.That(options.Get(Settings.MaxConcurrent), Is.EqualTo(10));
            Assert.That(options.Get(Settings.MaxPerHost), Is.EqualTo(9));
            Assert.That(
                options.Get(Settings.Allow),
                Is.EquivalentTo([IPNetwork.Parse("10.0.0.0/8"), IPNetwork.Parse("192.168.1.7/32")]));
            Assert.That(options.Get(Settings.Deny), Is.Empty);
            Assert.That(options.Get(Settings.Level), Is.EqualTo(LogLevel.Debug));
        }
    }

    [Test]
    public void Every_key_can_be_set_by_environment_and_command_line()
    {
        foreach (var key in Settings.All)
        {
            var value = key.DefaultToml.Trim('[', ']').Replace("\"", "");
            using var configuration = new LoadedConfiguration().WithVariable(key.Variable, value);

            Assert.That(configuration.Load(), Is.InstanceOf<ConfigurationOutcome.Run>(), key.Variable);
            Assert.That(configuration.Load(key.Option, value), Is.InstanceOf<ConfigurationOutcome.Run>(), key.Option);
        }
    }

    [Test]
    public void Command_line_wins_over_environment_and_environment_over_file()
    {
        using var configuration = new LoadedConfiguration()
            .WithFile("http_port = 1\nmonitor_port = 2\npeer_port = 3\n")
            .WithVariable("XCRON_MONITOR_PORT", "12")
            .WithVariable("XCRON_PEER_PORT", "13");

        var options = configuration.Options("--peer_port", "23");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(options.Get(Settings.HttpPort), Is.EqualTo(1));
            Assert.That(options.Get(Settings.MonitorPort), Is.EqualTo(12));
            Assert.That(options.Get(Settings.PeerPort), Is.EqualTo(23));
        }
    }

    [Test]
    public void A_shorter_list_of_the_environment_replaces_the_whole_list_of_the_file()
    {
        using var configuration = new LoadedConfiguration()
            .WithFile("[peer]\npeer_hosts = [\"10.0.0.1:8899\", \"10.0.0.2:8899\", \"10.0.0.3:8899\"]\n")
            .WithVariable("XCRON_PEER__PEER_HOSTS", "10.0.0.1:8899, 10.0.0.9:8899");

        Assert.That(
            string.Join(' ', configuration.Options().Get(Settings.PeerHosts)),
            Is.EqualTo("10.0.0.1:8899 10.0.0.9:8899"));
        Assert.That(configuration.Options("--peer.peer_hosts=").Get(Settings.PeerHosts), Is.Empty);
    }

    [TestCase("--http_port", "8001")]
    [TestCase("--http_port=8001")]
    [TestCase("-conf", "other.toml")]
    [TestCase("--conf", "other.toml")]
    [TestCase("--conf=other.toml")]
    [TestCase("-conf=other.toml")]
    public void Options_have_two_forms(params string[] arguments)
    {
        using var configuration = new LoadedConfiguration().WithFile("http_port = 8001", "other.toml");

        Assert.That(configuration.Options(arguments).Get(Settings.HttpPort), Is.EqualTo(8001));
    }

    [Test]
    public void The_file_can_be_named_by_environment_and_an_option_wins_over_it()
    {
        using var configuration = new LoadedConfiguration()
            .WithFile("http_port = 1", "one.toml")
            .WithFile("http_port = 2", "two.toml")
            .WithVariable("XCRON_CONF", "one.toml");

        Assert.That(configuration.Options().Get(Settings.HttpPort), Is.EqualTo(1));
        Assert.That(configuration.Options("--conf", "two.toml").Get(Settings.HttpPort), Is.EqualTo(2));
    }

    [Test]
    public void A_named_file_that_is_missing_is_an_error()
    {
        using var configuration = new LoadedConfiguration().WithVariable("XCRON_CONF", "gone.toml");

        Assert.That(
            configuration.Error(), Is.EqualTo("environment XCRON_CONF: the file \"gone.toml\" does not exist."));
        Assert.That(
            configuration.Error("--conf", "here/x.toml"),
            Is.EqualTo("option --conf: the file \"here/x.toml\" does not exist."));
    }

    [Test]
    public void A_file_that_is_not_UTF8_or_too_large_is_an_error()
    {
        using var configuration = new LoadedConfiguration();
        var path = Path.Combine(configuration.WorkingDirectory, "xcron.toml");

        File.WriteAllBytes(path, [(byte)'#', 0xff, 0xfe, (byte)'\n']);
        Assert.That(configuration.Error(), Is.EqualTo("xcron.toml: is not UTF-8; must be, as TOML requires."));

        File.WriteAllText(path, new string('#', 1024 * 1024 + 1), Encoding.ASCII);
        Assert.That(configuration.Error(), Is.EqualTo("xcron.toml: is 1048577 bytes; must be at most 1048576."));
    }

    [Test]
    public void A_number_may_stand_in_quotes()
    {
        using var configuration = new LoadedConfiguration().WithFile(
            """
            http_port = "8001"
            callback = { max_concurrent = "1200" }
            """);

        var options = configuration.Options();

        Assert.That((options.Get(Settings.HttpPort), options.Get(Settings.MaxConcurrent)), Is.EqualTo((8001, 1200)));
    }

    [Test]
    public void Dotted_keys_and_inline_tables_are_the_same_as_sections()
    {
        using var configuration = new LoadedConfiguration().WithFile(
            """
            log.level = "error"
            callback = { max_per_host = 5, max_concurrent = 6 }
            """);

        var options = configuration.Options();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(options.Get(Settings.Level), Is.EqualTo(LogLevel.Error));
            Assert.That(options.Get(Settings.MaxPerHost), Is.EqualTo(5));
            Assert.That(options.Get(Settings.MaxConcurrent), Is.EqualTo(6));
        }
    }

    [Test]
    public void Variables_that_Kubernetes_makes_of_a_service_are_passed_over()
    {
        using var configuration = new LoadedConfiguration()
            .WithVariable("XCRON_SERVICE_HOST", "10.96.0.7")
            .WithVariable("XCRON_SERVICE_PORT", "8000")
            .WithVariable("XCRON_SERVICE_PORT_HTTP", "8000")
            .WithVariable("XCRON_PORT", "tcp://10.96.0.7:8000")
            .WithVariable("XCRON_PORT_8000_TCP", "tcp://10.96.0.7:8000")
            .WithVariable("XCRON_PORT_8000_TCP_ADDR", "10.96.0.7")
            .WithVariable("XCRON_HTTP_PORT", "tcp://10.96.0.7:8000");

        Assert.That(configuration.Options().Get(Settings.HttpPort), Is.EqualTo(8000));
    }

    [Test]
    public void Empty_default_timezone_is_the_machines_zone_if_it_has_a_name()
    {
        using var configuration = new LoadedConfiguration();
        var nameless = TimeZoneInfo.CreateCustomTimeZone("Local", TimeSpan.FromHours(8), "local", "local");
        var shanghai = TimeZoneInfo.CreateCustomTimeZone("Asia/Shanghai", TimeSpan.FromHours(8), null, null);

        var found = (ConfigurationOutcome.Run)configuration.LoadOn(shanghai);
        var lost = (ConfigurationOutcome.Refused)configuration.LoadOn(nameless);

        Assert.That(found.Options.DefaultTimezone.Timezone, Is.EqualTo("Asia/Shanghai"));
        Assert.That(
            lost.Errors, Has.One.Items.And.One.Contains("time zone (\"Local\") is not in the time zone database"));
        Assert.That(
            configuration.LoadOn(nameless, "--default_timezone=UTC"), Is.InstanceOf<ConfigurationOutcome.Run>());
    }

    [TestCase("CST-8")]
    [TestCase("EST5EDT,M3.2.0,M11.1.0")]
    [TestCase(":Asia/Shangai")]
    [TestCase("/no/such/file")]
    [Platform(Exclude = "Win")]
    public void A_TZ_that_would_be_taken_for_UTC_in_silence_stops_the_start(string variable)
    {
        using var configuration = new LoadedConfiguration().WithVariable("TZ", variable);

        Assert.That(configuration.Error(), Is.EqualTo(
            $"environment TZ: is \"{variable}\", which is not in this machine's time zone database, and "
            + "default_timezone is empty. Set one of them to a time zone, such as \"Asia/Shanghai\"."));
        Assert.That(configuration.Options("--default_timezone=UTC").DefaultTimezone.Timezone, Is.EqualTo("UTC"));
    }

    [TestCase("")]
    [TestCase("UTC")]
    [TestCase("UTC0")]
    [TestCase("GMT+0")]
    [TestCase("Asia/Shanghai")]
    [TestCase(":Asia/Shanghai")]
    [TestCase("/usr/share/zoneinfo/Asia/Shanghai")]
    [Platform(Exclude = "Win")]
    public void A_TZ_that_is_a_zone_is_good(string variable)
    {
        using var configuration = new LoadedConfiguration().WithVariable("TZ", variable);

        Assert.That(configuration.Load(), Is.InstanceOf<ConfigurationOutcome.Run>());
    }

    [Test]
    public void The_node_that_listens_on_one_address_is_found_by_that_one()
    {
        using var configuration = new LoadedConfiguration().WithFile(
            "[peer]\npeer_hosts = [\"10.0.0.1:8899\", \"10.0.0.5:8899\"]\n");

        Assert.That(configuration.Options().Self, Is.EqualTo("10.0.0.1:8899"));
        Assert.That(configuration.Options("--bind", "10.0.0.5").Self, Is.EqualTo("10.0.0.5:8899"));
    }
}
