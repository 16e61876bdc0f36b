using System.Diagnostics;
using System.Text;
using System.Text.Json;
using bench.Harness;

namespace bench.Limits;

/// <summary>A new node that sends a run to a bystander every 20 ms, and a service for the other tasks.</summary>
internal sealed class LimitNode : IAsyncDisposable
{
    private const int BystanderTasks = 50;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Glance = TimeSpan.FromMilliseconds(200);

    private readonly ServerProcess _server;
    private readonly ServerFigures _figures;
    private readonly CheapReceiver _service = new();

    private LimitNode(string? binary, CallbackSink bystanders)
    {
        _server = ServerProcess.Daemons(1, binary)[0];
        (_figures, Bystanders) = (new ServerFigures(_server), bystanders);
        Client = new HttpClient { BaseAddress = new($"http://127.0.0.1:{_server.Port}/xcron/"), Timeout = Patience };
    }

    public HttpClient Client { get; }

    public CallbackSink Bystanders { get; }

    /// <summary>The part of a core that the bystanders take.</summary>
    public double IdleShare { get; private set; }

    public string Url => _service.Url;

    public long Calls => _service.Arrivals.Count;

    public static async Task<LimitNode> StartAsync(string? binary)
    {
        var node = new LimitNode(binary, await CallbackSink.StartAsync());
        await node.Bystanders.WarmUpAsync();
        var began = Stopwatch.GetTimestamp();
        for (var number = 0; number < BystanderTasks; number++)
        {
            if (TimeSpan.FromSeconds(number) / BystanderTasks - Stopwatch.GetElapsedTime(began) is { Ticks: > 0 } wait)
                await Task.Delay(wait, Time);
            await node.PostAsync(
                "createTask", $$"""{"type":1,"format":"@every 1s","callback":{"url":"{{node.Bystanders.Url}}"} }""");
        }

        await Task.Delay(Glance, Time);
        var before = node.ProcessorSeconds();
        await Task.Delay(TimeSpan.FromSeconds(1), Time);
        node.IdleShare = node.ProcessorSeconds() - before;
        return node;
    }

    public double ProcessorSeconds() => _figures.ProcessorSeconds();

    public double ResidentMegabytes() => _figures.ResidentMegabytes();

    /// <summary>Returns when the node has done what a call has left behind, and bystanders arrive.</summary>
    public async Task WaitUntilCalmAsync()
    {
        const double CalmShare = 0.25;
        using var limit = new CancellationTokenSource(Patience);
        double before;
        int arrived;
        do
        {
            (before, arrived) = (ProcessorSeconds(), Bystanders.Count);
            await Task.Delay(Glance, Time, limit.Token);
        }
        while (ProcessorSeconds() - before > CalmShare * Glance.TotalSeconds || Bystanders.Count == arrived);
    }

    /// <summary>Makes a call, and waits for the callbacks that it causes.</summary>
    public async Task PostAsync(string call, string body, long callbacks)
    {
        var expected = Calls + callbacks;
        await PostAsync(call, body);
        using var limit = new CancellationTokenSource(Patience);
        while (Calls < expected)
            await Task.Delay(TimeSpan.FromMilliseconds(20), Time, limit.Token);
    }

    /// <exception cref="IOException">The call or a part of it was refused.</exception>
    public async Task<JsonElement> PostAsync(string call, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await Client.PostAsync(new Uri(call, UriKind.Relative), content);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode && !text.Contains("\"code\":10", StringComparison.Ordinal)
            ? JsonElement.Parse(text).GetProperty("data")
            : throw new IOException($"{call} has failed: {text[..Math.Min(500, text.Length)]}");
    }

    public Task<string> GetAsync(string call) => Client.GetStringAsync(new Uri(call, UriKind.Relative));

    public async ValueTask DisposeAsync()
    {
        _server.Dispose();
        Client.Dispose();
        _service.Dispose();
        await Bystanders.DisposeAsync();
    }
}
