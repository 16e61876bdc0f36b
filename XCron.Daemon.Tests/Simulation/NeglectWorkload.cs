using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Two teams share their families, and neglect them: services fail, orders and queues are paused and forgotten, and
/// prices miss their deadline. Status is noted for each address, so that <see cref="NeglectChecker"/> can compare it
/// with the alerts.
/// </summary>
internal sealed class NeglectWorkload(SimulationPlan plan, SimulationWorld world)
{
    /// <summary>A problem that is gone for ten seconds gets an all-clear, so the samples must see such a gap.</summary>
    public const long SampleMs = 10_000;

    /// <summary>In the names of the tasks that have "alert": false.</summary>
    public const string Quiet = "/quiet/";

    public static readonly string[] Teams = ["shop/1001/", "shop/2002/"];

    private const int Events = 30;

    /// <summary>The last part of a URL that always fails. The others have the number of their team.</summary>
    private const int Poison = 9;

    private readonly SimulatedClient _client = new(world);
    private readonly bool[] _isDown = new bool[Teams.Length];
    private int _orders;

    /// <summary>The team is empty for the address that sees everything.</summary>
    public List<(long AtMs, string Team, Finding[] Problems)> Samples { get; } = [];

    private Random Random => world.Random;

    public void Begin()
    {
        world.Target.Shop = call => (call.Story == Poison || _isDown[call.Story] ? 503 : 200, Random.Next(1, 50));
        foreach (var (team, prefix) in Teams.Index())
        {
            _client.Insist("setQueue", -1, $$"""{"name":"{{prefix}}prices"}""", static () => { });
            var narrow = $$"""{"name":"{{prefix}}narrow","max_per_second":0.05}""";
            _client.Insist("setQueue", -1, narrow, static () => { });
            var watch = team == 0 ? "\"done_within\":60,\"in_order\":true" : "\"retry\":{\"max_attempts\":2}";
            _client.Insist("createTask", -1, TaskOf($"{prefix}sync", "*/2 * * * *", team, watch), static () => { });
        }

        for (var count = 0; count < Events; count++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs), Act);
        Sample();
    }

    private static string TaskOf(string name, string format, int service, string options) => $$$"""
        {"type":{{{(format[0] == '+' ? 2 : 1)}}},"name":"{{{name}}}","format":"{{{format}}}",{{{options}}},
         "callback":{"url":"http://shop1.test/{{{service}}}"}}
        """;

    private void Act()
    {
        var team = Random.Next(Teams.Length);
        var (prefix, few) = (Teams[team], Random.Next(1, 4));
        const string ForLong = "\"retry\":{\"for\":\"24h\"}";
        Action[] choices =
        [
            () => _isDown[team] = !_isDown[team],
            () => Create($"{prefix}order/", 1, Poison, ForLong),
            () => Create($"{prefix}order/", 40, team, ForLong),
            () => Create($"{prefix}refund/", few, team, "\"retry\":{\"for\":\"12m\"}", thenPause: true),
            () => Create($"{prefix}mail/", few, team, "\"retry\":{\"max_attempts\":2}"),
            () => Create($"{prefix}{Quiet[1..]}", few, Poison, $"{ForLong},\"alert\":false"),
            () => Create($"{prefix}price/", few, team, $"{ForLong},\"deadline\":30,\"queue\":\"{prefix}prices\""),
            () => Create($"{prefix}sale/", 15 * few, team, $"{ForLong},\"deadline\":500,\"queue\":\"{prefix}narrow\""),
            () => Ask("setQueue", $$"""{"name":"{{prefix}}prices","paused":{{(few > 1 ? "true" : "false")}}}"""),
            () => Change(few == 1 ? "pause" : "resume", prefix),
        ];
        choices[Random.Next(choices.Length)]();
    }

    private void Create(string beginning, int count, int service, string options, bool thenPause = false)
    {
        var tasks = Enumerable.Range(0, count).Select(_ => TaskOf($"{beginning}{++_orders}", "+20s", service, options));
        Ask("createTasks", $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
        if (thenPause)
            world.Agenda.After(Random.Next(10_000, 40_000), () => Change("pause", beginning));
    }

    private void Change(string action, string prefix) =>
        Ask("changeTasks", $$"""{"action":"{{action}}","name_prefix":"{{prefix}}"}""");

    private void Ask(string call, string body) => _client.Ask(call, -1, body, static _ => { });

    private void Sample()
    {
        world.Agenda.After(SampleMs, Sample);
        var node = world.Machines.Select(static machine => machine.Process?.Scheduler)
            .FirstOrDefault(static scheduler => scheduler is { Readiness.IsUpToDate: true });
        foreach (var team in node is null ? [] : Teams.Append(""))
        {
            var prefix = NamePrefix.TryParse(team, out var parsed) ? parsed : null;
            Samples.Add((world.History.NowMs, team, node!.FindProblems(prefix)));
        }
    }
}
