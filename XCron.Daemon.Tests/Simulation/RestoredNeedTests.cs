using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The check of needs after a restore. The needed task has failed and forgotten that row when the backup is made. A
/// person settles the time afterwards. Then the task is deleted and restored, and the other task starts.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RestoredNeedTests
{
    private const string Needed = $"{OrderedChain.AllPrefix}0";
    private const string Waiter = $"{OrderedChain.AllPrefix}1";
    private const string Watched = ""","timezone":"UTC","done_within":5,"retry":{"max_attempts":1},"keep_runs":1""";

    private readonly SimulatedCluster _cluster = SimulatedCluster.Form(1, nodes: 1, startMs: 0, isWatched: true);

    private History History => _cluster.History;

    private long FailedMs => History.StartMs + 20_000;

    [Test]
    public void A_forgotten_failure_that_was_settled_after_the_backup_holds_nothing_back(
        [Values("retryRun", "dismissRun")] string call)
    {
        var waiter = Simulate(call);

        Assert.That(_cluster.Served(waiter), Is.Not.Empty);
        Assert.That(Judge(), Is.Empty);
    }

    [Test]
    public void A_start_is_found_if_no_service_has_had_the_repair()
    {
        Simulate("retryRun");

        History.Calls.RemoveAll(call => call.ScheduledMs == FailedMs && call.IsOk);

        Assert.That(Judge(), Has.Some.Contains($"but needs {FailedMs} of {Needed}"));
    }

    [Test]
    public void A_start_is_found_if_the_log_has_no_dismissal()
    {
        Simulate("dismissRun");

        History.Steps.RemoveAll(static step => step.Command.Dismiss is not null);

        Assert.That(Judge(), Has.Some.Contains($"but needs {FailedMs} of {Needed}"));
    }

    /// <returns>The create of the task that needs the other.</returns>
    private ClientOperation Simulate(string call)
    {
        _cluster.Create("*/20 * * * * *", 1, $",\"name\":\"{Needed}\"{Watched}", "ok0");
        _cluster.World.Target.Refuse("ok0.test", FailedMs + 1000 - _cluster.NowMs);
        _cluster.GoOnTo(FailedMs + 46_000);

        var backup = "";
        new SimulatedClient(_cluster.World).Download("backup", text => backup = text);
        _cluster.GoOn(500);
        var line = backup.Split('\n').Single(static line => line.StartsWith("{\"task_id\"", StringComparison.Ordinal));
        History.Backups.Add(new(Needed, _cluster.NowMs - 1, line));

        Ask(call, $$"""{"name":"{{Needed}}","scheduled_time":"{{UnixTime.Format(FailedMs)}}"}""");
        Ask("deleteTask", $$"""{"name":"{{Needed}}"}""");
        Ask("import", line);
        var waiter = _cluster.Create(
            "15 1 * * * *", 1, $",\"name\":\"{Waiter}\"{Watched},\"in_order\":true,\"needs\":[\"{Needed}\"]");
        _cluster.GoOn(10_000);
        History.EndMs = _cluster.NowMs;
        return waiter;
    }

    private void Ask(string call, string body)
    {
        var asked = _cluster.Ask(call, 0, body);
        _cluster.GoOn(500);
        Assert.That(asked.IsAcknowledged, $"{asked}");
    }

    private IReadOnlyList<string> Judge() =>
        new OrderChecker(History, _cluster.World.Plan, _cluster.World.Timeouts).Judge().Wrongs;
}
