namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>A fixed set of seeds. <c>simulate --workload seats</c> runs others.</summary>
internal sealed class SeatSimulationTests
{
    [Test]
    public void No_move_copy_or_empty_disk_splits_a_cluster_or_loses_a_write() =>
        Assert.That(SeatsCommand.Simulate(from: 1, seeds: 20, threads: 1).Failures, Is.Empty);

    [TestCase(218, Description = "A moved node did not name a lost voter that only another log had.")]
    [TestCase(857, Description = "A stale name led a lane to the original of a moved node, for good.")]
    [TestCase(2419, Description = "Two copies took the seat from each other, and both retired.")]
    public void A_seed_that_has_found_a_fault_passes(int seed) =>
        Assert.That(SeatsCommand.Simulate(seed, seeds: 1, threads: 1).Failures, Is.Empty);

    [Test]
    [Category("Slow")]
    public void More_seeds_meet_every_event()
    {
        var (failures, counts) = SeatsCommand.Simulate(from: 21, seeds: 200, threads: 1);

        // Only one seed in a hundred diverges, so that has a story of its own.
        var missing = Enum.GetValues<SeatEvent>().Where(happened => counts[(int)happened] == 0);
        Assert.That(failures, Is.Empty);
        Assert.That(missing.Except([SeatEvent.Diverged]), Is.Empty);
    }

    [Test]
    public void The_same_seed_tells_the_same_story()
    {
        SeatSimulation[] both = [new(SeatPlan.Draw(5)), new(SeatPlan.Draw(5))];

        Array.ForEach(both, static simulation => simulation.Run());

        Assert.That(both[1].World.Story, Is.EqualTo(both[0].World.Story).And.Not.Empty);
    }
}
