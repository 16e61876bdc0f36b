using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.Cli.Backups;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Types the recipes of docs/operate/backup.md, against real nodes.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class BackupRecipeTests : DaemonFixture
{
    private string _folder = null!;
    private DaemonProcess _old = null!;

    private string Backup => Path.Combine(_folder, "xcron.jsonl");

    /// <summary>The two orders are overdue in the backup, but not on the old node.</summary>
    [SetUp]
    public async Task MakeBackupAsync()
    {
        _folder = Directory.CreateTempSubdirectory("xcron-recipe-").FullName;
        _old = await Daemons.StartOneAsync();
        await _old.PostAsync("/xcron/setCalendar", """{"name":"cn"}""");
        await _old.PostAsync("/xcron/setQueue", """{"name":"pay/bank"}""");
        await CreateAsync("pay/settle", 1, "@yearly", ""","queue":"pay/bank","calendar":"cn","day_off":"next" """);
        await CreateAsync("pay/report", 1, "@after pay/settle");
        await CreateAsync("pay/stopped", 1, "@yearly", ""","paused":true""");
        await CreateAsync("order/1001", 2, "+1h");
        await CreateAsync("order/1002", 2, "+1h");
        await TypeAsync("xcron backup xcron.jsonl", _old);

        var lines = (await File.ReadAllLinesAsync(Backup)).Select(static line =>
            line.Contains("\"order/", StringComparison.Ordinal)
                ? Regex.Replace(line, "\"due_time\":\"[^\"]+", "\"due_time\":\"1700000000")
                : line);
        await File.WriteAllLinesAsync(Backup, lines);
    }

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task All_machines_are_lost()
    {
        await using var others = new DaemonGroup();
        var node = await others.StartOneAsync();
        var plan = await TypeAsync("xcron restore xcron.jsonl --paused=false --dry-run", node);

        var output = await TypeAsync(Recipe("delete order/1001"), node);

        Assert.That(output, Does.Contain("sent as soon as you resume them: 2 tasks"));
        Assert.That(plan, Does.Contain("sent at once: 2 tasks").And.Contain("order/1001").And.Contain("--paused"));
        Assert.That((await Receiver.WaitForAsync(1)).Single().Path, Is.EqualTo("/order/1002"));
        Assert.That(await NamesAsync(node, "state=paused"), Is.EqualTo(["pay/stopped"]));
        Assert.That(await TypeAsync("xcron changes pay/settle", node), Does.Match("(?s)resume.*restore.*create"));
    }

    /// <summary>The nodes get their peers, their secret and their backups in the way of the chart.</summary>
    [TestCase("PEER_HOSTS PEER_HOSTS PEER_HOSTS")]
    [TestCase("JOIN JOIN JOIN")]
    [TestCase("PEER_HOSTS JOIN JOIN")]
    [NonParallelizable]
    public async Task Three_empty_nodes_say_how_to_begin_and_then_take_the_backup(string settings)
    {
        await using var nodes = new DaemonGroup();
        var hosts = string.Join(',', Enumerable.Range(0, 3).Select(_ => nodes.Add().Address).ToArray());
        await File.WriteAllTextAsync(Path.Join(_folder, "shared-secret"), "a long random text");
        foreach (var (node, setting) in nodes.All.Zip(settings.Split(' ')))
        {
            node.Environment["XCRON_PEER__SELF"] = node.Address;
            node.Environment["XCRON_PEER__SHARED_SECRET_FILE"] = Path.Join(_folder, "shared-secret");
            node.Environment["XCRON_BACKUP__TO"] = Path.Join(_folder, "backups");
            node.Environment[$"XCRON_PEER__{setting}"] = hosts;
            node.Start();
        }

        foreach (var node in settings.Contains("JOIN") ? nodes.All : [])
        {
            const string Advice = "all new nodes in peer_hosts, remove [peer] join";
            await node.WaitUntilLiveAsync();
            await node.UntilStatusSaysAsync(Advice);
            Assert.That($"{await node.GetAsync("/xcron/status")}", Does.Not.Contain("no_leader"));
            Assert.That(node.Output, Does.Contain(Advice));
        }

        foreach (var node in nodes.All.Where(static node => node.Environment.ContainsKey("XCRON_PEER__JOIN")))
        {
            await node.StopAsync(Eventually.Limit);
            (node.Environment["XCRON_PEER__JOIN"], node.Environment["XCRON_PEER__PEER_HOSTS"]) = (null, hosts);
            node.Start();
        }

        await Task.WhenAll(nodes.All.Select(static node => node.WaitUntilReadyAsync()));
        await TypeAsync(Recipe("delete order/1001"), nodes[1]);
        Assert.That((await Receiver.WaitForAsync(1)).Single().Path, Is.EqualTo("/order/1002"));
    }

    [Test]
    public async Task One_task_was_deleted()
    {
        await TypeAsync("xcron delete --prefix order/\nxcron delete pay/settle pay/report", _old);
        await _old.PostAsync("/xcron/deleteQueue", """{"name":"pay/bank"}""");

        var output = await TypeAsync(Recipe("--only"), _old);

        Assert.That(output, Does.Contain("To create: 2 tasks, 1 queue.").And.Contain("Linked to them: pay/report"));
        Assert.That(await NamesAsync(_old, "state=scheduled"), Is.EqualTo(["pay/report", "pay/settle"]));
        Assert.That(await NamesAsync(_old, "type=2"), Is.Empty);
    }

    /// <summary>A program creates orders all the time, and the service takes a second for each call.</summary>
    [Test]
    [NonParallelizable]
    public async Task Moving_to_a_new_cluster_under_load_sends_every_accepted_order_once()
    {
        Receiver.Delay = TimeSpan.FromSeconds(1);
        await using var others = new DaemonGroup();
        var node = await others.StartOneAsync();
        await CreateAsync("sync", 1, "* * * * * *", ""","overlap":"allow","misfire":"fire_all" """);
        var program = CreateOrdersAsync();
        await Receiver.WaitForAsync(100);
        string[] steps = [.. RestoreAdviceTests.MoveSteps().Select(static step => step.Replace("5m", "30s"))];

        await _old.StopAsync(Eventually.Limit);
        var cutOff = Daemons.AddIn(_old.Directory, _old.Ports with { Http = Ports.Free().Http });
        cutOff.Start();
        await cutOff.WaitUntilReadyAsync();
        foreach (var step in steps.Where(static step => step.Contains("//old")))
        {
            var command = step.Replace("http://old:8100", cutOff.HttpAddress);
            await Eventually.HoldsAsync(
                async () => !(await TypeAsync(command, cutOff)).Contains("running"), () => "Tasks are still running.");
        }

        await cutOff.StopAsync(Eventually.Limit);
        var stoppedSeconds = NowMs / 1000;
        foreach (var step in steps.Where(static step => step.Contains("//new")))
            await TypeAsync(step.Replace("http://new:8000", node.HttpAddress), node);
        var accepted = await program;
        await Eventually.HoldsAsync(
            () => Task.FromResult(!accepted.Except(Receiver.Callbacks.Select(static call => call.Path)).Any()
                && Seconds().Max() > stoppedSeconds + 30),
            () => "Some orders were not sent.");

        using var _ = Assert.EnterMultipleScope();
        var sent = Seconds().Where(second => second <= stoppedSeconds).Order().ToList();
        var works = Receiver.Callbacks.Select(static call => $"{call.Path} {call.Headers["X-Xcron-Scheduled-Time"]}");
        Assert.That(works, Is.Unique);
        Assert.That(sent, Has.Count.EqualTo(stoppedSeconds - sent[0] + 1));
        Assert.That(await NamesAsync(node, "state=paused"), Is.EqualTo(["pay/stopped"]));

        IEnumerable<long> Seconds() =>
            from call in Receiver.Callbacks where call.Path == "/sync" select call.ScheduledSeconds;
    }

    [Test]
    public async Task A_part_of_a_backup_that_has_lost_a_line_or_lacks_the_task_is_refused()
    {
        var shell = new FakeShell(_old.HttpAddress);
        var unknown = await shell.RunAsync("restore", Backup, "--only", "pay/setle", "--dry-run");
        await File.WriteAllLinesAsync(Backup, (await File.ReadAllLinesAsync(Backup)).Where((_, line) => line != 1));

        var damaged = await shell.RunAsync("restore", Backup, "--prefix", "pay/", "--dry-run");

        Assert.That((unknown.Exit, damaged.Exit), Is.EqualTo((2, 2)));
        Assert.That(unknown.Errors + damaged.Errors, Does.Match("(?s)no task \"pay/setle\".*lines were lost"));
    }

    [Test]
    public async Task A_part_of_a_backup_with_any_damaged_line_is_refused()
    {
        var lines = await File.ReadAllLinesAsync(Backup);
        for (var line = 0; line < lines.Length; line++)
        {
            var damaged = $"{lines[line][..^1]},}}";
            await File.WriteAllLinesAsync(Backup, [.. lines[..line], damaged, .. lines[(line + 1)..]]);

            var result = await new FakeShell(_old.HttpAddress).RunAsync("restore", Backup, "--only", "pay/settle");

            Assert.That(result.Errors, Does.Contain($"damaged in line {line + 1}"));
        }
    }

    private static string Recipe(string text) =>
        DocumentedCodeTests.Blocks("docs/operate/backup.md", "bash").Single(block => block.Contains(text));

    private static async Task<string?[]> NamesAsync(DaemonProcess node, string query) =>
    [
        .. (await node.GetAsync($"/xcron/listTasks?order=name&{query}")).GetProperty("data").GetProperty("tasks")
            .EnumerateArray().Select(static task => task.GetProperty("name").GetString()),
    ];

    private Task<JsonElement> CreateAsync(string name, int type, string format, string more = "") => _old.CallAsync(
        "createTask",
        $$"""
        {"name":"{{name}}","type":{{type}},"format":"{{format}}","callback":{"url":"{{Receiver.Url}}/{{name}}"}{{more}}}
        """);

    /// <summary>Creates orders until the old node refuses one, and returns the paths of the others.</summary>
    private async Task<List<string>> CreateOrdersAsync()
    {
        List<string> accepted = [];
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10), TimeProvider.System);
        using var http = new HttpClient();
        while (await timer.WaitForNextTickAsync())
        {
            var path = $"/load/{accepted.Count}";
            var seconds = 1 + (accepted.Count % 20);
            var task = $$"""{"format":"+{{seconds}}s","callback":{"url":"{{Receiver.Url}}{{path}}"} }""";
            try
            {
                using var body = new StringContent(task);
                using var answer = await http.PostAsync(new Uri($"{_old.HttpAddress}/xcron/createTask"), body);
                if (JsonElement.Parse(await answer.Content.ReadAsStringAsync()).GetProperty("code").GetInt32() != 0)
                    break;
                accepted.Add(path);
            }
            catch (HttpRequestException)
            {
                break;
            }
        }

        return accepted;
    }

    /// <summary>Runs each line, says yes to each question, and returns the output.</summary>
    private async Task<string> TypeAsync(string script, DaemonProcess node)
    {
        var output = "";
        foreach (var line in script.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var words = line.Split('#')[0].Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1)
                .Select(word => word == "xcron.jsonl" ? Backup : word);
            var result = await new FakeShell(node.HttpAddress).RunAsync([.. words, "--yes"]);
            Assert.That(result.Exit, Is.Zero, $"{line}: {result.Errors}");
            output += result.Output;
        }

        return output;
    }
}
