using XCron.Daemon.Cli;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Cli;

internal sealed class NodeMonitorTests
{
    [TestCase(false, 0, 15)]
    [TestCase(false, 100, 115)]
    [TestCase(true, 0, 60)]
    [TestCase(true, 100, 160)]
    public async Task A_frozen_node_is_given_up_soon_and_a_busy_one_at_the_limit(
        bool isAlive, int secondsOfProgress, int expectedSeconds)
    {
        var clock = new ManualClock(0);
        await using var watch = new NodeMonitor(ProbeAsync, TimeSpan.FromSeconds(60), clock, CancellationToken.None);
        var givenUp = Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, watch.Token);

        while (await Task.WhenAny(givenUp, clock.TimerWithinAsync(10_000)) != givenUp)
        {
            // The watch has set its next timer, so it sees the progress before the time passes.
            if (clock.NowMs <= secondsOfProgress * 1000)
                watch.NoteProgress();
            clock.Advance(1000);
        }

        // The last step may have been taken for the timer of a probe that had already ended.
        Assert.That(clock.NowMs / 1000, Is.InRange(expectedSeconds, expectedSeconds + 1));
        Assert.That(watch.Failure, Is.EqualTo($"no response within {(isAlive ? 60 : 15)} s"));

        Task ProbeAsync(CancellationToken token) =>
            isAlive ? Task.CompletedTask : Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, token);
    }
}
