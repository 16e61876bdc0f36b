using XCron.Daemon.Tests.Cli;

namespace XCron.Daemon.Tests.EndToEnd;

[Category("EndToEnd")]
[Category("Slow")]
[Platform("Linux")]
internal sealed class InitTests : DaemonFixture
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-init-");

    [OneTimeTearDown]
    public void Clean() => _folder.Delete(recursive: true);

    [Test]
    public async Task Three_nodes_form_a_cluster_from_one_file_and_accept_the_printed_keys()
    {
        var ports = Ports.Free();
        string[] hosts = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];
        var nodes = Array.ConvertAll(hosts, host => AddInOwnFolder(host, ports));
        var peers = string.Join(',', nodes.Select(static node => node.Address));
        var (code, printed) = await nodes[0].RunAloneAsync("init", "--peers", peers);
        Assert.That(code, Is.Zero, printed);
        var keys = printed.Split('\n').Take(2).Select(static line => line.Split(' ')[^1]).ToArray();

        foreach (var node in nodes[1..])
            File.Copy(FileOf(nodes[0]), FileOf(node));
        foreach (var node in nodes)
        {
            Assert.That((await node.RunAsync("--check-conf")).Output, Does.Contain("valid").And.Not.Contain("warning"));
            node.Start();
        }

        await Task.WhenAll(nodes.Select(static node => node.WaitUntilReadyAsync()));
        Assert.That((await nodes[0].GetAsync("/xcron/listTasks")).GetProperty("code").GetInt32(), Is.Not.Zero);
        nodes[1].ApiKey = keys[1];
        await nodes[1].CreateOneShotAsync(NowMs / 1000, Receiver.Url);
        Assert.That((await Receiver.WaitForAsync(1)).Single().Headers.Keys, Has.Some.EqualTo("webhook-signature"));

        var admin = new FakeShell(nodes[2].HttpAddress) { Variables = { ["XCRON_API_KEY"] = keys[0] } };
        Assert.That((await admin.RunAsync("whoami")).Output, Does.Contain("admin"));
        Assert.That((await admin.RunAsync("node", "list")).Lines, Has.Exactly(3).Match("(leader|follower) +up"));
        await Eventually.HoldsAsync(() => Task.FromResult(nodes.All(HasBackup)), () => nodes[0].Output);
        var status = await admin.RunAsync("status");
        Assert.That(status.Exit, Is.Zero, status.Output);
    }

    private static string FileOf(DaemonProcess node) => Path.Join(node.WorkingDirectory, "xcron.toml");

    private static bool HasBackup(DaemonProcess node) =>
        Directory.GetFiles(node.WorkingDirectory, "*.jsonl.gz", SearchOption.AllDirectories).Length > 0;

    private DaemonProcess AddInOwnFolder(string host, Ports ports)
    {
        var folder = Path.Join(_folder.FullName, host);
        var node = Daemons.AddIn(Directory.CreateDirectory(Path.Join(folder, "data")).FullName, ports);
        node.Host = host;
        node.WorkingDirectory = folder;
        return node;
    }
}
