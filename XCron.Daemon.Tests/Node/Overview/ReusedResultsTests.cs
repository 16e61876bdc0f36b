using XCron.Daemon.Node.Overview;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Node.Overview;

internal sealed class ReusedResultsTests
{
    [TestCase(0.1, 1, 1)]
    [TestCase(0.1, 2, 2)]
    [TestCase(30, 9, 1)]
    [TestCase(30, 10, 2)]
    public void A_result_is_reused_for_ten_seconds_at_most(double takesSeconds, int laterSeconds, int expected)
    {
        var (time, searches) = (new ManualTime(), 0);
        var results = new ReusedResults<int, int>(
            _ =>
            {
                time.Advance(TimeSpan.FromSeconds(takesSeconds));
                return ++searches;
            },
            time);
        results.Find(0);

        time.Advance(TimeSpan.FromSeconds(laterSeconds));

        Assert.That(results.Find(0), Is.EqualTo(expected));
    }
}
