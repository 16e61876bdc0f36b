using System.Collections.Concurrent;
using System.Net;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Orders with retry.for whose shop is down during an upgrade. Some have failed, some have not had their turn, and
/// some are paused.
/// </summary>
internal sealed class WaitingOrders(CallbackReceiver shop) : IAsyncDisposable
{
    private const int Orders = 300;
    private const int Paused = 20;

    /// <summary>The wait of an order grows while its shop is down.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private readonly ConcurrentQueue<Callback> _done = new();
    private readonly List<string> _ids = [];

    public static async Task<WaitingOrders> BeginAsync(DaemonProcess old)
    {
        var shop = await CallbackReceiver.StartAsync();
        shop.Answer = static _ => HttpStatusCode.ServiceUnavailable;
        var orders = new WaitingOrders(shop);
        for (var number = 0; number < Orders; number++)
        {
            var created = await old.CallAsync("createTask", $$"""
                {"type":2,"format":"+0s","name":"order/{{number}}","retry":{"for":"1h"},
                 "callback":{"url":"{{shop.Url}}/cancel"} }
                """);
            orders._ids.Add($"{created.GetProperty("task_id")}");
        }

        await shop.WaitForAsync(Paused);
        await orders.ChangePausedAsync(old, "pauseTask");
        return orders;
    }

    /// <summary>The shop comes back. Each order must then be done once, as the run that it was before.</summary>
    public async Task FinishAsync(DaemonProcess upgraded)
    {
        shop.Answer = callback =>
        {
            _done.Enqueue(callback);
            return HttpStatusCode.OK;
        };
        await UntilDoneAsync(Orders - Paused);
        Assert.That(_done.Select(static one => one.TaskId), Has.None.AnyOf([.. PausedIds]), "they are still paused");
        await ChangePausedAsync(upgraded, "resumeTask");
        await UntilDoneAsync(Orders);

        Assert.That(_done.Select(static one => one.TaskId).Order(), Is.EqualTo(_ids.Order()));
        Assert.That(shop.Callbacks.Select(static one => one.RunId).Distinct().Count(), Is.EqualTo(Orders));
        Console.WriteLine($"{Orders} orders waited for their shop meanwhile, and each was done once");
    }

    public ValueTask DisposeAsync() => shop.DisposeAsync();

    /// <summary>Half of them are the first orders, which have failed, and half are the last.</summary>
    private IEnumerable<string> PausedIds => _ids.Take(Paused / 2).Concat(_ids.TakeLast(Paused / 2));

    private async Task ChangePausedAsync(DaemonProcess node, string call)
    {
        foreach (var id in PausedIds)
            await node.CallAsync(call, $$"""{"task_id":"{{id}}"}""");
    }

    private async Task UntilDoneAsync(int count)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (_done.Count < count)
        {
            Assert.That(limit.IsCancellationRequested, Is.False, $"{_done.Count} of {count} orders are done");
            await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System);
        }
    }
}
