using XCron.Client;

namespace Shop;

/// <summary>Cancels the orders that are not paid within 30 minutes.</summary>
internal sealed partial class Orders(Database db, ILogger logger)
{
    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();

    public void Map(IEndpointRouteBuilder app, IEndpointRouteBuilder jobs)
    {
        jobs.MapPost("/order/cancel", Cancel).AsJob("order/cancel");
        jobs.MapPost("/order/sweep", Sweep).AsJob("order/sweep", "@every 10m", new()
        {
            DoneWithin = TimeSpan.FromMinutes(30), OnlyLatest = true,
        });

        // These stand for your shop's API, which has its own login.
        app.MapPost("/orders", Create);
        app.MapPost("/orders/{id}/paid", Pay);
    }

    [LoggerMessage(LogLevel.Warning, "Order {Id} is left to the sweep: {Reason}")]
    private static partial void LogNoTask(ILogger logger, string id, string reason);

    private string Create(IXCronClient xcron)
    {
        var (id, expires) = (Guid.NewGuid().ToString(), Now + (30 * 60));
        db.Change("INSERT INTO orders VALUES (@1, 'unpaid', @2)", id, expires);

        // The order is stored by now, and the customer does not wait for xcron.
        _ = ScheduleAsync(xcron, id, DateTimeOffset.FromUnixTimeSeconds(expires));
        return id;
    }

    private async Task ScheduleAsync(IXCronClient xcron, string id, DateTimeOffset expires)
    {
        try
        {
            await xcron.ScheduleAtAsync(
                $"order/{id}/cancel", expires, "order/cancel", new Order(id),
                new() { RunIfPast = true, RetryFor = TimeSpan.FromDays(1) });
        }
        catch (XCronException failure)
        {
            LogNoTask(logger, id, failure.Message);
        }
    }

    private string Pay(string id) =>
        db.Change("UPDATE orders SET status = 'paid' WHERE id = @1 AND status <> 'cancelled'", id) == 1
            ? "paid"
            : "refund";

    /// <summary>The task of one order calls this. It can come twice, late, or after the payment.</summary>
    private void Cancel(Order order) =>
        db.Change("UPDATE orders SET status = 'cancelled' WHERE id = @1 AND status = 'unpaid'", order.Id);

    /// <summary>Finds the orders whose task was never created, or was lost.</summary>
    private string Sweep() =>
        db.Change("UPDATE orders SET status = 'cancelled' WHERE status = 'unpaid' AND expires <= @1", Now)
        + " cancelled";

    internal sealed record Order(string Id);
}
