using XCron.Daemon.Tests.Gateways;

namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>
/// A service behind a gateway, its tasks with default settings, and what goes wrong. Times count from the start of the
/// story.
/// </summary>
internal sealed record GatewayPlan(Gateway Gateway, int Nodes, long LengthMs)
{
    public const int MinuteMs = 60_000;
    public const int HourMs = 60 * MinuteMs;

    public int Seed { get; init; } = 1;

    /// <summary>After how much log a snapshot is taken. A node that restarts reads only the log after it.</summary>
    public long SnapshotLogBytes { get; init; } = 2_000_000;

    public List<(WantedRun Run, int WorkMs)> Runs { get; } = [];

    public List<Downtime> Downtimes { get; } = [];

    /// <summary>The node that dies is the one with the oldest open call, or else the leader.</summary>
    public List<Death> Deaths { get; } = [];

    /// <summary>The status of a bad run. 0 means that it kills its worker.</summary>
    public int StatusOfBadRun { get; init; } = 404;

    /// <summary>One seed in four is a whole day on one node. The others are shorter, and their nodes die.</summary>
    public static GatewayPlan Draw(int seed)
    {
        var random = new Random(seed);
        var isDay = seed % 4 == 0;
        var gateway = OneOf(Gateway.All);
        if (random.Next(2) == 0)
            gateway = gateway with { LimitMs = OneOf(10_000, 15_000, 30_000, 100_000) };
        var lengthMs = isDay ? 25 * HourMs : seed % 8 == 5 ? 20 * MinuteMs : 80 * MinuteMs;
        var plan = new GatewayPlan(gateway, Nodes: seed % 4 == 1 ? 3 : 1, lengthMs)
        {
            Seed = seed, StatusOfBadRun = OneOf(0, 404, 500, 503),
        };

        foreach (var family in "abcdef")
        {
            var workMs = OneOf(50, 5000, 12_000, 40_000, 90_000, 300_000, 900_000);
            plan.AddJob($"job{family}", random.Next(5, 240) * 1000, workMs, random.Next(2) == 0, random.Next(5) == 0);
        }

        plan.AddOrders(everyMs: isDay ? 20_000 : 2000, count: 300, badAtMs: random.Next(20, 200) * 1000);
        var fromMs = random.Next(240_000);
        var downMs = OneOf(0, 5000, 30_000, 30_000, 200_000, isDay ? 8 * HourMs : 40 * MinuteMs);
        if (downMs > 0)
            plan.AddDowntime(fromMs, downMs, isMachineOff: random.Next(3) == 0);
        if (downMs >= 30_000)
            plan.AddSale(OneOf(20, 200), fromMs + (downMs / 5), fromMs + (downMs * 3 / 5));
        if (!isDay && random.Next(3) > 0)
            plan.Deaths.Add(new(random.Next(20_000, 300_000), OneOf(1000, 20_000), LosesPower: random.Next(3) == 0));
        return plan;

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }

    /// <summary>A job with a URL of its own. A queued job has a queue of its own, with one slot.</summary>
    public GatewayPlan AddJob(string family, long dueMs, int workMs, bool isNightly, bool isQueued = false)
    {
        var timeoutMs = isNightly ? 10 * MinuteMs : 2 * MinuteMs;
        var trait = workMs < Math.Min(timeoutMs, Gateway.LimitMs) ? Trait.Healthy
            : Gateway.LimitMs < timeoutMs && workMs < timeoutMs ? Trait.OutlastsGateway
            : Gateway.LimitMs < timeoutMs ? Trait.OutlastsBoth
            : Trait.OutlastsTimeout;
        Runs.Add((new($"{family}/run", family, dueMs, isNightly) { Trait = trait, IsQueued = isQueued }, workMs));
        return this;
    }

    /// <summary>Quick orders, and one more that always fails.</summary>
    public GatewayPlan AddOrders(int everyMs, int count, long? badAtMs = null)
    {
        for (var order = 1; order <= count; order++)
            Runs.Add((new($"order/{order}/cancel", "cancel", (long)order * everyMs, IsNightly: false), 20));
        if (badAtMs is { } dueMs)
            Runs.Add((new("order/0/cancel", "cancel", dueMs, IsNightly: false) { Trait = Trait.Bad }, 20));
        return this;
    }

    public GatewayPlan AddSale(int items, long startMs, long endMs)
    {
        for (var item = 1; item <= items; item++)
        {
            var start = new WantedRun($"price/{item}/start", "price", startMs / 1000 * 1000, IsNightly: false);
            Runs.Add((start, 10));
            Runs.Add((start with { Name = $"price/{item}/end", DueMs = endMs / 1000 * 1000, After = start }, 10));
        }

        return this;
    }

    public GatewayPlan AddDowntime(long fromMs, long lengthMs, bool isMachineOff = false)
    {
        var isSilent = isMachineOff && Gateway.Silent is { Status: 0 } or { AfterMs: >= 10_000 };
        Downtimes.Add(new(fromMs, fromMs + lengthMs, isSilent));
        return this;
    }

    internal sealed record Death(long AtMs, long DownMs, bool LosesPower = false);
}
