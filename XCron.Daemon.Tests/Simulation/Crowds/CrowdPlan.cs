using XCron.Daemon.Node.Overview;

namespace XCron.Daemon.Tests.Simulation.Crowds;

/// <summary>Groups of tasks, and when their services fail. Times count from the start of the story.</summary>
internal sealed record CrowdPlan(int Nodes, long LengthMs)
{
    public const long MinuteMs = 60_000;
    public const long DayMs = 24 * 60 * MinuteMs;

    public int Seed { get; init; } = 1;

    public ProblemLimits Limits { get; init; } = ProblemLimits.Default;

    public List<CrowdTask> Tasks { get; } = [];

    /// <summary>When the node that watches the cluster is killed. It is back after some seconds.</summary>
    public List<long> Restarts { get; } = [];

    /// <summary>Every limit is a handful. One seed in four goes on until the next day.</summary>
    public static CrowdPlan Draw(int seed)
    {
        var random = new Random(seed);
        var isDay = seed % 4 == 0;
        var plan = new CrowdPlan(Nodes: seed % 4 == 1 ? 3 : 1, (isDay ? DayMs : 0) + (30 * MinuteMs))
        {
            Seed = seed,
            Limits = new() { MaxListed = random.Next(2, 6), MaxGroups = random.Next(6, 12), MaxSingles = 2 },
        };

        Add("pay/settle", 1);
        Add("customer/{n}/sync", OneOf(4, 30, 160));
        Add("billing/{n}", OneOf(2, 8, 120));
        Add("user/{word}/digest", OneOf(3, 40, 130));
        Add("{word}/{word}", OneOf(5, 25));
        Add("order/{n}/cancel", OneOf(10, 200), isOneTime: true);
        Add("{word}/{word}/once", OneOf(5, 25), isOneTime: true);
        for (var count = random.Next(4); count > 0; count--)
            plan.Restarts.Add(random.NextInt64(20 * MinuteMs) + (isDay && count == 1 ? DayMs : 0));
        return plan;

        void Add(string names, int count, bool isOneTime = false)
        {
            var dueMs = random.NextInt64(10 * MinuteMs);
            string[] all = ["", "once", "watched", "in order"];
            plan.Add(
                names, count, dueMs, spreadMs: OneOf(0, 60_000, 200_000),
                downUntilMs: dueMs + OneOf(0, 5 * MinuteMs, 12 * MinuteMs, 120 * MinuteMs),
                isOneTime ? OneOf("order", "order once") : OneOf(all));
        }

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }

    /// <param name="names">Has {n} for a number and {word} for letters. Names that begin with a word are unrelated.
    /// </param>
    /// <param name="options">See <see cref="CrowdTask.Options"/>.</param>
    public CrowdPlan Add(
        string names, int count, long dueMs, long spreadMs, long downUntilMs, string options = "", long downFromMs = 0)
    {
        var service = Tasks.Count;
        for (var index = 0; index < count; index++)
        {
            var word = string.Concat($"{Tasks.Count}".Select(static digit => (char)(digit - '0' + 'a')));
            var name = names.Replace("{n}", $"{index}").Replace("{word}", word);
            var path = names.StartsWith('{') ? word : $"service{service}";
            var ownDueMs = (dueMs + (spreadMs * index / count)) / 1000 * 1000;
            Tasks.Add(new(name, path, ownDueMs, downUntilMs, options) { DownFromMs = downFromMs });
        }

        return this;
    }
}

/// <param name="Path">The tasks of a family share it.</param>
/// <param name="DownUntilMs">Its calls fail until then.</param>
/// <param name="Options">
/// It is nightly, unless this has "order" at its beginning. With "once", it has one attempt. "watched" adds
/// done_within, and "in order" also in_order.
/// </param>
internal sealed record CrowdTask(string Name, string Path, long DueMs, long DownUntilMs, string Options)
{
    public long DownFromMs { get; init; }

    public bool IsNightly => !Options.StartsWith("order", StringComparison.Ordinal);

    public bool IsWatched => Options is "watched" or "in order";

    public bool IsDownAt(long timeMs) => DownFromMs <= timeMs && timeMs < DownUntilMs;
}
