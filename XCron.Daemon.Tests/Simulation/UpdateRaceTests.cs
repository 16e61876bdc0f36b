namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A payment is postponed, or its amount is changed, within milliseconds of its due time, on whatever node; quietly,
/// and with the leader killed in the midst of it.
/// </summary>
[Category("Slow")]
internal sealed class UpdateRaceTests
{
    private const int Payments = 1000;
    private const int PaymentsAtOnce = 200;
    private const int AroundMs = 8;
    private const long PostponedByMs = 15_000;

    [TestCase(1, false)]
    [TestCase(1, true)]
    [TestCase(2, false, Category = "Release")]
    [TestCase(2, true, Category = "Release")]
    [TestCase(3, false, Category = "Release")]
    [TestCase(3, true, Category = "Release")]
    public void A_payment_that_is_postponed_around_its_due_time_is_made_once(int seed, bool isLeaderKilled)
    {
        var cluster = SimulatedCluster.Form(seed, delayMs: 2, snapshotLogBytes: 2_000_000);
        var payments = RaceUpdates(
            cluster, isLeaderKilled, "ok1",
            dueMs => $"\"format\":\"{(dueMs + PostponedByMs) / 1000}\"");

        var (moved, tooLate) = (0, 0);
        foreach (var (create, update, dueMs) in payments)
        {
            var served = cluster.History.Calls.Where(call => call.Task == create.TaskId)
                .Select(static call => (call.Run, call.ScheduledMs)).Distinct().ToArray();
            Assert.That(served, Has.Length.EqualTo(1), $"{create} was made {served.Length} times, {update}");
            var isMoved = served[0].ScheduledMs == dueMs + PostponedByMs;
            if (!update.IsInDoubt)
                Assert.That(isMoved, Is.EqualTo(update.IsAcknowledged), "an update that is acknowledged moves it");
            if (update.Code == 1040)
                Assert.That(update.Text, Does.Contain($"{create.TaskId}-1"), "and one that is refused does not");
            moved += update.IsAcknowledged ? 1 : 0;
            tooLate += update.Code == 1040 ? 1 : 0;
        }

        Assert.That(moved, Is.GreaterThan(Payments / 10), "postponed before the claim");
        Assert.That(tooLate, Is.GreaterThan(Payments / 50), "and after it");
    }

    [TestCase(1, false)]
    [TestCase(1, true)]
    [TestCase(2, false, Category = "Release")]
    [TestCase(2, true, Category = "Release")]
    [TestCase(3, false, Category = "Release")]
    [TestCase(3, true, Category = "Release")]
    public void A_corrected_amount_goes_out_with_the_next_attempt(int seed, bool isLeaderKilled)
    {
        var cluster = SimulatedCluster.Form(seed, delayMs: 2, snapshotLogBytes: 2_000_000);
        var payments = RaceUpdates(
            cluster, isLeaderKilled, "flaky1", static _ => "\"callback\":{\"body\":{\"amount\":2}}");

        var (before, after) = (0, 0);
        foreach (var (create, update, _) in payments)
        {
            const string Corrected = "{\"amount\":2}";
            var calls = cluster.History.Calls.FindAll(call => call.Task == create.TaskId);
            var bodies = calls.ConvertAll(static call => call.Body);
            Assert.That(bodies.SkipWhile(static body => body != Corrected), Is.All.EqualTo(Corrected), $"{create}");
            if (!update.IsAcknowledged)
                continue;

            // Only an attempt that was claimed before the update can have the old amount after it.
            var oldOnes = calls.Where(call => call.Body != Corrected && call.StartMs > update.EndedMs);
            Assert.That(oldOnes.Count(), Is.LessThan(2), $"{update}");
            var isOld = bodies[0] != Corrected;
            Assert.That(!isOld || update.RunId.Length > 0, $"{update} tells of the run: {bodies[0]}");
            before += isOld ? 0 : 1;
            after += isOld ? 1 : 0;
        }

        Assert.That((before, after), Is.GreaterThan((Payments / 10, 0)), "changed before the claim and after it");
        Assert.That(after, Is.GreaterThan(Payments / 50));
    }

    private static List<(ClientOperation Create, ClientOperation Update, long DueMs)> RaceUpdates(
        SimulatedCluster cluster, bool isLeaderKilled, string host, Func<long, string> change)
    {
        var firstMs = (cluster.NowMs / 1000 * 1000) + 6000;
        var updates = new Dictionary<int, ClientOperation>();
        var creates = new List<(ClientOperation Create, long DueMs)>();
        for (var payment = 0; payment < Payments; payment++)
        {
            var dueMs = firstMs + (payment / PaymentsAtOnce * 1000L);
            var create = cluster.Create($"{dueMs / 1000}", 2, host: host);
            creates.Add((create, dueMs));
            var atMs = dueMs - AroundMs + cluster.World.Random.Next((2 * AroundMs) + 1) - cluster.NowMs;
            cluster.World.Agenda.After(atMs, () => updates[create.Story] = cluster.Ask(
                "updateTask", create.Story, $"{{\"task_id\":\"{create.TaskId}\",{change(dueMs)}}}"));
        }

        cluster.GoOnTo(firstMs + 2000 + cluster.World.Random.Next(2 * AroundMs));
        if (isLeaderKilled)
            cluster.Kill(cluster.Leader);
        cluster.GoOnTo(firstMs + PostponedByMs + 20_000);
        cluster.Recover();
        cluster.GoOn(20_000);

        cluster.Judge();
        Assert.That(creates.Select(static create => create.Create.Code), Is.All.Zero);
        return creates.ConvertAll(create => (create.Create, updates[create.Create.Story], create.DueMs));
    }
}
