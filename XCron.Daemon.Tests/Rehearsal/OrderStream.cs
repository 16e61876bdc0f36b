using System.Collections.Concurrent;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>Customers place up to ten orders a second. Most pay early, some at the last moment, some never.</summary>
internal sealed class OrderStream(Shop shop, Random random)
{
    public const int PaySeconds = 15;

    private const int Checkouts = 4;

    // What the payment of each order has answered, and when. Null if it has not been made, or has failed.
    private readonly ConcurrentDictionary<string, (string? Answer, long AtMs)> _payments = new();

    public bool IsDone => shop.Tables.Count("orders WHERE status = 'unpaid'") == 0;

    public Task RunUntilAsync(Task end) =>
        Task.WhenAll(Enumerable.Range(0, Checkouts).Select(_ => ServeAsync(new Random(random.Next()), end)));

    public void Judge(Diary diary)
    {
        var orders = shop.Tables.Read(
            "SELECT id, status, expires * 1000 FROM orders",
            static row => (Id: row.GetString(0), Status: row.GetString(1), ExpiresMs: row.GetInt64(2)));
        var counts = orders.CountBy(static order => order.Status).ToDictionary();
        diary.Note($"orders: {string.Join(' ', counts)}");
        var wrong = orders.Where(order => _payments.GetValueOrDefault(order.Id) switch
        {
            ("paid", _) => order.Status != "paid",
            ("refund", var atMs) => order.Status != "cancelled" || atMs < order.ExpiresMs,
            _ => order.Status == "unpaid",
        });

        Assert.That(wrong, Is.Empty, "each unpaid order is cancelled, none early, and no paid one");
        Assert.That(_payments.Keys.Except(orders.Select(static order => order.Id)), Is.Empty, "no order is lost");
        Assert.That(counts.Values, Has.Count.AtLeast(2).And.All.AtLeast(100), "the shop has had customers");
    }

    private async Task ServeAsync(Random own, Task end)
    {
        List<Task> paying = [];
        while (!end.IsCompleted)
        {
            await SoakTime.Delay(own.NextDouble() * 0.8, default);
            if (await shop.PostAsync("/orders") is not { } id)
                continue;

            _payments[id] = default;
            var tenth = own.Next(10);
            if (tenth < 8)
                paying.Add(PayAsync(id, (2 * own.NextDouble()) + (tenth == 0 ? PaySeconds - 1.5 : 0)));
        }

        await Task.WhenAll(paying);
    }

    private async Task PayAsync(string id, double afterSeconds)
    {
        await SoakTime.Delay(afterSeconds, default);
        _payments[id] = (await shop.PostAsync($"/orders/{id}/paid"), SoakTime.NowMs);
    }
}
