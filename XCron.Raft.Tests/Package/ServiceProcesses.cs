using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Raft.Tests.Package;

/// <summary>Processes of the README's key-value service. The first three are the peers that it shows.</summary>
internal sealed partial class ServiceProcesses(string project, CancellationToken cancellation) : IDisposable
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    private readonly string[] _http = [.. Enumerable.Range(0, 4).Select(static _ => FreePorts.NextAddress())];
    private readonly string[] _peers = [.. Enumerable.Range(0, 4).Select(static _ => FreePorts.NextAddress())];
    private readonly Process?[] _processes = new Process?[4];
    private readonly ConcurrentQueue<(int Node, string Line)> _log = new();
    private readonly HttpClient _client = new();
    private readonly string _name = $"data-{Guid.NewGuid():n}";

    public string DirectoryOf(int node) => Path.Combine(project, $"{_name}-{node}");

    public void Start(int node) => Start(node, "Peers", 0, 1, 2);

    /// <summary>The setting is Peers or Join, and has the addresses of the listed nodes.</summary>
    public void Start(int node, string setting, params int[] listed)
    {
        string[] arguments =
        [
            "out/kv.dll", "--urls", $"http://{_http[node]}", "--Raft:Directory", DirectoryOf(node),
            "--Raft:Address", _peers[node], $"--Raft:{setting}", string.Join(',', listed.Select(i => _peers[i])),
        ];
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = project, RedirectStandardOutput = true,
        };
        var process = _processes[node] = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => _log.Enqueue((node, line.Data ?? ""));
        process.BeginOutputReadLine();
    }

    public async Task KillAsync(int node)
    {
        using var process = _processes[node]!;
        _processes[node] = null;
        process.Kill();
        await process.WaitForExitAsync(cancellation);
    }

    public async Task<int> LeaderAsync()
    {
        await UntilLoggedAsync("is Leader in term");
        return _log.Select(static each => (each.Node, Term: LeaderLine().Match(each.Line).Groups[1].Value))
            .MaxBy(static each => (each.Term.Length, each.Term)).Node;
    }

    public Task UntilLoggedAsync(string text, int times = 1) =>
        UntilAsync(() => Task.FromResult(_log.Count(each => each.Line.Contains(text)) >= times));

    /// <summary>Waits until a node ends by itself, and returns its exit code.</summary>
    public async Task<int> ExitAsync(int node)
    {
        using var process = _processes[node]!;
        _processes[node] = null;
        await process.WaitForExitAsync(cancellation);
        return process.ExitCode;
    }

    /// <summary>Keeps writing, also while the node is not ready. Returns the confirmed keys.</summary>
    public async Task<List<string>> HammerAsync(int node, TimeSpan duration)
    {
        var confirmed = new List<string>();
        for (var began = TimeProvider.System.GetTimestamp(); TimeProvider.System.GetElapsedTime(began) < duration;)
        {
            var key = $"{Guid.NewGuid():n}";
            try
            {
                var url = new Uri($"http://{_http[node]}/kv/{key}?value={key}");
                using var response = await _client.PutAsync(url, null, cancellation);
                if (response.IsSuccessStatusCode)
                    confirmed.Add(key);
            }
            catch (Exception failure) when (failure is HttpRequestException or SocketException)
            {
                // It does not listen yet, or has ended.
            }

            await Task.Delay(Look / 5, TimeProvider.System, cancellation);
        }

        return confirmed;
    }

    public Task PutAsync(int node, string key, string value) => SendAsync(node, HttpMethod.Put, $"{key}?value={value}");

    public Task<string> GetAsync(int node, string key) => SendAsync(node, HttpMethod.Get, key);

    public void Dispose()
    {
        foreach (var process in _processes.OfType<Process>())
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _client.Dispose();
        if (cancellation.IsCancellationRequested)
            TestContext.Out.WriteLine(string.Join('\n', _log.Where(static each => !each.Line.Contains("/ready"))));
    }

    /// <summary>Asks a node as a load balancer would: when it is ready, and again after a 503.</summary>
    private async Task<string> SendAsync(int node, HttpMethod method, string path)
    {
        var body = "";
        await UntilAsync(async () =>
        {
            if (!await IsReadyAsync(node))
                return false;
            using var request = new HttpRequestMessage(method, $"http://{_http[node]}/kv/{path}");
            using var response = await _client.SendAsync(request, cancellation);
            body = await response.Content.ReadAsStringAsync(cancellation);
            return response.StatusCode != HttpStatusCode.ServiceUnavailable
                && response.EnsureSuccessStatusCode().IsSuccessStatusCode;
        });
        return body;
    }

    private async Task<bool> IsReadyAsync(int node)
    {
        try
        {
            return await _client.GetStringAsync(new Uri($"http://{_http[node]}/ready"), cancellation) == "ready";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException)
        {
            return false;
        }
    }

    private async Task UntilAsync(Func<Task<bool>> isDone)
    {
        while (!await isDone())
        {
            if (_processes.Any(static each => each?.HasExited == true))
                Assert.Fail($"A node has ended:\n{string.Join('\n', _log)}");
            await Task.Delay(Look, TimeProvider.System, cancellation);
        }
    }

    [GeneratedRegex(@"is Leader in term (\d+)")]
    private static partial Regex LeaderLine();
}
