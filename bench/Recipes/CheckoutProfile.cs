using System.Data.Common;
using System.Globalization;
using bench.Harness;
using Npgsql;
using XCron.Client;
using XCron.Client.Tests;

namespace bench.Recipes;

/// <summary>
/// Lets 2,000 orders expire at once in a shop with 10 connections, while customers check out. It compares a job with a
/// plain handler, first with a database that works, and then with one that is down.
/// </summary>
internal sealed class CheckoutProfile(string database, bool isJob)
{
    private const string Usage = "usage: checkouts [--orders N] [--server PATH]";
    private const string Secret = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

    private static readonly TimeSpan CustomerPause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();

    // Guarded by _gate.
    private int _calls;
    private int _done;
    private int _working;
    private int _mostWorking;

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--orders") is not { } options)
            return 2;
        await using var db = new OutboxDatabase("postgresql", ServerProcess.FreePorts(1)[0]);
        await db.CreateAsync();
        var database = new NpgsqlConnectionStringBuilder(db.ConnectionString) { MaxPoolSize = 10 }.ToString();
        foreach (var isDown in (bool[])[false, true])
        {
            await (isDown ? db.KillAsync() : Task.CompletedTask);
            foreach (var isJob in (bool[])[false, true])
                await new CheckoutProfile(database, isJob).MeasureAsync(options, isDown);
        }

        return 0;
    }

    private async Task MeasureAsync(ProfileOptions options, bool isDown)
    {
        var orders = options.Number("--orders", 2000);
        using var server = ServerProcess.Daemons(1, options.Server, "--callback.signing_secrets", Secret)[0];
        await using var shop = ShopOf(server);
        await shop.StartAsync();
        var (due, retry) = (TimeProvider.System.GetUtcNow().AddSeconds(3), TimeSpan.FromDays(1));
        await shop.Services.GetRequiredService<IXCronClient>().ScheduleManyAsync(Enumerable.Range(0, orders).Select(
            order => XCronTask.At(
                $"order/{order}", due, isJob ? "cancel" : "/jobs/cancel", options: new() { RetryFor = retry })));

        List<Task<bool>> checkouts = [];
        while (isDown ? TimeProvider.System.GetUtcNow() < due + Outage : Volatile.Read(ref _done) < orders)
        {
            checkouts.Add(TryCheckOutAsync());
            await Task.Delay(CustomerPause, TimeProvider.System);
        }

        var seconds = (TimeProvider.System.GetUtcNow() - due).TotalSeconds;
        var failed = (await Task.WhenAll(checkouts)).Count(static isOk => !isOk);
        var story = $"{(isJob ? "job" : "plain handler")}, database {(isDown ? "down" : "up")}";
        Figures.Note($"{story}, calls", _calls, Unit.Number);
        Figures.Note($"{story}, failed checkouts", failed, Unit.Number);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{story}: {_calls} calls in "
            + $"{seconds:F1} s, at most {_mostWorking} at once; {failed} of {checkouts.Count} checkouts failed"));
        await shop.StopAsync();
    }

    private WebApplication ShopOf(ServerProcess server)
    {
        var url = $"http://127.0.0.1:{ServerProcess.FreePorts(1)[0]}";
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(url);
        builder.Services.AddXCron(options => (options.Servers, options.CallbackUrl, options.SigningSecrets) =
            ([$"http://127.0.0.1:{server.Port}"], url, [Secret]));
        var shop = builder.Build();
        var handler = shop.MapXCron("/jobs").MapPost("/cancel", CancelAsync);
        if (isJob)
            handler.AsJob("cancel");
        return shop;
    }

    private async Task CancelAsync()
    {
        lock (_gate)
            (_calls, _mostWorking) = (_calls + 1, Math.Max(_mostWorking, ++_working));
        try
        {
            await WorkAsync(CancellationToken.None);
            lock (_gate)
                _done++;
        }
        finally
        {
            lock (_gate)
                _working--;
        }
    }

    private async Task<bool> TryCheckOutAsync()
    {
        using var patience = new CancellationTokenSource(Patience, TimeProvider.System);
        try
        {
            await WorkAsync(patience.Token);
            return true;
        }
        catch (Exception failure) when (failure is OperationCanceledException or DbException)
        {
            return false;
        }
    }

    private async Task WorkAsync(CancellationToken untilConnected)
    {
        await using var connection = new NpgsqlConnection(database);
        await connection.OpenAsync(untilConnected);
        await OutboxDatabase.RunAsync(connection, transaction: null, "SELECT 1 FROM pg_sleep(0.05)");
    }
}
