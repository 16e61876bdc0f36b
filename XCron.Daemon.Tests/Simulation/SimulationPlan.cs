namespace XCron.Daemon.Tests.Simulation;

/// <summary>What kind of run a seed means: dense minutes full of faults, or long months with few.</summary>
internal sealed record SimulationPlan
{
    private const long MinuteMs = 60_000;
    private const long DayMs = 24 * 60 * MinuteMs;

    /// <summary>
    /// Moments of 2026, in minutes since its begin, shortly before a clock somewhere is moved: New York, Berlin, Lord
    /// Howe, each way.
    /// </summary>
    private static readonly DateTime[] ClockChanges =
    [
        new(2026, 3, 8, 6, 56, 0), new(2026, 3, 29, 0, 56, 0), new(2026, 4, 4, 14, 56, 0),
        new(2026, 10, 3, 15, 26, 0), new(2026, 10, 25, 0, 56, 0), new(2026, 11, 1, 5, 56, 0),
    ];

    public required int Seed { get; init; }

    public required int Nodes { get; init; }

    public required bool IsLong { get; init; }

    public required int Stretch { get; init; }

    public required long StartMs { get; init; }

    public required long LengthMs { get; init; }

    public required int Tasks { get; init; }

    public required long SnapshotLogBytes { get; init; }

    public required int UsualDelayMs { get; init; }

    /// <summary>Whether clients also apply sets, change tasks in bulk and import chains.</summary>
    public bool HasSets { get; init; }

    /// <summary>Whether some storms are long, and have one of the <see cref="GreyFaults"/>.</summary>
    public bool HasGreyFaults { get; init; }

    /// <summary>Whether <see cref="DebtWorkload"/> replaces all other clients.</summary>
    public bool IsWatched { get; init; }

    /// <summary>Whether the watched tasks are those of <see cref="OrderWorkload"/> instead.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Whether <see cref="BackfillWorkload"/> replaces all other clients.</summary>
    public bool HasBackfills { get; init; }

    /// <summary>Whether <see cref="OutageWorkload"/> replaces all other clients.</summary>
    public bool HasOutages { get; init; }

    /// <summary>Whether the cluster has no faults of its own.</summary>
    public bool IsCalm { get; init; }

    /// <summary>Whether <see cref="DaysWorkload"/> replaces all other clients.</summary>
    public bool HasDays { get; init; }

    /// <summary>Whether <see cref="HurriedOperator"/> replaces all other clients.</summary>
    public bool IsHurried { get; init; }

    /// <summary>Whether <see cref="NeglectWorkload"/> replaces all other clients.</summary>
    public bool IsNeglected { get; init; }

    public long MaxTaskMemoryBytes { get; init; } = 1L << 32;

    public static SimulationPlan Draw(int seed, Random random)
    {
        var isLong = seed % 3 == 0;
        var nodes = random.Next(10) switch { < 2 => 1, < 8 => 3, _ => 5 };
        var plan = isLong ? DrawLong(seed, random, Math.Min(nodes, 3)) : DrawDense(seed, random, nodes);
        plan = plan with { HasGreyFaults = seed % 3 == 1 };
        return seed % 2 == 0 ? plan.WithSets() : plan;
    }

    /// <summary>Three minutes around midnight, on one node or three.</summary>
    public static SimulationPlan DrawOrdered(int seed, Random random) =>
        DrawDense(seed, random, nodes: seed % 2 == 0 ? 3 : 1) with
        {
            IsWatched = true,
            IsOrdered = true,
            StartMs = (random.Next(1, 300) * DayMs) - random.NextInt64(MinuteMs, 2 * MinuteMs),
            LengthMs = 3 * MinuteMs,
            MaxTaskMemoryBytes = seed % 5 == 0 ? MemoryWorkload.LimitBytes : 1L << 32,
        };

    /// <summary>Three minutes, on one node or three.</summary>
    public static SimulationPlan DrawBackfills(int seed, Random random) =>
        DrawDense(seed, random, nodes: seed % 2 == 0 ? 3 : 1) with
        {
            HasBackfills = true,
            LengthMs = 3 * MinuteMs,
        };

    /// <summary>Three minutes, on one node or three. Two seeds in five are calm.</summary>
    public static SimulationPlan DrawOutages(int seed, Random random) =>
        DrawDense(seed, random, nodes: seed % 2 == 0 ? 3 : 1) with
        {
            HasOutages = true,
            IsCalm = seed % 5 is 1 or 2,
            LengthMs = 3 * MinuteMs,
        };

    /// <summary>Twelve days, on one node or three.</summary>
    public static SimulationPlan DrawDays(int seed, Random random) =>
        DrawLong(seed, random, nodes: seed % 3 == 1 ? 1 : 3) with
        {
            HasDays = true,
            Stretch = 1000,
            LengthMs = 12 * DayMs,
            SnapshotLogBytes = random.Next(8_000, 40_000),
        };

    /// <summary>Two weeks around the beginning of a month, on one node or three.</summary>
    public static SimulationPlan DrawHurried(int seed, Random random) =>
        DrawLong(seed, random, nodes: seed % 3 == 0 ? 3 : 1) with
        {
            IsHurried = true,
            Stretch = 1000,
            StartMs = (new DateOnly(2026, random.Next(3, 12), 27).DayOfYear * DayMs) + random.NextInt64(DayMs),
            LengthMs = 14 * DayMs,
            SnapshotLogBytes = random.Next(8_000, 40_000),
        };

    /// <summary>Half an hour, on one node or three. Even seeds are calm.</summary>
    public static SimulationPlan DrawNeglected(int seed, Random random) =>
        DrawDense(seed, random, nodes: seed % 3 == 2 ? 1 : 3) with
        {
            IsNeglected = true,
            IsCalm = seed % 2 == 0,
            Stretch = 5,
            LengthMs = 30 * MinuteMs,
        };

    /// <summary>The same faults and times, with watched tasks.</summary>
    public SimulationPlan Watched() => this with
    {
        IsWatched = true,
        HasSets = false,
        HasGreyFaults = false,
        Nodes = Seed % 2 == 0 ? Math.Max(Nodes, 3) : Nodes,
        MaxTaskMemoryBytes = 1L << 32,
    };

    /// <summary>The seed itself decides, so that a few seeds in a row have every variant.</summary>
    private SimulationPlan WithSets() => this with
    {
        HasSets = true,
        Tasks = Tasks / 2,
        MaxTaskMemoryBytes = Seed % 10 == 0 ? MemoryWorkload.LimitBytes : MaxTaskMemoryBytes,
    };

    private static SimulationPlan DrawDense(int seed, Random random, int nodes)
    {
        var nearChange = (ClockChanges[random.Next(ClockChanges.Length)] - new DateTime(2026, 1, 1)).Ticks
            / TimeSpan.TicksPerMillisecond;
        return new SimulationPlan
        {
            Seed = seed,
            Nodes = nodes,
            IsLong = false,
            Stretch = 1,
            StartMs = random.Next(2) == 0 ? nearChange + random.NextInt64(4 * MinuteMs) : random.NextInt64(300 * DayMs),
            LengthMs = random.NextInt64(3 * MinuteMs, 7 * MinuteMs),
            Tasks = random.Next(20, 90),
            SnapshotLogBytes = random.Next(8_000, 80_000),
            UsualDelayMs = random.Next(1, 30),
        };
    }

    private static SimulationPlan DrawLong(int seed, Random random, int nodes)
    {
        var spring = (new DateTime(2026, 3, 1) - new DateTime(2026, 1, 1)).Ticks / TimeSpan.TicksPerMillisecond;
        var autumn = (new DateTime(2026, 9, 25) - new DateTime(2026, 1, 1)).Ticks / TimeSpan.TicksPerMillisecond;
        return new SimulationPlan
        {
            Seed = seed,
            Nodes = nodes,
            IsLong = true,
            Stretch = random.Next(3) == 0 ? 300 : 1000,
            StartMs = (random.Next(2) == 0 ? spring : autumn) + random.NextInt64(5 * DayMs),
            LengthMs = random.NextInt64(20 * DayMs, 45 * DayMs),
            Tasks = random.Next(10, 30),
            SnapshotLogBytes = random.Next(20_000, 200_000),
            UsualDelayMs = random.Next(1, 30),
        };
    }
}
