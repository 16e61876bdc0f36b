namespace XCron.Daemon.Tests.Simulation;

/// <summary>A fixed set of seeds; XCRON_SEED replays one.</summary>
[Parallelizable(ParallelScope.All)]
internal sealed class SchedulerSimulationTests
{
    [TestCase(1, 2)]
    [TestCase(3, 4, Category = "Slow")]
    [TestCase(7, 6, Category = "Slow,Release")]
    public void Whatever_fails_no_run_is_lost_early_or_sent_again_without_a_crash(int firstSeed, int seeds)
    {
        var total = new SimulationReport { Wrongs = [] };
        foreach (var seed in SeedsToRun(firstSeed, seeds))
        {
            var simulation = new SchedulerSimulation(seed);
            SimulationReport report;
            try
            {
                report = simulation.Run();
            }
            catch (Exception failure)
            {
                Assert.Fail($"XCRON_SEED={seed} {simulation.Plan}: {failure}");
                throw;
            }

            Assert.That(report.Wrongs, Is.Empty, $"XCRON_SEED={seed} {simulation.Plan}: {report}");
            total = total.Plus(report);
        }

        TestContext.Out.WriteLine(total);
        Assert.That(total.Sent, Is.GreaterThan(0), "the simulation did something");
        Assert.That(total.Jobs["followed"], Is.GreaterThan(0), "long jobs ended and opened their followers");
        if (Environment.GetEnvironmentVariable("XCRON_SEED") is null)
            Assert.That(total.Sets.Keys, Is.SupersetOf(["applied", "bulk changes", "imports refused", "orphans"]));
    }

    [Test]
    [Category("Slow")]
    public void Seeds_with_grey_faults_ask_for_the_status_while_creates_fail()
    {
        int[] seeds = [7, 13, 19, 22, 25];

        Assert.That(
            seeds.SelectMany(static seed => Run(WorkloadKind.General, seed, seeds: 1).Status.Keys).ToArray(),
            Does.Contain(StatusChecks.OfCreates));
    }

    [TestCase(1, 1)]
    [TestCase(2, 4, Category = "Release")]
    [TestCase(2710813, 1, Category = "Release", Description = "A clock goes back behind outstanding times.")]
    [TestCase(2710823, 2, Category = "Release", Description = "A retry after a restore, and a run at its old hour.")]
    [Category("Slow")]
    public void Every_due_time_has_succeeded_was_dismissed_or_is_outstanding(int firstSeed, int seeds)
    {
        var total = Run(WorkloadKind.Watched, firstSeed, seeds);

        Assert.That(total.Debts.Keys, Is.SupersetOf(["outstanding", "paid late", "dismissed", "retries"]));
        Assert.That(total.Debts.Keys, Is.SupersetOf(["sent by retryRun", "sent by runFailed", "advised", "surveys"]));
    }

    [TestCase(2, 1)]
    [TestCase(4, 5)]
    [Category("Slow")]
    public void Times_start_in_order_after_their_needs_and_catch_up_by_themselves(int firstSeed, int seeds) =>
        Assert.That(
            Run(WorkloadKind.Ordered, firstSeed, seeds).Debts.Keys,
            Is.SupersetOf(["attempts in order", "beyond max_attempts", "starts with needs", "dismissed"]));

    [Test]
    [Category("Slow")]
    public void No_order_is_lost_and_a_service_in_trouble_is_spared() => Assert.That(
        Run(WorkloadKind.Outages, firstSeed: 16, seeds: 5).Debts.Values, Has.All.GreaterThan(0));

    [Test]
    [Category("Slow")]
    public void A_hurried_operator_pays_nothing_twice_and_the_advice_makes_status_green() => Assert.That(
        Run(WorkloadKind.Hurried, firstSeed: 1, seeds: 4).Debts.Values, Has.All.GreaterThan(0));

    [Test]
    [Category("Slow")]
    public void A_day_that_was_done_at_another_hour_is_not_forgotten_after_a_new_zone() => Assert.That(
        Run(WorkloadKind.Hurried, firstSeed: 2053, seeds: 1).Debts["paid nights"], Is.GreaterThan(0));

    [Test]
    [Category("Slow")]
    public void Every_problem_that_lasts_is_told_to_each_address_that_may_see_it() => Assert.That(
        Run(WorkloadKind.Neglected, firstSeed: 1, seeds: 4).Debts.Keys,
        Is.SupersetOf(["runs_retrying", "runs_paused", "queue_paused", "tasks_failing"]));

    [Test]
    [Category("Slow")]
    public void Each_business_day_is_paid_once() => Assert.That(
        Run(WorkloadKind.Days, firstSeed: 2, seeds: 3).Debts.Values, Has.All.GreaterThan(0));

    [Test]
    [Category("Slow")]
    public void Backfills_end_and_give_a_step_another_id_only_with_again() => Assert.That(
        Run(WorkloadKind.Backfills, firstSeed: 2, seeds: 3).Debts.Values, Has.All.GreaterThan(0));

    [Test]
    [Category("Slow")]
    public void A_backfill_waits_for_its_failed_repetition_after_the_clock_was_set_back() => Assert.That(
        Run(WorkloadKind.Backfills, firstSeed: 157, seeds: 1).Debts["repeated"], Is.GreaterThan(0));

    [TestCase(4)]
    [TestCase(5, Category = "Release")]
    [TestCase(6, Category = "Release")]
    [Category("Slow")]
    public void The_same_seed_gives_the_same_history(int seed)
    {
        var first = new SchedulerSimulation(seed);
        var second = new SchedulerSimulation(seed);

        first.Run();
        second.Run();

        Assert.That(second.History.Lines(), Is.EqualTo(first.History.Lines()));
    }

    private static SimulationReport Run(WorkloadKind kind, int firstSeed, int seeds)
    {
        var total = new SimulationReport { Wrongs = [] };
        foreach (var seed in SeedsToRun(firstSeed, seeds))
        {
            var simulation = new SchedulerSimulation(seed, kind);
            SimulationReport report = null!;

            Assert.That(() => report = simulation.Run(), Throws.Nothing, $"XCRON_SEED={seed} {simulation.Plan}");
            Assert.That(report.Wrongs, Is.Empty, $"XCRON_SEED={seed} {simulation.Plan}: {report}");
            total = total.Plus(report);
        }

        TestContext.Out.WriteLine(total);
        return total;
    }

    private static IEnumerable<int> SeedsToRun(int first, int count) =>
        int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEED"), out var seed)
            ? [seed]
            : Enumerable.Range(first, count);
}
