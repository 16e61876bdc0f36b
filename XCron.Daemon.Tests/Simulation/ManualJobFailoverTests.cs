using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A long job with @manual and must_report, whose runs have their own bodies, while its owner is killed, cut off and
/// paused. Its service sometimes says 200 and does nothing, as a login page does.
/// </summary>
internal sealed class ManualJobFailoverTests
{
    private const int Requests = 30;

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 8 })]
    [Category("Slow")]
    public void Each_run_keeps_its_body_and_only_a_report_starts_the_follower(int seed)
    {
        var (cluster, random) = (SimulatedCluster.Form(seed, snapshotLogBytes: 10_000), new Random(seed));
        var job = cluster.Create("@manual", 1, host: SimulatedWorkers.Host, more: """
            ,"name":"redo","overlap":"allow","keep_runs":1000,"async":{"timeout":24,"heartbeat":8,"must_report":true},
            "retry":{"max_attempts":30,"min_backoff":1,"max_backoff":2}
            """);
        cluster.GoOn(1000);
        var follower = cluster.Create("@after redo", 1, ""","name":"check","keep_runs":1000""");
        cluster.GoOn(1000);

        List<(ClientOperation Call, string Body)> asked = [];
        for (var merchant = 0; merchant < Requests || (merchant < 10 * Requests && !HasHad200()); merchant++)
        {
            cluster.World.Network.MendAll();
            foreach (var machine in cluster.World.Machines.Where(static machine => machine.Process is null))
                machine.TryStart();
            cluster.GoOn(random.Next(6000, 12_000));
            var body = $$"""{"merchant":{{merchant}}}""";
            asked.Add((cluster.Ask("runTask", job.Story, $$"""{"name":"redo","body":{{body}}}"""), body));
            cluster.GoOn(random.Next(random.Next(2) == 0 ? 30 : 3000));
            Disturb(cluster, job, random);
            cluster.GoOn(random.Next(8000));
        }

        cluster.Recover();
        cluster.GoOn(300_000);
        new EqualStates(cluster.World, cluster.Turns).Require();

        var (state, history) = (cluster.Leader.Process!.State, cluster.History);
        var calls = history.Calls.FindAll(call => call.Story == job.Story);
        var bodies = calls.GroupBy(static call => call.Run, static call => call.Body)
            .Select(static run => run.Distinct().Single()).ToList();
        var successes = state.Find(job.TaskId)!.History!.ToList().FindAll(static run => run.Status == RunStatus.Ok);
        var worked = history.Workers.Where(static worker => worker.Kind != WorkerKind.Dying)
            .Select(static worker => worker.Call.Run);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(successes, Has.Count.GreaterThan(Requests / 2));
            Assert.That(HasHad200(), Is.True);
            Assert.That(bodies, Is.Unique.And.SubsetOf(asked.Select(static one => one.Body)));
            Assert.That(
                asked.Where(static one => one.Call.IsAcknowledged).Select(static one => one.Body), Is.SubsetOf(bodies));
            Assert.That(successes.Select(static run => run.Sequence), Is.SubsetOf(worked));
            Assert.That(
                history.Calls.Where(call => call.Story == follower.Story).DistinctBy(static call => call.Run)
                    .Select(static call => call.ScheduledMs),
                Is.EquivalentTo(successes.Select(static run => run.ScheduledMs)));
        }

        bool HasHad200() => cluster.History.Calls.Exists(call => call.Story == job.Story && call.Status == 200);
    }

    // LongJobTests shows what such an outage does to a job, but connects the API and the timing by itself.
    [Test]
    public void The_timing_of_a_node_hears_of_an_outage_that_its_API_has_noticed()
    {
        var cluster = SimulatedCluster.Form(seed: 1, nodes: 1);
        var scheduler = cluster.Leader.Process!.Scheduler;
        var before = scheduler.Firing.Timing.Outage.EndMs;
        cluster.GoOn(1000);

        scheduler.ApiParts.Observers.NoteOutage();

        Assert.That(scheduler.Firing.Timing.Outage.EndMs, Is.AtLeast(before + 1000));
    }

    private static void Disturb(SimulatedCluster cluster, ClientOperation job, Random random)
    {
        var machines = cluster.World.Machines;
        var state = machines.First(static machine => machine.IsRunning).Process!.State;
        var owner = state.Ownership.Of(state.Find(job.TaskId)!);
        var victim = machines.FirstOrDefault(machine => machine.Process?.Session == owner) ?? machines[0];
        switch (random.Next(4))
        {
            case 0:
                cluster.Kill(victim, losesPower: random.Next(2) == 0);
                break;
            case 1:
                cluster.CutOff(victim);
                break;
            case 2:
                victim.PausedUntilMs = cluster.World.Time.NowMs + random.Next(500, 4000);
                break;
        }
    }
}
