using System.Globalization;
using System.Net;
using static bench.Harness.TimedCases;

namespace bench.Recipes;

/// <summary>
/// A web server on loopback with a fixed number of workers. An order with the query "?poison" always gets 500, and one
/// with "?hang" never gets a response. The path /price is always answered at once. Thread-safe.
/// </summary>
internal sealed class TroubledService : IAsyncDisposable
{
    private const double HangMs = 3_600_000;

    private static readonly TimeProvider Time = TimeProvider.System;

    private readonly WebApplication _app;
    private readonly Lock _lock = new();
    private readonly List<Request> _requests = [];
    private readonly HashSet<long> _served = [];
    private readonly double[] _freeAtMs;
    private readonly double _workMs;
    private volatile Trouble _trouble;

    // Written under the lock, and read without it.
    private volatile int _firstAttempts;
    private volatile int _servedTasks;

    private TroubledService(WebApplication app, int workers, double workMs) =>
        (_app, _freeAtMs, _workMs) = (app, new double[workers], workMs);

    public string Url => _app.Urls.First();

    public double PerSecond => _freeAtMs.Length * 1000 / _workMs;

    public Trouble Trouble
    {
        get => _trouble;
        set => _trouble = value;
    }

    public int FirstAttempts => _firstAttempts;

    public int ServedTasks => _servedTasks;

    /// <summary>Those that have ended, in that order.</summary>
    public Request[] Requests
    {
        get
        {
            lock (_lock)
                return [.. _requests];
        }
    }

    public static async Task<TroubledService> StartAsync(int workers, double workMs, Trouble trouble, int port = 0)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        var service = new TroubledService(builder.Build(), workers, workMs) { Trouble = trouble };
        service._app.Run(service.RespondAsync);
        await service._app.StartAsync();
        return service;
    }

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private async Task RespondAsync(HttpContext context)
    {
        var (request, startMs) = (context.Request, NowMs);
        var dueMs = 1000 * double.Parse(request.Headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture);
        var task = long.Parse(request.Headers["X-Xcron-Task-Id"]!, CultureInfo.InvariantCulture);
        string? name = request.Headers["X-Xcron-Task-Name"];
        var isRetry = request.Headers["X-Xcron-Attempt"] != "1";
        var (status, endMs) = request.Path == "/price" ? (200, startMs)
            : request.Query.ContainsKey("hang") ? (504, startMs + HangMs)
            : request.Query.ContainsKey("poison") ? (500, startMs)
            : Take(startMs);
        await Task.Delay(TimeSpan.FromMilliseconds(endMs - startMs), Time, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        var isServed = status == 200 && !context.RequestAborted.IsCancellationRequested;
        context.Response.StatusCode = status;
        lock (_lock)
        {
            _requests.Add(new Request(task, name, isRetry, isServed, dueMs, startMs, NowMs, endMs));
            _firstAttempts += isRetry ? 0 : 1;
            _servedTasks += isServed && _served.Add(task) ? 1 : 0;
        }
    }

    private (int Status, double EndMs) Take(double nowMs)
    {
        lock (_lock)
        {
            var worker = Array.IndexOf(_freeAtMs, _freeAtMs.Min());
            return Trouble switch
            {
                Trouble.Hangs => (504, nowMs + HangMs),
                Trouble.Down => (503, nowMs),
                Trouble.Refuses when _freeAtMs[worker] > nowMs => (503, nowMs),
                _ => (200, _freeAtMs[worker] = Math.Max(nowMs, _freeAtMs[worker]) + _workMs),
            };
        }
    }

    /// <summary>
    /// Its times are Unix milliseconds. It is served if it got 200 while xcron still waited. Otherwise its work can end
    /// later than the request.
    /// </summary>
    internal readonly record struct Request(
        long Task, string? Name, bool IsRetry, bool IsServed, double DueMs, double StartMs, double EndMs,
        double WorkEndMs);
}

internal enum Trouble
{
    /// <summary>It answers 503 while all workers are busy.</summary>
    Refuses,

    /// <summary>It queues all requests, and also works on those that have timed out.</summary>
    Queues,
    Down,
    Hangs,
}
