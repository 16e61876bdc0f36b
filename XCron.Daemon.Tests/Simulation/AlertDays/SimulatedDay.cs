using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>Lets a day happen on a simulated cluster. It uses only the API.</summary>
internal sealed class SimulatedDay
{
    private const long StatusEveryMs = 20_000;

    private readonly DayPlan _plan;
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClient _client;
    private readonly DayService _service;
    private readonly List<Pause> _pauses = [];
    private readonly List<(long AtMs, JsonElement Body)> _statuses = [];

    // A full minute, in Unix milliseconds.
    private readonly long _startMs;

    private SimulatedDay(DayPlan plan)
    {
        _plan = plan;
        _cluster = SimulatedCluster.Form(plan.Seed, plan.Nodes, startMs: 40_000, snapshotLogBytes: 2_000_000);
        _client = new SimulatedClient(_cluster.World);
        _startMs = ((_cluster.NowMs / TaskGroup.PeriodMs) + 1) * TaskGroup.PeriodMs;
        _service = new DayService(plan, _cluster.World, _startMs);
    }

    private long NowMs => _cluster.NowMs - _startMs;

    public static DayRecord Run(int seed) => new SimulatedDay(DayDrawer.Draw(seed)).Run();

    private DayRecord Run()
    {
        var hook = new AlertHook(_cluster.World, teams: DayPlan.Teams);
        hook.Begin();
        _cluster.GoOnTo(_startMs);
        _service.Begin();
        _plan.Groups.ForEach(Create);
        _plan.Pauses.ForEach(pause => At(pause.FromMs, () => Begin(pause)));
        _plan.Restarts.ForEach(Schedule);
        for (var atMs = StatusEveryMs - 1000; atMs < DayPlan.LengthMs; atMs += StatusEveryMs)
            At(atMs, AskForStatus);

        _cluster.GoOnTo(_startMs + DayPlan.LengthMs);

        return new DayRecord(_plan, [.. _service.ReadRecords()])
        {
            Pauses = _pauses,
            Statuses = _statuses,
            Notifications =
                [.. hook.Messages.SelectMany(one => ReceivedNotification.Read(one.AtMs, one.Team, one.Body, _startMs))],
        };
    }

    private void Create(TaskGroup group)
    {
        if (group.Queue is { } queue)
            Require("setQueue", $$"""{"name":"{{queue.Name}}",{{queue.Limit}}}""");
        var tasks = Enumerable.Range(0, Math.Max(1, group.DueMs.Count)).Select(item => BodyOf(group, item));
        var results = Require("createTasks", $$"""{"tasks":[{{string.Join(',', tasks)}}]}""").GetProperty("results");
        foreach (var result in results.EnumerateArray())
            Assert.That(result.GetProperty("code").GetInt32(), Is.Zero, $"{result}");
    }

    private string BodyOf(TaskGroup group, int item)
    {
        var task = new JsonObject
        {
            ["name"] = group.NameOf(item),
            ["type"] = group.IsPeriodic ? 1 : 2,
            ["format"] = group.IsPeriodic ? "* * * * *" : $"{(_startMs + group.DueMs[item]) / 1000}",
            ["callback"] = new JsonObject
            {
                ["url"] = _service.UrlOf(group, item),
                ["timeout"] = DayPlan.TimeoutMs / 1000,
            },
        };
        if (group.DoneWithinMs > 0)
        {
            task["in_order"] = true;
            task["done_within"] = group.DoneWithinMs / 1000;
        }
        else if (group.RetryForMs != TaskGroup.DefaultRetryForMs)
        {
            task["retry"] = group.RetryForMs > 0
                ? new JsonObject { ["for"] = group.RetryForMs / 1000 }
                : new JsonObject { ["max_attempts"] = group.MaxAttempts };
        }

        if (group.DeadlineMs > 0)
            task["deadline"] = group.DeadlineMs / 1000;
        if (group.Queue is { } queue)
            task["queue"] = queue.Name;
        if (group.JobMs > 0)
            task["async"] = new JsonObject { ["timeout"] = 3600, ["heartbeat"] = DayPlan.HeartbeatMs / 1000 };
        return task.ToJsonString();
    }

    private JsonElement Require(string call, string body)
    {
        var operation = _cluster.Ask(call, 0, body);
        _cluster.GoOnUntil(() => operation.Code is not null, 1000);
        Assert.That(operation.Code, Is.Zero, operation.Text);
        return operation.Data;
    }

    /// <summary>A pause is recorded by its acknowledgements, which come late while xcron is down.</summary>
    private void Begin(Pause planned)
    {
        var isUnreachable = _plan.Restarts.Exists(one => one.FromMs - 1000 <= NowMs && NowMs <= one.ToMs + 5000);
        if (isUnreachable)
        {
            // The end moves too, because the API refuses one that has passed.
            At(NowMs + 5000, () => Begin(planned with { ToMs = planned.ToMs + 5000 }));
            return;
        }

        Change(planned, isPaused: true, () =>
        {
            var place = _pauses.Count;
            _pauses.Add(planned with { FromMs = NowMs });
            if (!planned.HasEnd)
                At(planned.ToMs, () => Change(planned, isPaused: false, () => NoteResume(place)));
        });
    }

    private void NoteResume(int place) => _pauses[place] = _pauses[place] with { ToMs = NowMs };

    private void Change(Pause pause, bool isPaused, Action done)
    {
        var body = pause.IsOfQueue
            ? new JsonObject { ["name"] = pause.Group.Queue!.Name, ["paused"] = isPaused }
            : new JsonObject { ["name_prefix"] = pause.Group.Prefix, ["action"] = isPaused ? "pause" : "resume" };
        if (pause.HasEnd)
            body["until"] = $"{(_startMs + pause.ToMs) / 1000}";
        _client.Insist(pause.IsOfQueue ? "setQueue" : "changeTasks", 0, body.ToJsonString(), done);
    }

    private void Schedule(Restart restart)
    {
        var machine = _cluster.World.Machines[restart.Node - 1];
        At(restart.FromMs, restart.IsOrderly ? () => machine.Process!.Stop() : () => machine.Crash(losesPower: false));
        At(restart.ToMs, () =>
        {
            machine.Crash(losesPower: false);
            machine.TryStart();
        });
    }

    private void AskForStatus() => _client.Ask("status?", 0, "", answer =>
    {
        if (answer.IsAcknowledged)
            _statuses.Add((NowMs, answer.Data));
    });

    private void At(long atMs, Action action) => _cluster.World.Agenda.After(Math.Max(0, atMs - NowMs), action);
}
