using System.Runtime.Versioning;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Tests.Hosting.Configuration;

namespace XCron.Daemon.Tests.Cli;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class InitCommandTests : IDisposable
{
    private readonly LoadedConfiguration _files = new();

    private string Written => Path.Join(_files.WorkingDirectory, "xcron.toml");

    private string[] Names =>
        [.. Directory.GetFileSystemEntries(_files.WorkingDirectory).Select(static one => Path.GetFileName(one))];

    [TestCase]
    [TestCase("--peers", "10.0.0.1,10.0.0.2,10.0.0.3")]
    [TestCase("--peers", "node1:7000,node2:7000,[fd00::3]:7000")]
    public async Task The_file_is_fit_for_production(params string[] options)
    {
        var outcome = await InitAsync(options);

        var loaded = _files.Options();
        var keys = outcome.Lines.Select(static line => line.Split(' ')[^1]).ToArray();
        using var _ = Assert.EnterMultipleScope();
        Assert.That(((ConfigurationOutcome.Print)_files.Load("--check-conf")).Text, Does.Not.Contain("warning"));
        Assert.That(
            loaded.Get(Settings.ApiKeys).Select(static key => $"{key}"),
            Is.EqualTo([$"admin:admin:{ApiKeyHash.Hash(keys[0])}", $"write:services:{ApiKeyHash.Hash(keys[1])}"]));
        Assert.That(loaded.SharedSecrets.Single(), Has.Length.EqualTo(64));
        Assert.That(loaded.Get(Settings.SigningSecrets), Has.Count.EqualTo(1));
        Assert.That(loaded.Backup.To, Does.StartWith(_files.WorkingDirectory));
        Assert.That(await File.ReadAllTextAsync(Written) + outcome.Errors, Does.Not.Contain(keys[0]));
        Assert.That(outcome.Output + outcome.Errors, Does.Not.Contain(loaded.SharedSecrets[0]));
    }

    [Test]
    public async Task The_line_for_alerts_works_without_its_comment_sign()
    {
        await InitAsync();

        _files.WithFile((await File.ReadAllTextAsync(Written)).Replace("# to =", "to ="));

        Assert.That(_files.Options().Alerts.To, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task Each_file_has_new_secrets()
    {
        await InitAsync();
        await InitAsync("--output", $"{Written}.2");

        var same = (await File.ReadAllLinesAsync(Written)).Intersect(await File.ReadAllLinesAsync($"{Written}.2"));

        Assert.That(same, Has.None.Match("sha256|whsec_|shared_secret"));
    }

    [TestCase("Node1, 10.0.0.2 ,c.test:8899", ExpectedResult = "0.0.0.0 node1:8899 10.0.0.2:8899 c.test:8899")]
    [TestCase("node1,FD00::2,[fd00::3]", ExpectedResult = ":: node1:8899 [fd00::2]:8899 [fd00::3]:8899")]
    [TestCase("node1,b:7000,[fd00::1:8899]", ExpectedResult = ":: node1:8899 b:7000 [fd00::1:8899]:8899")]
    public async Task<string> A_peer_is_a_host_with_or_without_a_port(string peers)
    {
        await InitAsync("--peers", peers);

        var loaded = _files.Options();
        return $"{loaded.Get(Settings.Bind)} {string.Join(' ', loaded.Get(Settings.PeerHosts))}";
    }

    [TestCase("", "needs a value")]
    [TestCase("a,,c", "--peers has \"\"")]
    [TestCase("a b c", "each node must be")]
    [TestCase("a,b,10.0.0.256", "10.0.0.256")]
    [TestCase("a,b,0.0.0.0", "0.0.0.0")]
    [TestCase("a,b,c:0", "c:0")]
    [TestCase("a,b,[fd00::1]:99999", "99999")]
    [TestCase("a,b,http://c", "each node must be")]
    [TestCase("a,b,c\"]", "each node must be")]
    [TestCase("a,b,fd00::1:8899", "[fd00::1]:8899")]
    [TestCase("a,b,A:8899", "twice")]
    [TestCase("a,b,localhost", "a different machine on each node")]
    [TestCase("a:8000,b:8000,c:8000", "and so is http_port")]
    public async Task Wrong_peers_are_explained_and_nothing_is_written(string peers, string error)
    {
        var outcome = await InitAsync("--peers", peers);

        Assert.That((outcome.Exit, outcome.Output, Names.Length), Is.EqualTo((2, "", 0)));
        Assert.That(outcome.Errors, Does.Contain(error));
    }

    [TestCase("xcron.toml")]
    [TestCase("xcron.toml", "--yes")]
    [TestCase("xcron.toml", "--dry-run")]
    [TestCase("shared-secret", "--kubernetes")]
    public async Task No_file_is_overwritten(string name, params string[] options)
    {
        _files.WithFile("mine", name);

        var outcome = await InitAsync(options);

        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((2, "")));
        Assert.That(outcome.Errors, Does.Contain($"{name} exists").And.Contain("--output"));
        Assert.That(Names, Is.EqualTo([name]));
        Assert.That(await File.ReadAllTextAsync(Path.Join(_files.WorkingDirectory, name)), Is.EqualTo("mine"));
    }

    [Test]
    [Platform(Exclude = "Win")]
    public async Task A_link_to_nowhere_is_not_followed()
    {
        File.CreateSymbolicLink(Written, "elsewhere");

        Assert.That((await InitAsync()).Exit, Is.Not.Zero);
        Assert.That(Names, Is.EqualTo(["xcron.toml"]));
    }

    [Test]
    public async Task A_dry_run_writes_nothing_and_prints_no_key()
    {
        var outcome = await InitAsync("--dry-run");

        Assert.That((outcome.Output, Names.Length), Is.EqualTo(($"Would write {Written}.\n", 0)));
    }

    [Test]
    [Platform(Exclude = "Win")]
    [UnsupportedOSPlatform("windows")]
    public async Task The_private_files_for_kubernetes_fit_the_variables_of_the_manifest()
    {
        var files = (await InitAsync("--kubernetes", "--json")).Json.GetProperty("files");

        _files.WithVariable("XCRON_PEER__SHARED_SECRET_FILE", "shared-secret")
            .WithVariable("XCRON_AUTH__REQUIRED", "true");

        Assert.That(_files.Options().SharedSecrets.Single(), Has.Length.EqualTo(64));
        Assert.That(
            files.EnumerateArray().Select(static file => File.GetUnixFileMode(file.GetString()!)),
            Has.Exactly(2).Items.And.All.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    public void Dispose() => _files.Dispose();

    private Task<CommandOutcome> InitAsync(params string[] options) =>
        new FakeShell("ftp://none") { Variables = { ["XCRON_CONF"] = Written } }.RunAsync(["init", .. options]);
}
