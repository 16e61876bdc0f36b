using System.Diagnostics;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.EndToEnd;

[Category("EndToEnd")]
[Category("Slow")]
[Category("Smoke")]
[Platform(Exclude = "Win", Reason = "The servers are stopped by a signal.")]
internal sealed class TestServerTests
{
    private readonly List<Process> _servers = [];
    private DirectoryInfo _folder = null!;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("xcron-tests-of-a-user-");

    [TearDown]
    public async Task CleanUpAsync()
    {
        foreach (var server in _servers)
        {
            server.Kill();
            await server.WaitForExitAsync();
            server.Dispose();
        }

        _folder.Delete(recursive: true);
    }

    [Test]
    public async Task Two_servers_ignore_the_settings_of_a_real_node_and_leave_nothing_behind()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "xcron.toml"), "[auth]\nrequired = true\n");
        _servers.AddRange([Start(), Start("--env", "staging")]);
        using var limit = new CancellationTokenSource(Eventually.Limit, TimeProvider.System);
        using var client = new HttpClient();

        foreach (var (server, env) in _servers.Zip(["test", "staging"]))
        {
            var url = await server.StandardOutput.ReadLineAsync(limit.Token);
            using var body = new StringContent($$"""
                {"set": "shop", "env": "{{env}}",
                 "tasks": [{"name": "night", "format": "@daily", "callback": {"url": "{{url}}"} }]}
                """);
            using var response = await client.PostAsync(new Uri($"{url}/xcron/apply"), body, limit.Token);
            var answer = await response.Content.ReadAsStringAsync(limit.Token);
            var action = (string?)JsonNode.Parse(answer)!["data"]?["changes"]?[0]?["action"];
            Assert.That(action, Is.EqualTo("create"), answer);
        }

        Assert.That(_folder.GetDirectories("xcron-test-*"), Has.Length.EqualTo(2));
        foreach (var server in _servers)
        {
            using var signal = Process.Start("kill", $"{server.Id}");
            var rest = await server.StandardOutput.ReadToEndAsync(limit.Token);
            await server.WaitForExitAsync(limit.Token);
            Assert.That((server.ExitCode, rest), Is.EqualTo((0, "")));
        }

        Assert.That(_folder.GetDirectories(), Is.Empty);
    }

    private Process Start(params string[] options)
    {
        string[] command = [.. DaemonProcess.ThisVersion, "test-server", .. options];
        var server = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["TMPDIR"] = _folder.FullName, ["XCRON_AUTH__REQUIRED"] = "true" },
        })!;
        server.BeginErrorReadLine();
        return server;
    }
}
