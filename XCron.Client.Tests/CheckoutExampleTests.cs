using System.Data.Common;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orders = global::Shop.Orders;

namespace XCron.Client.Tests;

/// <summary>The checkout of the manual, with a connection that breaks.</summary>
internal sealed class CheckoutExampleTests
{
    /// <summary>The beginning, the order, its two lines, the row of the outbox, and the commit.</summary>
    private const int Statements = 6;

    [Test]
    public async Task An_order_is_stored_once_with_its_lines_and_its_task([Range(1, Statements)] int breaksAfter)
    {
        await using var file = new OutboxDatabase("sqlite", port: 0);
        await using var connection = (SqliteConnection)file.Connect();
        await file.RunAsync(Read("docs/examples/csharp/tables.sql"));
        var line = new BreakingLine(breaksAfter);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddXCron(static options => options.Enabled = false);
        builder.Services.AddXCronOutbox(_ => file.Connect());
        await using var app = builder.Build();
        await using var store = new Orders.Store(new DbContextOptionsBuilder<Orders.Store>().AddInterceptors(line)
            .UseSqlite(connection, static sqlite => sqlite.ExecutionStrategy(static all => new Retries(all))).Options);

        var id = await Orders.CreateAsync(store, app.Services.GetRequiredService<XCronOutbox>(), app.Configuration);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(line.HasBroken);
        Assert.That(await file.RunAsync("SELECT id FROM orders"), Is.EqualTo([id]));
        Assert.That(await file.RunAsync("SELECT orderId FROM lines"), Is.EqualTo([id, id]));
        Assert.That(await file.RunAsync("SELECT name FROM xcron_outbox"), Is.EqualTo([$"order/{id}/cancel"]));
        Assert.That(store.ChangeTracker.HasChanges(), Is.False);
    }

    [Test]
    public void The_readme_has_the_same_code()
    {
        var shown = Read("XCron.Client/README.md").Split("// With EnableRetryOnFailure")[1].Split("```")[0];

        Assert.That(Read("docs/examples/csharp/Orders.cs"), Does.Contain(shown));
    }

    private static string Read(string path) =>
        Regex.Replace(File.ReadAllText(Path.Join(OutboxDatabase.Root, path)), @"\s+", " ");

    /// <summary>What EnableRetryOnFailure installs for a database server.</summary>
    private sealed class Retries(ExecutionStrategyDependencies all) : ExecutionStrategy(all, 3, TimeSpan.Zero)
    {
        protected override bool ShouldRetryOn(Exception exception) => exception is IOException;
    }

    /// <summary>Fails once, when a statement has had its effect.</summary>
    private sealed class BreakingLine(int breaksAfter) : IDbCommandInterceptor, IDbTransactionInterceptor
    {
        private int _statements;

        public bool HasBroken => _statements >= breaksAfter;

        public ValueTask<DbTransaction> TransactionStartedAsync(
            DbConnection connection, TransactionEndEventData eventData, DbTransaction result,
            CancellationToken cancellationToken) => Pass(result);

        public ValueTask<DbDataReader> ReaderExecutedAsync(
            DbCommand command, CommandExecutedEventData eventData, DbDataReader result,
            CancellationToken cancellationToken) => Pass(result);

        // EF Core does not see the insert of the outbox, which comes just before this.
        public ValueTask<InterceptionResult> TransactionCommittingAsync(
            DbTransaction transaction, TransactionEventData eventData, InterceptionResult result,
            CancellationToken cancellationToken) => Pass(result);

        public Task TransactionCommittedAsync(
            DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken) =>
            Pass(0).AsTask();

        private ValueTask<T> Pass<T>(T result)
        {
            if (++_statements != breaksAfter)
                return ValueTask.FromResult(result);
            (result as IDisposable)?.Dispose();
            throw new IOException("The connection is broken.");
        }
    }
}
