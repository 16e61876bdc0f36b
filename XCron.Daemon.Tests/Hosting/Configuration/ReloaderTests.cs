using XCron.Daemon.Api.Access;
using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ReloaderTests : IDisposable
{
    private const string Secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
    private const string Signing = $"[callback]\nsigning_secrets = [\"{Secret}\"]\n";
    private const string Alerts = "[alerts]\nto = [\"dingtalk+https://a.test/send?access_token=1&secret=first\"]\n";

    private readonly LoadedConfiguration _files = new();
    private readonly List<string> _log = [];
    private readonly List<XCronOptions> _applied = [];
    private Reloader _reloader = null!;

    private string[] Labels => [.. _reloader.Current.Options.Get(Settings.ApiKeys).Select(static key => key.Label)];

    [Test]
    public void A_shared_secret_can_become_two_but_not_none()
    {
        Start("[peer]\nshared_secret = \"a,b\"");

        Change("[peer]\nshared_secret = [\"a,b\", \"c\"]");
        Change("[peer]\nshared_secret = \"\"");

        Assert.That(_applied.Select(static options => options.SharedSecrets), Is.EqualTo([(string[])["a,b", "c"]]));
        Assert.That(_reloader.HasSucceeded, Is.False);
    }

    [TestCase("")]
    [TestCase("\"\"\n")]
    public void A_secret_file_that_becomes_empty_changes_nothing(string content)
    {
        _files.WithFile("first", "secret");
        Start("peer.shared_secret_file = 'secret'");

        _files.WithFile(content, "secret");
        Look(2);

        Assert.That(_reloader.Current.Options.SharedSecrets, Is.EqualTo(["first"]));
        Assert.That(_log.Single(), Does.Contain("\"secret\" has no secret"));
    }

    [Test]
    public void New_keys_that_an_empty_variable_would_switch_off_are_refused()
    {
        _files.WithVariable("XCRON_AUTH__API_KEYS", "");
        Start(Signing);

        Change(Signing + Keys("a"));

        Assert.That((_applied.Count, _reloader.HasSucceeded), Is.EqualTo((0, false)));
        Assert.That(_log.Single(), Does.Contain("XCRON_AUTH__API_KEYS: is empty"));
    }

    [Test]
    public void A_file_is_applied_once_when_it_has_stopped_changing()
    {
        Start(Keys("a"));
        Look(2);
        _files.WithFile(Keys("half"));
        Look();
        _files.WithFile(Signing + Alerts + Keys("a", "b"));
        Look();
        Assert.That(_applied, Is.Empty);

        Look(3);

        Assert.That(_applied.Single().Get(Settings.ApiKeys), Has.Count.EqualTo(2));
        Assert.That(_log, Is.EqualTo((string[])
            ["The configuration was reloaded. Changed: [callback] signing_secrets, [alerts] to, [auth] api_keys"]));
    }

    [Test]
    public void A_new_secret_of_the_same_alert_address_is_a_change()
    {
        Start(Alerts);

        Change(Alerts.Replace("first", "second", StringComparison.Ordinal));

        Assert.That(_applied.Single().Alerts.To.Single().Secret, Is.EqualTo("second"));
        Assert.That(_log.Single(), Does.EndWith("Changed: [alerts] to"));
    }

    [Test]
    public void Alert_settings_change_without_a_restart_unless_they_are_overridden()
    {
        Start("", "--alerts.remind_after", "9");
        var alerts = _reloader.Current.Options.Alerts;

        Change("[alerts]\nheartbeat_url = 'https://a.test/'\nlate_after = 5\nremind_after = 7\nlanguage = 'zh'");
        alerts.Reload(_applied.Single().Alerts);

        Assert.That(
            (alerts.HeartbeatUrl, alerts.LateAfter.Seconds, alerts.RemindAfter.Seconds, $"{alerts.Language}"),
            Is.EqualTo(("https://a.test/", 5, 9, "Chinese")));
        Assert.That(_log[1..].Single(), Does.StartWith("[alerts] remind_after in the file has no effect"));
    }

    [Test]
    [Platform(Exclude = "Win", Reason = "Symbolic links need a privilege there.")]
    public void A_changed_link_to_an_older_folder_is_a_change()
    {
        string At(string name) => Path.Combine(_files.WorkingDirectory, name);
        foreach (var label in (string[])["b", "a"])
            _files.WithFile(Keys(label), Path.Combine(Directory.CreateDirectory(At(label)).Name, "xcron.toml"));
        Directory.CreateSymbolicLink(At("..data"), "a");
        File.CreateSymbolicLink(At("mounted.toml"), "..data/xcron.toml");
        Start(text: null, "--conf", "mounted.toml");

        Directory.Delete(At("..data"));
        Look();
        Directory.CreateSymbolicLink(At("..data"), "b");
        Look(2);

        Assert.That(Labels, Is.EqualTo(["b"]));
        Assert.That(_log, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_node_that_started_without_a_file_reads_one_that_appears()
    {
        Start(text: null);

        Change(Keys("a"));

        Assert.That(Labels, Is.EqualTo(["a"]));
    }

    [TestCase(Alerts, "[callback] signing_secrets would become empty")]
    [TestCase(Signing + "[alerts]\nto = []\n", "[alerts] to would become empty")]
    [TestCase(Alerts + $"[callback]\nsigning_secrets = [\"{Secret}\n", "xcron.toml:4")]
    [TestCase(Alerts + $"[callback]\nsigning_secrets = [{Secret}]\n", "xcron.toml:4")]
    [TestCase(Alerts + $"[callback]\nsigning_secrets = [\"{Secret}!\"]\n", "signing_secrets must be")]
    [TestCase(Alerts + $"[callback]\nallow = [\"{Secret}\"]\n", "allow must be")]
    [TestCase(Alerts + $"[callback]\n[\"{Secret}\"]\n", "is not a section")]
    [TestCase("http_port = 9910\n" + Signing + Alerts, "each needs a different port")]
    public void A_wrong_file_changes_nothing_and_is_logged_once_without_its_secrets(string text, string why)
    {
        Start(Signing + Alerts + Keys("a"));

        Change(text + Keys("b"));
        Look(2);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((_applied.Count, Labels.Single(), _reloader.HasSucceeded), Is.EqualTo((0, "a", false)));
        Assert.That(_log.Single(), Does.Contain(why).And.Not.Contain(Secret[6..14]));
    }

    [Test]
    public void Keys_are_never_emptied_and_the_old_file_ends_the_failure()
    {
        Start(Keys("a"));

        Change("");
        File.Delete(Path.Combine(_files.WorkingDirectory, "xcron.toml"));
        Look(2);
        Assert.That(_log.Single(), Does.Contain("xcron.toml: [auth] api_keys would become empty"));
        Change(Keys("a"));

        Assert.That((Labels.Single(), _reloader.HasSucceeded), Is.EqualTo(("a", true)));
    }

    [Test]
    public void Other_settings_are_named_and_keep_their_values_even_for_a_new_start_in_this_process()
    {
        Start("drain_timeout = 600\n" + Keys("a"));

        Change("http_port = 8001\n[log]\nformat = \"json\"\n" + Keys("b"));

        using var _ = Assert.EnterMultipleScope();
        Assert.That((Labels.Single(), _reloader.Current.Options.Get(Settings.HttpPort)), Is.EqualTo(("b", 8000)));
        Assert.That(_log[^1], Is.EqualTo("These changed settings need a restart: http_port, [log] format"));
    }

    [Test]
    public void The_environment_and_the_command_line_still_win()
    {
        _files.WithVariable("XCRON_AUTH__API_KEYS", Entry("variable"));
        Start(Keys("a") + Alerts, "--alerts.to", "https://option.test/");

        Change(Keys("b"));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Labels, Is.EqualTo(["variable"]));
        Assert.That(_applied.Single().Alerts.To.Single().Url.Host, Is.EqualTo("option.test"));
        Assert.That(_log, Is.EqualTo((string[])
        [
            "The configuration was reloaded. Changed: nothing",
            "[auth] api_keys in the file has no effect, because environment XCRON_AUTH__API_KEYS overrides it",
        ]));
    }

    public void Dispose() => _files.Dispose();

    private static string Entry(string label) => $"write:{label}:{ApiKeyHash.Hash(label)}";

    private static string Keys(params string[] labels) =>
        $"[auth]\napi_keys = [\"{string.Join("\", \"", labels.Select(Entry))}\"]\n";

    private void Start(string? text, params string[] arguments) => _reloader =
        new Reloader((ConfigurationOutcome.Run)(text is null ? _files : _files.WithFile(text)).Load(arguments));

    private void Change(string text)
    {
        _files.WithFile(text);
        Look(2);
    }

    private void Look(int times = 1)
    {
        for (var look = 0; look < times; look++)
            _reloader.Check(isAsked: false, _applied.Add, new Listener<Reloader>(_log));
    }
}
