using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using XCron.Daemon.Cli;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Callbacks;

namespace XCron.Daemon.Tests.Cli.Backups;

[Category("EndToEnd")]
internal sealed class BackupCommandTests : SharedNode
{
    private const string Lines = "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n";
    private const string First = "{\"format\":\"xcron-backup\",\"version\":1}\n";
    private const string OneTask = "{\"task\":{}}\n";
    private const string Last = "{\"end\":true,\"tasks\":1}\n";
    private const string Good = First + OneTask + Last;
    private const string LatePlan = "Late, and sent as soon as you resume them: 1 task.\n  order  ";

    private const string LateOrder = """
        {"task_id":"7","due_time":"100","task":{"name":"order","format":"+1s","callback":{"url":"http://shop.test/"}}}
        """;

    [OneTimeSetUp]
    public async Task FillAsync()
    {
        await CallAsync("setQueue", """{"name": "pay", "max_concurrent": 2}""");
        foreach (var name in (string[])["a", "b"])
        {
            await CallAsync("createTask", $$$"""
                {"type": 1, "name": "{{{name}}}", "format": "@yearly", "queue": "pay", "paused": true,
                 "callback": {"url": "{{{Node.HttpAddress}}}/"}}
                """);
        }
    }

    [TestCase("--yes", true)]
    [TestCase("--paused", true)]
    [TestCase("--paused=true", true)]
    [TestCase("--paused=false", false)]
    public async Task A_restore_is_paused_unless_it_says_otherwise(string option, bool isPaused)
    {
        var path = Save("one.jsonl", """
            {"task_id": "7", "task": {"name": "order", "format": "+1h", "callback": {"url": "http://shop.test/"}}}
            """);

        var restored = await SucceedAsync(Shell, "restore", option, path, "--yes");

        var task = await CallAsync("queryTask?name=order");
        await CallAsync("deleteTask", """{"name": "order"}""");
        Assert.That(task.GetProperty("state").GetString(), Is.EqualTo(isPaused ? "paused" : "scheduled"));
        Assert.That(restored.Output.TrimEnd(), Does.EndWith(isPaused ? "resume --paused-by restore" : "Restored."));
    }

    [Test]
    public async Task The_plan_of_a_paused_restore_names_the_tasks_that_the_resume_will_send()
    {
        var path = Save("late.jsonl", LateOrder);

        var plan = await SucceedAsync(Shell, "restore", path, "--dry-run");

        Assert.That(plan.Output, Does.Contain(LatePlan));
    }

    [TestCase(Last, true)]
    [TestCase(Last + OneTask, false)]
    public async Task The_check_waits_for_the_end_of_a_slow_download(string rest, bool isWhole)
    {
        var large = $"{{\"task\":{{\"title\":\"{new string('x', 3_000_000)}\"}}}}\n";
        using var listener = Listen(out var shell);
        using var command = shell.Start("backup", Path.Combine(Folder, "x.jsonl"));
        using (var connection = await RespondAsync(listener, $"{Lines}\r\n{First}{large}"))
        {
            await Eventually.HoldsAsync(
                () => Task.FromResult(new DirectoryInfo(Folder).GetFiles().Any(static file => file.Length > 0)),
                () => command.Errors);
            await connection.GetStream().WriteAsync(Encoding.UTF8.GetBytes(rest));
        }

        var outcome = await command.EndAsync();

        Assert.That(outcome.Exit, Is.EqualTo(isWhole ? ExitCode.Ok : ExitCode.Failed), outcome.Errors);
    }

    [TestCase("x.jsonl")]
    [TestCase("x.jsonl.gz")]
    public async Task A_backup_brings_back_what_was_deleted(string name)
    {
        var path = Save(name, "an older file");
        var saved = await SucceedAsync(Shell, "backup", path);
        await CallAsync("deleteTask", """{"name": "a"}""");

        var unasked = await Shell.RunAsync("restore", path);
        var dry = await SucceedAsync(Shell, "restore", path, "--dry-run", "--yes", "--json");
        var restored = await SucceedAsync(Shell with { Width = 80, Input = "y\n" }, "restore", path);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(saved.Output, Does.Contain("2 tasks").And.Contain("1 queue"));
            Assert.That(Directory.GetFiles(Folder), Is.EqualTo([path]));
            if (!OperatingSystem.IsWindows())
                Assert.That(File.GetUnixFileMode(path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
            Assert.That(unasked.Exit, Is.EqualTo(ExitCode.Usage));
            Assert.That(dry.Json.GetProperty("created").GetInt32(), Is.EqualTo(1));
            Assert.That(restored.Output, Does.Contain("To create: 1 task.\nAlready there: 1 task, 1 queue.\nRestored"));
            Assert.That((await CallAsync("queryTask?name=a")).GetProperty("queue").GetString(), Is.EqualTo("pay"));
        }
    }

    [Test]
    public async Task A_task_that_was_edited_since_stops_a_restore_unless_it_may_be_skipped()
    {
        var path = Path.Combine(Folder, "x.jsonl");
        await SucceedAsync(Shell, "backup", path);
        await CallAsync("deleteTask", """{"name": "a"}""");
        await CallAsync("updateTask", """{"name": "b", "title": "edited"}""");

        var refused = await Shell.RunAsync("restore", path, "--yes");
        var skipped = await SucceedAsync(Shell, "restore", path, "--yes", "--skip-conflicts", "--json");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(refused.Exit, Is.EqualTo(ExitCode.Failed));
            Assert.That(skipped.Json.GetProperty("created").GetInt32(), Is.EqualTo(1));
            Assert.That(skipped.Json.GetProperty("dry_run").GetBoolean(), Is.False);
            Assert.That((await CallAsync("queryTask?name=b")).GetProperty("title").GetString(), Is.EqualTo("edited"));
        }
    }

    [TestCase("", "cut off")]
    [TestCase("{\"task\":oops}\n", ":4: ")]
    public async Task Restore_writes_nothing_of_a_file_that_is_bad_at_its_end(string end, string error)
    {
        var path = Save("x.jsonl", First + """
            {"queue":{"name":"early"}}
            {"queue":{"name":"earlier"}}

            """ + end);

        var outcome = await Shell.RunAsync("restore", path, "--yes", "--skip-conflicts");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Usage));
            Assert.That(outcome.Errors, Does.Contain(error).And.Contain("Nothing was written."));
            Assert.That((await CallAsync("listQueues")).ToString(), Does.Not.Contain("early"));
        }
    }

    [TestCase($"{Lines}\r\n", "does not begin like a backup")]
    [TestCase($"{Lines}\r\n{OneTask}", "does not begin like a backup")]
    [TestCase($"{Lines}\r\n{First}{OneTask}", "its last line is missing")]
    [TestCase($"{Lines}\r\n{First}{OneTask}{{\"end\":true,\"ta", "cut off in line 3")]
    [TestCase($"{Lines}\r\n{First}{{\"task\":?}}\n{Last}", "damaged in line 2")]
    [TestCase($"{Lines}\r\n{First}{Last}", "counts 1 lines, but there are 0")]
    [TestCase($"{Lines}\r\n{Good}{OneTask}", "goes on after its last line")]
    [TestCase($"{Lines}Content-Length: 9999\r\n\r\n{Good}", "broke off")]
    [TestCase($"{Lines}\r\n{First}{{\"end\":true,\"tasks\":0}}\n", "The cluster has no tasks")]
    [TestCase("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n<p>Sign in", "not from xcron")]
    [TestCase(
        "HTTP/1.1 429 Busy\r\nContent-Type: application/json\r\n\r\n"
        + "{\"uuid\":\"11111111-1111-1111-1111-111111111111\",\"code\":1051,\"message\":\"busy\"}",
        "busy (code 1051)")]
    public async Task A_bad_response_leaves_the_good_file(string response, string error)
    {
        var path = Save("x.jsonl", Good);
        using var listener = Listen(out var shell);
        using var command = shell.Start("backup", path);

        (await RespondAsync(listener, response)).Dispose();

        var outcome = await command.EndAsync();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(outcome.Exit, Is.Not.Zero);
            Assert.That(outcome.Errors, Does.Contain(error));
            AssertUntouched(path);
        }
    }

    [Test]
    public async Task Ctrl_C_leaves_the_good_file()
    {
        var path = Save("x.jsonl", Good);
        using var listener = Listen(out var shell);
        using var command = (shell with { Width = 80 }).Start("backup", path);
        using var connection = await RespondAsync(listener, $"{Lines}\r\n{First}");
        await Eventually.HoldsAsync(
            () => Task.FromResult(command.Errors.Contains("Saving", StringComparison.Ordinal)), () => command.Errors);

        var outcome = await command.InterruptAsync();

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Interrupted));
        AssertUntouched(path);
    }

    [Test]
    [Platform(Exclude = "Win")]
    public async Task A_link_stays_a_link_and_a_dry_run_saves_nothing()
    {
        var path = Save("x.jsonl", Good);
        await SucceedAsync(Shell, "backup", path, "--dry-run");
        AssertUntouched(path);
        var link = File.CreateSymbolicLink(Path.Combine(Folder, "latest"), "x.jsonl").FullName;

        await SucceedAsync(Shell, "backup", link);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(new FileInfo(link).LinkTarget, Is.EqualTo("x.jsonl"));
            Assert.That(await File.ReadAllTextAsync(path), Does.Contain("@yearly"));
        }
    }

    [Test]
    [Platform(Exclude = "Win")]
    public async Task A_named_pipe_is_refused_and_stays_a_pipe([Values("pipe", "link")] string name)
    {
        var pipe = Path.Combine(Folder, "pipe");
        using var mkfifo = Process.Start("mkfifo", [pipe]);
        await mkfifo.WaitForExitAsync();
        File.CreateSymbolicLink(Path.Combine(Folder, "link"), pipe);

        var outcome = await Shell.RunAsync("backup", Path.Combine(Folder, name));

        Assert.That(outcome.Errors, Does.Contain("must be a file"));
        Assert.That((outcome.Exit, new FileInfo(pipe).Length), Is.EqualTo((ExitCode.Usage, 0)));
        await SucceedAsync(Shell, "backup", Save("empty", ""));
    }

    [Test]
    [Platform(Exclude = "Win")]
    public async Task A_link_is_compressed_if_its_target_is_named_so_and_a_new_target_is_private()
    {
        var latest = File.CreateSymbolicLink(Path.Combine(Folder, "latest"), "x.jsonl.gz").FullName;
        var list = File.CreateSymbolicLink(Path.Combine(Folder, "list"), "x.toml").FullName;

        await SucceedAsync(Shell, "backup", latest);
        await SucceedAsync(Shell, "list", "--toml", "--output", list);

        await SucceedAsync(Shell, "restore", latest, "--dry-run");
        await SucceedAsync(Shell, "restore", Path.Combine(Folder, "x.jsonl.gz"), "--dry-run", "--only", "a");
        if (!OperatingSystem.IsWindows())
            Assert.That(File.GetUnixFileMode(list), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    [TestCase("plain.gz", "named as gzip")]
    [TestCase("packed.jsonl", "must end in .gz")]
    public async Task A_file_with_the_wrong_name_is_refused_with_the_rule(string name, string error)
    {
        var path = Path.Combine(Folder, name);
        var plain = Encoding.UTF8.GetBytes(Good);
        await File.WriteAllBytesAsync(path, name == "plain.gz" ? plain : ScriptedService.Pack(plain, "gzip"));

        var outcome = await Shell.RunAsync("restore", path, "--yes");

        Assert.That(outcome.Exit, Is.EqualTo(ExitCode.Usage));
        Assert.That(outcome.Errors, Does.Contain(error));
    }

    /// <summary>Only a real process has the settings of the released file, and can have a limit of memory.</summary>
    [TestCase(0, "named as gzip")]
    [TestCase(20_000_000, "line 1 has more than")]
    [TestCase(8_000_000, "too long for the memory")]
    [Category("Slow")]
    public async Task The_real_program_refuses_a_cut_file_and_a_very_long_line(int values, string error)
    {
        var line = $"{{\"task\":[{new StringBuilder().Insert(0, "0,", values)}0]}}\n";
        var path = Path.Combine(Folder, "x.gz");
        await File.WriteAllBytesAsync(path, ScriptedService.Pack(Encoding.UTF8.GetBytes(line), "gzip")[..^4]);
        string[] command = [.. DaemonProcess.ThisVersion, "restore", path, "--only", "a", "--url", Node.HttpAddress];
        var start = new ProcessStartInfo(command[0], command[1..]) { RedirectStandardError = true };
        start.Environment["DOTNET_GCHeapHardLimit"] = "10000000";

        using var process = Process.Start(start)!;
        var errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.That(errors, Does.Contain(error));
        Assert.That(process.ExitCode, Is.EqualTo(ExitCode.Usage));
    }

    private static TcpListener Listen(out FakeShell shell)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        shell = new FakeShell($"http://{listener.LocalEndpoint}");
        return listener;
    }

    private static async Task<TcpClient> RespondAsync(TcpListener listener, string response)
    {
        using var limit = new CancellationTokenSource(Eventually.Limit);
        var connection = await listener.AcceptTcpClientAsync(limit.Token);
        using var request = new StreamReader(connection.GetStream(), leaveOpen: true);
        while (await request.ReadLineAsync(limit.Token) is { Length: > 0 })
            continue;
        await connection.GetStream().WriteAsync(Encoding.UTF8.GetBytes(response), limit.Token);
        return connection;
    }

    private void AssertUntouched(string path) => Assert.That(
        Directory.GetFiles(Folder).Select(file => (file, File.ReadAllText(file))), Is.EqualTo([(path, Good)]));
}
