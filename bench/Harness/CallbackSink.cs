using System.Collections.Concurrent;
using System.Globalization;
using System.Net;

namespace bench.Harness;

/// <summary>A web server on loopback that returns 200 and records how late each callback arrives.</summary>
internal sealed class CallbackSink : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly ConcurrentQueue<(long Task, long LateMs)> _arrivals = new();
    private int _count;

    private CallbackSink(WebApplication app) => _app = app;

    public string Url { get; private set; } = "";

    /// <summary>The number of callbacks so far.</summary>
    public int Count => Volatile.Read(ref _count);

    public static async Task<CallbackSink> StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var sink = new CallbackSink(builder.Build());
        sink._app.Run(sink.Receive);
        await sink._app.StartAsync();
        sink.Url = sink._app.Urls.First() + "/";
        return sink;
    }

    /// <summary>Waits until the given number of callbacks has arrived, but not longer than the given time.</summary>
    public async Task WaitForAsync(int count, TimeSpan atMost)
    {
        var start = TimeProvider.System.GetTimestamp();
        while (Volatile.Read(ref _count) < count && TimeProvider.System.GetElapsedTime(start) < atMost)
            await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System);
    }

    /// <summary>Returns how many milliseconds late the callbacks arrived, sorted.</summary>
    public long[] Lateness() => LatenessSince(0);

    /// <summary>Returns the same without the first callbacks.</summary>
    public long[] LatenessSince(int first) =>
        [.. _arrivals.Skip(first).Select(static arrival => arrival.LateMs).Order()];

    /// <summary>Returns how late the task with the lowest id has arrived.</summary>
    public long LatenessOfOldest() => _arrivals.Min().LateMs;

    /// <summary>Receives one request, which is not counted.</summary>
    public async Task WarmUpAsync()
    {
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Add("X-Xcron-Scheduled-Time", "0");
        client.DefaultRequestHeaders.Add("X-Xcron-Task-Id", "0");
        using var answer = await client.PostAsync(new Uri(Url), null);
        _arrivals.Clear();
        Volatile.Write(ref _count, 0);
    }

    /// <summary>Returns how many different tasks were called.</summary>
    public int CountTasks() => _arrivals.DistinctBy(static arrival => arrival.Task).Count();

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private Task Receive(HttpContext context)
    {
        var nowMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        var due = decimal.Parse(context.Request.Headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture);
        var task = long.Parse(context.Request.Headers["X-Xcron-Task-Id"]!, CultureInfo.InvariantCulture);
        _arrivals.Enqueue((task, nowMs - (long)(due * 1000)));
        Interlocked.Increment(ref _count);
        return Task.CompletedTask;
    }
}
