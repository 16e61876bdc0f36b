using System.Globalization;
using System.Text.Json.Nodes;
using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>Lets the cells of one <see cref="GridWorld"/> happen side by side. It uses only the API.</summary>
internal sealed class GridStory
{
    /// <summary>The number in a task's URL is that of its cell times this, plus its own.</summary>
    private const int MaxTasksOfCell = 100;

    private readonly GridWorld _world;
    private readonly GridCell[] _cells;
    private readonly GridService[] _services;
    private readonly SimulatedCluster _cluster;

    // 01:00, in Unix milliseconds.
    private readonly long _startMs;

    private GridStory(GridWorld world, GridCell[] cells, int seed)
    {
        _world = world;
        _cells = cells;

        // Hours would take too long with the usual heartbeats, which matter only if a node is in trouble.
        var stretch = world.Trouble.HitsNode ? 1 : 14;
        _cluster = SimulatedCluster.Form(
            seed, world.Nodes, delayMs: 0, startMs: 57 * MinuteMs, stretch, snapshotLogBytes: 20_000_000);
        _startMs = ((_cluster.NowMs / HourMs) + 1) * HourMs;
        _services = [.. cells.Select(cell => new GridService(cell, _cluster.World, _startMs))];
    }

    /// <summary>All tasks are its own if a node is in trouble.</summary>
    private SimulatedMachine Sender => _cluster.World.Machines[0];

    private long TroubleEndMs => _cells.Max(static cell => cell.TroubleToMs);

    public static GridResult[] Run(GridWorld world, GridCell[] cells, int seed = 1) =>
        new GridStory(world, cells, seed).Run();

    /// <summary>
    /// When a task's first run is due, counted from 01:00. The good orders beside a bad one come over twenty minutes.
    /// </summary>
    public static long FirstDueMs(GridCell cell, int task) =>
        cell.Task.IsOneTime && cell.World.Trouble.Kind == TroubleKind.BadItem ? task * MinuteMs : task / 2 * 1000;

    private static string HostOf(int cell) => $"shop{cell}.test";

    private GridResult[] Run()
    {
        _cluster.World.Target.Shop =
            call => _services[call.Story / MaxTasksOfCell].Answer(call, call.Story % MaxTasksOfCell);
        foreach (var (number, cell) in _cells.Index())
        {
            Create(number, cell);
            if (_world.Gateway.LimitMs == Gateway.NoLimit)
                At(cell.TroubleFromMs, () => RefuseConnections(HostOf(number)));
        }

        if (_world.Trouble.HitsNode)
        {
            foreach (var other in _cluster.World.Machines.Skip(1))
                Require("drainPeer", new() { ["host"] = other.Address });
            At(_world.Trouble.Ms, HitNode);
        }

        Assert.That(_cluster.NowMs, Is.LessThan(_startMs - 15_000), "all is ready before the first run");
        _cluster.GoOnTo(_startMs + TroubleEndMs + ((_world.Trouble.HitsNode ? 30 : 80) * MinuteMs));

        var calls = _cluster.History.Calls.Where(static call => call.Story >= 0)
            .ToLookup(static call => call.Story / MaxTasksOfCell);
        return [.. _cells.Select((cell, index) => new GridResult(cell, CallsOf(calls[index]), _services[index].Work))];
    }

    private List<GridCall> CallsOf(IEnumerable<TargetCall> calls) =>
    [
        .. calls.Select(call =>
            new GridCall(call.Story % MaxTasksOfCell, call.ScheduledMs - _startMs, call.StartMs - _startMs)),
    ];

    private void Create(int number, GridCell cell)
    {
        if (cell.Task.IsQueued)
            Require("setQueue", new() { ["name"] = $"cell{number}", ["max_concurrent"] = 1 });
        var tasks = Enumerable.Range(0, _world.Tasks).Select(task => TaskOf(number, cell, task));
        Require("createTasks", new() { ["tasks"] = new JsonArray([.. tasks]) });
        if (cell.Task.Follower is not { } when)
            return;
        Require("createTask", new()
        {
            ["format"] = $"@after cell{number}/0 {when}".TrimEnd(),
            ["callback"] = new JsonObject { ["url"] = "http://ok1.test/-1" },
        });
    }

    private JsonObject TaskOf(int number, GridCell cell, int task)
    {
        var dueSeconds = (_startMs + FirstDueMs(cell, task)) / 1000;
        var fields = cell.Task.Fields;
        fields["name"] = $"cell{number}/{task}";
        fields["callback"] =
            new JsonObject { ["url"] = $"http://{HostOf(number)}/work/{(number * MaxTasksOfCell) + task}" };
        if (cell.Task.IsQueued)
            fields["queue"] = $"cell{number}";
        if (cell.Task.IsOneTime)
        {
            fields["format"] = $"{dueSeconds}";
            return fields;
        }

        fields["format"] = string.Format(CultureInfo.InvariantCulture, cell.Task.Format, dueSeconds % 60);
        fields["timezone"] = "UTC";
        if (cell.Task.HasOneRun)
            return fields;

        // @delay waits before its first run too. The end saves the time for runs that nobody judges.
        fields["start_at"] = cell.Task.PeriodMs == 0 ? dueSeconds - 10 : dueSeconds;
        if (cell.Task.PeriodMs < HourMs)
            fields["end_at"] = (_startMs + TroubleEndMs + (45 * MinuteMs)) / 1000;
        return fields;
    }

    /// <summary>Without a gateway, these troubles are those of the connection.</summary>
    private void RefuseConnections(string host)
    {
        if (_world.Trouble.Kind is not (TroubleKind.Refused or TroubleKind.Silent))
            return;
        foreach (var machine in _cluster.World.Machines)
            _cluster.World.Target.Block(host, machine.Id, _world.Trouble.Ms, _world.Trouble.Kind == TroubleKind.Silent);
    }

    private void HitNode()
    {
        if (_world.Trouble.Kind == TroubleKind.Freeze)
        {
            Sender.PausedUntilMs = _cluster.World.Time.NowMs + 6000;
        }
        else if (_world.Trouble.Kind == TroubleKind.Crash)
        {
            Sender.Crash(losesPower: false);
            _cluster.World.Agenda.After(20_000, StartWhenEnded);
        }
        else
        {
            Sender.Process!.Stop();
            StartWhenEnded();
        }
    }

    private void StartWhenEnded()
    {
        if (Sender.Process is null)
            Sender.TryStart();
        else
            _cluster.World.Agenda.After(1000, StartWhenEnded);
    }

    private void Require(string call, JsonObject body)
    {
        var operation = _cluster.Ask(call, 0, body.ToJsonString());
        _cluster.GoOnUntil(() => operation.Code is not null, 5000);
        Assert.That(operation.Code, Is.Zero, operation.Text);
    }

    private void At(long atMs, Action action) => _cluster.World.Agenda.After(_startMs + atMs - _cluster.NowMs, action);
}
