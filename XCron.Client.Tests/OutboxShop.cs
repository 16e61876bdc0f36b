using System.Data.Common;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace XCron.Client.Tests;

/// <summary>The shop that <see cref="OutboxChainTests"/> starts as a process, and kills. It has no sweep.</summary>
internal static class OutboxShop
{
    private static readonly TimeSpan PayWithin = TimeSpan.FromSeconds(10);

    /// <summary>Takes the kind of the database, its connection string, and settings.</summary>
    public static async Task Main(string[] arguments)
    {
        var builder = WebApplication.CreateSlimBuilder(arguments[2..]);
        builder.Logging.ClearProviders();
        builder.Services.AddXCron();
        builder.Services.AddXCronOutbox(_ => Connect());
        var app = builder.Build();
        app.MapXCron("/jobs").MapPost("/cancel", CancelAsync)
            .AsJob("order/cancel", options: new() { JobHeartbeat = TimeSpan.FromSeconds(10) });
        app.MapPost("/orders/{id}", CreateAsync);
        app.MapPost("/orders/{id}/paid", PayAsync);
        await app.RunAsync();

        DbConnection Connect() => OutboxDatabase.Connect(arguments[0], arguments[1]);

        Task<string> CreateAsync(int id, bool fails, XCronOutbox outbox) => InTransactionAsync(async (run, open) =>
        {
            if (await run($"SELECT status FROM orders WHERE id = '{id}'") is [_])
                return "created";
            await run($"INSERT INTO orders VALUES ('{id}', 'unpaid', 0)");
            await outbox.ScheduleAsync(open, XCronTask.After(
                $"order/{id}", PayWithin, "order/cancel", new Order($"{id}", 1), new() { RetryFor = PayWithin * 100 }));
            return fails ? "rolled back" : "created";
        });

        Task<string> PayAsync(int id, XCronOutbox outbox) => InTransactionAsync(async (run, open) =>
        {
            await run($"UPDATE orders SET status = 'paid' WHERE id = '{id}' AND status = 'unpaid'");
            await outbox.DeleteAsync(open, $"order/{id}");
            return (await run($"SELECT status FROM orders WHERE id = '{id}'"))[0]!;
        });

        Task<string> CancelAsync(Order order) => InTransactionAsync(async (run, _) =>
        {
            await run($"INSERT INTO calls VALUES ({order.Id})");
            await run($"UPDATE orders SET status = 'cancelled' WHERE id = '{order.Id}' AND status = 'unpaid'");
            return "done";
        });

        async Task<string> InTransactionAsync(Func<Func<string, Task<List<string?>>>, DbTransaction, Task<string>> work)
        {
            await using var connection = Connect();
            await connection.OpenAsync();
            await using var transaction = await connection.BeginTransactionAsync();
            var result = await work(sql => OutboxDatabase.RunAsync(connection, transaction, sql), transaction);
            await (result == "rolled back" ? transaction.RollbackAsync() : transaction.CommitAsync());
            return result;
        }
    }
}
