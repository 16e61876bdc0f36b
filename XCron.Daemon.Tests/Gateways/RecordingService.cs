using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Rehearsal;
using XCron.Raft.Tests.EndToEnd;
using static XCron.Daemon.Tests.Soak.SoakTime;

namespace XCron.Daemon.Tests.Gateways;

/// <summary>
/// A web server behind a real gateway, which keeps a <see cref="ServiceRecord"/>. Its work goes on after the caller has
/// left. A request for a run that it does not expect gets 200 at once, and is not recorded. Thread-safe.
/// </summary>
internal sealed class RecordingService : IAsyncDisposable
{
    /// <summary>How late a call may be, since the machine may be busy.</summary>
    private const long SlackMs = 20_000;

    /// <summary>Only a failing test waits so long for its runs.</summary>
    private const long MaxWaitMs = 240_000;

    private readonly int _port = FreePorts.Take(1)[0];
    private readonly Lock _lock = new();
    private readonly ServiceRecord _record = new();
    private readonly Dictionary<WantedRun, int> _workSeconds = [];
    private WebApplication? _app;
    private ReverseProxy? _gateway;

    private RecordingService(string name) => Name = name;

    /// <summary>That of its gateway.</summary>
    public string Name { get; }

    /// <summary>The address of its gateway.</summary>
    public string Url => _gateway!.Address;

    public static async Task<RecordingService> StartAsync(RealGateway gateway, int limitSeconds)
    {
        var service = new RecordingService(gateway.Name);
        try
        {
            await service.ListenAsync();
            service._gateway = await gateway.StartAsync(service._port, limitSeconds);

            // Traefik listens before it has read its routes.
            using var client = new HttpClient();
            await Eventually.HoldsAsync(
                async () => (await client.GetAsync(new Uri(service.Url))).IsSuccessStatusCode,
                () => $"{gateway.Name} does not reach the service");
            return service;
        }
        catch
        {
            await service.DisposeAsync();
            throw;
        }
    }

    public void Expect(WantedRun run, int workSeconds = 0)
    {
        lock (_lock)
        {
            _record.Wanted.Add(run);
            _workSeconds.Add(run, workSeconds);
        }
    }

    /// <summary>Refuses connections from now until that time.</summary>
    public async Task DeployAsync(long untilMs)
    {
        var fromMs = NowMs;
        await StopAsync();
        await Diary.UntilAsync(untilMs);
        await ListenAsync();
        lock (_lock)
            _record.Downtimes.Add(new Downtime(fromMs, NowMs));
    }

    public void NoteDeadNode(long fromMs, long toMs)
    {
        lock (_lock)
            _record.DeadNodes.Add((fromMs, toMs));
    }

    /// <summary>Copies of the work that was started for this run, oldest first.</summary>
    public List<StartedWork> WorkOf(WantedRun run)
    {
        lock (_lock)
            return [.. _record.Work.Where(work => work.Run == run).Select(static work => work with { })];
    }

    /// <summary>Watches until that time, and then until each run has shown its trait. Returns what was wrong.</summary>
    public async Task<List<string>> JudgeAsync(long notBeforeMs = 0)
    {
        await Diary.UntilAsync(notBeforeMs);
        var untilMs = NowMs + MaxWaitMs;
        while (Unfinished().Count > 0 && NowMs < untilMs)
            await Delay(0.5, default);

        lock (_lock)
        {
            _record.EndMs = NowMs;
            return [.. new Expectations(_record) { SlackMs = SlackMs }.Judge(), .. Unfinished()];
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_gateway?.DisposeAsync() ?? default);
        await StopAsync();
    }

    /// <summary>The checker demands a success only when retry.for is over, and no test can wait for that.</summary>
    private List<string> Unfinished()
    {
        lock (_lock)
        {
            return
            [
                .. from run in _record.Wanted
                   let work = _record.Work.FindAll(work => work.Run == run)
                   let isHealthy = run.Trait == Trait.Healthy
                   where isHealthy
                       ? !work.Exists(static one => one is { IsDone: true, CallerLeftMs: null })
                       : !work.Exists(static one => one.CallerLeftMs is not null)
                   select $"{run.Name} has never {(isHealthy ? "succeeded" : "failed")}, in {work.Count} starts",
            ];
        }
    }

    private async Task ListenAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _app = builder.Build();
        var stopping = _app.Lifetime.ApplicationStopping;
        _app.Run(context => WorkAsync(context, stopping));
        await _app.StartAsync();
    }

    private async Task StopAsync()
    {
        await using var app = _app;
        _app = null;
        if (app is not null)
            await app.StopAsync();
    }

    private async Task WorkAsync(HttpContext context, CancellationToken stopping)
    {
        if (Begin(context.Request.Headers) is not ({ } work, var seconds))
            return;

        await using var leaving = context.RequestAborted.Register(NoteThatCallerLeft);
        await Delay(seconds, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var workerDies = work.Run.Trait == Trait.Bad || stopping.IsCancellationRequested;
        if (workerDies)
        {
            NoteThatCallerLeft();
            context.Abort();
        }

        lock (_lock)
        {
            work.EndMs = NowMs;
            work.IsDone = !workerDies;
        }

        void NoteThatCallerLeft()
        {
            lock (_lock)
                work.CallerLeftMs ??= NowMs;
        }
    }

    private (StartedWork Work, int Seconds)? Begin(IHeaderDictionary headers)
    {
        if (!decimal.TryParse(headers["X-Xcron-Scheduled-Time"], CultureInfo.InvariantCulture, out var dueSeconds))
            return null;
        lock (_lock)
        {
            var run = _record.Wanted.Find(
                run => run.Name == headers["X-Xcron-Task-Name"] && run.DueMs == dueSeconds * 1000);
            if (run is null)
                return null;
            var work = new StartedWork(run, NowMs);
            _record.Work.Add(work);
            return (work, _workSeconds[run]);
        }
    }
}
