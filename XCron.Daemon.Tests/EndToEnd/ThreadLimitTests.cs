namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>A real daemon in a control group that allows no thread beyond those that there are.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[Category("Root")]
internal sealed class ThreadLimitTests : DaemonFixture
{
    private const int Tasks = 500;
    private const string Version1 = "/sys/fs/cgroup/pids";

    private string? _group;

    [TearDown]
    public async Task LeaveAsync()
    {
        if (_group is null)
            return;
        await Daemons[0].KillAsync();
        Directory.Delete(_group);
    }

    [Test]
    public async Task A_node_that_may_start_no_more_threads_calls_on_and_looks_names_up_when_it_may_again()
    {
        var node = await Daemons.StartOneAsync();
        _group = Enclose(node.ProcessId);
        var limit = Path.Combine(_group, "pids.max");
        await File.WriteAllTextAsync(limit, await File.ReadAllTextAsync(Path.Combine(_group, "pids.current")));

        await CreateAsync(node, Tasks, Receiver.Url);
        await CreateAsync(node, 1, Receiver.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal) + "/name");
        await Receiver.WaitForAsync(Tasks, TimeSpan.FromSeconds(15));
        await Eventually.HoldsAsync(
            () => Task.FromResult(node.Output.Contains("cannot start a thread for a DNS", StringComparison.Ordinal)),
            () => node.Output);
        await File.WriteAllTextAsync(limit, "max");
        await Receiver.WaitForAsync(Tasks + 1, TimeSpan.FromSeconds(15));

        Assert.That(Receiver.Callbacks.Last().Headers["X-Xcron-Attempt"], Is.EqualTo("1"));
    }

    private static string Enclose(int process)
    {
        var parent = Directory.Exists(Version1) ? Version1 : "/sys/fs/cgroup";
        var group = Path.Combine(parent, $"xcron-{process}");
        try
        {
            Directory.CreateDirectory(group);
            File.WriteAllText(Path.Combine(group, "cgroup.procs"), $"{process}");
        }
        catch (Exception denied) when (denied is IOException or UnauthorizedAccessException)
        {
            Assert.Ignore($"no control group can be made: {denied.Message}");
        }

        return group;
    }

    private static async Task CreateAsync(DaemonProcess node, int count, string url)
    {
        var task = $$$"""{"type":2,"format":"+1s","callback":{"url":"{{{url}}}"}}""";
        var answer = await node.PostAsync(
            "/xcron/createTasks", $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, count))}}]}""");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
    }
}
