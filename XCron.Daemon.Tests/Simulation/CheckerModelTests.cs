using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The models of the checkers must not blame the product for what it does right.</summary>
internal sealed class CheckerModelTests
{
    /// <summary>2027-01-15 00:00 UTC.</summary>
    private const long FridayMs = 1_799_971_200_000;

    [TestCase(-1000, ExpectedResult = true)]
    [TestCase(0, ExpectedResult = false)]
    public bool A_forgotten_run_may_be_granted_again_only_if_it_was_early(long firstGrantAfterMs)
    {
        var run = new OpenRun { State = RunState.Claimed, Sequence = 1, ScheduledMs = FridayMs, Attempt = 1 };
        var running = TestRuns.TaskWith(run);
        var (chronicle, idle) = (new TaskChronicle(running.Id, story: 0), running with { Runs = default });

        chronicle.Add(new LogEvent(FridayMs + firstGrantAfterMs, LogKind.Claim, running.Id, idle, running));
        chronicle.Add(new LogEvent(FridayMs + 1000, LogKind.Claim, running.Id, idle, running));

        return chronicle.Rewound.Contains(run.Sequence);
    }
}
