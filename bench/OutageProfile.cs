using static bench.TroubledService;

namespace bench;

/// <summary>Measures how orders with retry.for treat a service that is down, full, hanging or wrong.</summary>
internal sealed class OutageProfile(ServerProcess[] servers, HttpClient client)
{
    private const string Usage = "usage: outage [--case 1..6] [--nodes N] [--seconds N] [--tasks N] [--server PATH]";
    private const int OrdersPerSecond = 20;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--case", "--nodes", "--seconds", "--tasks") is not { } options)
            return 2;

        Func<OutageProfile, Task>[] cases =
        [
            profile => profile.DownAsync(options.Number("--seconds", 120)),
            static profile => profile.FullAsync(Trouble.Refuses, workers: 20, workMs: 50, orders: 5000),
            static profile => profile.FullAsync(Trouble.Queues, workers: 4, workMs: 100, orders: 500),
            static profile => profile.PoisonAsync(),
            static profile => profile.HangAsync(),
            profile => profile.ManyAsync(options.Number("--tasks", 1_000_000)),
        ];
        foreach (var measure in cases.Where((_, index) => options.Number("--case", index + 1) == index + 1))
        {
            var servers = ServerProcess.Daemons(options.Number("--nodes", 1), options.Server);
            try
            {
                using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{servers[0].Port}") };
                await measure(new OutageProfile(servers, client));
            }
            finally
            {
                Array.ForEach(servers, static server => server.Dispose());
            }
        }

        return 0;
    }

    private static decimal SecondsFromNow(int seconds) => Time.GetUtcNow().ToUnixTimeSeconds() + seconds;

    private static Task WaitUntilAsync(decimal seconds) =>
        Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, ((double)seconds * 1000) - NowMs)), Time);

    /// <summary>Returns the first served request of each task, in the order in which they ended.</summary>
    private static async Task<Request[]> ServedAsync(TroubledService service, int count)
    {
        for (var began = Time.GetTimestamp(); ; await Task.Delay(TimeSpan.FromMilliseconds(200), Time))
        {
            Request[] served = [.. service.Requests.Where(static one => one.IsServed).DistinctBy(one => one.Task)];
            if (served.Length == count)
                return served;
            if (Time.GetElapsedTime(began) > Patience)
                throw new TimeoutException($"{served.Length} of {count} tasks were served.");
        }
    }

    private static double LatenessOf(IEnumerable<Request> requests) =>
        requests.Max(static one => one.StartMs - one.DueMs);

    private static void Print(FormattableString line) => Console.WriteLine(FormattableString.Invariant(line));

    private Task<double> CreateAsync(string url, int count, Func<int, decimal> dueSeconds, int timeout = 30) =>
        new TaskLoad(client, url) { Options = """ "retry":{"for":"24h"},""", Timeout = timeout }
            .RunAsync(count, dueSeconds);

    private async Task DownAsync(int seconds)
    {
        await using var service = await StartAsync(workers: 20, workMs: 50, Trouble.Down);
        var (first, orders, log) = (SecondsFromNow(2), OrdersPerSecond * seconds, new ServerFigures(servers[0]));
        await CreateAsync($"{service.Url}/cancel", orders, i => first + ((decimal)i / OrdersPerSecond));

        await WaitUntilAsync(first + (seconds / 4));
        var (bytes, requests, fromMs) = (await log.LogBytesAsync(client), service.Requests.Length, NowMs);
        await WaitUntilAsync(first + seconds);
        (bytes, requests) = (await log.LogBytesAsync(client) - bytes, service.Requests.Length - requests);
        (var backMs, service.Trouble) = (NowMs, Trouble.Refuses);
        var served = await ServedAsync(service, orders);

        var (downSeconds, leastMs) = ((backMs - fromMs) / 1000, 1000 * orders / service.PerSecond);
        var wasted = service.Requests.Count(one => one.StartMs > backMs && !one.IsServed);
        Print($"1. down for {seconds} s, with {OrdersPerSecond} orders a second");
        Print($"  {requests / downSeconds / servers.Length:0.00} requests a second from each node");
        Print($"  the log grows by {bytes / requests:N0} bytes for each request");
        Print($"  back: the first order after {served[0].StartMs - backMs:N0} ms, {wasted} requests wasted");
        Print($"  the backlog in {(served[^1].EndMs - backMs) / leastMs:0.00} times the least time");
        Print($"  99 % of it in {(served[orders * 99 / 100].EndMs - backMs) / leastMs:0.00} times");
    }

    private async Task FullAsync(Trouble trouble, int workers, double workMs, int orders)
    {
        await using var service = await StartAsync(workers, workMs, trouble);
        var (due, queues) = (SecondsFromNow(3), trouble == Trouble.Queues);
        await CreateAsync($"{service.Url}/cancel", orders, _ => due, timeout: queues ? 1 : 30);

        var served = await ServedAsync(service, orders);

        var ratio = (served[^1].EndMs - served[0].DueMs) / (1000 * orders / service.PerSecond);
        var beyond = queues ? "times out after 1 s" : "answers 503";
        Print($"{(queues ? 3 : 2)}. takes {service.PerSecond} a second and {beyond} beyond; {orders:N0} at once");
        Print($"  {1 - ((double)orders / service.Requests.Length):P1} of the requests wasted");
        Print($"  all done in {ratio:0.00} times the least time");
    }

    private async Task PoisonAsync()
    {
        const int Healthy = 15;
        await using var service = await StartAsync(workers: 20, workMs: 50, Trouble.Refuses);
        var due = SecondsFromNow(3);
        await CreateAsync($"{service.Url}/cancel?poison", 1500, _ => due);

        // The gaps grow, until the endpoint is no longer trusted when the next one comes.
        await CreateAsync($"{service.Url}/cancel", Healthy, i => due + 0.1m + (i * i * i / 60m));

        Print($"4. 1,500 orders always get 500");
        Print($"  healthy orders are at most {LatenessOf(await ServedAsync(service, Healthy)):N0} ms late");
    }

    private async Task HangAsync()
    {
        const int Prices = 200;
        const int TimeoutSeconds = 5;
        await using var service = await StartAsync(workers: 1, workMs: 1, Trouble.Hangs);
        var due = SecondsFromNow(3);
        await CreateAsync($"{service.Url}/cancel", 2000, i => due + (i / 100m), TimeoutSeconds);
        await CreateAsync($"{service.Url}/price", Prices, i => due + (i / 10m));

        var served = await ServedAsync(service, Prices);

        var later = served.Where(one => one.DueMs > (double)(due + TimeoutSeconds + 1) * 1000);
        Print($"5. /cancel hangs, with a timeout of {TimeoutSeconds} s");
        Print($"  /price is at most {LatenessOf(served):N0} ms late, and {LatenessOf(later):N0} ms after the timeout");
    }

    private async Task ManyAsync(int orders)
    {
        const int Prices = 200;
        await using var service = await StartAsync(workers: 1, workMs: 1, Trouble.Down);
        await using var other = await StartAsync(workers: 1, workMs: 1, Trouble.Refuses);
        var (due, figures) = (SecondsFromNow(5 + (orders * servers.Length / 30_000)), new ServerFigures(servers[0]));
        await CreateAsync($"{service.Url}/cancel", orders, i => due + (10m * i / orders));
        await CreateAsync($"{other.Url}/price", Prices, i => due + (i / 10m));
        await WaitUntilAsync(due - 1);
        var before = figures.ResidentMegabytes();

        var served = await ServedAsync(other, Prices);

        Print($"6. {orders:N0} orders come due within 10 s, and wait");
        Print($"  {(figures.ResidentMegabytes() - before) * 1e6 / orders:0} more resident bytes for each");
        Print($"  {service.Requests.Length} requests; another service is at most {LatenessOf(served):N0} ms late");
    }
}
