using System.Diagnostics;
using System.Text;
using System.Text.Json;
using NUnit.Framework.Interfaces;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The daemon as a process of its own, on free loopback ports and a directory of its own.</summary>
internal sealed class DaemonProcess : IAsyncDisposable
{
    /// <summary>Names a binary such as ./xcron_server, to be tested instead of what was built for the tests.</summary>
    private const string Variable = "XCRON_TEST_SERVER";

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>The version that is tested.</summary>
    public static readonly string[] ThisVersion =
        System.Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named
            ? [named]
            : ["dotnet", Path.Combine(AppContext.BaseDirectory, "XCron.Daemon.dll")];

    private readonly string[] _arguments;
    private readonly StringBuilder _output = new();
    private readonly HttpClient _http = new() { Timeout = MaxWait };
    private Process? _process;

    public DaemonProcess(string directory, Ports ports, params string[] more)
    {
        Ports = ports;
        Directory = directory;
        _arguments =
        [
            "--http_port", $"{ports.Http}",
            "--monitor_port", $"{ports.Monitor}",
            "--peer_port", $"{ports.Peer}",
            "--raft_dir", directory,
            .. more,
        ];
    }

    /// <summary>The address that its next start listens on, of 127.0.0.0/8.</summary>
    public string Host { get; set; } = "127.0.0.1";

    public string WorkingDirectory { get; set; } = Path.GetTempPath();

    public Ports Ports { get; }

    public string Directory { get; }

    /// <summary>Where its API and its console are.</summary>
    public string HttpAddress => $"http://{Host}:{Ports.Http}";

    /// <summary>Where the others find it.</summary>
    public string Address => $"{Host}:{Ports.Peer}";

    /// <summary>What its next start finds in its environment besides.</summary>
    public Dictionary<string, string?> Environment { get; } = [];

    /// <summary>The limit of open files, soft and hard, that it starts with; null: that of the tests.</summary>
    public int? MostFiles { get; set; }

    /// <summary>Sent with each call from now on. Null: none.</summary>
    public string? ApiKey
    {
        get => _http.DefaultRequestHeaders.Authorization?.Parameter;
        set => _http.DefaultRequestHeaders.Authorization = value is null ? null : new("Bearer", value);
    }

    /// <summary>What its next start runs: a program, or dotnet and a library.</summary>
    public string[] Program { get; set; } = ThisVersion;

    public int ProcessId => _process!.Id;

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>What it printed; for the message of a failure.</summary>
    public string Output
    {
        get
        {
            lock (_output)
                return _output.ToString();
        }
    }

    /// <param name="isRead">Whether anybody reads what it prints.</param>
    public void Start(bool isRead = true)
    {
        _process = Launch([.. _arguments, "--bind", Host]);
        if (!isRead)
            return;

        _process.OutputDataReceived += (_, line) => Keep(line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public Task WaitUntilReadyAsync() => WaitUntilAnsweredAsync("readyz");

    /// <summary>Until the process answers, whatever it has to wait for itself.</summary>
    public Task WaitUntilLiveAsync() => WaitUntilAnsweredAsync("livez");

    /// <summary>What /readyz answers, or why it does not.</summary>
    public async Task<string> ReadinessAsync()
    {
        try
        {
            return await _http.GetAsync(new Uri($"http://{Host}:{Ports.Monitor}/readyz")) is var answer
                ? await answer.Content.ReadAsStringAsync()
                : "";
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
        }
    }

    /// <summary>Another process of the same configuration with a command in front, to its end.</summary>
    /// <returns>The exit code, and what it printed.</returns>
    public Task<(int Code, string Output)> RunAsync(params string[] command) =>
        RunAloneAsync([.. command, .. _arguments, "--bind", Host]);

    /// <summary>The same with only these arguments.</summary>
    public async Task<(int Code, string Output)> RunAloneAsync(params string[] arguments)
    {
        using var process = Launch(arguments);
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode, await output + await errors);
    }

    /// <summary>Waits for it to end by itself.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan atMost)
    {
        using var limit = new CancellationTokenSource(atMost);
        await _process!.WaitForExitAsync(limit.Token);
        return _process.ExitCode;
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        if (_process is null)
            return;

        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
    }

    /// <summary>By its name, such as STOP or CONT. Windows has no signals, so the test is skipped there.</summary>
    public async Task SignalAsync(string signal)
    {
        if (OperatingSystem.IsWindows())
            Assert.Ignore($"Windows has no SIG{signal}.");
        using var kill = Process.Start("kill", [$"-{signal}", $"{_process!.Id}"]);
        await kill.WaitForExitAsync();
    }

    /// <summary>Ends it in order.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> StopAsync(TimeSpan atMost, string signal = "TERM")
    {
        await SignalAsync(signal);
        using var limit = new CancellationTokenSource(atMost);
        await _process!.WaitForExitAsync(limit.Token);
        var code = _process.ExitCode;
        _process.Dispose();
        _process = null;
        return code;
    }

    public async Task<JsonElement> PostAsync(string path, string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        using var answer = await _http.PostAsync(new Uri(HttpAddress + path), content);
        return await ReadAsync(answer);
    }

    public async Task<JsonElement> GetAsync(string path)
    {
        using var answer = await _http.GetAsync(new Uri(HttpAddress + path));
        return await ReadAsync(answer);
    }

    /// <summary>Creates a one-shot and returns its id; the code must be 0.</summary>
    public async Task<string> CreateOneShotAsync(long dueUnixSeconds, string url, string body = "{}")
    {
        var answer = await PostAsync(
            "/xcron/createTask",
            $$$"""{"type":2,"format":"{{{dueUnixSeconds}}}","callback":{"url":"{{{url}}}","body":{{{body}}}}}""");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _http.Dispose();
        if (TestContext.CurrentContext.Result.Outcome.Status == TestStatus.Failed)
            await SaveOutputAsync();
    }

    private async Task SaveOutputAsync()
    {
        const int ShownChars = 300;
        var (file, output) = (Path.Combine(AppContext.BaseDirectory, $"failed-node-{Ports.Peer}.log"), Output);
        await File.WriteAllTextAsync(file, output);
        await TestContext.Out.WriteLineAsync($"{file} ends with:\n{string.Concat(output.TakeLast(ShownChars))}");
    }

    private Process Launch(string[] arguments)
    {
        string[] limit = MostFiles is { } most ? ["prlimit", $"--nofile={most}:{most}"] : [];
        string[] command = [.. limit, .. Capabilities.Without(Program), .. arguments];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = WorkingDirectory,
        };

        // The configuration of whoever runs the tests is not the one to be tested.
        var ours = start.Environment.Keys.Where(name => name.StartsWith("XCRON_", StringComparison.Ordinal));
        foreach (var name in ours.ToArray())
            start.Environment.Remove(name);
        foreach (var (name, value) in Environment)
            start.Environment[name] = value;
        return Process.Start(start) ?? throw new InvalidOperationException($"{command[0]} did not start.");
    }

    private void Keep(string? line)
    {
        const int MaxChars = 4_000_000;
        lock (_output)
        {
            if (line is not null && _output.Length < MaxChars)
                _output.AppendLine(line);
        }
    }

    private static async Task<JsonElement> ReadAsync(HttpResponseMessage answer)
    {
        var text = await answer.Content.ReadAsStringAsync();
        using var document = JsonDocument.Parse(text);
        return document.RootElement.Clone();
    }

    private async Task WaitUntilAnsweredAsync(string path)
    {
        var start = Stopwatch.GetTimestamp();
        var reason = "no answer";
        while (Stopwatch.GetElapsedTime(start) < MaxWait)
        {
            try
            {
                var answer = await _http.GetAsync(new Uri($"http://{Host}:{Ports.Monitor}/{path}"));
                if (answer.IsSuccessStatusCode)
                    return;
                reason = await answer.Content.ReadAsStringAsync();
            }
            catch (HttpRequestException failure)
            {
                reason = failure.Message;
            }

            Assert.That(IsRunning, $"the daemon ended: {Output}");
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System);
        }

        Assert.Fail($"no good answer from /{path} after {MaxWait.TotalSeconds} s: {reason}\n{Output}");
    }
}

/// <summary>Three ports that were free a moment ago.</summary>
internal sealed record Ports(int Http, int Monitor, int Peer)
{
    public static Ports Free() => FreePorts.Take(3) is [var http, var monitor, var peer]
        ? new Ports(http, monitor, peer)
        : throw new InvalidOperationException("Three ports were asked for.");
}
