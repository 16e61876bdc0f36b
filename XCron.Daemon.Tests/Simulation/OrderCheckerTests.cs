using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The check of needs after a wrong clock. A time of the needed task runs early and fails, and is dismissed by an until
/// in the future. The clock is corrected, and an until in the past replaces that dismissal. Then the other task starts.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OrderCheckerTests
{
    private const string Needed = $"{OrderedChain.AllPrefix}0";
    private const string Waiter = $"{OrderedChain.AllPrefix}1";

    /// <summary>A node believes a jump of its clock after 10 s.</summary>
    private const long BelievedMs = 13_000;

    private readonly SimulatedCluster _cluster = SimulatedCluster.Form(1, nodes: 1, startMs: 0, isWatched: true);

    private List<DebtStep> Steps => _cluster.History.Steps;

    /// <summary>The last time that the wrong clock reaches.</summary>
    private long EarlyMs => _cluster.History.StartMs + 100_000;

    /// <summary>The wrong clock skips this time.</summary>
    private long MadeUpMs => EarlyMs - 20_000;

    [Test]
    public void A_dismissed_time_that_has_had_a_run_holds_nothing_back([Values] bool isDismissedFirst)
    {
        var waiter = Simulate(isDismissedFirst);

        var rows = _cluster.World.Witness.Debts!.Find(Needed)!.Rows;
        var dismissed = rows.Where(static row => row is { IsDismissed: true, Sequence: not 0 });
        using (Assert.EnterMultipleScope())
        {
            Assert.That(dismissed.Select(static row => row.ScheduledMs), Is.SupersetOf([EarlyMs, MadeUpMs]));
            Assert.That(_cluster.Served(waiter), Has.One.GreaterThan(EarlyMs));
            Assert.That(Judge(), Is.Empty);
        }
    }

    [Test]
    public void A_start_after_a_failed_time_that_nobody_dismissed_is_found()
    {
        Simulate(isDismissedFirst: true);
        var first = Steps.FindIndex(static step => step.Command.Dismiss is not null);
        Steps[first] = Steps[first] with { Command = new TaskCommand() };

        Assert.That(Judge(), Has.Some.Contains($"but needs {MadeUpMs} of {Needed}"));
    }

    [Test]
    public void A_start_after_a_time_without_a_run_whose_dismissal_was_replaced_is_found()
    {
        Simulate(isDismissedFirst: true);
        foreach (var (index, step) in Steps.Index().ToArray())
            Steps[index] = step with { Tasks = Array.ConvertAll(step.Tasks, WithoutEarlyRun) };

        Assert.That(Judge(), Has.Some.Contains($"but needs {EarlyMs} of {Needed}"));

        DebtView WithoutEarlyRun(DebtView task) => task with
        {
            Open = Array.FindAll(task.Open, run => run.ScheduledMs != EarlyMs),
            Rows = Array.FindAll(task.Rows, row => row.ScheduledMs != EarlyMs),
        };
    }

    /// <returns>The create of the task that needs the other.</returns>
    private ClientOperation Simulate(bool isDismissedFirst)
    {
        const string Watched = ""","timezone":"UTC","done_within":30,"retry":{"max_attempts":1}""";
        _cluster.GoOn(10_000);
        _cluster.Create("*/20 * * * * *", 1, $",\"name\":\"{Needed}\"{Watched}", "ok0");
        _cluster.GoOn(500);
        if (isDismissedFirst)
            Ask("dismissRun", "until", EarlyMs + 200_000);

        _cluster.World.Target.Refuse("ok0.test", BelievedMs + 3000);
        SetClock(aheadMs: 77_000);
        Ask("runTask", "scheduled_time", MadeUpMs);
        if (!isDismissedFirst)
            Ask("dismissRun", "until", EarlyMs + 200_000);
        SetClock(aheadMs: 0);
        Ask("dismissRun", "until", _cluster.NowMs - 1000);

        var waiter = _cluster.Create(
            "50 1 * * * *", 1, $",\"name\":\"{Waiter}\"{Watched},\"in_order\":true,\"needs\":[\"{Needed}\"]");
        _cluster.GoOnTo(EarlyMs + 15_000);
        _cluster.History.EndMs = _cluster.NowMs;
        return waiter;
    }

    private void Ask(string call, string field, long timeMs)
    {
        var asked = _cluster.Ask(call, 0, $$"""{"name":"{{Needed}}","{{field}}":"{{UnixTime.Format(timeMs)}}"}""");
        _cluster.GoOn(500);
        Assert.That(asked.IsAcknowledged, $"{asked}");
    }

    private void SetClock(long aheadMs)
    {
        var machine = _cluster.World.Machines[0];
        machine.Clock.Set(aheadMs);
        machine.Process!.ClockSet(_cluster.World.Time.NowMs);
        _cluster.GoOn(BelievedMs);
    }

    private IReadOnlyList<string> Judge() =>
        new OrderChecker(_cluster.History, _cluster.World.Plan, _cluster.World.Timeouts).Judge().Wrongs;
}
