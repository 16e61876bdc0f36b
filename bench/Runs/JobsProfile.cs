using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text;
using bench.Harness;

namespace bench.Runs;

/// <summary>
/// Measures one node with many accepted long jobs whose workers report regularly: what the reports cost, and whether
/// other runs are later than without the jobs.
/// </summary>
internal sealed class JobsProfile(HttpClient client, ServerFigures figures, CallbackSink others)
{
    private const int MaxConnections = 256;
    private const int SecondsWithout = 15;
    private const string Usage = "usage: jobs [--jobs N] [--every SECONDS] [--seconds N] [--rate N] [--server PATH]";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);
    private static readonly Uri ReportRun = new("/xcron/reportRun", UriKind.Relative);

    private readonly ConcurrentQueue<string> _tokens = new();
    private readonly ConcurrentQueue<double> _latenciesMs = new();
    private readonly ConcurrentQueue<string> _refusals = new();

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--jobs", "--every", "--seconds", "--rate") is not { } options)
            return 2;

        var (jobs, everySeconds) = (options.Number("--jobs", 100_000), options.Number("--every", 30));
        var rate = options.Number("--rate", 200);
        Console.WriteLine(
            $"{jobs:N0} long jobs that report every {everySeconds} s, and {rate:N0} other runs per second, "
            + $"on one node, {options.Server ?? "compiled at run time"}");
        using var server = ServerProcess.Daemons(1, options.Server)[0];
        using var handler = new SocketsHttpHandler { MaxConnectionsPerServer = MaxConnections };
        using var client = new HttpClient(handler) { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        await using var others = await CallbackSink.StartAsync();
        await SteadyProfile.CreateAsync(client, others.Url, rate);
        return await new JobsProfile(client, new ServerFigures(server), others)
            .MeasureAsync(jobs, everySeconds, options.Number("--seconds", 60));
    }

    private async Task<int> MeasureAsync(int jobs, int everySeconds, int seconds)
    {
        await WatchAsync("without jobs", () => Task.Delay(TimeSpan.FromSeconds(SecondsWithout), TimeProvider.System));
        await using var workers = await StartWorkersAsync();
        await WatchAsync("while the jobs start", () => StartJobsAsync(workers.Urls.First(), jobs, everySeconds));
        var took = await WatchAsync("with jobs", () => ReportAsync([.. _tokens], everySeconds, seconds));
        var latencies = _latenciesMs.Order().ToArray();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {latencies.Length / took.TotalSeconds:N0} reports per second; latency in ms: "
            + $"p50 {latencies[latencies.Length / 2]:0.0}, p99 {latencies[latencies.Length * 99L / 100]:0.0}, "
            + $"max {latencies[^1]:0.0}; refused {_refusals.Count}; jobs sent again {_tokens.Count - jobs}"));
        if (_refusals.TryPeek(out var first))
            await Console.Error.WriteLineAsync($"The first refusal: {first}");
        return _refusals.IsEmpty && _tokens.Count == jobs ? 0 : 1;
    }

    /// <summary>Prints how the node and the other runs did during a phase. Returns how long the phase took.</summary>
    private async Task<TimeSpan> WatchAsync(string phase, Func<Task> run)
    {
        var (start, runsBefore) = (TimeProvider.System.GetTimestamp(), others.Count);
        var processorBefore = figures.ProcessorSeconds();
        await run();
        await others.WaitForAsync(runsBefore + 1, StartLimit);
        var took = TimeProvider.System.GetElapsedTime(start);
        var cores = (figures.ProcessorSeconds() - processorBefore) / took.TotalSeconds;
        var late = others.LatenessSince(runsBefore);
        Figures.Note($"{phase}, cores", cores, Unit.Number);
        Figures.Note($"{phase}, memory", figures.ResidentMegabytes(), Unit.Megabytes);
        Figures.NoteLateness($"{phase}, other runs", late);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {phase} ({took.TotalSeconds:0.0} s): {cores:0.00} cores, {figures.ResidentMegabytes():0} MB; "
            + $"lateness of {late.Length:N0} other runs in ms: p50 {late[late.Length / 2]}, "
            + $"p99 {late[late.Length * 99 / 100]}, max {late[^1]}"));
        return took;
    }

    private async Task<WebApplication> StartWorkersAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var app = builder.Build();
        app.Run(context =>
        {
            _tokens.Enqueue(context.Request.Headers["X-Xcron-Report-Token"].ToString());
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            return Task.CompletedTask;
        });
        await app.StartAsync();
        return app;
    }

    /// <summary>The workers report only after all have started, so their heartbeat must include that time.</summary>
    private async Task StartJobsAsync(string url, int jobs, int everySeconds)
    {
        var start = TimeProvider.System.GetTimestamp();
        var heartbeat = everySeconds + (int)StartLimit.TotalSeconds;
        var options = $"\"async\":{{\"timeout\":86400,\"heartbeat\":{heartbeat}}},";
        var load = new TaskLoad(client, url) { Options = options };
        await load.RunAsync(jobs, static _ => TimeProvider.System.GetUtcNow().ToUnixTimeSeconds());
        while (_tokens.Count < jobs)
        {
            if (TimeProvider.System.GetElapsedTime(start) > StartLimit)
                throw new TimeoutException($"Only {_tokens.Count} of {jobs} jobs have started.");
            await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System);
        }
    }

    /// <summary>Sends each report at its time, even if earlier ones have no response yet.</summary>
    private async Task ReportAsync(string[] tokens, int everySeconds, int seconds)
    {
        var start = TimeProvider.System.GetTimestamp();
        var reports = new Task[(long)tokens.Length * seconds / everySeconds];
        for (var i = 0; i < reports.Length; i++)
        {
            var wait = TimeSpan.FromSeconds((double)i * everySeconds / tokens.Length)
                - TimeProvider.System.GetElapsedTime(start);
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait + TimeSpan.FromMilliseconds(1), TimeProvider.System);
            reports[i] = ReportOneAsync(tokens[i % tokens.Length], (double)i / reports.Length);
        }

        await Task.WhenAll(reports);
    }

    private async Task ReportOneAsync(string token, double progress)
    {
        var start = TimeProvider.System.GetTimestamp();
        var report = string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"token":"{{token}}","status":"running","progress":{{progress:0.000}},"message":"at batch 7"}""");
        using var content = new StringContent(report, Encoding.UTF8, "application/json");
        using var answer = await client.PostAsync(ReportRun, content);
        var text = await answer.Content.ReadAsStringAsync();
        _latenciesMs.Enqueue(TimeProvider.System.GetElapsedTime(start).TotalMilliseconds);
        if (!text.Contains("\"stop\":false", StringComparison.Ordinal))
            _refusals.Enqueue(text);
    }
}
