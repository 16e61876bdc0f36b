using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Jobs;
using XCron.Proto.Cluster;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ReconcilerTests : IDisposable
{
    private static readonly NodeId Other = new(99);

    private readonly JobWorld _world = new();
    private readonly SetCluster _cluster;
    private readonly Reconciler _reconciler;

    public ReconcilerTests()
    {
        _world.Log.Apply(TaskCommands.EncodeAlert(new() { NodeId = _world.Self.Node.Value, Configured = { 1 } }));
        _cluster = new(_world.Self.Node);
        _cluster.Members = [.. _cluster.Members, SetCluster.Member(Other, "b:1")];
        _reconciler = new(_world.Parts.Problems, _world.Replica, _world.Self, new AlertOptions());
    }

    private Finding? Open => _world.Tasks.OpenIncidents.SingleOrDefault(static one => !one.IsByApplier())?.ToFinding();

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_certificate_that_has_expired_is_news_once_and_no_longer_called_expiring()
    {
        SetOwn(own => own.Saying(said => said.Certificates["tls.peer_cert"] = _world.Clock.NowMs + 400_000));

        Assert.That((await OpenAfterMinutesAsync())!.Expired, Is.False);
        Assert.That((await OpenAfterMinutesAsync())!.Expired, Is.True);
        Assert.That(_world.Tasks.Alerts.News, Is.EqualTo(2), "the end of the first incident is no news");
    }

    [TestCase("1 19 20 199 200", ExpectedResult = "1 1 20 20 200")]
    [TestCase("500 1 15 500", ExpectedResult = "500 500 500 500")]
    public async Task<string> An_alert_speaks_again_when_its_count_has_grown_tenfold(string counts)
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        var told = new List<long>();
        foreach (var count in counts.Split(' ').Select(int.Parse))
        {
            _world.Parts.State.Tasks.Queues.Find("bank")!.Waiting = count;
            told.Add((await OpenAfterMinutesAsync())!.Count);
        }

        Assert.That(_world.Tasks.Alerts.News, Is.EqualTo(counts.StartsWith('1') ? 3 : 2));
        return string.Join(' ', told);
    }

    [Test]
    public async Task Each_further_unresolved_run_is_news()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.CreateAsync("job", "0 9 * * *", "\"timezone\": \"UTC\"");
        var told = new List<long>();
        foreach (var days in (int[])[3, 2])
        {
            _world.Clock.Advance(days * 86_400_000L);
            await _world.PassAsync(1);
            told.Add((await OpenAfterMinutesAsync())!.Count);
        }

        Assert.That(told, Is.EqualTo([2, 3]));
    }

    [TestCase(Presence.Heard, ExpectedResult = "node_not_ready")]
    [TestCase(Presence.Silent, ExpectedResult = "member_gone")]
    public async Task<string> A_node_that_is_not_ready_alerts_unless_its_silence_does(Presence presence)
    {
        SetOther(one => one.Showing(static shown => shown with { NotReady = "it hangs" }) with { Presence = presence });

        return (await OpenAfterMinutesAsync())!.Kind;
    }

    [Test]
    public async Task A_problem_that_only_a_member_knows_has_no_all_clear_while_that_is_silent([Values] bool answers)
    {
        SetOther(static one => one.Showing(static shown => shown with { ClockOffset = 5, ClockOffsetError = 0 }));
        await OpenAfterMinutesAsync();

        SetOther(other => answers ? other with { Presence = Presence.Silent } : other with { Condition = null });
        await TurnForMinutesAsync();
        var whileSilent = _world.Tasks.OpenIncidents.Select(static one => one.ToFinding().Kind).ToArray();
        SetOther(static other => other);

        Assert.That(whileSilent, Does.Contain("clock_wrong"));
        Assert.That(await OpenAfterMinutesAsync(), Is.Null);
    }

    [Test]
    public async Task A_loss_has_no_all_clear_while_the_member_that_has_found_it_is_silent()
    {
        SetOther(static other => other with { Lost = [new("5f2c81d0", "/backups/x", new(1))] });
        await OpenAfterMinutesAsync();

        SetOther(static other => other with { Condition = null });
        Assert.That((await OpenAfterMinutesAsync())!.Kind, Is.EqualTo("data_lost"));

        SetOther(static other => other);
        Assert.That(await OpenAfterMinutesAsync(), Is.Null);
    }

    [Test]
    public async Task The_alert_for_a_death_has_the_time_that_the_cluster_shows()
    {
        var diedMs = _world.Clock.NowMs - 31_000;
        SetOther(other => other.Down(diedMs));

        var alert = await OpenAfterMinutesAsync();

        Assert.That((alert!.Kind, alert.Since), Is.EqualTo(("member_gone", (Moment?)new Moment(diedMs))));
    }

    [TestCase("keys_switched_off", ExpectedResult = 2)]
    [TestCase("response_cut_off", ExpectedResult = 1)]
    public async Task<long> A_stored_incident_of_a_kind_that_no_longer_exists_ends_as_it_would_have(string kind)
    {
        await ReportAsync(IncidentKind.Finding, 7, "", $$"""{"kind":"{{kind}}","name":"a:1","detail":"KEYS"}""");
        var end = FindingMessages.OfEnd(Open!, Zone.Utc);

        Assert.That(await OpenAfterMinutesAsync(), Is.Null);
        Assert.That(end.Title.English, Is.EqualTo($"This has ended: {kind}: a:1 KEYS"));
        return _world.Tasks.Alerts.News;
    }

    [Test]
    public async Task The_open_incidents_that_0_10_has_stored_are_not_sent_again_and_get_their_all_clears()
    {
        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-01-10"}""");
        await _world.CreateAsync("pay", "0 9 1 1 *", """ "calendar": "cn", "day_off": "skip" """);
        var self = _world.Self.Node.Value;
        await ReportAsync(IncidentKind.DiskNearlyFull, self, "a:1", "8.2 % are free");
        await ReportAsync(IncidentKind.RunsLate, self, "a:1", "the oldest is 75 s late");
        await ReportAsync(IncidentKind.BackupFailing, self, "a:1", "HTTP 403");
        await ReportAsync(IncidentKind.NodeCannotReach, self, "a:1", "http://pay");
        await ReportAsync(IncidentKind.SettingsDiffer, self, "a:1", "timezone");
        await ReportAsync(IncidentKind.MemberGone, Other.Value, "b:1", "");
        await ReportAsync(IncidentKind.CalendarEnding, (ulong)StoredCalendar.HashOf("cn"u8), "cn", "2027-01-10");
        SetOwn(static own => own.WithFreeDisk(7).WithBackups(failures: 3, "HTTP 403")
            .Saying(static said => said.MergeFrom(new NodeCondition { LateMs = 90_000, MissedServices = "http://pay" }))
            .Showing(static shown => shown with { SettingsDiffer = ["timezone"] }));
        SetOther(static other => other.Down());
        var reported = _world.Tasks.Alerts.Incidents.ToArray();

        await TurnForMinutesAsync();
        Assert.That(_world.Tasks.Alerts.Incidents, Is.EqualTo(reported));

        SetOwn(static own => own);
        SetOther(static other => other);
        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2029-12-31"}""");
        await TurnForMinutesAsync();
        Assert.That(_world.Tasks.Alerts.Incidents.Count(AlertMessage.IsOver), Is.EqualTo(reported.Length));
    }

    [Test]
    public async Task One_entry_of_the_log_replaces_an_incident_so_that_no_crash_can_lose_its_all_clear()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await TurnForMinutesAsync();
        var before = _world.Tasks.Applied.Value;

        _world.Parts.State.Tasks.Queues.Find("bank")!.Waiting = 500;

        Assert.That((await OpenAfterMinutesAsync())!.Count, Is.EqualTo(500));
        Assert.That(_world.Tasks.Applied.Value, Is.EqualTo(before + 1));
    }

    [Test]
    public async Task An_incident_stores_its_numbers()
    {
        SetOwn(static own => own.WithFreeDisk(7));

        var alert = await OpenAfterMinutesAsync();

        Assert.That(alert!.Detail, Is.EqualTo("7 % are free"));
        Assert.That(alert.Percent, Is.EqualTo(7));
    }

    private void SetOwn(Func<MemberStats, MemberStats> change) =>
        _cluster.Members[0] = change(SetCluster.Member(_world.Self.Node, "a:1"));

    private void SetOther(Func<MemberStats, MemberStats> change) =>
        _cluster.Members[1] = change(SetCluster.Member(Other, "b:1"));

    private async Task ReportAsync(IncidentKind kind, ulong subject, string name, string detail) =>
        await _world.Replica.ProposeAsync(TaskCommands.EncodeIncident(
            new() { Kind = kind, NodeId = subject, Host = name, Detail = detail, NowMs = _world.Clock.NowMs }));

    private async Task TurnForMinutesAsync()
    {
        for (var second = 0; second < 300; second += 10)
        {
            _world.Clock.Advance(10_000);
            await _cluster.RunOnceAsync(_reconciler);
        }
    }

    private async Task<Finding?> OpenAfterMinutesAsync()
    {
        await TurnForMinutesAsync();
        return Open;
    }
}
