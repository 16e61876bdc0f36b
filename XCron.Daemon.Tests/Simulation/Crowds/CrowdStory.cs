using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State.Runs;

using static XCron.Daemon.Tests.Simulation.Crowds.CrowdPlan;

namespace XCron.Daemon.Tests.Simulation.Crowds;

/// <summary>Lets a <see cref="CrowdPlan"/> happen, and shows each status and each alert to a judge.</summary>
internal sealed class CrowdStory
{
    private const long DoneWithinMs = 3 * MinuteMs;

    private readonly CrowdPlan _plan;
    private readonly SimulatedCluster _cluster;
    private readonly AlertHook _hook;
    private readonly CrowdJudge _judge = new();

    // A full minute, in Unix milliseconds.
    private readonly long _startMs;

    private CrowdStory(CrowdPlan plan)
    {
        _plan = plan;
        _cluster = SimulatedCluster.Form(
            plan.Seed, plan.Nodes, delayMs: 0, stretch: plan.LengthMs > DayMs ? 14 : plan.Nodes == 1 ? 2 : 1,
            snapshotLogBytes: 200_000);
        _cluster.World.ProblemLimits = plan.Limits;
        _hook = new AlertHook(_cluster.World);
        _startMs = ((_cluster.NowMs / MinuteMs) + 5) * MinuteMs;
    }

    /// <summary>What the judge has found, each kind of mistake once.</summary>
    public IEnumerable<string> Wrongs => _judge.Wrongs.Select(wrong => $"seed {_plan.Seed}: {wrong}");

    public JsonElement[] Messages => [.. _hook.Messages.Select(static message => message.Body)];

    /// <summary>The problems at the end.</summary>
    public Finding[] Problems { get; private set; } = [];

    private long NowMs => _cluster.NowMs - _startMs;

    public static CrowdStory Run(CrowdPlan plan)
    {
        var story = new CrowdStory(plan);
        story.Run();
        return story;
    }

    public static List<string> Judge(int seed) => [.. Run(Draw(seed)).Wrongs];

    private void Run()
    {
        _hook.Begin();
        _hook.Heard = (sender, message) => _judge.JudgeMessage(message, Count(sender), JustEnded(sender), NowMs);
        _cluster.World.Target.Shop = call => (_plan.Tasks[call.Story].IsDownAt(NowMs) ? 500 : 200, 5);
        _cluster.GoOnTo(_startMs - MinuteMs);
        foreach (var tasks in _plan.Tasks.Index().Chunk(500))
        {
            var body = new JsonObject { ["tasks"] = new JsonArray([.. tasks.Select(TaskOf)]) };
            var create = _cluster.Ask("createTasks", 0, body.ToJsonString());
            _cluster.GoOnUntil(() => create.Code is not null, 20_000);
            Assert.That(create.Code, Is.Zero, create.Text);
        }

        _plan.Restarts.ForEach(atMs => _cluster.World.Agenda.After(atMs - NowMs, Restart));
        while (NowMs < _plan.LengthMs)
        {
            _cluster.GoOn(NowMs % DayMs is > 130 * MinuteMs and < DayMs - (60 * MinuteMs) ? 50 * MinuteMs : 31_013);
            var node = _cluster.World.Machines.Select(static machine => machine.Process)
                .FirstOrDefault(static process => process is { Scheduler.Readiness.IsUpToDate: true });
            if (node is not { Scheduler.ApiParts.Runs.Seeded.IsCompleted: true })
                continue;
            var parts = node.Scheduler.ApiParts;
            (Problems, var notices) = new Finders(parts.Problems).FindForStatus(parts.Cluster.Read());
            _judge.JudgeStatus([.. Problems, .. notices], Count(node), NowMs);
        }
    }

    private JsonNode TaskOf((int Number, CrowdTask Task) numbered)
    {
        var (number, task) = numbered;
        var due = DateTimeOffset.FromUnixTimeMilliseconds(_startMs + task.DueMs);
        var json = new JsonObject
        {
            ["name"] = task.Name,
            ["format"] = task.IsNightly ? $"{due.Second} {due.Minute} {due.Hour} * * *" : $"{due.ToUnixTimeSeconds()}",
            ["callback"] = new JsonObject { ["url"] = $"http://shop1.test/{task.Path}/{number}" },
        };
        if (task.IsNightly)
            json["timezone"] = "UTC";
        if (task.Options.EndsWith("once", StringComparison.Ordinal))
            json["retry"] = new JsonObject { ["max_attempts"] = 1 };
        if (task.IsWatched)
            json["done_within"] = DoneWithinMs / 1000;
        if (task.Options == "in order")
            json["in_order"] = true;
        return json;
    }

    private void Restart()
    {
        var running = _cluster.World.Machines.Where(static machine => machine.IsRunning).ToList();
        if (running.Count < _plan.Nodes)
            return;
        var watcher = running[0].Process!.State.Ownership.Of(Notifier.Shard).Node;
        var machine = running.Find(one => one.Id == watcher) ?? running[0];
        machine.Crash(losesPower: false);
        _cluster.World.Agenda.After(8000, () => machine.TryStart());
    }

    /// <summary>The tasks whose retries have ended while the message was waiting for further events.</summary>
    private List<string> JustEnded(SchedulerProcess node)
    {
        const long MessageWaitsMs = 15_000;
        return [.. _plan.Tasks.Select(static task => task.Name).Where(name =>
            node.State.FindByName(name)?.LastRun is { Attempt: > 1 } run
            && _cluster.NowMs - run.EndMs <= MessageWaitsMs)];
    }

    /// <summary>The plain count: it goes through all tasks, and reads only what their runs have stored.</summary>
    private List<TaskTrouble> Count(SchedulerProcess node)
    {
        List<TaskTrouble> all = [];
        foreach (var task in _plan.Tasks)
        {
            var record = node.State.FindByName(task.Name);
            var retrying = record?.Runs.FirstOrDefault(static run => run.LastAttempt is not null);

            // A run in order never ends. After five attempts its task is failing, which says more than its retries.
            var isStuck = task.Options == "in order" && retrying is { Failures: >= 5 };
            if (retrying is not null)
                all.Add(new("runs_retrying", task.Name, isStuck ? NowMs : retrying.FailingSinceMs - _startMs));
            if (record?.LastRun is { Status: RunStatus.Failed } failed)
                all.Add(new("tasks_failing", task.Name, failed.EndMs - _startMs));
            else if (isStuck)
                all.Add(new("tasks_failing", task.Name, retrying!.FailingSinceMs - _startMs));

            // Only one night can fail.
            var hasLostNight = record is { FailCount: > 0 };
            if (task.IsWatched && (hasLostNight || retrying is not null) && NowMs >= task.DueMs + DoneWithinMs)
                all.Add(new("runs_outstanding", task.Name, task.DueMs + DoneWithinMs));
            if (!task.IsWatched && hasLostNight && record!.LastRun is { Status: RunStatus.Ok } later)
                all.Add(new("runs_unresolved", task.Name, later.EndMs - _startMs));
        }

        return all;
    }
}

/// <summary>One run of a task that has a kind of trouble.</summary>
internal sealed record TaskTrouble(string Kind, string Name, long SinceMs);
