namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>A fixed set of seeds. <c>simulate --workload seats</c> runs others.</summary>
internal sealed class SeatSimulationTests
{
    [Test]
    [Category("Slow")]
    public void No_move_copy_clone_or_empty_disk_splits_a_cluster_or_loses_a_write() =>
        Assert.That(SeatsCommand.Simulate(from: 1, seeds: 20, threads: 1).Failures, Is.Empty);

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public void More_seeds_meet_every_event()
    {
        var (failures, counts) = SeatsCommand.Simulate(from: 21, seeds: 200, threads: 1);

        var missing = Enum.GetValues<SeatEvent>().Where(happened => counts[(int)happened] == 0);
        Assert.That(failures, Is.Empty);
        Assert.That(missing, Is.Empty);
    }

    [Test]
    public void The_same_seed_tells_the_same_story()
    {
        SeatSimulation[] both = [new(SeatPlan.Draw(5)), new(SeatPlan.Draw(5))];

        Array.ForEach(both, static simulation => simulation.Run());

        Assert.That(both[1].World.Story, Is.EqualTo(both[0].World.Story).And.Not.Empty);
    }
}
