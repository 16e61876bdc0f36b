using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Tests.Gateways;

namespace XCron.Daemon.Tests.Simulation.Gateways;

/// <summary>Lets a <see cref="GatewayPlan"/> happen on a simulated cluster. It uses only the API.</summary>
internal sealed class GatewayStory
{
    private readonly GatewayPlan _plan;
    private readonly SimulatedCluster _cluster;
    private readonly ServiceRecord _record = new();
    private readonly List<(TargetCall Call, StartedWork Work)> _calls = [];

    // A full minute, in Unix milliseconds.
    private readonly long _startMs;

    private GatewayStory(GatewayPlan plan)
    {
        // A long story would take too long with the usual heartbeats, and a single node needs none. But a node
        // that looks at its services less often than every 15 s never reports their retries.
        var stretch = plan.LengthMs > 2 * GatewayPlan.HourMs ? 14 : plan.Nodes == 1 ? 5 : 1;
        _plan = plan;

        // With delays, the simulated network reorders the proposals of a follower, which real connections never do.
        _cluster = SimulatedCluster.Form(
            plan.Seed, plan.Nodes, delayMs: 0, stretch: stretch, snapshotLogBytes: plan.SnapshotLogBytes);
        _startMs = ((_cluster.NowMs / GatewayPlan.MinuteMs) + 5) * GatewayPlan.MinuteMs;
    }

    private long NowMs => _cluster.NowMs - _startMs;

    public static ServiceRecord Run(GatewayPlan plan) => new GatewayStory(plan).Run();

    public static List<string> Judge(int seed)
    {
        var plan = GatewayPlan.Draw(seed);
        object[] troubles = [.. plan.Downtimes, .. plan.Deaths];
        var story = $"seed {seed}, {plan.Gateway.Name}, {string.Join(", ", troubles)}";
        return new Expectations(Run(plan)).Judge().ConvertAll(wrong => $"{wrong}; {story}");
    }

    private ServiceRecord Run()
    {
        var hook = new AlertHook(_cluster.World);
        hook.Begin();
        _cluster.GoOnTo(_startMs - GatewayPlan.MinuteMs);
        _cluster.World.Target.Shop = Answer;
        CreateTasks();
        _plan.Deaths.ForEach(death => At(death.AtMs, () => Kill(death)));

        _cluster.GoOnTo(_startMs + _plan.LengthMs);

        foreach (var (call, work) in _calls)
        {
            if (call.HungUpMs != 0)
                Leave(work, call.HungUpMs - _startMs);
        }

        _record.Wanted.AddRange(_plan.Runs.Select(static one => one.Run));
        _record.Downtimes.AddRange(_plan.Downtimes);
        _record.Messages.AddRange(hook.Messages.Select(static one => one.Body).SelectMany(MessagesOf));
        _record.EndMs = NowMs;
        return _record;
    }

    private void CreateTasks()
    {
        foreach (var (run, _) in _plan.Runs.Where(static one => one.Run.IsQueued))
            Require("setQueue", new() { ["name"] = run.Path, ["max_concurrent"] = 1 });
        foreach (var runs in _plan.Runs.Select(static one => one.Run).Index().Chunk(500))
            Require("createTasks", new() { ["tasks"] = new JsonArray([.. runs.Select(TaskOf)]) });
    }

    private JsonNode TaskOf((int Number, WantedRun Run) wanted)
    {
        var run = wanted.Run;
        var due = DateTimeOffset.FromUnixTimeMilliseconds(_startMs + run.DueMs);
        var task = new JsonObject
        {
            ["name"] = run.Name,
            ["format"] = run.IsNightly ? $"{due.Second} {due.Minute} {due.Hour} * * *" : $"{due.ToUnixTimeSeconds()}",
            ["callback"] = new JsonObject { ["url"] = $"http://shop1.test/{run.Path}/{wanted.Number}" },
        };
        if (run.IsNightly)
            task["timezone"] = "UTC";
        if (run.IsQueued)
            task["queue"] = run.Path;
        return task;
    }

    private void Require(string call, JsonObject body)
    {
        var operation = _cluster.Ask(call, 0, body.ToJsonString());
        _cluster.GoOnUntil(() => operation.Code is not null, 5000);
        Assert.That(operation.Code, Is.Zero, operation.Text);
    }

    /// <summary>What xcron gets from the gateway.</summary>
    private (int Status, int DelayMs) Answer(TargetCall call)
    {
        var gateway = _plan.Gateway;
        var (run, workMs) = _plan.Runs[call.Story];
        if (call.ScheduledMs - _startMs != run.DueMs)
            return (200, 1); // The next night is not part of the story.
        if (_plan.Downtimes.Find(down => down.FromMs <= NowMs && NowMs < down.ToMs) is { } downtime)
            return OfGateway(downtime.IsSilent ? gateway.Silent : gateway.Refused);

        // A downtime ends all work.
        var stopMs = _plan.Downtimes.Find(down => NowMs < down.FromMs && down.FromMs < NowMs + workMs)?.FromMs;
        var work = new StartedWork(run, NowMs)
        {
            EndMs = stopMs ?? NowMs + workMs, IsDone = stopMs is null && run.Trait != Trait.Bad,
        };
        _record.Work.Add(work);
        _calls.Add((call, work));

        var tookMs = (int)(work.EndMs - work.StartMs);
        var isDropped = stopMs is not null || (run.Trait == Trait.Bad && _plan.StatusOfBadRun == 0);
        if (tookMs < gateway.LimitMs && !isDropped)
            return (work.IsDone ? 200 : _plan.StatusOfBadRun, tookMs);

        Leave(work, NowMs + Math.Min(tookMs, gateway.LimitMs));
        return tookMs < gateway.LimitMs
            ? OfGateway(new(gateway.Dropped, tookMs))
            : OfGateway(new(gateway.AtLimit, gateway.LimitMs));

        (int Status, int DelayMs) OfGateway(Gateway.Response response)
        {
            call.RetryAfterSeconds = gateway.RetryAfterSeconds;
            return (response.Status, response.AfterMs);
        }
    }

    private static IEnumerable<string> MessagesOf(JsonElement alert) =>
        alert.GetProperty("incidents").EnumerateArray().Select(static one => $"{one.GetProperty("message")}");

    private static void Leave(StartedWork work, long atMs) =>
        work.CallerLeftMs = Math.Min(atMs, work.CallerLeftMs ?? long.MaxValue);

    private void Kill(GatewayPlan.Death death)
    {
        // A response that has just arrived may not be recorded yet.
        const int RecordingMs = 100;
        var open = _calls.FindAll(one =>
            one.Call.HungUpMs == 0 && NowMs < (one.Work.CallerLeftMs ?? one.Work.EndMs) + RecordingMs);
        var machine = open.Count == 0
            ? _cluster.Leader
            : _cluster.World.Machines.Single(one => one.Process!.Session == open[0].Call.Sender);
        var session = machine.Process!.Session;
        foreach (var (_, work) in open.Where(one => one.Call.Sender == session))
            Leave(work, NowMs);

        // The other nodes of a cluster take over, so its work does not wait for the restart.
        _record.DeadNodes.Add((NowMs, NowMs + (_plan.Nodes == 1 ? death.DownMs : 0)));
        machine.Crash(death.LosesPower);
        At(NowMs + death.DownMs, () => machine.TryStart());
    }

    private void At(long atMs, Action action) => _cluster.World.Agenda.After(atMs - NowMs, action);
}
