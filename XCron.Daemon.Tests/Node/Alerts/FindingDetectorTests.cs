using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

internal sealed class FindingDetectorTests
{
    [Test]
    public async Task A_certificate_that_has_expired_is_news_once_and_no_longer_called_expiring()
    {
        var (log, clock) = (new MemoryLog(), new ManualClock(1_800_000_000_000));
        var self = new OwnerSession(new NodeId(1), 11);
        log.AssignAll(self);
        var problem = new Finding
        {
            Kind = FindingKinds.CertificateExpiring, Name = "a:1", Detail = "tls.peer_cert", Until = new(clock.NowMs),
        };
        var watch = new ProblemWatch(
            new FindingDetector(log.Tasks, self, () => [problem], clock), log.Tasks, new MemoryProposer(log), clock);
        Assert.That((await OpenAfterMinutesAsync()).Expired, Is.False);

        problem = problem with { Expired = true };

        Assert.That((await OpenAfterMinutesAsync()).Expired, Is.True);
        Assert.That(log.Tasks.Alerts.News, Is.EqualTo(2), "the end of the first incident is no news");

        async Task<Finding> OpenAfterMinutesAsync()
        {
            for (var second = 0; second < 300; second += 10)
            {
                clock.Advance(10_000);
                await watch.TurnAsync();
            }

            return log.Tasks.OpenIncidents.Single().ToFinding();
        }
    }
}
