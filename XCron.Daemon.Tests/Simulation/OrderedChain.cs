using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>A chain with random settings that are valid with in_order, and the tasks that its steps need.</summary>
internal sealed class OrderedChain
{
    public const string AllPrefix = "ordered-";

    public static readonly string[] Hosts = ["ok0", "ok1", "flaky0", "flaky1", "silent0", "slow0", "busy0"];

    private readonly SimulationWorld _world;
    private readonly List<JsonObject> _steps = [];
    private readonly string[] _needable;
    private readonly bool _hasJobs;

    /// <param name="earlier">It can need these, so there is no cycle. The first chain is never in order.</param>
    /// <param name="world">Gives the time and the random numbers.</param>
    public OrderedChain(IReadOnlyList<OrderedChain> earlier, SimulationWorld world)
    {
        (_world, Name, IsPlain) = (world, $"{AllPrefix}{earlier.Count}", earlier.Count == 0);
        _needable = [.. earlier.SelectMany(static chain => chain.Names).Where(static name => !name.Contains("tidy"))];
        _hasJobs = !IsPlain && OneIn(3);
        IsFixed = IsPlain || (earlier.Count > 1 && OneIn(2));
        AddSchedule(AddStep(Name, AnyFormat(), !IsPlain));
        if (OneIn(4))
            return;

        var isInOrder = !IsPlain && !OneIn(4);
        AddStep($"{Name}/next", $"@after {Name}", isInOrder);
        if (OneIn(2))
            AddStep($"{Name}/next/last", $"@after {Name}/next", isInOrder && !OneIn(3));
        else if (OneIn(2))
            AddStep($"{Name}/side", $"@after {Name}", !IsPlain);
        if (IsFixed && _steps[^1].ContainsKey("in_order") && OneIn(3))
            _steps[^1]["end_at"] = AnyEnd();
        if (OneIn(4))
            AddStep($"{Name}/tidy", $"@after {Name} ends", isInOrder: false);
    }

    public string Name { get; }

    public string[] Names => [.. _steps.Select(static step => (string)step["name"]!)];

    /// <summary>Whether it is never in order.</summary>
    public bool IsPlain { get; }

    /// <summary>Whether it keeps in_order and its format. Only then can it have a calendar or an end.</summary>
    public bool IsFixed { get; }

    private Random Random => _world.Random;

    /// <summary>For apply.</summary>
    public string Body(bool isInOrder)
    {
        var steps = _steps.Select(step => new JsonObject(
            step.Where(field => isInOrder || field.Key is not ("in_order" or "needs"))
                .Select(static field => KeyValuePair.Create(field.Key, field.Value?.DeepClone()))).ToJsonString());
        return $$"""{"set":"{{Name}}","tasks":[{{string.Join(',', steps)}}]}""";
    }

    public string AnyFormat() => $"*/{Any<int>(_hasJobs ? [20, 30] : [5, 7, 10, 15])} * * * * *";

    public JsonArray AnyNeeds() =>
        [.. Random.GetItems(_needable, Random.Next(1, 3)).Distinct().Select(static name => (JsonNode)name)];

    private void AddSchedule(JsonObject first)
    {
        (first["timezone"], first["done_within"]) = ("UTC", Random.Next(2, 60));
        first["misfire"] = Any(["fire_once", "fire_all"]);
        if (IsPlain)
            first["overlap"] = Any(["skip", "allow"]);
        if (OneIn(4))
            first["jitter"] = 2;
        if (IsFixed && OneIn(2))
            first["calendar"] = WatchedChain.Calendar;
        if (IsFixed && OneIn(3))
            first["end_at"] = AnyEnd();
        else if (IsFixed && !IsPlain && OneIn(3))
            first["max_runs"] = Random.Next(2, 10);
    }

    private JsonObject AddStep(string name, string format, bool isInOrder)
    {
        var host = _hasJobs && OneIn(2) ? SimulatedWorkers.Host : Any(Hosts);
        var step = JsonNode.Parse($$$"""
            {"type":1,"name":"{{{name}}}","format":"{{{format}}}","keep_runs":{{{Any([6, 20])}}},
            "callback":{"url":"http://{{{host}}}.test/0","timeout":{{{(host == "slow0" ? 7 : 2)}}}},
            "retry":{"max_attempts":{{{Any([1, 2, 2, 3, 3])}}},"min_backoff":1,"max_backoff":3}}
            """)!.AsObject();
        if (host == SimulatedWorkers.Host)
        {
            step["async"] = new JsonObject
            {
                ["timeout"] = SimulatedWorkers.TimeoutUnits, ["heartbeat"] = SimulatedWorkers.HeartbeatUnits,
            };
        }

        if (OneIn(5))
            step["queue"] = WatchedChain.Queue;
        if (isInOrder)
            step["in_order"] = true;
        if (isInOrder && OneIn(name == Name ? 2 : 6))
            step["needs"] = AnyNeeds();
        _steps.Add(step);
        return step;
    }

    private string AnyEnd() => $"{(_world.History.NowMs + (_world.Plan.LengthMs * Random.Next(6, 10) / 10)) / 1000}";

    private bool OneIn(int count) => Random.Next(count) == 0;

    private T Any<T>(T[] items) => items[Random.Next(items.Length)];
}
