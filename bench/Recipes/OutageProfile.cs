using bench.Harness;
using static bench.Harness.TimedCases;
using static bench.Recipes.TroubledService;

namespace bench.Recipes;

/// <summary>Measures how orders with retry.for treat a service that is down, full, hanging or wrong.</summary>
internal sealed class OutageProfile(ServerProcess[] servers, HttpClient client)
{
    private const string Usage =
        "usage: outage [--case 1..8] [--nodes N] [--turns N] [--seconds N] [--tasks N] [--server PATH]";

    private const string ForADay = """ "retry":{"for":"24h"},""";

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = ProfileOptions.Read(arguments, Usage, "--case", "--nodes", "--turns", "--seconds", "--tasks");
        if (options is null)
            return 2;

        (string Title, Func<OutageProfile, Task<Figure[]>> Measure)[] cases =
        [
            ("a backlog after an outage", profile => profile.DownAsync(options.Number("--seconds", 120))),
            ("503 beyond 400 a second", static profile => profile.FullAsync(Trouble.Refuses, 20, workMs: 50, 5000)),
            ("timeouts beyond 40 a second", static profile => profile.FullAsync(Trouble.Queues, 4, workMs: 100, 500)),
            ("1,500 orders always get 500", static profile => profile.PoisonAsync()),
            ("/cancel hangs, with a timeout of 5 s", static profile => profile.HangAsync()),
            ("many orders fail once", profile => profile.ManyAsync(options.Number("--tasks", 1_000_000))),
            ("2 % of the orders hang", profile => profile.SomeHangAsync(options.Number("--seconds", 600))),
            ("a healthy burst", profile => profile.HealthyAsync(options.Number("--tasks", 30_000))),
        ];
        await MeasureAsync(options, cases, static (servers, client) => new OutageProfile(servers, client));
        return 0;
    }

    /// <summary>Returns the first served request of each task, in the order in which they ended.</summary>
    private static async Task<Request[]> ServedAsync(TroubledService service, int count)
    {
        await WaitForAsync(() => service.ServedTasks, count);
        return [.. service.Requests.Where(static one => one.IsServed).DistinctBy(static one => one.Task)];
    }

    private static double LatenessOf(IEnumerable<Request> requests) =>
        requests.Max(static one => one.StartMs - one.DueMs) / 1000;

    private static double WastedPercent(IEnumerable<Request> requests) =>
        requests.Select(static one => one.IsServed ? 0 : 100).DefaultIfEmpty(0).Average();

    private Task<double> CreateAsync(
        string url, int count, Func<int, decimal> dueSeconds, int timeout = 30, string retry = ForADay) =>
        new TaskLoad(client, url) { Options = retry, Timeout = timeout }.RunAsync(count, dueSeconds);

    private async Task<Figure[]> DownAsync(int seconds)
    {
        const int OrdersPerSecond = 20;
        await using var service = await StartAsync(workers: 20, workMs: 50, Trouble.Down);
        var (first, orders) = (SecondsFromNow(2), OrdersPerSecond * seconds);
        await CreateAsync($"{service.Url}/cancel", orders, i => first + ((decimal)i / OrdersPerSecond));

        await WaitUntilAsync(first + seconds);
        (var backMs, service.Trouble) = (NowMs, Trouble.Refuses);
        var served = await ServedAsync(service, orders);

        var retries = service.Requests.Where(static one => one.IsRetry).ToLookup(one => one.StartMs > backMs);
        var inSecondHalf = retries[false].Count(one => one.StartMs > backMs - (seconds * 500));
        return
        [
            new("retries a second from each node while it is down", 2.0 * inSecondHalf / seconds / servers.Length),
            new("the least time, s", orders / service.PerSecond),
            new("99 % are done after, s", (served[orders * 99 / 100].EndMs - backMs) / 1000),
            new("all are done after, s", (served[^1].EndMs - backMs) / 1000),
            new("retries wasted, %", WastedPercent(retries[true])),
        ];
    }

    private async Task<Figure[]> FullAsync(Trouble trouble, int workers, double workMs, int orders)
    {
        await using var service = await StartAsync(workers, workMs, trouble);
        var due = SecondsFromNow(3);
        await CreateAsync($"{service.Url}/cancel", orders, _ => due, timeout: trouble == Trouble.Queues ? 1 : 30);

        var served = await ServedAsync(service, orders);

        return
        [
            new("times the least time", (served[^1].EndMs - served[0].DueMs) / (1000 * orders / service.PerSecond)),
            new("requests wasted, %", WastedPercent(service.Requests)),
            new("retries wasted, %", WastedPercent(service.Requests.Where(static one => one.IsRetry))),
        ];
    }

    private async Task<Figure[]> PoisonAsync()
    {
        const int Healthy = 30;
        await using var service = await StartAsync(workers: 20, workMs: 50, Trouble.Refuses);
        var due = SecondsFromNow(3);
        await CreateAsync($"{service.Url}/cancel?poison", 1500, _ => due);
        await CreateAsync($"{service.Url}/cancel", Healthy, i => due + 3 + (i / 2m));

        return [new("the latest healthy order, s", LatenessOf(await ServedAsync(service, Healthy)))];
    }

    private async Task<Figure[]> HangAsync()
    {
        const int Prices = 200;
        const int TimeoutSeconds = 5;
        await using var service = await StartAsync(workers: 1, workMs: 1, Trouble.Hangs);
        var due = SecondsFromNow(3);
        await CreateAsync($"{service.Url}/cancel", 2000, i => due + (i / 100m), TimeoutSeconds);
        await CreateAsync($"{service.Url}/price", Prices, i => due + (i / 10m));

        var served = await ServedAsync(service, Prices);

        // Each node fills its places by itself, and three take three times as long for that.
        var later = served.Where(one => one.DueMs > (double)(due + TimeoutSeconds + servers.Length) * 1000);
        return [new("the latest price, s", LatenessOf(served)), new("after the first timeouts, s", LatenessOf(later))];
    }

    private async Task<Figure[]> ManyAsync(int orders)
    {
        const int PricesPerSecond = 10;
        const int MaxSeconds = 1800;
        await using var service = await StartAsync(workers: 1, workMs: 1, Trouble.Down);
        await using var other = await StartAsync(workers: 1, workMs: 1, Trouble.Refuses);
        var (due, figures) = (SecondsFromNow(5 + (orders * servers.Length / 50_000)), new ServerFigures(servers[0]));
        await CreateAsync($"{service.Url}/cancel", orders, i => due + (10m * i / orders));
        await CreateAsync($"{other.Url}/price", PricesPerSecond * MaxSeconds, i => due + (1m * i / PricesPerSecond));
        await WaitUntilAsync(due - 5);
        var (counted, resident) = (await figures.TaskBytesAsync(client), figures.ResidentMegabytes());

        await WaitForAsync(() => service.FirstAttempts, orders);
        var failedMs = NowMs;
        await WaitUntilAsync(SecondsFromNow(20));

        var prices = other.Requests.ToLookup(one => one.DueMs > failedMs);
        return
        [
            new("all have failed after, s", (failedMs / 1000) - (double)due),
            new("more task memory for each, bytes", (await figures.TaskBytesAsync(client) - counted) / orders),
            new("more resident memory for each, bytes", (figures.ResidentMegabytes() - resident) * 1e6 / orders),
            new("the latest run of another service while they fail, s", LatenessOf(prices[false])),
            new("and while they wait, s", LatenessOf(prices[true])),
        ];
    }

    private async Task<Figure[]> SomeHangAsync(int seconds)
    {
        const int OrdersPerSecond = 10;
        const int OneIn = 50;
        await using var service = await StartAsync(workers: 20, workMs: 50, Trouble.Refuses);
        var (first, orders) = (SecondsFromNow(3), OrdersPerSecond * seconds);
        var healthy = orders - (orders / OneIn);
        await CreateAsync(
            $"{service.Url}/cancel?hang", orders / OneIn, i => first + (1m * i * OneIn / OrdersPerSecond));
        await CreateAsync($"{service.Url}/cancel", healthy, i => first + (1m * i * seconds / healthy));

        return [new("the latest healthy order, s", LatenessOf(await ServedAsync(service, healthy)))];
    }

    /// <summary>The first two bursts warm the node up. The others take turns.</summary>
    private async Task<Figure[]> HealthyAsync(int orders)
    {
        var (counted, timed) = (0.0, 0.0);
        foreach (var (turn, retry) in ((string[])["", ForADay, "", ForADay, ForADay, ""]).Index())
        {
            await using var service = await StartAsync(workers: 1, workMs: 1, Trouble.Refuses);
            var due = SecondsFromNow(3 + (orders * servers.Length / 50_000));
            await CreateAsync($"{service.Url}/price", orders, _ => due, retry: retry);
            var served = await ServedAsync(service, orders);
            var tookMs = turn < 2 ? 0 : served[^1].EndMs - served[0].DueMs;
            (counted, timed) = retry == ForADay ? (counted, timed + tookMs) : (counted + tookMs, timed);
        }

        return [new("times as long as with counted attempts", timed / counted)];
    }
}
