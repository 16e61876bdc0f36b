using System.Diagnostics;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Node.Callbacks;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The commands and programs that the documents show are run as they stand there, but for the ports.</summary>
[Category("EndToEnd")]
internal sealed partial class DocumentedCodeTests : DaemonFixture
{
    private const string LongJobs = "docs/guides/long-jobs.md";
    internal const string Secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYo=";

    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(3);

    private string _folder = null!;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("xcron-docs-").FullName;

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase("README.md")]
    [TestCase("README_CN.md", Category = "Release")]
    [TestCase("docs/start/quick-start.md", Category = "Slow")]
    [TestCase("docs/guides/chains.md", Category = "Slow")]
    [TestCase("docs/guides/orders.md", Category = "Slow")]
    [TestCase("docs/guides/prices.md", Category = "Slow")]
    [TestCase("docs/guides/retries.md", Category = "Slow")]
    [TestCase("docs/guides/queues.md", Category = "Release")]
    [TestCase("docs/guides/schedules.md", Category = "Release")]
    [TestCase("docs/start/migrating.md", Category = "Slow")]
    [Platform(Exclude = "Win", Reason = "The documents use bash.")]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task Every_curl_of_a_document_succeeds(string document)
    {
        var daemon = await Daemons.StartOneAsync(["--alerts.to", Receiver.Url]);
        var script = string.Join('\n', Blocks(document, "bash").Where(static block => Calls().IsMatch(block)))
            .Replace("http://localhost:8000", daemon.HttpAddress, StringComparison.Ordinal)
            .Replace("http://localhost:9001", Receiver.Url, StringComparison.Ordinal);

        using var shell = Start("bash", "-c", $"curl() {{ command curl -s \"$@\"; }}\n{script}");
        var output = await shell.StandardOutput.ReadToEndAsync();

        var codes = Code().Matches(output).Select(static match => match.Groups["code"].Value).ToArray();
        Assert.That(codes, Is.Not.Empty.And.All.EqualTo("0"), output);
    }

    [TestCase("receiver.cs", "dotnet", "run")]
    [TestCase("Receiver.java", "java")]
    [TestCase("receiver.go", "go", "run")]
    [TestCase("receiver.mjs", "node")]
    [TestCase("receiver.py", "python3")]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_receiver_works_for_a_run_and_not_for_a_test_or_a_replayed_callback(
        string file, string program, params string[] arguments)
    {
        var port = FreePorts.Take(1)[0];
        var url = $"http://127.0.0.1:{port}/settle";
        var source = Example(file);
        await File.WriteAllTextAsync(
            Path.Combine(_folder, file), source.Replace("9002", $"{port}", StringComparison.Ordinal));
        using var receiver = Start(program, [.. arguments, file]);
        try
        {
            var daemon = await Daemons.StartOneAsync(["--callback.signing_secrets", Secret]);
            using var client = new HttpClient();
            Assert.That(await UntilAnsweredAsync(client, url, receiver), Is.EqualTo(HttpStatusCode.Unauthorized));

            var answer = await daemon.PostAsync(
                "/xcron/testCallback", $$"""{"callback":{"url":"{{url}}","body":{"order":"é 1001"} } }""");

            await daemon.PostAsync(
                "/xcron/createTask", $$"""{"type":2,"format":"+0s","callback":{"url":"{{Receiver.Url}}"} }""");
            var overheard = (await Receiver.WaitForAsync(1)).Single();
            foreach (var (name, value) in overheard.Headers)
                client.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
            var replayed = await UntilAnsweredAsync(client, url, receiver);
            await daemon.PostAsync("/xcron/createTask", $$"""
                {"type":2,"format":"+0s","callback":{"url":"{{url}}","body":{"order":"real"} } }
                """);

            Assert.That(answer.GetProperty("data").GetProperty("http_status").GetInt32(), Is.EqualTo(200));
            Assert.That(replayed, Is.EqualTo(HttpStatusCode.Unauthorized));
            Assert.That(await FirstWorkAsync(receiver), Does.Contain("real"));
        }
        finally
        {
            receiver.Kill(entireProcessTree: true);
            await receiver.WaitForExitAsync();
        }
    }

    [Test]
    [Category("Slow")]
    public async Task The_receiver_of_the_quick_start_fails_only_on_its_path_for_that()
    {
        var port = $"{FreePorts.Take(1)[0]}";
        var url = $"http://127.0.0.1:{port}";
        using var receiver =
            Start("python3", "-c", Example("print_callbacks.py").Replace("9001", port, StringComparison.Ordinal));
        try
        {
            using var client = new HttpClient();
            var settle = await UntilAnsweredAsync(client, $"{url}/settle", receiver);
            var fail = await UntilAnsweredAsync(client, $"{url}/fail", receiver);

            Assert.That((settle, fail), Is.EqualTo((HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable)));
        }
        finally
        {
            receiver.Kill(entireProcessTree: true);
            await receiver.WaitForExitAsync();
        }
    }

    [TestCase("worker.py", "python3", "worker.py")]
    [TestCase("worker.mjs", "node", "worker.mjs")]
    [TestCase("worker.go", "go", "run", "worker.go")]
    [TestCase("worker.sh", "socat", "TCP-LISTEN:9003,bind=127.0.0.1,fork,reuseaddr", "EXEC:bash worker.sh,nofork")]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_worker_reports_through_a_restart_and_stops_when_told(
        string file, string program, params string[] arguments)
    {
        var port = $"{FreePorts.Take(1)[0]}";
        var url = $"http://127.0.0.1:{port}/settle?batches=";
        var daemon = await Daemons.StartOneAsync(["--callback.signing_secrets", Secret]);
        string Here(string text) => text.Replace("9003", port, StringComparison.Ordinal)
            .Replace("http://localhost:8000", daemon.HttpAddress, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(_folder, file), Here(Example(file)));
        using var worker = Start(program, [.. arguments.Select(Here)]);
        try
        {
            using var client = new HttpClient();
            Assert.That(await UntilAnsweredAsync(client, url + 1, worker), Is.EqualTo(HttpStatusCode.Unauthorized));
            var test = await daemon.PostAsync("/xcron/testCallback", $$"""{"callback":{"url":"{{url}}1"} }""");
            Assert.That(test.GetProperty("data").GetProperty("http_status").GetInt32(), Is.EqualTo(200));
            await daemon.PostAsync("/xcron/createTask", $$"""
                {"type":2,"format":"+0s","name":"endless","callback":{"url":"{{url}}100"},"async":{"timeout":600} }
                """);
            using var shell = Start("bash", "-c", $"exec 2>&1\n{Here(Blocks(LongJobs, "bash").Single())}");
            await shell.WaitForExitAsync();
            var endless = await UntilRunAsync(daemon, "endless", "progress", static progress => progress != "0");

            await daemon.KillAsync();
            daemon.Start();
            await daemon.WaitUntilReadyAsync();
            await daemon.PostAsync("/xcron/cancelRun", $$"""{"run_id":"{{endless.GetProperty("run_id")}}"}""");

            var settled = await UntilRunAsync(daemon, "pay/settle", "status", static status => status == "ok");
            var stopped = await UntilRunAsync(daemon, "endless", "end_time", static _ => true);
            Assert.That($"{settled.GetProperty("message")}", Is.EqualTo("settled"));
            Assert.That($"{stopped.GetProperty("status")}", Is.EqualTo("cancelled"));
        }
        finally
        {
            worker.Kill(entireProcessTree: true);
            await worker.WaitForExitAsync();
        }
    }

    [TestCase("worker.py", "exec python3 worker.py")]
    [TestCase("worker.mjs", "exec node worker.mjs")]
    [TestCase("worker.go", "go build worker.go && exec ./worker")]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_worker_gives_up_and_lets_its_jobs_finish_when_it_stops(string file, string command)
    {
        // Skips the test on a machine without this language.
        Start(command.Replace("exec ", "").Split(' ')[0], file == "worker.go" ? "version" : "--version").Dispose();
        var port = $"{FreePorts.Take(1)[0]}";
        var url = $"http://127.0.0.1:{port}/settle?batches=";
        var daemon = await Daemons.StartOneAsync(["--callback.signing_secrets", Secret]);
        var source = Example(file).Replace("9003", port).Replace("http://localhost:8000", daemon.HttpAddress)
            .Replace(" = 25\n", " = 6\n");
        await File.WriteAllTextAsync(Path.Combine(_folder, file), source);
        using var worker = Start("bash", "-c", command);
        try
        {
            using var client = new HttpClient();
            await UntilAnsweredAsync(client, url + 1, worker);
            foreach (var (name, batches) in new[] { ("wrong", 0), ("endless", 100), ("short", 3) })
            {
                await daemon.PostAsync("/xcron/createTask", $$"""
                    {"type":2,"format":"+0s","name":"{{name}}","callback":{"url":"{{url}}{{batches}}"},
                     "async":{"timeout":600},"retry":{"min_backoff":600,"max_backoff":600} }
                    """);
                await UntilRunAsync(daemon, name, batches == 0 ? "end_time" : "accept_time", static at => at != "");
            }

            using var signal = Start("bash", "-c", $"kill {worker.Id}");
            await worker.WaitForExitAsync().WaitAsync(Eventually.Limit, TimeProvider.System);

            await UntilRunAsync(daemon, "wrong", "status", static status => status == "failed");
            await UntilRunAsync(daemon, "short", "status", static status => status == "ok");
            var cancelled = await UntilRunAsync(daemon, "endless", "error", static error => error != "");
            Assert.That((worker.ExitCode, $"{cancelled.GetProperty("status")}"), Is.EqualTo((0, "running")));
        }
        finally
        {
            worker.Kill(entireProcessTree: true);
            await worker.WaitForExitAsync();
        }
    }

    [TestCase("worker.py", "python3", "worker.py")]
    [TestCase("worker.mjs", "node", "worker.mjs")]
    [TestCase("worker.go", "go", "run", "worker.go")]
    [TestCase("worker.sh", "socat", "TCP-LISTEN:9003,bind=127.0.0.1,fork,reuseaddr", "EXEC:bash worker.sh,nofork")]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_worker_refuses_a_replayed_callback(string file, string program, params string[] arguments)
    {
        var port = $"{FreePorts.Take(1)[0]}";

        // The vectors are older than five minutes.
        var source = Example(file).Replace(" 300", " 3000000000").Replace("9003", port);
        await File.WriteAllTextAsync(Path.Combine(_folder, file), source);
        using var worker = Start(program, [.. arguments.Select(one => one.Replace("9003", port))]);
        try
        {
            using var client = new HttpClient();
            await UntilAnsweredAsync(client, $"http://127.0.0.1:{port}/", worker);
            foreach (var vector in SignatureVector.Direct.Where(static vector => vector.Method == "POST"))
            {
                using var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{port}{vector.Target}");
                (request.Headers.Host, request.Content) = (vector.Host, new StringContent(vector.Body));
                foreach (var (name, value) in vector.Headers)
                    request.Headers.Add(name, value);
                using var response = await client.SendAsync(request);

                // A genuine request is then refused for its missing token, so no job starts.
                Assert.That((int)response.StatusCode, Is.EqualTo(vector.Valid ? 400 : 401), vector.Name);
            }
        }
        finally
        {
            worker.Kill(entireProcessTree: true);
            await worker.WaitForExitAsync();
        }
    }

    private static async Task<string> FirstWorkAsync(Process receiver)
    {
        using var limit = new CancellationTokenSource(Eventually.Limit, TimeProvider.System);
        while (await receiver.StandardOutput.ReadLineAsync(limit.Token) is { } line)
        {
            if (line.StartsWith("settle ", StringComparison.Ordinal))
                return line;
        }

        return "";
    }

    /// <summary>Waits until a run of the task has a field with such a value.</summary>
    private static async Task<JsonElement> UntilRunAsync(
        DaemonProcess daemon, string name, string field, Func<string, bool> matches)
    {
        JsonElement runs = default, found = default;
        await Eventually.HoldsAsync(
            async () =>
            {
                runs = (await daemon.GetAsync($"/xcron/listRuns?name={name}")).GetProperty("data").GetProperty("runs");
                found = runs.EnumerateArray()
                    .FirstOrDefault(run => run.TryGetProperty(field, out var value) && matches($"{value}"));
                return found.ValueKind != JsonValueKind.Undefined;
            },
            () => $"{field} of {runs}");
        return found;
    }

    /// <summary>Asks without a signature until the program listens, which a compiler may delay.</summary>
    private static async Task<HttpStatusCode> UntilAnsweredAsync(HttpClient client, string url, Process receiver)
    {
        var began = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                using var content = new StringContent("{}");
                using var answer = await client.PostAsync(url, content);
                return answer.StatusCode;
            }
            catch (HttpRequestException) when (
                !receiver.HasExited && TimeProvider.System.GetElapsedTime(began) < StartLimit)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System);
            }
        }
    }

    internal static IEnumerable<string> Blocks(string document, string language) =>
        Block().Matches(File.ReadAllText(Path.Combine(Repository.Root, document)).ReplaceLineEndings("\n"))
            .Where(match => match.Groups["language"].Value == language)
            .Select(static match => match.Groups["code"].Value);

    internal static string Example(string file) =>
        File.ReadAllText(Path.Combine(Repository.Root, "docs", "examples", file)).ReplaceLineEndings("\n");

    private Process Start(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            Environment = { ["WEBHOOK_SECRET"] = Secret },
        };
        try
        {
            return Process.Start(start)!;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            Assert.Ignore($"there is no {program}");
            throw;
        }
    }

    [GeneratedRegex("^```(?<language>[a-z]+)\n(?<code>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex("^curl .*http://localhost:8000/", RegexOptions.Multiline)]
    private static partial Regex Calls();

    [GeneratedRegex("""\{"uuid":"[^"]+","code":(?<code>\d+)""")]
    private static partial Regex Code();
}
