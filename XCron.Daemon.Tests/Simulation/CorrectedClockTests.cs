using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The clock of a single node is wrong for long enough to be believed.</summary>
[Category("Slow")]
internal sealed class CorrectedClockTests
{
    private const long HourMs = 3_600_000;

    [Test]
    public void Periodic_tasks_go_on_when_a_clock_that_was_ahead_is_corrected(
        [Values("*/2 * * * * *", "@every 2s")] string format, [Values] bool isDownAtJump, [Values] bool isDownAtReturn)
    {
        var cluster = SimulatedCluster.Form(1, nodes: 1);
        var before = cluster.Create(format, 1);
        cluster.GoOn(10_000);
        Set(cluster, HourMs, isDownAtJump);
        cluster.GoOn(30_000);
        var during = cluster.Create(format, 1);
        cluster.GoOn(60_000);

        Set(cluster, 0, isDownAtReturn);
        var rightMs = cluster.NowMs;
        cluster.GoOn(60_000);

        foreach (var task in (ClientOperation[])[before, during])
        {
            var served = cluster.Served(task);
            Assert.That(served.Count(dueMs => dueMs > rightMs && dueMs <= cluster.NowMs), Is.InRange(22, 30));
            Assert.That(served, Is.Unique);
            Assert.That(served.Select(static dueMs => dueMs % 2000).Distinct().Count(), Is.EqualTo(1), "the phase");
        }
    }

    [TestCase("*/10 * * * *", 1)]
    [TestCase("*/30 * * * * *", 2)]
    public void A_due_time_that_ran_early_is_left_out_or_if_it_was_forgotten_has_the_same_id(string format, int sent)
    {
        var cluster = SimulatedCluster.Form(2, nodes: 1);
        var task = cluster.Create(format, 1);
        cluster.GoOn(10_000);
        Set(cluster, HourMs);
        cluster.GoOn(30_000);
        var early = cluster.Served(task).Where(dueMs => dueMs > cluster.NowMs).ToArray();

        Set(cluster, 0);
        cluster.GoOn(HourMs + 600_000);

        var calls = cluster.History.Calls.ToLookup(static call => call.ScheduledMs, static call => call.Run);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(early.Select(dueMs => calls[dueMs].Count()), Is.Not.Empty.And.All.EqualTo(sent));
            Assert.That(calls.Select(static runs => runs.Distinct().Count()), Is.All.EqualTo(1));
            Assert.That(calls.Count(runs => runs.Key < early.Min()), Is.AtLeast(5));
        }
    }

    [Test]
    public void A_due_time_that_ran_early_is_not_made_up_for_after_an_outage()
    {
        var cluster = SimulatedCluster.Form(4, nodes: 1);
        var task = cluster.Create("*/10 * * * *", 1);
        cluster.GoOn(10_000);
        Set(cluster, HourMs);
        cluster.GoOn(30_000);
        var earlyMs = cluster.Served(task).Max();
        Set(cluster, 0);
        cluster.GoOn(30_000);

        cluster.Kill(cluster.World.Machines[0]);
        cluster.GoOn(earlyMs + 60_000 - cluster.NowMs);
        cluster.World.Machines[0].TryStart();
        cluster.GoOn(700_000);

        var calls = cluster.History.Calls.Select(static call => call.ScheduledMs);
        Assert.That(calls, Is.Unique.And.Contains(earlyMs + 600_000));
    }

    [Test]
    public void A_clock_that_is_set_back_by_mistake_repeats_nothing(
        [Values(100_000, HourMs)] long backMs, [Values] bool isDown)
    {
        var cluster = SimulatedCluster.Form(3, nodes: 1);
        var task = cluster.Create("*/2 * * * * *", 1);
        cluster.GoOn(120_000);
        var served = cluster.Served(task);

        Set(cluster, -backMs, isDown);
        cluster.GoOn(60_000);

        Assert.That(cluster.Served(task), Is.EqualTo(served).And.Length.AtLeast(55));
    }

    /// <summary>Its claims and those of the others take turns in the log, which looks like jumps of the time.</summary>
    [Test]
    public void A_clock_that_is_behind_those_of_the_others_leaves_no_gap()
    {
        var rightMs = 1000 * HourMs;
        var gaps = new ClaimGaps(new ManualClock(rightMs));

        for (var stepMs = 0; stepMs < 5000; stepMs += 1000)
        {
            gaps.NoteClaim(rightMs + stepMs);
            gaps.NoteClaim(rightMs + stepMs - HourMs);
        }

        Assert.That(gaps.Contain(rightMs + 5000 - HourMs), Is.False);
        gaps.NoteClaim(rightMs + HourMs);
        Assert.That(gaps.Contain(rightMs + 5000), Is.True, "a clock that is ahead leaves one");
    }

    [Test]
    public void Deadlines_are_watched_again_after_another_node_has_judged_them_by_a_clock_that_is_ahead()
    {
        var cluster = SimulatedCluster.Form(5, nodes: 1);
        var task = cluster.Create("*/10 * * * * *", 1, ""","done_within":5,"paused":true""");
        cluster.GoOn(2000);
        var (node, rightMs) = (cluster.Leader.Process!, cluster.NowMs);
        var aheadMs = (rightMs + HourMs) / 10_000 * 10_000;
        var watch = new WatchTask
        {
            TaskId = task.TaskId.Value,
            Revision = node.State.Find(task.TaskId)!.Revision,
            Owed = new() { Times = { new EvenTimes { FirstMs = aheadMs } } },
            NextOwedMs = aheadMs + 10_000,
        };

        var command = TaskCommands.EncodeWatch(new() { NowMs = aheadMs, Tasks = { watch } });
        node.Context.Do(() => _ = node.Raft.ProposeAsync(command).AsTask());
        cluster.GoOn(60_000);

        var owed = node.State.Find(task.TaskId)!.Ledger!.Debts.Select(static debt => debt.ScheduledMs).ToArray();
        Assert.That(owed.Count(timeMs => timeMs > rightMs), Is.InRange(5, 6));
        Assert.That(owed, Is.All.AtMost(cluster.NowMs));
    }

    public static void Set(SimulatedCluster cluster, long aheadMs, bool isDown = false)
    {
        var machine = cluster.World.Machines[0];
        cluster.History.HadClockFaults = true;
        if (isDown)
            cluster.Kill(machine);
        machine.Clock.Set(aheadMs);
        machine.Process?.ClockSet(cluster.World.Time.NowMs);
        if (isDown)
            machine.TryStart();
    }
}
