using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// The build for Windows, under Wine. ".ci/release windows" prepares it. NUnit itself cannot run there, so these tests
/// look at it from outside.
/// </summary>
[Category("Release")]
[Category("Slow")]
[Category("EndToEnd")]
internal sealed class WindowsTests
{
    private const string Wine = "/usr/lib/wine/wine64";

    private static readonly string? Folder = Environment.GetEnvironmentVariable("XCRON_TEST_WINDOWS");

    private static readonly string[] SmallLog =
        ["--raft.segment_bytes", "1048576", "--raft.snapshot_log_bytes", "1048576"];

    private DaemonGroup _daemons = null!;

    private static string Server => $"{Folder}/server/XCron.Daemon.exe";

    [SetUp]
    public void Prepare()
    {
        _daemons = new DaemonGroup();
        if (Folder is null)
            Assert.Ignore("XCRON_TEST_WINDOWS is not set.");
    }

    [TearDown]
    public async Task Stop() => await _daemons.DisposeAsync();

    [Test]
    public async Task A_node_calls_back_keeps_its_files_private_and_stops_at_Ctrl_C()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        var (key, toml, backup) = ($"{Folder}/key", $"{Folder}/任务.toml", $"{Folder}/备份.jsonl");
        var node = await StartAsync("--auth.local_key_file", DosPathOf(key));

        await XCronAsync(
            node, "create", "day", "0 1 * * *", receiver.Url, "--timezone", "Asia/Shanghai", "--title", "日结");
        await XCronAsync(node, "run", "day", "--wait");
        await XCronAsync(node, "list", "--toml", "--output", DosPathOf(toml));
        await XCronAsync(node, "backup", DosPathOf(backup));
        await UntilAsync(node, async () => (await XCronAsync(node, "history", "day")).Contains("succeeded"));

        // Wine turns the rights of a file into its mode, and SIGINT into Ctrl+C.
        Assert.That(await File.ReadAllTextAsync(toml), Does.Contain("日结"));
        Assert.That(await node.StopAsync(Eventually.Limit, "INT"), Is.Zero, node.Output);
        foreach (var path in FilesOf(node, "log-*").Concat([$"{node.Directory}/history", toml, backup, key]))
            Assert.That(new FileInfo(path).UnixFileMode & UnixFileMode.OtherRead, Is.Default, path);
    }

    [Test]
    public async Task A_program_that_reads_all_files_stops_nothing_and_they_are_removed_later()
    {
        var node = await StartAsync(SmallLog);
        await FillAsync(node, 120);
        await UntilAsync(node, () => Snapshots().Count > 0);
        var (reader, held) = await HoldAsync([.. FilesOf(node, "log-*"), .. Snapshots(), .. FilesOf(node, "spare-*")]);
        var old = held.FindAll(static path => !path.Contains("/spare-"));
        Assert.That(old, Has.Some.Contains("/log-").And.Some.Contains("/snapshot-"));

        using (reader)
        {
            await FillAsync(node, 300);
            Assert.That(old, Has.All.Matches<string>(File.Exists));
            reader.StandardInput.Close();
            await reader.WaitForExitAsync();
        }

        await UntilAsync(node, async () =>
        {
            await FillAsync(node, 50);
            return !old.Exists(File.Exists);
        });
        var tasks = (await XCronAsync(node, "list")).Split('\n').Length;
        await node.KillAsync();
        node.Start();
        await node.WaitUntilReadyAsync();
        Assert.That((await XCronAsync(node, "list")).Split('\n'), Has.Length.EqualTo(tasks));

        List<string> Snapshots() => FilesOf(node, "snapshot-*").FindAll(static path => !Path.HasExtension(path));
    }

    [Test]
    public async Task A_program_that_reads_an_old_file_of_the_history_does_not_stop_it()
    {
        var node = await StartAsync("--history.keep", "8s");
        await XCronAsync(node, "create", "tick", "* * * * * *", node.HttpAddress, "--method", "GET");
        await UntilAsync(node, () => History().Count >= 3);
        var (process, held) = await HoldAsync([.. History().SkipLast(1)]);

        using var reader = process;
        await UntilAsync(node, () => node.Output.Contains("will remove it later"));
        var newest = History()[^1];
        await UntilAsync(node, () => History()[^1] != newest);
        reader.StandardInput.Close();

        await UntilAsync(node, () => !held.Exists(File.Exists));

        List<string> History() => FilesOf(node, "history/*.sqlite");
    }

    [Test]
    public async Task Backups_go_to_a_share()
    {
        var share = Directory.CreateDirectory($"{Folder}/prefix/dosdevices/unc/nas/backup");
        var node = await StartAsync("--backup.to", @"\\nas\backup\xcron", "--backup.every", "5");

        await FillAsync(node, 1);

        await UntilAsync(node, () => share.GetFiles("xcron*", SearchOption.AllDirectories).Length > 0);
    }

    [Test]
    public async Task A_cluster_with_Linux_nodes_goes_on_when_its_Windows_leader_dies()
    {
        await _daemons.StartThreeAsync(static _ => SmallLog, static (node, place) =>
        {
            if (place < 2)
                UseWine(node);
        });
        await _daemons[0].PostAsync("/xcron/transferLeader", $$"""{"host": "{{_daemons[0].Address}}"}""");

        await _daemons[0].KillAsync();
        await UntilAsync(_daemons[1], async () => (await _daemons[1].RunAsync("--check-ready")).Code == 0);
        await FillAsync(_daemons[1], 200);
        _daemons[0].Start();
        await _daemons[0].WaitUntilReadyAsync();

        Assert.That((await XCronAsync(_daemons[0], "list")).Split('\n'), Has.Length.GreaterThan(200));
    }

    [Test]
    public async Task A_service_starts_and_lets_its_callback_end_when_it_is_stopped()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Delay = TimeSpan.FromSeconds(3);
        var node = _daemons.Add();
        UseWine(node);
        var settings = $"{Folder}/server/xcron.toml";
        await File.WriteAllTextAsync(settings, $"""
            bind = "127.0.0.1"
            http_port = {node.Ports.Http}
            monitor_port = {node.Ports.Monitor}
            peer_port = {node.Ports.Peer}
            raft_dir = '{DosPathOf(node.Directory)}'
            """);
        await RunAsync(Wine, "sc", "create", "xcron", "binPath=", DosPathOf(Server));

        await RunAsync(Wine, "sc", "start", "xcron");
        await UntilAsync(node, async () => (await node.RunAsync("--check-ready")).Code == 0);
        await node.CreateOneShotAsync(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(), receiver.Url);
        await receiver.WaitForAsync(1);
        await RunAsync(Wine, "sc", "stop", "xcron");
        await UntilAsync(node, async () => (await node.RunAsync("--check-live")).Code == 1);
        await RunAsync(Wine, "sc", "delete", "xcron");
        File.Delete(settings);

        node.Start();
        await node.WaitUntilReadyAsync();
        Assert.That(await XCronAsync(node, "runs"), Does.Contain("succeeded"));
        Assert.That(receiver.Callbacks, Has.Count.EqualTo(1));
    }

    [TestCase("docs/start/quick-start.md")]
    [TestCase("docs/zh/start/quick-start.md")]
    public async Task The_PowerShell_of_the_quick_start_works_and_a_curl_line_says_why_it_does_not(string page)
    {
        var node = await _daemons.StartOneAsync();
        string[] scripts =
        [
            DocumentedCodeTests.Blocks(page, "powershell").Single().TrimEnd() + " | ConvertTo-Json",
            "$PSNativeCommandArgumentPassing = 'Legacy'\n"
                + DocumentedCodeTests.Blocks(page, "bash").First(static block => block.Contains("curl ")),
        ];

        List<string> answers = [];
        foreach (var script in scripts.Select(one => one.Replace("http://localhost:8000", node.HttpAddress)))
        {
            var encoded = Convert.ToBase64String(Encoding.Unicode.GetBytes(script));
            answers.Add(await RunAsync($"{Folder}/powershell/pwsh", "-NoProfile", "-EncodedCommand", encoded));
        }

        Assert.That(answers[0], Does.Contain("task_id"));
        Assert.That(answers[1], Does.Contain("a shell seems to have changed its quotes"));
    }

    private static string DosPathOf(string path) => "Z:" + path.Replace('/', '\\');

    private static void UseWine(DaemonProcess node) => node.Program = [Wine, Server];

    private static List<string> FilesOf(DaemonProcess node, string pattern) =>
        Directory.Exists(Path.Join(node.Directory, Path.GetDirectoryName(pattern)))
            ? [.. Directory.GetFiles(node.Directory, pattern).Order(StringComparer.Ordinal)]
            : [];

    private static Task UntilAsync(DaemonProcess node, Func<bool> holds) =>
        UntilAsync(node, () => Task.FromResult(holds()));

    private static Task UntilAsync(DaemonProcess node, Func<Task<bool>> holds) =>
        Eventually.HoldsAsync(holds, () => node.Output);

    private static async Task FillAsync(DaemonProcess node, int tasks)
    {
        var due = TimeProvider.System.GetUtcNow().AddDays(1).ToUnixTimeSeconds();
        for (var task = 0; task < tasks; task++)
        {
            var body = $$"""{"x": "{{RandomNumberGenerator.GetHexString(30_000)}}"}""";
            await node.CreateOneShotAsync(due, "http://127.0.0.1:9/", body);
        }
    }

    /// <summary>Also returns the files that were still there.</summary>
    private static async Task<(Process Reader, List<string> Held)> HoldAsync(string[] paths)
    {
        var reader = Process.Start(
            new ProcessStartInfo(Wine, [$"{Folder}/hold/hold-files.exe", .. paths.Select(DosPathOf)])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            })!;
        Assert.That(await reader.StandardOutput.ReadLineAsync(), Is.EqualTo("held"));
        return (reader, [.. paths.Where(File.Exists)]);
    }

    private static Task<string> XCronAsync(DaemonProcess node, params string[] arguments) =>
        RunAsync(Wine, [Server, .. arguments, "--url", node.HttpAddress]);

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync().WaitAsync(Eventually.Limit);
        await process.WaitForExitAsync();
        Assert.That(process.ExitCode, Is.Zero, $"{string.Join(' ', arguments)}: {output}");
        return output;
    }

    private Task<DaemonProcess> StartAsync(params string[] more) => _daemons.StartOneAsync(more, UseWine);
}
