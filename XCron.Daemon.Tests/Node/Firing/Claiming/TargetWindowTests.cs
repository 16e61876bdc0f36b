using XCron.Daemon.Node.Firing.Claiming;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

internal sealed class TargetWindowTests
{
    [TestCase(true, 1, 128 + 8192)]
    [TestCase(false, 1, 128 + 8)]
    [TestCase(false, 500, 128 + 4000)]
    public void For_a_fast_target_it_grows_if_it_is_alone_or_if_writes_are_slow(bool isAlone, int writeMs, int size)
    {
        var (window, taken) = (new TargetWindow(slots: 64), 0);

        for (var round = 0; round < 10; round++)
        {
            taken = window.Take(int.MaxValue, open: 0, turns: 0, isAlone, nowMs: 1);
            for (var task = 0; task < taken; task++)
                window.Returned(turnMs: 0, nowMs: round == 0 ? writeMs : writeMs + 100);
        }

        Assert.That(taken, Is.EqualTo(size));
    }

    [Test]
    public void It_grows_when_the_disk_becomes_slow()
    {
        var (window, taken) = (new TargetWindow(slots: 64), 0);
        window.Returned(turnMs: 0, nowMs: 1);

        for (var nowMs = 500; nowMs < 10_000; nowMs += 500)
        {
            taken = window.Take(int.MaxValue, open: 0, turns: 0, isAlone: false, nowMs);
            window.Returned(nowMs, nowMs + 500);
        }

        Assert.That(taken, Is.EqualTo(128 + 4000));
    }
}
