using System.Globalization;
using System.Net;
using System.Net.Sockets;
using bench.Harness;
using bench.Operation;
using static bench.Harness.TimedCases;

namespace bench.Recipes;

/// <summary>Measures what one-time tasks with the default settings do to a service behind nginx.</summary>
internal sealed class GatewayProfile(ServerProcess[] servers, HttpClient client, ProfileOptions options)
{
    private const string Usage =
        "usage: gateway [--case 1..5] [--nodes N] [--turns N] [--seconds N] [--tasks N] [--patience N] [--server PATH]";

    private const int UsualLimitSeconds = 60;

    public static async Task<int> RunAsync(string[] arguments)
    {
        string[] numbers = ["--case", "--nodes", "--turns", "--seconds", "--tasks", "--patience"];
        if (ProfileOptions.Read(arguments, Usage, numbers) is not { } options)
            return 2;

        (string, Func<GatewayProfile, Task<Figure[]>>)[] cases =
        [
            ("a sale behind a limit of 15 s", static profile => profile.SaleAsync(killsLeader: false)),
            ("the leader is killed in that sale", static profile => profile.SaleAsync(killsLeader: true)),
            ("a machine refuses connections", static profile => profile.DownAsync(isSilent: false)),
            ("a machine is silent", static profile => profile.DownAsync(isSilent: true)),
            ("a sale begins and ends in an outage", static profile => profile.MissedSaleAsync()),
        ];
        await MeasureAsync(options, cases, (nodes, api) => new GatewayProfile(nodes, api, options));
        return 0;
    }

    /// <summary>The 64 calls that a node sends at once take this service 16 s.</summary>
    private async Task<Figure[]> SaleAsync(bool killsLeader)
    {
        using var nginx = new Nginx(limitSeconds: 15);
        await using var service =
            await TroubledService.StartAsync(workers: 4, workMs: 1000, Trouble.Queues, nginx.ServicePort);
        var prices = options.Number("--tasks", 120);
        var due = SecondsFromNow(3);
        await new TaskLoad(client, $"{nginx.Url}/change").RunAsync(prices, _ => due);

        if (killsLeader)
        {
            // By then, calls have been open for more than 10 s, and nginx has not yet given up on any.
            await WaitUntilAsync(due + 12);
            var (leader, _) = await FailoverProfile.FindAsync(servers, "leader");
            await leader.RestartAsync("KILL", downtime: TimeSpan.FromSeconds(10));
        }

        var figures = await FinishAsync(nginx, service, prices, due);
        return [new("the least time, s", prices / service.PerSecond), .. figures];
    }

    private async Task<Figure[]> DownAsync(bool isSilent)
    {
        using var nginx = new Nginx(UsualLimitSeconds);
        var orders = options.Number("--tasks", 140);
        var seconds = options.Number("--seconds", 70);
        var first = SecondsFromNow(3);
        using (var listener = new TcpListener(IPAddress.Loopback, nginx.ServicePort))
        using (var waiting = new TcpClient())
        {
            if (isSilent)
            {
                // While the backlog of a port is full, Linux drops the packets that ask for a connection.
                listener.Start(backlog: 0);
                await waiting.ConnectAsync(IPAddress.Loopback, nginx.ServicePort);
            }

            await new TaskLoad(client, $"{nginx.Url}/cancel")
                .RunAsync(orders, i => first + (1m * i * seconds / orders));
            await WaitUntilAsync(first + seconds);
        }

        await using var service = await ComeBackAsync(nginx);
        return await FinishAsync(nginx, service, orders, first + seconds);
    }

    /// <summary>The sale takes the first half of the outage.</summary>
    private async Task<Figure[]> MissedSaleAsync()
    {
        using var nginx = new Nginx(UsualLimitSeconds);
        var items = options.Number("--tasks", 1000);
        var seconds = options.Number("--seconds", 60);
        var start = SecondsFromNow(5);
        await CreateAsync("start", start);
        await CreateAsync("end", start + (seconds / 2m));
        await WaitUntilAsync(start + seconds);

        await using var service = await ComeBackAsync(nginx);
        var figures = await FinishAsync(nginx, service, 2 * items, start + seconds);

        var right = service.Requests.GroupBy(static one => one.Name!.Split('/')[1]).Count(
            static item => item.MaxBy(static one => one.WorkEndMs).Name!.EndsWith("/end", StringComparison.Ordinal));
        return [new("items that end with the later price, %", 100.0 * right / items) { Unit = Unit.Share }, .. figures];

        Task CreateAsync(string step, decimal due) => new TaskLoad(client, nginx.Url).SendAsync(
            items, batchSize: 1000, (batch, item) => batch.Append(CultureInfo.InvariantCulture, $$$"""
                {"name":"price/{{{item}}}/{{{step}}}","format":"{{{due}}}","callback":{"url":"{{{nginx.Url}}}/change"}}
                """));
    }

    private static Task<TroubledService> ComeBackAsync(Nginx nginx) =>
        TroubledService.StartAsync(workers: 20, workMs: 10, Trouble.Queues, nginx.ServicePort);

    /// <summary>Waits until xcron has got a 200 for each task. A time is infinite if the patience ends first.</summary>
    private async Task<Figure[]> FinishAsync(Nginx nginx, TroubledService service, int count, decimal fromSeconds)
    {
        var fromMs = (double)fromSeconds * 1000;
        var untilMs = fromMs + (options.Number("--patience", 180) * 1000.0);
        while (service.ServedTasks < count && NowMs < untilMs)
            await Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System);

        var requests = service.Requests;
        var tasks = requests.OrderBy(static one => one.StartMs).ToLookup(static one => one.Task);
        var served = requests.Where(static one => one.IsServed).DistinctBy(static one => one.Task).ToArray();
        var repeats = tasks.SelectMany(static task => task.Zip(task.Skip(1))).ToArray();
        return
        [
            new("all work is done after, s", SecondsUntil([.. tasks.Select(static task => task.First().WorkEndMs)])),
            new("all runs have succeeded after, s", SecondsUntil([.. served.Select(static one => one.EndMs)])),
            new("runs that have not succeeded", count - served.Length),
            new("calls", nginx.CountCalls()),
            new("work started again", repeats.Length),
            new("of that, twice at once", repeats.Count(static pair => pair.Second.StartMs < pair.First.WorkEndMs)),
        ];

        double SecondsUntil(double[] endsMs) =>
            endsMs.Length < count ? double.PositiveInfinity : (endsMs.Max() - fromMs) / 1000;
    }
}
