namespace XCron.Daemon.Tests.Simulation;

/// <summary>A burst of prices with retry.for, and a service that is partly broken. A seed draws both.</summary>
internal sealed record DrawnService
{
    private const int TimeoutMs = 10_000;

    private readonly int _seed;

    public DrawnService(int seed)
    {
        var random = new Random(_seed = seed);
        Prices = random.Next(300, 1000);
        WorkMs = OneOf(5, 20, 50, 250, 600);
        Workers = Math.Clamp(OneOf(30, 100, 400, 10_000) * WorkMs / 1000, 1, 300);
        OutageMs = OneOf(0, 2000, 5000, 5000, 15_000);
        (BadInstances, OfBadInstance) = (OneOf(0, 0, 0.1, 1 / 3.0, 0.5), OneOf(500, 502, 503));
        (BadItems, BadPlace) = (OneOf(0, 0.02, 0.1, 0.2, 0.3, 0.6), OneOf(Enum.GetValues<Place>()));
        OfBadItem = OneOf((404, 2), (500, WorkMs), (410, WorkMs), (429, 2), (504, 8000), (ShopFiring.Hangs, 0));
        Slots = OneOf(0, 0, 10, 50, 200);
        HasLongJobs = random.Next(3) == 0;

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }

    public enum Place
    {
        Front,
        Back,
        Everywhere,
    }

    public int Prices { get; init; }

    public int WorkMs { get; init; }

    /// <summary>While all are busy, the service responds with 503.</summary>
    public int Workers { get; init; }

    /// <summary>If not 0, the service queues instead, and its gateway responds with 504 after this time.</summary>
    public int GatewayMs { get; init; }

    public int OutageMs { get; init; }

    public double BadInstances { get; init; }

    public int OfBadInstance { get; init; }

    public double BadItems { get; init; }

    public Place BadPlace { get; init; }

    public (int Status, int AfterMs) OfBadItem { get; init; }

    /// <summary>The max_concurrent of the queue, or 0 for no queue.</summary>
    public int Slots { get; init; }

    public bool HasLongJobs { get; init; }

    /// <summary>The limit that retries.md names: such a service cannot be told from one that is full.</summary>
    public bool LooksFull => BadItems >= 0.3 && OfBadItem.Status is 429 or 504 or ShopFiring.Hangs;

    public DrawnService OnlyFull() => this with { BadInstances = 0, BadItems = 0, Workers = Math.Min(Workers, 20) };

    /// <summary>It answers a few dozen requests within the time of its gateway, and works on all others in vain.
    /// </summary>
    public DrawnService BehindGateway() => OnlyFull() with
    {
        HasLongJobs = false, GatewayMs = 1000 * (1 + (_seed % 3)), Workers = 2 + (_seed % 7), WorkMs = 200,
    };

    /// <summary>Runs until 99 % of the prices that can succeed have done so.</summary>
    public Outcome Run(bool sparesService = true, int maxSeconds = 900)
    {
        using var shop = new ShopFiring(new() { SparesServices = sparesService });
        shop.SetQueue(new() { Name = "q", MaxConcurrent = Slots });
        var prices = shop.Create(Prices, static _ => 0, task =>
            (task.Queue, task.TimeoutMs, task.AsyncTimeoutMs) =
            (Slots > 0 ? "q" : "", TimeoutMs, HasLongJobs ? TimeoutMs : 0));
        var random = new Random(_seed);
        long[] order = [.. BadPlace == Place.Back ? Enumerable.Reverse(prices) : prices];
        if (BadPlace == Place.Everywhere)
            random.Shuffle(order);
        var bad = order.Take((int)(BadItems * Prices)).ToHashSet();
        var service = GatewayMs > 0 ? ModelService.Queue(Workers, WorkMs) : ModelService.Workers(Workers, () => WorkMs);
        shop.Respond = Respond;

        var seconds = shop.GoOnUntilDone((Prices - bad.Count) * 99 / 100, maxSeconds);
        var calls = shop.Calls.Count(call => call.AtMs >= OutageMs);
        var firsts = prices.Except(bad).Select(shop.LatenessOf).Order().ToList();
        return new(seconds, (double)calls / shop.Firing.Log.Tasks.Counters.RunsOk, firsts[firsts.Count * 95 / 100]);

        (int Status, int AfterMs) Respond(ShopFiring.Call call)
        {
            if (call.AtMs < OutageMs)
                return (503, 1);
            if (random.NextDouble() < BadInstances)
                return (OfBadInstance, 1);
            var (status, afterMs) = bad.Contains(call.Task) ? OfBadItem : ShopFiring.ResponseOf(service, call);
            if (GatewayMs > 0 && afterMs > GatewayMs)
                return (504, GatewayMs);
            return HasLongJobs && status is not (429 or 503) ? shop.Accept(call, status, afterMs) : (status, afterMs);
        }
    }

    /// <param name="Seconds">How long it took.</param>
    /// <param name="CallsPerSuccess">After the outage.</param>
    /// <param name="FirstAttemptsMs">When 95 % of the good prices had had their first attempt.</param>
    public sealed record Outcome(int Seconds, double CallsPerSuccess, long FirstAttemptsMs);
}
