using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Alerts;

internal sealed class FindingDetectorTests
{
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private MemoryLog _log = null!;
    private ManualClock _clock = null!;
    private ProblemWatch _watch = null!;
    private Finding _problem = null!;

    [Test]
    public async Task A_certificate_that_has_expired_is_news_once_and_no_longer_called_expiring()
    {
        Start();
        var problem = new Finding
        {
            Kind = FindingKinds.CertificateExpiring, Name = "a:1", Detail = "tls.peer_cert", Until = new(_clock.NowMs),
        };
        Assert.That((await OpenAfterMinutesAsync(problem))!.Expired, Is.False);

        Assert.That((await OpenAfterMinutesAsync(problem with { Expired = true }))!.Expired, Is.True);
        Assert.That(_log.Tasks.Alerts.News, Is.EqualTo(2), "the end of the first incident is no news");
    }

    [TestCase("1 19 20 199 200", ExpectedResult = "1 1 20 20 200")]
    [TestCase("500 1 15 500", ExpectedResult = "500 500 500 500")]
    public async Task<string> An_alert_speaks_again_when_its_count_has_grown_tenfold(string counts)
    {
        Start();
        var told = new List<long>();

        foreach (var count in counts.Split(' ').Select(long.Parse))
        {
            var problem = new Finding { Kind = FindingKinds.RunsRetrying, Name = "order/*", Count = count };
            told.Add((await OpenAfterMinutesAsync(problem))!.Count);
        }

        Assert.That(_log.Tasks.Alerts.News, Is.EqualTo(counts.StartsWith('1') ? 3 : 2));
        return string.Join(' ', told);
    }

    [Test]
    public async Task Each_further_unresolved_run_is_news()
    {
        Start();
        var problem = new Finding { Kind = FindingKinds.RunsUnresolved, Tasks = [new() { TaskId = "7" }] };
        var told = new List<long>();

        foreach (var count in (int[])[2, 3, 1, 2])
            told.Add((await OpenAfterMinutesAsync(problem with { Count = count }))!.Count);

        Assert.That(told, Is.EqualTo([2, 3, 3, 2]));
    }

    [TestCase(null, ExpectedResult = true)]
    [TestCase(FindingKinds.MemberGone, ExpectedResult = false)]
    public async Task<bool> A_further_kind_alerts_unless_its_cause_does(string? cause)
    {
        Start();
        var problem = new Finding { Kind = FindingKinds.NodeNotReady, Name = "a:1", CausedBy = cause };

        return await OpenAfterMinutesAsync(problem) is not null;
    }

    [Test]
    public async Task A_stored_incident_of_a_kind_that_no_longer_exists_is_ended_with_a_message()
    {
        Start();
        var former = new Finding { Kind = "keys_switched_off", Name = "a:1", Detail = "XCRON_AUTH__API_KEYS" };
        _log.Apply(FindingDetector.ReadingOf(former).Encode(_clock.NowMs));
        var stored = _log.Tasks.OpenIncidents.Single().ToFinding();

        var open = await OpenAfterMinutesAsync(new() { Kind = FindingKinds.NodeNotReady, CausedBy = "member_gone" });

        var end = AlertMessages.OfEnd(stored with { Since = new(_clock.NowMs) }, isRemoved: false, Zone.Utc);
        Assert.That(open, Is.Null);
        Assert.That(end.Title.English, Is.EqualTo("This has ended: keys_switched_off: a:1 XCRON_AUTH__API_KEYS"));
    }

    [Test]
    public async Task A_stored_incident_about_a_response_that_was_cut_off_ends_without_a_message()
    {
        Start();
        var former = new Finding { Kind = "response_cut_off", Name = "pay/transfer", Count = 1 };
        _log.Apply(FindingDetector.ReadingOf(former).Encode(_clock.NowMs));

        var open = await OpenAfterMinutesAsync(new() { Kind = FindingKinds.NodeNotReady, CausedBy = "member_gone" });

        Assert.That((open, _log.Tasks.Alerts.News), Is.EqualTo(((Finding?)null, 1)));
    }

    private void Start()
    {
        (_log, _clock) = (new MemoryLog(), new ManualClock(1_800_000_000_000));
        _log.AssignAll(Self);
        var detector = new FindingDetector(_log.Tasks, Self, new AlertOptions(), _ => [_problem], _clock)
        {
            SilentMembers = new(_log.Tasks, new SetFigures()),
        };
        _watch = new ProblemWatch(detector, _log.Tasks, new MemoryProposer(_log), _clock);
    }

    private async Task<Finding?> OpenAfterMinutesAsync(Finding problem)
    {
        _problem = problem;
        for (var second = 0; second < 300; second += 10)
        {
            _clock.Advance(10_000);
            await _watch.TurnAsync();
        }

        return _log.Tasks.OpenIncidents.SingleOrDefault()?.ToFinding();
    }
}
