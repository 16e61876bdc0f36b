using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Node.Alerts;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Problems;

internal sealed class ClusterFinderTests
{
    private const long DayMs = 86_400_000;

    [TestCase(365, 15, 0, 0)]
    [TestCase(365, 14, 0, 3)]
    [TestCase(365, -1, 0, 3)]
    [TestCase(28, 8, 3, 0)]
    [TestCase(28, 7, 0, 3)]
    [TestCase(6, 4, 3, 0)]
    [TestCase(6, 3, 0, 3)]
    public void Certificates_are_one_problem_for_their_last_quarter_between_3_and_14_days(
        int lifeDays, int daysLeft, int notices, int problems)
    {
        var cluster = ClusterOf(member => member.Saying(said =>
        {
            said.Certificates["tls.peer_cert"] = daysLeft * DayMs;
            said.CertificateStarts["tls.peer_cert"] = (daysLeft - lifeDays) * DayMs;
        }));

        var found = Find(cluster).ToLookup(static one => one.Severity);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((found[Severity.Notice].Count(), found[Severity.Problem].Count()), Is.EqualTo((notices, problems)));
        Assert.That(found[Severity.Problem].Select(static one => one.Expired), Is.All.EqualTo(daysLeft < 0));
        Assert.That(
            Causes.Link([.. found[Severity.Problem]]).Count(static one => one.CausedBy is null),
            Is.EqualTo(problems / 3));
    }

    [TestCase("", false)]
    [TestCase("2", false)]
    [TestCase("1", true)]
    [TestCase("23", true)]
    public void Writes_are_refused_if_the_disk_of_the_leader_or_of_most_nodes_is_full(string full, bool isRefused)
    {
        var cluster = ClusterOf(member => member.Saying(said => said.IsDiskFull = full.Contains(member.Host)));

        Assert.That(
            Find(cluster).Any(static one => one.Kind == "writes_refused"),
            Is.EqualTo(isRefused));
    }

    [Test]
    public void A_team_learns_of_lost_data_but_not_where_the_backups_are()
    {
        var cluster = ClusterOf(static member => member with { Lost = [new("5f2c81d0", "/backups/x", new(1))] });

        Assert.That(
            Find(cluster).Single().ForTeams(),
            Is.EqualTo(new Finding { Kind = "data_lost" }));
    }

    [Test]
    public void Each_clone_has_its_own_alert_and_no_team_learns_of_it()
    {
        var cluster = ClusterOf(static member => member with { ClaimedFrom = member.Host == "1" ? null : "10.0.0.9" });

        Finding[] found = Find(cluster);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(found.Select(static one => $"{one.Name} {one.Detail}"), Is.EqualTo(["2 10.0.0.9", "3 10.0.0.9"]));
        Assert.That(found.Select(static one => StoredFindings.KeyOf(one, share: "")), Is.Unique);
        Assert.That(found.Select(one => one.ForTeams()), Is.All.Null);
    }

    private static Finding[] Find(ClusterStats cluster) =>
        [.. new Finders(SetCluster.ScopeOf(new MemoryLog().Tasks, new ManualClock(0))).FindOfMembers(cluster)];

    private static ClusterStats ClusterOf(Func<MemberStats, MemberStats> change) => new()
    {
        Self = new(1),
        Leader = new(1),
        Term = 1,
        Version = ClusterVersions.Newest,
        Members =
        [
            .. Enumerable.Range(1, 3).Select(id => change(SetCluster.Member(new NodeId((ulong)id), $"{id}"))),
        ],
    };
}
