using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;

namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// Orders with retry.for, and a service that is in trouble about half of the time. Each order must be done, and is
/// called again afterwards only if a fault of xcron explains it. Thread-safe.
/// </summary>
internal sealed class SoakOutages(SoakClient client, int seed, CancellationToken stop)
{
    public const string Path = "/orders/cancel";

    private const int OrdersPerSecond = 4;
    private const int TimeoutSeconds = 5;
    private const int GapWhenFullMs = 500;

    /// <summary>A retry waits for at most five minutes.</summary>
    private static readonly TimeSpan SettleLimit = TimeSpan.FromMinutes(6);

    private readonly ConcurrentQueue<string> _created = new();
    private readonly ConcurrentQueue<OrderCall> _calls = new();
    private readonly Lock _gate = new();
    private volatile Health _health;
    private long _busyUntilMs;
    private int _troubles;

    private enum Health
    {
        Working,
        Down,
        Full,
        Hanging,
        Breaking,
    }

    /// <summary>A sentence for each broken promise.</summary>
    public static IEnumerable<string> Check(
        IEnumerable<string> created, IReadOnlyCollection<OrderCall> calls, IReadOnlyCollection<FaultWindow> windows)
    {
        foreach (var task in NotDone(created, calls))
            yield return $"order {task} was never done";
        foreach (var order in calls.OrderBy(static call => call.AtMs).GroupBy(static call => call.TaskId))
        {
            foreach (var (call, next) in order.Zip(order.Skip(1)))
            {
                if (call.RunId != next.RunId)
                    yield return $"order {order.Key} was sent as {call.RunId} and as {next.RunId}";

                // The budget can delay the second call, so only a fault around the first one explains it.
                var recordedByMs = Math.Min(next.AtMs, call.AtMs + (TimeoutSeconds * 1000));
                if (call.IsDone && !SoakChecker.IsExcused(windows, call.AtMs, recordedByMs))
                    yield return $"order {order.Key} was sent again {next.AtMs - call.AtMs} ms after its success";
            }
        }
    }

    public Task RunAsync(string receiverUrl, TimeSpan howLong)
    {
        var endMs = SoakTime.NowMs + (long)howLong.TotalMilliseconds;
        return Task.WhenAll(CreateAsync(receiverUrl, endMs), MakeTroubleAsync(endMs));
    }

    public async Task ReceiveAsync(HttpContext context, long atMs)
    {
        var (health, headers) = (_health, context.Request.Headers);
        var isDone = health == Health.Working || (health == Health.Full && HasRoom(atMs));
        _calls.Enqueue(new OrderCall($"{headers["X-Xcron-Task-Id"]}", $"{headers["X-Xcron-Run-Id"]}", atMs, isDone));
        context.Response.StatusCode = isDone ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        if (health == Health.Breaking)
            context.Abort();
        if (health == Health.Hanging)
            await SoakTime.Delay(2 * TimeoutSeconds, context.RequestAborted);
    }

    public async Task SettleAsync()
    {
        var endMs = SoakTime.NowMs + SettleLimit.TotalMilliseconds;
        while (SoakTime.NowMs < endMs && NotDone(_created, _calls).Any())
            await SoakTime.Delay(0.5, stop);
    }

    public IEnumerable<string> Check(IReadOnlyCollection<FaultWindow> windows) => Check(_created, _calls, windows);

    public override string ToString() =>
        $"orders {_created.Count}, troubles {_troubles}, failed calls {_calls.Count(static call => !call.IsDone)}";

    private static IEnumerable<string> NotDone(IEnumerable<string> created, IEnumerable<OrderCall> calls) =>
        created.Except(calls.Where(static call => call.IsDone).Select(static call => call.TaskId));

    private async Task CreateAsync(string receiverUrl, long endMs)
    {
        var task = $$"""
            {"type":2, "format":"+2s", "retry":{"for":"24h"},
             "callback":{"url":"{{receiverUrl}}{{Path}}", "timeout":{{TimeoutSeconds}} } }
            """;
        while (SoakTime.NowMs < endMs)
        {
            if (await client.PostAsync("createTask", task) is { Ending: Ending.Done } answer)
                _created.Enqueue(answer.Data.GetProperty("task_id").GetString()!);
            await SoakTime.Delay(1.0 / OrdersPerSecond, stop);
        }
    }

    private async Task MakeTroubleAsync(long endMs)
    {
        var (random, kinds) = (new Random(seed), Enum.GetValues<Health>()[1..]);
        while (SoakTime.NowMs < endMs)
        {
            _health = kinds[_troubles++ % kinds.Length];
            await WaitAsync();
            _health = Health.Working;
            await WaitAsync();
        }

        Task WaitAsync() => SoakTime.Delay(Math.Clamp((endMs - SoakTime.NowMs) / 1000.0, 0, random.Next(10, 90)), stop);
    }

    private bool HasRoom(long atMs)
    {
        lock (_gate)
        {
            if (atMs < _busyUntilMs)
                return false;
            _busyUntilMs = atMs + GapWhenFullMs;
            return true;
        }
    }
}

/// <summary>A call of an order, and whether the service has done it.</summary>
internal sealed record OrderCall(string TaskId, string RunId, long AtMs, bool IsDone);
