using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using bench.Harness;
using static bench.Harness.TimedCases;

namespace bench.Recipes;

/// <summary>Measures how much of its limit a wide queue uses, and what failures cost the processor.</summary>
internal sealed class PricesProfile(ServerProcess[] servers, HttpClient client, int prices)
{
    private const string Usage = "usage: prices [--case 1..6] [--nodes N] [--turns N] [--tasks N] [--server PATH]";

    private const int Slots = 500;
    private const string ForADay = """ "retry":{"for":"24h"},""";
    private const string Once = """ "retry":{"max_attempts":1},""";

    private static readonly TimeSpan Work = TimeSpan.FromMilliseconds(250);

    private decimal Soon => SecondsFromNow(4 + (prices * servers.Length / 20_000));

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--case", "--nodes", "--turns", "--tasks") is not { } options)
            return 2;

        using var certificate = PriceService.NewCertificate();
        var root = Path.GetTempFileName();
        await File.WriteAllTextAsync(root, certificate.ExportCertificatePem());
        (string, Func<PricesProfile, Task<Figure[]>>)[] cases =
        [
            ("a queue of 500", static profile => profile.SaleAsync(certificate: null)),
            ("over https", profile => profile.SaleAsync(certificate)),
            ("as long jobs", static profile => profile.SaleAsync(certificate: null, """ "async":{"timeout":60},""")),
            ("failures with 503", static profile => profile.FailAsync(isListening: true)),
            ("failures without a connection", static profile => profile.FailAsync(isListening: false)),
            ("the first callback over https", profile => profile.FirstHandshakeAsync(certificate)),
        ];
        var count = options.Number("--tasks", 20_000);
        await MeasureAsync(options, cases, (nodes, api) => new PricesProfile(nodes, api, count), "--callback.ca", root);
        File.Delete(root);
        return 0;
    }

    public static async Task PostAsync(HttpClient xcron, string call, string json)
    {
        using var body = new StringContent(json);
        using var response = await xcron.PostAsync(new Uri($"/xcron/{call}", UriKind.Relative), body);
        response.EnsureSuccessStatusCode();
    }

    private async Task<Figure[]> SaleAsync(X509Certificate2? certificate, string options = "")
    {
        const int OthersPerSecond = 20;
        await using var service = await PriceService.StartAsync(Work, client, certificate);

        // It has a thread of its own, so that it does not wait for the prices in this process.
        var arrivalsMs = new ConcurrentQueue<double>();
        using var other = new CheapReceiver { Arrived = () => arrivalsMs.Enqueue(NowMs) };
        await PostAsync(client, "setQueue", $$"""{"name":"prices","max_concurrent":{{Slots}}}""");
        var due = Soon;
        await new TaskLoad(client, other.Url)
            .RunAsync(120 * OthersPerSecond, i => due - 1 + (1m * i / OthersPerSecond));
        await new TaskLoad(client, service.Url) { Options = $"{ForADay}{options}\"queue\":\"prices\"," }
            .RunAsync(prices, _ => due);

        await WaitForAsync(() => service.EndsMs.Count, prices);

        var (dueMs, leastMs) = ((double)due * 1000, prices * Work.TotalMilliseconds / Slots);
        var lateMs = arrivalsMs.Skip(OthersPerSecond)
            .Select((atMs, i) => atMs - dueMs - (1000.0 * i / OthersPerSecond));
        return
        [
            new("share of the rate that the queue allows", leastMs / (service.EndsMs.Max() - dueMs))
            {
                Unit = Unit.Share,
            },
            new("the latest run of another service, s", lateMs.Max() / 1000),
        ];
    }

    /// <summary>Each figure has the same options on both sides. The first burst warms the nodes up.</summary>
    private async Task<Figure[]> FailAsync(bool isListening)
    {
        await using var service = await TroubledService.StartAsync(workers: 1, workMs: 1, Trouble.Down);
        var good = $"{service.Url}/price";
        var bad = isListening ? $"{service.Url}/cancel" : $"http://127.0.0.1:{ServerProcess.FreePorts(1)[0]}/cancel";
        await CostOfBurstAsync(good, ForADay);

        var (timed, single) = (await CostOfBurstAsync(good, ForADay), await CostOfBurstAsync(good, Once));
        var final = await CostOfBurstAsync(bad, Once);
        var inBulk = await CostOfAttemptsAsync(
            () => PostAsync(client, "changeTasks", """{"action":"retry","name_prefix":"order/"}"""));
        var retrying = await CostOfBurstAsync(bad, ForADay);
        return
        [
            new("a success, µs", timed * 1e6 / prices),
            new("an attempt that fails with retry.for, times a success", retrying / timed),
            new("a run that fails for good, times a success", final / single),
            new("one in a bulk retry, which fails again, times a success", inBulk / single),
        ];
    }

    private async Task<double> CostOfBurstAsync(string url, string retry)
    {
        var due = Soon;
        await new TaskLoad(client, url) { Options = retry, IsNamed = true }.RunAsync(prices, _ => due);
        await WaitUntilAsync(due - 0.2m);
        return await CostOfAttemptsAsync(() => WaitUntilAsync(due));
    }

    /// <summary>The processor time of all nodes until each price has had an attempt, and has its row.</summary>
    private async Task<double> CostOfAttemptsAsync(Func<Task> start)
    {
        var before = ProcessorSeconds();
        await start();
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(0.5), TimeProvider.System);
        }
        while (await IsSendingAsync());
        await Task.Delay(TimeSpan.FromSeconds(0.5), TimeProvider.System);
        return ProcessorSeconds() - before;

        double ProcessorSeconds() => servers.Sum(static server => new ServerFigures(server).ProcessorSeconds());
    }

    /// <summary>Tasks that wait for a retry count as running, so the count stands still at one of two values.</summary>
    private async Task<bool> IsSendingAsync()
    {
        var stats = JsonElement.Parse(await client.GetStringAsync(new Uri("/xcron/stats", UriKind.Relative)));
        var tasks = stats.GetProperty("data").GetProperty("tasks");
        return tasks.GetProperty("scheduled").GetInt32() > 0 || tasks.GetProperty("running").GetInt32() % prices != 0;
    }

    /// <summary>A connection closes after a second without a request, so each callback has a handshake.</summary>
    private async Task<Figure[]> FirstHandshakeAsync(X509Certificate2 certificate)
    {
        const int GapSeconds = 4;
        await using var service = await PriceService.StartAsync(TimeSpan.Zero, client, certificate);

        // The service's own first handshake must not count.
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown);
        using var warming = new HttpClient(handler);
        await warming.GetStringAsync(new Uri(service.Url));
        service.EndsMs.Clear();
        var due = SecondsFromNow(3);
        await new TaskLoad(client, service.Url).RunAsync(2, i => due + (i * GapSeconds));

        await WaitForAsync(() => service.EndsMs.Count, 2);

        var apartSeconds = (service.EndsMs.Max() - service.EndsMs.Min()) / 1000;
        return [new("longer than a later one, s", GapSeconds - apartSeconds)];
    }
}
