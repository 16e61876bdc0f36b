using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>Two shops, a database and xcron, each in its own process, which is killed in turn.</summary>
[Category("Release")]
[Category("Slow")]
[Category("EndToEnd")]
internal sealed class OutboxChainTests
{
    private const int Orders = 10_000;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    [TestCase("postgresql")]
    [TestCase("mariadb")]
    [TestCase("mysql")]
    public async Task Every_unpaid_order_is_cancelled_and_none_that_was_rolled_back_is_called(string kind)
    {
        await using var db = new OutboxDatabase(kind, FreePorts.Take(1)[0]);
        await db.CreateAsync();
        await db.RunAsync("CREATE TABLE calls (id INT)");
        await using var xcron = await Shop.StartServerAsync();
        var urls = FreePorts.Take(2).Select(static port => $"http://127.0.0.1:{port}").ToArray();
        var shops = Array.ConvertAll(urls, StartShop);
        using var limit = new CancellationTokenSource(Limit);
        using var http = new HttpClient();
        var outcomes = new ConcurrentDictionary<int, string>();
        try
        {
            var together = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = limit.Token };
            await Task.WhenAll(Parallel.ForAsync(0, Orders, together, OrderAsync), KillInTurnAsync());
            while (await db.RunAsync("SELECT status FROM orders WHERE status = 'unpaid' LIMIT 1") is not [])
                await PauseAsync();
        }
        finally
        {
            Array.ForEach(shops, static shop => shop.Kill());
            await xcron.KillAsync();
            Directory.Delete(xcron.Directory, recursive: true);
        }

        // A payment that has waited for a restart can be too late.
        var expected = outcomes.Where(static one => one.Value != "rolled back")
            .Select(static one => $"{one.Key} {(one.Value == "paid" ? "paid" : "cancelled")}");
        var stored = await db.RunAsync("SELECT CONCAT(TRIM(id), ' ', status) FROM orders");
        var called = await db.RunAsync("SELECT id FROM calls");
        await TestContext.Out.WriteLineAsync(
            $"{string.Join(", ", outcomes.CountBy(static one => one.Value))}; {called.Count} calls");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(stored.Order(), Is.EqualTo(expected.Order()));
        Assert.That(called.Except(stored.Select(static row => row!.Split(' ')[0])), Is.Empty);
        Assert.That(outcomes.Values.Distinct(), Is.SupersetOf(["paid", "created", "rolled back"]));

        Process StartShop(string url) => Process.Start("dotnet",
        [
            typeof(OutboxShop).Assembly.Location, kind, db.ConnectionString, $"--urls={url}",
            $"--XCron:Servers={xcron.HttpAddress}", $"--XCron:CallbackUrl={url}",
            $"--XCron:SigningSecrets={Shop.Secret}",
        ]);

        Task PauseAsync() => Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System, limit.Token);

        async ValueTask OrderAsync(int id, CancellationToken stop)
        {
            var outcome = await PostAsync(id / 2, $"/orders/{id}?fails={id % 20 == 1}");
            outcomes[id] = id % 2 == 0 ? await PostAsync((id / 2) + 1, $"/orders/{id}/paid") : outcome;
        }

        // Like a load balancer, it tries the other shop after a failure.
        async Task<string> PostAsync(int shop, string path)
        {
            for (var attempt = 0; ; attempt++)
            {
                try
                {
                    using var response = await http.PostAsync(new Uri(urls[(shop + attempt) % 2] + path), null);
                    return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
                }
                catch (Exception failure) when (failure is HttpRequestException or SocketException)
                {
                    await (attempt % 2 == 0 ? Task.CompletedTask : PauseAsync());
                }
            }
        }

        async Task KillInTurnAsync()
        {
            Func<Task>[] steps =
            [
                () => RestartShopAsync(0), () => RestartAsync(db.KillAsync, db.StartAsync), xcron.KillAsync,
                () => RestartShopAsync(1), () => Task.Run(() => xcron.Start()), () => RestartShopAsync(0),
            ];
            foreach (var (done, step) in steps.Index())
            {
                while (outcomes.Count < Orders * (done + 1) / (steps.Length + 1))
                    await PauseAsync();
                await step();
            }
        }

        async Task RestartShopAsync(int shop)
        {
            shops[shop].Kill();
            await shops[shop].WaitForExitAsync();
            shops[shop] = StartShop(urls[shop]);
        }

        static async Task RestartAsync(Func<Task> kill, Func<Task> start)
        {
            await kill();
            await start();
        }
    }
}
