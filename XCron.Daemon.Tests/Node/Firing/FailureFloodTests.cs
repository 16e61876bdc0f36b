using XCron.Daemon.Node.Firing;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Node.Firing;

internal sealed class FailureFloodTests
{
    [Test]
    public void Each_failure_has_a_line_or_is_in_a_count()
    {
        var (time, counts, lines) = (new ManualTime(), new List<string>(), new List<int>());
        var flood = new FailureFlood(time, new Listener<FailureFlood>(counts));

        foreach (var failures in (int[])[100, 5000, 300, 7, 7, 101])
        {
            time.Advance(TimeSpan.FromMinutes(1));
            flood.Report();
            lines.Add(Enumerable.Range(0, failures).Count(_ => flood.MayLog()));
        }

        flood.Report(isLast: true);
        Assert.That(lines, Is.EqualTo([100, 100, 0, 0, 7, 100]));
        Assert.That(string.Concat(counts), Does.Match(@"^\D*4900\D+300\D+7\D+1\D+$"));
    }
}
