using XCron.Daemon.Hosting.Configuration;
using XCron.Raft;

namespace XCron.Daemon.Tests.Hosting.Configuration;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class StartRulesTests : IDisposable
{
    private const string Moved = "[peer]\npeer_hosts = ['10.0.0.2:8899', '10.0.0.3:8899']\nself = '10.0.0.1:8899'";

    private readonly LoadedConfiguration _files = new();

    private string Data => Path.Join(_files.WorkingDirectory, "data");

    [TestCase(Moved, "[peer] self is 10.0.0.1:8899; must be one of peer_hosts")]
    [TestCase("peer.join = ['10.0.0.1:8899']", "[peer] join has only")]
    [TestCase("raft_dir = 'xcron.toml'", "xcron.toml is a file")]
    [TestCase("raft_dir = 'xcron.toml/data'", "xcron.toml is a file")]
    [TestCase("auth.local_key_file = 'missing/key'", "local_key_file")]
    [TestCase("auth.local_key_file = '.'", "local_key_file")]
    [TestCase("auth.local_key_file = 'data'", "local_key_file")]
    [TestCase("auth.local_key_file = 'xcron.toml'", "local_key_file")]
    public void The_check_and_the_start_refuse_the_same_and_write_nothing(string file, string cause)
    {
        _files.WithFile(file);

        Assert.That(_files.Error("--check-conf"), Does.Contain(cause).And.EqualTo(_files.Error()));
        Assert.That(Directory.GetFileSystemEntries(_files.WorkingDirectory), Has.Length.EqualTo(1));
    }

    [TestCase("auth.local_key_file = 'key'")]
    [TestCase("auth.local_key_file = 'data/key'")]
    [TestCase("raft_dir = 'new/data'\nauth.local_key_file = 'new/key'")]
    [TestCase("backup.to = 'xcron.toml/backups'")]
    public void What_does_not_stop_the_start_is_valid(string file) =>
        Assert.That(_files.WithFile(file).Load("--check-conf"), Is.InstanceOf<ConfigurationOutcome.Print>());

    [Test]
    public void Only_a_member_of_a_cluster_may_have_an_address_that_is_not_in_peer_hosts()
    {
        _files.WithFile(Moved);
        using var running = RaftDirectory.Open(Data);
        Assert.That(_files.Error("--check-conf"), Does.Contain("must be one of peer_hosts").And.Contain(Data));

        running.Form(new Membership(Guid.NewGuid(), [new Member(running.NodeId, "10.0.0.2:8899")]));

        Assert.That(_files.Load("--check-conf"), Is.InstanceOf<ConfigurationOutcome.Print>());
        Assert.That(_files.Options().Self, Is.EqualTo("10.0.0.1:8899"));
    }

    [TestCase("identity")]
    [TestCase("replacement")]
    [TestCase("replacement.moved")]
    public void Damaged_data_and_an_interrupted_recovery_are_left_to_the_start(string name)
    {
        Directory.CreateDirectory(Data);
        _files.WithFile(Moved).WithFile("unreadable", $"data/{name}");

        Assert.That(_files.Load(), Is.InstanceOf<ConfigurationOutcome.Run>());
    }

    [TestCase("")]
    [TestCase("raft_dir = 'data'")]
    public void Another_working_directory_begins_no_empty_node_unless_that_is_asked_for(string file)
    {
        var beside = Path.Join(_files.WorkingDirectory, "etc", "data");
        string[] start = ["--conf", "etc/xcron.toml"];
        Directory.CreateDirectory(beside);
        _files.WithFile(file, "etc/xcron.toml").WithFile("of another program", "etc/data/notes.txt");
        Assert.That(_files.Load(start), Is.InstanceOf<ConfigurationOutcome.Run>());

        Form(beside);
        Directory.CreateDirectory(Data);

        Assert.That(_files.Error(start), Does.Contain($"raft_dir to {beside}.").And.Contain($"raft_dir to {Data}."));
        Assert.That(_files.Error([.. start, "--check-conf"]), Is.EqualTo(_files.Error(start)));
        Assert.That(_files.Options([.. start, "--raft_dir", beside]).RaftDir, Is.EqualTo(beside));
        Assert.That(_files.Options([.. start, "--raft_dir", Data]).RaftDir, Is.EqualTo(Data));
        Form(Data);
        Assert.That(_files.Options(start).RaftDir, Does.StartWith(Data));

        static void Form(string path)
        {
            using var node = RaftDirectory.Open(path);
            node.Form(new Membership(Guid.NewGuid(), [new Member(node.NodeId, "10.0.0.1:8899")]));
        }
    }

    [Test]
    public void An_address_that_the_machine_does_not_have_is_refused()
    {
        // This opens no port and sends nothing. The second address is reserved for documents.
        var machine = ProcessEnvironment.OfThisProcess([]) with
        {
            Environment = new Dictionary<string, string>(), WorkingDirectory = _files.WorkingDirectory,
        };

        var own = ConfigurationLoader.Load(machine with { Arguments = ["--bind=127.0.0.1"] });
        var foreign = ConfigurationLoader.Load(machine with { Arguments = ["--bind=203.0.113.9"] });

        Assert.That(own, Is.InstanceOf<ConfigurationOutcome.Run>());
        Assert.That((foreign as ConfigurationOutcome.Refused)?.Message, Does.Contain("an address of this machine"));
    }

    [Test]
    public void Recover_needs_no_start() =>
        Assert.That(_files.WithFile(Moved).Load("recover"), Is.InstanceOf<ConfigurationOutcome.Recover>());

    public void Dispose() => _files.Dispose();
}
