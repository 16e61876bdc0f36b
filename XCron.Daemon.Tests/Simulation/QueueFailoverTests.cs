using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whole schedulers with a queue, of which nodes are killed, cut off and paused in turn: no limit is exceeded, and no
/// run is held for ever.
/// </summary>
internal sealed class QueueFailoverTests
{
    private const int Runs = 600;
    private const int PerSecond = 20;
    private const int AtOnce = 15;

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 6 })]
    [Category("Slow")]
    public void Through_kills_cuts_and_pauses_no_limit_is_exceeded_and_each_run_has_its_turn(int seed)
    {
        var random = new Random(seed);
        var cluster = SimulatedCluster.Form(seed);
        Set(cluster, $"\"max_per_second\":{PerSecond},\"max_concurrent\":{AtOnce}");
        var dueMs = (cluster.NowMs / 1000 * 1000) + 10_000;
        var tasks = cluster.CreateOneShots(Runs, dueMs, more: ",\"queue\":\"pay\",\"deadline\":86400");
        cluster.GoOnTo(dueMs);

        var mostRunning = 0L;
        while (cluster.NowMs < dueMs + 90_000)
        {
            Disturb(cluster, random, tasks[0]);
            for (var step = 0; step < 80; step++)
            {
                cluster.GoOn(50);
                foreach (var machine in cluster.World.Machines.Where(static machine => machine.IsRunning))
                    mostRunning = Math.Max(mostRunning, machine.Process!.State.Queues.Find("pay")?.Running ?? 0);
            }
        }

        cluster.Recover();
        Set(cluster, "\"paused\":false");
        cluster.GoOn(60_000);

        var calls = cluster.History.Calls.OrderBy(static call => call.StartMs).ToArray();
        var first = calls.DistinctBy(static call => call.Task).Select(static call => call.StartMs).ToList();
        var mostInTenSeconds = MostWithin([.. calls.Select(static call => call.StartMs)], 10_000);
        TestContext.Out.WriteLine(
            $"{calls.Length} calls, {mostRunning} at once, {mostInTenSeconds} in 10 s, last +{first[^1] - dueMs} ms");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(first, Has.Count.EqualTo(Runs), "each has its turn");
            Assert.That(mostRunning, Is.AtMost(AtOnce));
            Assert.That(mostInTenSeconds, Is.AtMost(PerSecond * 10.5));
            Assert.That(
                cluster.World.Machines.Select(static machine => machine.Process!.State.Queues.Find("pay")!.Running),
                Is.All.Zero);
        }
    }

    [Test]
    public void The_open_requests_of_an_owner_that_is_cut_off_or_paused_keep_their_places([Values] bool isCut)
    {
        var cluster = SimulatedCluster.Form(1);
        Set(cluster, $"\"max_concurrent\":{AtOnce}");
        var creates = Enumerable.Range(0, 60).Select(_ => cluster.Create("+2s", 2, ",\"queue\":\"pay\"", "slow1"))
            .ToArray();
        cluster.GoOn(3000);
        var owner = cluster.World.Machines.Single(one => one.Process!.Session == cluster.OwnerOf(creates[0].TaskId));

        if (isCut)
            cluster.CutOff(owner);
        else
            owner.PausedUntilMs = long.MaxValue;
        cluster.GoOn(70_000);

        var calls = cluster.History.Calls;
        var atOnce = calls.Max(
            call => calls.Count(other => other.StartMs <= call.StartMs && other.AnsweredMs > call.StartMs));
        Assert.That(atOnce, Is.EqualTo(AtOnce));
        Assert.That(cluster.World.Machines.Max(static one => one.Process!.State.Counters.Completed), Is.EqualTo(60));
    }

    [TestCase(150, 8)]
    [TestCase(600, 8, Category = "Release")]
    [TestCase(1000, 8, Category = "Release")]
    [Category("Slow")]
    public void With_slow_disks_the_rate_is_used_and_it_is_not_exceeded_when_they_are_fast_again(
        int flushMs, int seeds) => Assert.That(
        Enumerable.Range(1, seeds).Average(seed => SendWithSlowDisks(seed, flushMs)),
        Is.AtLeast(PerSecond * 20 * 0.9));

    [Test]
    public void Tasks_that_leave_a_paused_queue_no_longer_wait_in_it_whichever_node_then_owns_them()
    {
        var cluster = SimulatedCluster.Form(1);
        Set(cluster, "\"paused\":true");
        var tasks = cluster.CreateOneShots(30, cluster.NowMs + 1000, more: ",\"queue\":\"pay\"");
        cluster.GoOn(5000);
        var waiting = cluster.Leader.Process!.State.Queues.Find("pay")!.Waiting;

        foreach (var task in tasks)
            cluster.Ask("updateTask", 0, $$"""{"task_id":"{{task}}","queue":null}""");
        cluster.GoOn(5000);

        Assert.That((waiting, cluster.Leader.Process!.State.Queues.Find("pay")!.Waiting), Is.EqualTo((30, 0)));
        Assert.That(cluster.History.Calls, Has.Count.EqualTo(30));
    }

    /// <returns>How many callbacks were sent in 20 s with slow disks.</returns>
    private static int SendWithSlowDisks(int seed, int flushMs)
    {
        var cluster = SimulatedCluster.Form(seed);
        Set(cluster, $"\"max_per_second\":{PerSecond}");
        var dueMs = (cluster.NowMs / 1000 * 1000) + 20_000;
        cluster.CreateOneShots(1000, dueMs, more: ",\"queue\":\"pay\"");

        foreach (var (ms, untilMs) in new[] { (flushMs, 30_000), (0, 70_000) })
        {
            foreach (var machine in cluster.World.Machines)
                machine.FlushMs = ms;
            cluster.GoOnTo(dueMs + untilMs);
        }

        var sent = cluster.History.Calls.Select(call => call.StartMs - dueMs).Order().ToList();
        Assert.That(sent, Has.Count.EqualTo(1000));
        Assert.That(MostWithin([.. sent], 10_000), Is.AtMost(PerSecond * 10.5), $"seed {seed}");
        return sent.Count(static ms => ms is >= 10_000 and < 30_000);
    }

    /// <summary>Most often it meets the node that sends for the queue.</summary>
    private static void Disturb(SimulatedCluster cluster, Random random, TaskId task)
    {
        var machines = cluster.World.Machines;
        foreach (var machine in machines.Where(static machine => machine.Process is null))
            machine.TryStart();
        cluster.World.Network.MendAll();
        if (!machines.Any(static machine => machine is { IsRunning: true, Process.Raft.IsLeader: true }))
            return;

        var owner = cluster.OwnerOf(task);
        var victim = machines.FirstOrDefault(machine => machine.Process?.Session == owner)
            ?? machines[random.Next(machines.Count)];
        switch (random.Next(5))
        {
            case 0:
                cluster.Kill(victim);
                break;
            case 1:
                cluster.CutOff(victim);
                break;
            case 2:
                victim.PausedUntilMs = cluster.World.Time.NowMs + random.Next(500, 4000);
                break;
            case 3:
                Set(cluster, "\"paused\":true");
                break;
            default:
                Set(cluster, "\"paused\":false");
                break;
        }
    }

    private static void Set(SimulatedCluster cluster, string limits)
    {
        cluster.Ask("setQueue", 0, $$"""{"name":"pay",{{limits}}}""");
        cluster.GoOn(500);
    }

    private static int MostWithin(long[] times, long spanMs)
    {
        var (most, first) = (0, 0);
        for (var last = 0; last < times.Length; last++)
        {
            while (times[last] - times[first] >= spanMs)
                first++;
            most = Math.Max(most, last - first + 1);
        }

        return most;
    }
}
