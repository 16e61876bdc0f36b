using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>An application with a group of jobs, beside a real server.</summary>
internal sealed class Shop : IAsyncDisposable
{
    public static readonly string Secret = CallbackSignatureTests.NewSecret(11);

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    public Shop(
        DaemonProcess server,
        string? set,
        Action<XCronOptions>? configure = null,
        Action<IServiceCollection>? add = null)
    {
        var url = Url = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(Log);
        builder.WebHost.UseUrls(url);
        builder.Services.AddSingleton<TimeProvider>(new ShortPauses()).AddHealthChecks().AddXCronCheck();
        builder.Services.AddXCron(options =>
        {
            (options.Servers, options.SigningSecrets) = ([server.HttpAddress], [Secret]);
            (options.CallbackUrl, options.Set, options.Worker) = (url, set, "w");
            configure?.Invoke(options);
        });
        add?.Invoke(builder.Services);
        Application = builder.Build();
        Jobs = Application.MapXCron("/jobs");
    }

    /// <summary>Where it listens.</summary>
    public string Url { get; }

    public XCronOutbox Outbox => Application.Services.GetRequiredService<XCronOutbox>();

    public WarningLog Log { get; } = new();

    public ConcurrentQueue<string> Received { get; } = [];

    public WebApplication Application { get; }

    public RouteGroupBuilder Jobs { get; }

    public IXCronClient Client => Application.Services.GetRequiredService<IXCronClient>();

    public static async Task<DaemonProcess> StartServerAsync()
    {
        var directory = Directory.CreateTempSubdirectory("xcron-client-").FullName;
        var server = new DaemonProcess(directory, Ports.Free(), "--callback.signing_secrets", Secret);
        server.Start();
        await server.WaitUntilReadyAsync();
        return server;
    }

    public void Receive(XCronRun run)
    {
        run.Log("received");
        Received.Enqueue(run.TaskName);
    }

    public async Task StartAsync(HealthStatus status, string text)
    {
        await Application.StartAsync();
        await UntilAsync(status, text);
    }

    public Task<HealthReportEntry> UntilAsync(HealthStatus status, string text) => EventuallyAsync(
        async () => (await Application.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync())
            .Entries["xcron"],
        check => check.Status == status && check.Description!.Contains(text),
        static check => check.Description);

    public async Task<XCronStoredRun> RunOfAsync(string task, XCronRunStatus status) => (await EventuallyAsync(
        async () => await Client.ListRunsAsync(new() { TaskName = task }).FirstOrDefaultAsync(),
        run => run?.Status == status,
        static run => run?.Json))!;

    public async ValueTask DisposeAsync()
    {
        await Application.DisposeAsync();
        Log.Dispose();
    }

    public static async Task<T> EventuallyAsync<T>(Func<Task<T>> read, Func<T, bool> holds, Func<T, object?> show)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            var value = await read();
            if (holds(value))
                return value;
            Assert.That(TimeProvider.System.GetElapsedTime(start), Is.LessThan(Limit), $"{show(value)}");
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System);
        }
    }

    /// <summary>The wait between two looks at the set passes at once.</summary>
    private sealed class ShortPauses : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(
                callback, state, dueTime.TotalSeconds is 20 or >= 60 ? TimeSpan.FromSeconds(0.1) : dueTime, period);
    }
}
