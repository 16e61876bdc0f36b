using System.Globalization;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>A watched task with random settings and its followers, as their owner wants them.</summary>
internal sealed class WatchedChain
{
    public const string AllPrefix = "watched-";
    public const string Queue = "narrow";
    public const string Calendar = "office";

    public static readonly string[] Hosts = ["ok0", "flaky0", "flaky1", "failing0", "slow0", "silent0"];

    /// <summary>They have times in common, so that a new schedule can keep a run.</summary>
    private static readonly string[] DenseFormats =
        ["*/5 * * * * *", "*/10 * * * * *", "*/15 * * * * *", "*/7 * * * * *", "@every 6s", "@every 17s"];

    private static readonly string[] LongFormats =
        ["0 */6 * * *", "0 0,12 * * *", "0 6,16 * * *", "30 2 * * *", "30 1,2,14 * * *", "@every 25200s"];

    private static readonly string[] Misfires = ["fire_once", "skip", "fire_all"];
    private static readonly string[] Overlaps = ["queue", "skip", "allow"];

    private readonly SimulationPlan _plan;
    private readonly SimulationWorld _world;
    private readonly string _settings;
    private readonly bool _movesDays;
    private string _format;
    private long _withinSeconds;
    private bool _onlyLatest;

    public WatchedChain(int number, SimulationPlan plan, SimulationWorld world)
    {
        (_plan, _world) = (plan, world);
        Name = string.Create(CultureInfo.InvariantCulture, $"{AllPrefix}{number}");
        Names = [Name];
        IsFlood = number == 0 && plan.IsLong && plan.Seed % 2 == 1;
        _movesDays = number == 1 && plan.IsLong;
        _format = IsFlood ? "*/5 * * * *" : _movesDays ? Any(["0 9 * * *", "0 9 */3 * *"]) : AnyFormat();
        (_withinSeconds, _onlyLatest) = (Seconds(1, 30), !IsFlood && Random.Next(4) == 0);
        _settings = IsFlood
            ? $"\"timezone\":\"UTC\",\"paused\":true,\"end_at\":{Moment(plan.LengthMs / 8, 120)},{Target()}"
            : $"{Schedule()},{Target()}";
        if (Random.Next(2) == 0)
            return;
        AddFollower("next", $"@after {Name}");
        if (Random.Next(2) == 0)
            AddFollower("next/last", $"@after {Name}/next");
        if (Random.Next(3) == 0)
            AddFollower("tidy", $"@after {Name} {Any(["ends", "fails"])}");
    }

    public string Name { get; }

    public List<string> Names { get; }

    /// <summary>The bodies of their creates, in order.</summary>
    public List<string> Followers { get; } = [];

    /// <summary>Whether it stays paused for more due times than a task keeps as debts.</summary>
    public bool IsFlood { get; }

    private Random Random => _world.Random;

    private string Options => $"\"done_within\":{_withinSeconds},\"only_latest\":{(_onlyLatest ? "true" : "false")}";

    /// <summary>For createTask and apply.</summary>
    public string Body() => $$"""{"type":1,"name":"{{Name}}","format":"{{_format}}",{{_settings}}"""
        + (_withinSeconds != 0 ? $",{Options}}}" : "}");

    /// <summary>For updateTask.</summary>
    public string Changes() => $$"""{"name":"{{Name}}","format":"{{_format}}","""
        + (_withinSeconds == 0 ? "\"done_within\":null,\"only_latest\":null" : Options) + "}";

    public void Edit()
    {
        if (Random.Next(3) > 0 && !_movesDays)
            _format = AnyFormat();
        if (Random.Next(3) == 0 || _withinSeconds == 0)
            _withinSeconds = Random.Next(4) == 0 ? 0 : Seconds(1, 30);
        _onlyLatest ^= Random.Next(8) == 0;
    }

    private string Schedule()
    {
        var hasCalendar = _movesDays || Random.Next(3) == 0;
        var zone = Any<string>(hasCalendar ? ["UTC", "Asia/Shanghai"] : ["UTC", "Europe/Berlin", "America/New_York"]);
        return $"\"timezone\":\"{zone}\",\"misfire\":\"{Any(Misfires)}\",\"overlap\":\"{Any(Overlaps)}\""
            + (hasCalendar ? $",\"calendar\":\"{Calendar}\"" : "")
            + (_movesDays ? $",\"day_off\":\"{Any(["next", "previous"])}\"" : "")
            + (Random.Next(4) == 0 ? $",\"jitter\":{Math.Min(Seconds(1, 5), 3600)}" : "")
            + (Random.Next(5) == 0 ? $",\"deadline\":{Seconds(2, 12)}" : "")
            + (Random.Next(8) == 0 ? $",\"end_at\":{Moment(_plan.LengthMs * 2 / 3, 0)}" : "");
    }

    /// <summary>A short history forgets the runs of debts.</summary>
    private string Target()
    {
        var (isJob, unit) = (Random.Next(4) == 0, _world.Timeouts.JobUnitMs / 1000);
        var (timeout, heartbeat) = (SimulatedWorkers.TimeoutUnits * unit, SimulatedWorkers.HeartbeatUnits * unit);
        var backoff = Random.Next(1, 4) * Math.Min(_plan.Stretch, 100);
        return string.Create(CultureInfo.InvariantCulture, $$"""
            "callback":{"url":"http://{{(isJob ? SimulatedWorkers.Host : Any(Hosts))}}.test/0","timeout":5},
            "keep_runs":{{Any([12, 30])}},
            "retry":{"max_attempts":{{Random.Next(1, 4)}},"min_backoff":{{backoff}},"max_backoff":{{2 * backoff}} }
            """)
            + (isJob ? $",\"async\":{{\"timeout\":{timeout},\"heartbeat\":{heartbeat}}}" : "")
            + (Random.Next(4) == 0 ? $",\"queue\":\"{Queue}\"" : "");
    }

    private void AddFollower(string part, string format)
    {
        Names.Add($"{Name}/{part}");
        var overlap = Random.Next(3) == 0 ? ",\"overlap\":\"allow\"" : "";
        Followers.Add($$"""{"type":1,"name":"{{Names[^1]}}","format":"{{format}}",{{Target()}}{{overlap}}}""");
    }

    private string AnyFormat() => Any(_plan.IsLong ? LongFormats : DenseFormats);

    private long Seconds(int leastUnits, int mostUnits) =>
        Random.Next(leastUnits, mostUnits) * (_plan.IsLong ? 3600L : 1);

    private string Moment(long afterMs, int hours) =>
        $"\"{((_world.History.NowMs + afterMs) / 1000) + (hours * 3600)}\"";

    private T Any<T>(T[] items) => items[Random.Next(items.Length)];
}
