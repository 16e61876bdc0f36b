using XCron.Daemon.State;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A queue with low limits. Its tasks come due in bursts, and clients pause it now and then. At the end it is not
/// paused, so that each task has its turn.
/// </summary>
internal sealed class NarrowQueue(
    SimulationPlan plan, SimulationWorld world, SimulatedClient client, StoryTeller teller)
{
    public const string Name = "narrow";
    public const int PerSecond = 5;
    public const int AtOnce = 4;

    private const int Bursts = 3;
    private const int Burst = 20;
    private const int Pauses = 2;

    // It also ends a pause that a long storm has delayed.
    private long _lastResumeMs = long.MaxValue;

    private long RequestMs => (long)world.Timeouts.Request.TotalMilliseconds;

    public void Begin()
    {
        Set($"\"max_per_second\":{PerSecond},\"max_concurrent\":{AtOnce}", _ =>
        {
            for (var i = 0; i < Bursts; i++)
                world.Agenda.After(world.Random.NextInt64(plan.LengthMs * 7 / 10), CreateBurst);
            PauseLater(Pauses);
        });

        // After the last fault, when no request for a pause can be left on its way.
        world.Agenda.After(plan.LengthMs + (3 * RequestMs), () =>
        {
            _lastResumeMs = world.History.NowMs;
            Set("\"paused\":false", static _ => { });
        });
    }

    private void CreateBurst()
    {
        var dueMs = world.History.NowMs + world.Random.NextInt64(2000, 10_000);
        client.CreateMany(
            [.. Enumerable.Range(0, Burst).Select(_ => teller.InQueue(Name, dueMs))], isImport: false, static _ => { });
    }

    /// <summary>One after the other, and so far apart that no request for the last one is left on its way.</summary>
    private void PauseLater(int pauses)
    {
        if (pauses > 0)
            world.Agenda.After((4 * RequestMs) + world.Random.NextInt64(plan.LengthMs / 4), () => Pause(pauses));
    }

    private void Pause(int pauses) => Set("\"paused\":true", paused =>
        world.Agenda.After(world.Random.NextInt64(plan.LengthMs / 10), () =>
        {
            world.History.QueuePauses.Add((paused.EndedMs, Math.Min(world.History.NowMs, _lastResumeMs)));
            Set("\"paused\":false", _ => PauseLater(pauses - 1));
        }));

    /// <summary>Asks until it is done.</summary>
    private void Set(string what, Action<ClientOperation> done)
    {
        var isDone = false;
        client.Ask("setQueue", 0, $"{{\"name\":\"{Name}\",{what}}}", ended =>
        {
            if (!ended.IsAcknowledged || isDone)
                return;
            isDone = true;
            done(ended);
        });
        world.Agenda.After(2 * RequestMs, () =>
        {
            if (isDone)
                return;
            isDone = true;
            Set(what, done);
        });
    }
}

/// <summary>Whether the limits of the narrow queue held, and its pauses.</summary>
internal sealed class QueueChecks(History history, SimulatedTimeouts timeouts, Action<string> wrong)
{
    private const long WindowMs = 10_000;

    /// <summary>What the contract allows, and a clock that runs fast.</summary>
    private const double RateSlack = 1.05 * 1.01;

    public void Check(IEnumerable<TaskChronicle> tasks)
    {
        var queued = tasks.Where(static task => task.FirstDefinition.Queue == NarrowQueue.Name).ToArray();
        CheckPlaces(queued.Select(static task => task.Id).ToHashSet());
        var calls = queued.SelectMany(static task => task.Calls).OrderBy(static call => call.StartMs).ToArray();
        CheckRate(calls);

        // A node that is cut off sends until its right to has run out; clocks differ.
        var slackMs = 50 + (long)(timeouts.Owner.TotalMilliseconds * 3 / 200);
        foreach (var (fromMs, toMs) in history.QueuePauses)
        {
            if (Array.Find(calls, call => call.StartMs > fromMs + slackMs && call.StartMs < toMs) is { } call)
                wrong($"sent {call.StartMs - fromMs} ms after its queue was paused: {call}");
        }
    }

    /// <summary>By the log: what it grants is what may be under way.</summary>
    private void CheckPlaces(HashSet<TaskId> queued)
    {
        var taken = 0;
        foreach (var happened in history.Log.Where(happened => queued.Contains(happened.Task)))
        {
            var before = taken;
            taken += PlacesOf(happened.After) - PlacesOf(happened.Before);
            if (taken > before && taken > NarrowQueue.AtOnce)
                wrong($"{taken} attempts of one queue; max_concurrent is {NarrowQueue.AtOnce}: {happened}");
        }
    }

    private static int PlacesOf(TaskRecord? task) =>
        task?.Runs is { } runs ? runs.CountSlots(task.Queue?.Name ?? "") : 0;

    private void CheckRate(TargetCall[] calls)
    {
        var first = 0;
        for (var last = 0; last < calls.Length; last++)
        {
            while (calls[last].StartMs - calls[first].StartMs >= WindowMs)
                first++;
            var count = last - first + 1;
            if (count > NarrowQueue.PerSecond * WindowMs / 1000 * RateSlack)
                wrong($"{count} calls of one queue in {WindowMs} ms: {calls[first]} to {calls[last]}");
        }
    }
}
