using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using XCron.Client;

namespace Shop;

/// <summary>Cancels the orders that are not paid in time. Program.cs registers the outbox.</summary>
internal static class Orders
{
    private static long Now => TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();

    public static void Map(IEndpointRouteBuilder app, IEndpointRouteBuilder jobs)
    {
        jobs.MapPost("/order/cancel", CancelAsync).AsJob("order/cancel");
        jobs.MapPost("/order/sweep", SweepAsync).AsJob("order/sweep");

        // These stand for your shop's API, which has its own login.
        app.MapPost("/orders", CreateAsync);
        app.MapPost("/orders/{id}/extend", ExtendAsync);
        app.MapPost("/orders/{id}/paid", PayAsync);
    }

    /// <summary>The order and its task are stored together or not at all, and no customer waits for xcron.</summary>
    public static async Task<string> CreateAsync(Store db, XCronOutbox outbox, IConfiguration settings)
    {
        var order = new Order
        {
            Id = Guid.NewGuid().ToString(),
            Status = "unpaid",
            Expires = Now + settings.GetValue("PAY_SECONDS", 1800),
            Lines = [new() { Item = 42 }, new() { Item = 43 }],
        };
        var task = TaskOf(order.Id, order.Expires);

        // With EnableRetryOnFailure, EF Core repeats the transaction if the connection breaks. So it must not take the
        // order and its lines for saved before the commit. If the commit gets no answer, it looks for the order.
        db.Orders.Add(order);
        await db.Database.CreateExecutionStrategy().ExecuteInTransactionAsync(
            async () =>
            {
                await db.SaveChangesAsync(acceptAllChangesOnSuccess: false);
                await outbox.ScheduleAsync(db.Database.CurrentTransaction!.GetDbTransaction(), task);
            },
            verifySucceeded: () => db.Orders.AnyAsync(stored => stored.Id == order.Id));
        db.ChangeTracker.AcceptAllChanges();
        return order.Id;
    }

    /// <summary>The update locks the order, so the tasks of two extensions reach xcron in the right sequence.</summary>
    private static async Task<string> ExtendAsync(string id, Store db, XCronOutbox outbox, IConfiguration settings)
    {
        var expires = Now + settings.GetValue("PAY_SECONDS", 1800);
        return await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            var changed =
                await Unpaid(db, id).ExecuteUpdateAsync(change => change.SetProperty(order => order.Expires, expires));
            if (changed == 0)
                return "too late";

            await outbox.ScheduleAsync(transaction.GetDbTransaction(), TaskOf(id, expires));
            await transaction.CommitAsync();
            return "extended";
        });
    }

    private static async Task<string> PayAsync(string id, Store db) =>
        await SetAsync(db.Orders.Where(order => order.Id == id && order.Status != "cancelled"), "paid") == 1
            ? "paid"
            : "refund";

    /// <summary>The task of one order calls this. It can come twice, late, or after a payment or extension.</summary>
    private static async Task CancelAsync(Expiry expiry, Store db, XCronOutbox outbox)
    {
        await SetAsync(Unpaid(db, expiry.Id).Where(order => order.Expires == expiry.Expires), "cancelled");
        if (await Unpaid(db, expiry.Id).SingleOrDefaultAsync() is not { } extended)
            return;

        // An order that is still unpaid has another time. Make sure that it has a task for that time.
        await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await outbox.ScheduleAsync(transaction.GetDbTransaction(), TaskOf(extended.Id, extended.Expires));
            await transaction.CommitAsync();
        });
    }

    /// <summary>It has no schedule. Run it after you have restored a backup of xcron or of the shop.</summary>
    private static async Task<string> SweepAsync(Store db) =>
        await SetAsync(db.Orders.Where(order => order.Status == "unpaid" && order.Expires <= Now), "cancelled")
        + " cancelled";

    private static XCronTask TaskOf(string id, long expires) => XCronTask.At(
        $"order/{id}/cancel", DateTimeOffset.FromUnixTimeSeconds(expires), "order/cancel", new Expiry(id, expires),
        new() { Replace = true });

    private static IQueryable<Order> Unpaid(Store db, string id) =>
        db.Orders.Where(order => order.Id == id && order.Status == "unpaid");

    private static Task<int> SetAsync(IQueryable<Order> orders, string status) =>
        orders.ExecuteUpdateAsync(change => change.SetProperty(order => order.Status, status));

    internal sealed record Expiry(string Id, long Expires);

    internal sealed class Order
    {
        public required string Id { get; init; }

        public required string Status { get; init; }

        public long Expires { get; init; }

        public List<Line> Lines { get; init; } = [];
    }

    internal sealed class Line
    {
        public long Id { get; init; }

        public long Item { get; init; }
    }

    internal sealed class Store(DbContextOptions<Store> options) : DbContext(options)
    {
        public DbSet<Order> Orders => Set<Order>();

        public DbSet<Line> Lines => Set<Line>();
    }
}
