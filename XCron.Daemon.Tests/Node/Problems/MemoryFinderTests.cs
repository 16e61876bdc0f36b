using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Alerts;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Problems;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MemoryFinderTests
{
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private Reconciler? _reconciler;
    private long _limit;

    [Test]
    public async Task Memory_is_an_incident_from_80_percent_until_it_is_below_75()
    {
        var log = LogOf(["pay/eu/a", "pay/b", "pay/c", "", "", "order-1", "x"]);

        Assert.That(await RunOnceAsync(log, 79), Is.Null);
        Assert.That(await RunOnceAsync(log, 81), Does.Match(
            @"^81 % of the limit, most of it for pay/ \(4\d %\), tasks without a name \(2\d %\), order- \(1\d %\)$"));
        Assert.That(
            LineOf(log, Language.English),
            Does.StartWith("The memory for tasks is nearly full. Tasks use 81 % of the limit"));
        Assert.That(LineOf(log, Language.Chinese), Does.StartWith("任务内存即将用尽。 已用上限的 81%，占用最多的是 pay/"));
        Assert.That(await RunOnceAsync(log, 77), Does.StartWith("81 %"));
        Assert.That(await RunOnceAsync(log, 99), Does.StartWith("99 %"));
        Assert.That(await RunOnceAsync(log, 74), Is.Null);
        Assert.That(LineOf(log, Language.English), Does.StartWith("The memory for tasks has room again"));
    }

    [Test]
    public async Task Tasks_that_are_done_are_an_incident_only_if_they_are_not_removed_in_time()
    {
        var log = LogOf([]);
        var claim = new ClaimRun { TaskId = 1, Revision = 1, Action = ClaimAction.SkipDue, ScheduledMs = 1000 };
        (claim.ExpireAtMs, claim.Reason) = (9000, SkipReason.Deadline);
        log.Create(1, 1000, Sample.OneShot());
        log.Apply(TaskCommands.EncodeClaims(Self, 1000, [claim]));

        Assert.That(await RunOnceAsync(log, 92), Is.Null);
        Assert.That(await RunOnceAsync(log, 97), Does.StartWith("97 %"));
        Assert.That(await RunOnceAsync(log, 88), Is.Null);
    }

    [Test]
    public async Task The_key_of_a_team_does_not_see_the_incident()
    {
        var log = LogOf(["pay/a", "shop/a"]);
        Assert.That(NamePrefix.TryParse("pay/", out var team));

        Assert.That(await RunOnceAsync(log, 90), Does.Contain("shop/"));
        Assert.That(new GuardedTasks(log.Tasks, team!).OpenIncidents, Is.Empty);
    }

    [Test]
    public void A_sample_finds_the_shares_of_teams_that_create_tasks_in_turn()
    {
        var log = LogOf(Enumerable.Range(0, 12_000).Select(i => $"{(i % 4 == 0 ? 'a' : 'b')}{i}"));

        var shares = PrefixShares.Of(log.Tasks).ToArray();

        Assert.That(shares.Select(static one => one.Prefix), Is.EqualTo(["b", "a"]));
        Assert.That(shares[0].Share, Is.EqualTo(0.75).Within(0.03));
    }

    private static MemoryLog LogOf(IEnumerable<string> names)
    {
        var log = new MemoryLog();
        log.AssignAll(Self);
        log.Apply(TaskCommands.EncodeAlert(new RecordAlert { Address = 1, Configured = { 1 } }));
        foreach (var (index, name) in names.Index())
        {
            log.Create(
                index + 1, 1000, new() { Type = TaskType.OneShot, Format = "1", Name = name, Url = "http://a.test/" });
        }

        return log;
    }

    private static string LineOf(MemoryLog log, Language language) =>
        AlertMessage.Compose(log.Tasks.Alerts, 0, new AlertOptions { Language = language })!.Lines
            .Select(static line => $"{line.Subject} {line.Text}").Single();

    private async Task<string?> RunOnceAsync(MemoryLog log, int percent)
    {
        _limit = (long)(log.Tasks.TaskBytes * 100 / (percent + 0.5));
        var scope = SetCluster.ScopeOf(log.Tasks, new ManualClock(1)) with { MemoryLimitBytes = () => _limit };
        _reconciler ??= new(scope, new MemoryProposer(log), Self, new AlertOptions());
        await new SetCluster(Self.Node).RunOnceAsync(_reconciler);
        return log.Tasks.OpenIncidents.SingleOrDefault()?.Detail;
    }
}
