using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Node.Alerts;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Problems;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class NodeFinderTests
{
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    private readonly MemoryLog _log = new();
    private readonly ManualClock _clock = new(1_800_000_000_000);
    private readonly SetCluster _cluster = new(Self.Node);
    private readonly SilenceMonitor _silences;
    private readonly LatenessMonitor _lateness;
    private readonly Reconciler _reconciler;
    private readonly AddressMonitor _watchOfNobody;

    private MemberStats _own = SetCluster.Member(Self.Node, "a:1");

    // Null if it is no member.
    private MemberHealth? _other = new(new NodeId(2), IsUp: true);

    public NodeFinderTests()
    {
        _log.AssignAll(Self);
        var scope = SetCluster.ScopeOf(_log.Tasks, _clock);
        _silences = new(Self.Node, _clock);
        _lateness = new(_log.Tasks, new(_log.Tasks, Self.Node, scope.Slots, _clock), scope.LateAfter, _clock);
        _reconciler = new(scope, new MemoryProposer(_log), Self, new AlertOptions { To = [Address] });
        _watchOfNobody = new(
            _log.Tasks, new MemoryProposer(_log), Self, new AlertOptions(), _ => true, _clock);
        _log.Apply(TaskCommands.EncodeAlert(new RecordAlert { Address = Address.Hash, Configured = { Address.Hash } }));
    }

    private static AlertAddress Address =>
        AlertAddress.TryParse("https://ops.test/", out var to) ? to : throw new FormatException();

    [Test]
    public async Task Late_runs_are_an_incident_until_they_are_clearly_on_time_again()
    {
        Assert.That(await RunOnceAsync(60_000), Is.Empty);
        Assert.That(await RunOnceAsync(75_000), Is.EqualTo(new[] { "runs_late a:1: the oldest is 75 s late" }));
        Assert.That(await RunOnceAsync(59_000), Has.Length.EqualTo(1));
        Assert.That(await RunOnceAsync(0), Is.Empty);
        Assert.That(_log.Tasks.Alerts.News, Is.EqualTo(2));
    }

    [Test]
    public async Task A_run_that_is_suddenly_an_hour_overdue_is_late_only_after_its_own_wait()
    {
        await BeOnTimeAsync();

        Assert.That(await RunOnceAsync(3_600_000), Is.Empty);
        _clock.Advance(58_000);
        Assert.That(await RunOnceAsync(3_658_000), Is.Empty);
        _clock.Advance(3000);
        Assert.That(await RunOnceAsync(3_661_000), Is.EqualTo(["runs_late a:1: the oldest is 3661 s late"]));
    }

    [Test]
    public async Task Runs_that_were_late_on_another_node_are_late_as_soon_as_they_are_read()
    {
        _log.AssignAll(new OwnerSession(new NodeId(2), 12));
        await BeOnTimeAsync();

        _log.AssignAll(Self);
        await RunOnceAsync();
        _clock.Advance(5000);
        await RunOnceAsync();

        Assert.That(await RunOnceAsync(75_000), Is.EqualTo(["runs_late a:1: the oldest is 75 s late"]));
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task Two_failed_backups_are_an_incident_that_a_restart_does_not_end(bool areSwitchedOff)
    {
        _own = _own.WithBackups(failures: 1, "no space");
        Assert.That(await RunOnceAsync(), Is.Empty);
        _own = _own.WithBackups(failures: 2, "no space");
        Assert.That(await RunOnceAsync(), Is.EqualTo(["backup_failing a:1: no space"]));
        _own = _own.WithBackups(failures: 2, "no disk");
        await RunOnceAsync();
        _own = _own.WithBackups(failures: null);
        Assert.That(await RunOnceAsync(), Is.EqualTo(["backup_failing a:1: no disk"]));
        _own = areSwitchedOff ? SetCluster.Member(Self.Node, "a:1") : _own.WithBackups(failures: 0);
        Assert.That(await RunOnceAsync(), Is.Empty);
    }

    [Test]
    public async Task A_disk_that_is_nearly_full_is_an_incident_until_there_is_space()
    {
        _own = _own.WithFreeDisk(7);
        Assert.That(await RunOnceAsync(), Is.EqualTo(new[] { "disk_nearly_full a:1: 7 % are free" }));
        _own = _own.WithFreeDisk(11);
        Assert.That(await RunOnceAsync(), Has.Length.EqualTo(1));
        _own = _own.Showing(static shown => shown with { Machine = null });
        Assert.That(await RunOnceAsync(), Has.Length.EqualTo(1));
        _own = _own.WithFreeDisk(20);
        Assert.That(await RunOnceAsync(), Is.Empty);
    }

    [Test]
    public async Task The_incident_about_missed_services_follows_them_and_has_words_in_each_language()
    {
        _own = _own.Saying(static said => said.MissedServices = "http://pay:80 (refused)");
        await RunOnceAsync();
        _own = _own.Saying(static said => said.MissedServices = "http://shop:80 (refused)");
        Assert.That(await RunOnceAsync(), Is.EqualTo(new[] { "node_cannot_reach a:1: http://shop:80 (refused)" }));
        Assert.That(_log.Tasks.Alerts.Incidents.Single().HasNews);
        Assert.That(TextIn(Language.English), Does.Contain("It cannot reach http://shop:80 (refused)."));
        Assert.That(TextIn(Language.Chinese), Does.Contain("无法访问：http://shop:80 (refused)。"));
        _own = _own.Saying(static said => said.MissedServices = "");
        Assert.That(await RunOnceAsync(), Is.Empty);
        Assert.That(TextIn(Language.English), Does.Contain("can reach its services again"));

        string TextIn(Language language) =>
            AlertMessage.Compose(_log.Tasks.Alerts, 0, new() { Language = language })!.Lines[0].ToString();
    }

    [Test]
    public async Task A_stale_node_reports_only_its_disk_and_does_not_count_the_silence_of_that_time()
    {
        _own = _own.WithFreeDisk(5);
        _other = _other! with { IsUp = false };
        await RunOnceAsync();
        _cluster.IsUpToDate = false;
        _clock.Advance(100_000);
        Assert.That(await RunOnceAsync(100_000), Is.EqualTo(new[] { "disk_nearly_full a:1: 5 % are free" }));
        _cluster.IsUpToDate = true;
        Assert.That(await RunOnceAsync(), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_member_that_loads_its_snapshot_is_not_silent()
    {
        _other = _other! with { IsUp = false, IsReached = true, IsLoading = true };
        await RunOnceAsync();

        _clock.Advance(120_000);

        Assert.That(await RunOnceAsync(), Is.Empty);
    }

    [Test]
    public async Task A_member_is_gone_after_half_a_minute_and_then_is_back_or_was_removed()
    {
        var other = _other!;
        _other = other with { IsUp = false };
        await RunOnceAsync();
        _clock.Advance(29_000);
        Assert.That(await RunOnceAsync(), Is.Empty);
        _clock.Advance(1_000);
        Assert.That(await RunOnceAsync(), Is.EqualTo(new[] { "member_gone b:1: " }));
        _other = other;
        Assert.That(await RunOnceAsync(), Is.Empty);
        Assert.That(_log.Tasks.Alerts.Incidents.Single().Detail, Is.Empty);

        _other = other with { IsUp = false };
        await RunOnceAsync();
        _clock.Advance(30_000);
        Assert.That(await RunOnceAsync(), Has.Length.EqualTo(1));
        _other = null;
        Assert.That(await RunOnceAsync(), Is.Empty);
        Assert.That(_log.Tasks.Alerts.Incidents.Single().Detail, Is.EqualTo("is no longer a member"));
    }

    [Test]
    public async Task The_silence_of_a_member_counts_from_before_this_node_had_the_turn()
    {
        _other = _other! with { IsUp = false };
        _log.AssignAll(new OwnerSession(new NodeId(3), 33));
        await RunOnceAsync();
        _clock.Advance(30_000);
        _log.AssignAll(Self);

        Assert.That(await RunOnceAsync(), Is.EqualTo(new[] { "member_gone b:1: " }));
    }

    [Test]
    public async Task The_silence_of_a_member_counts_from_before_this_node_started()
    {
        _other = _other! with { IsUp = false, LastRenewal = _clock.GetUtcNow().AddMinutes(-1) };
        Assert.That(await RunOnceAsync(), Is.Empty, "it may be starting too");
        _clock.Advance(10_000);

        Assert.That(await RunOnceAsync(), Is.EqualTo(new[] { "member_gone b:1: " }));
    }

    [Test]
    public async Task Where_the_last_address_was_taken_out_nothing_waits_to_be_told()
    {
        _own = _own.WithFreeDisk(5);
        await RunOnceAsync();
        _own = _own.WithFreeDisk(50);
        await RunOnceAsync();
        Assert.That(_log.Tasks.Alerts.Incidents, Has.Count.EqualTo(1), "over, and not told");

        await _watchOfNobody.RunOnceAsync();
        Assert.That(_log.Tasks.Alerts.Addresses, Is.Not.Empty, "another node may have it");
        _clock.Advance((long)AddressMonitor.ForgetsAfter.TotalMilliseconds);
        await _watchOfNobody.RunOnceAsync();

        Assert.That(_log.Tasks.Alerts.Incidents, Is.Empty);
        Assert.That(_log.Tasks.Alerts.Addresses, Is.Empty);
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_watch_goes_on_after_an_exception_and_logs_it_once(CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var (turns, said) = (0, new List<string>());
        var figures = new SetCluster(Self.Node) { OnCheck = Fail };
        var executor = new AlertLoop(
            _log.Tasks, new MemoryProposer(_log), Self, new AlertOptions { To = [Address] }, figures,
            static (_, _) => Task.FromResult(new CallbackAnswer { IsOk = true }), TimeProvider.System,
            new Listener<AlertLoop>(said));

        await executor.RunAsync(TimeSpan.FromMilliseconds(1), stopping.Token);

        Assert.That(turns, Is.EqualTo(3));
        Assert.That(said.Single(), Does.StartWith("Listing the alert addresses failed"));

        void Fail()
        {
            if (++turns == 3)
                stopping.Cancel();
            throw new InvalidOperationException();
        }
    }

    [Test]
    public async Task An_address_gets_at_most_ten_test_messages_a_minute()
    {
        var figures = new SetCluster();
        var executor = new AlertLoop(
            _log.Tasks, new MemoryProposer(_log), Self, new AlertOptions { To = [Address] }, figures,
            static (_, _) => Task.FromResult(new CallbackAnswer { IsOk = true }), _clock, NullLogger.Instance);
        for (var i = 0; i < 10; i++)
            Assert.That(await executor.TestAsync(executor.Addresses[0], CancellationToken.None), Is.Not.Null);
        Assert.That(await executor.TestAsync(executor.Addresses[0], CancellationToken.None), Is.Null);
        _clock.Advance(61_000);
        Assert.That(await executor.TestAsync(executor.Addresses[0], CancellationToken.None), Is.Not.Null);
    }

    [Test]
    public async Task A_node_with_lost_changes_gets_its_own_alert_which_outlasts_its_stop([Values] bool wasDown)
    {
        var down = new MemberHealth(new NodeId(2), IsUp: false);
        if (wasDown)
        {
            _other = down;
            await RunOnceAsync();
            _clock.Advance((long)SilenceMonitor.GoneAfter.TotalMilliseconds);
            Assert.That(await RunOnceAsync(), Is.EqualTo(["member_gone b:1: "]));
        }

        _log.Apply(TaskCommands.EncodeAlert(new() { NodeId = Self.Node.Value, Configured = { Address.Hash } }));
        var notificationsBefore = _log.Tasks.Alerts.News;
        _other = down with { IsReached = true, HoldsLostChanges = true };
        await RunOnceAsync();
        string[] expected = ["member_gone b:1: it may hold changes that the cluster has lost"];
        Assert.That(await RunOnceAsync(), Is.EqualTo(expected));

        _other = down;
        await RunOnceAsync();
        _clock.Advance(60_000);
        Assert.That(await RunOnceAsync(), Is.EqualTo(expected));
        Assert.That(_log.Tasks.Alerts.News - notificationsBefore, Is.EqualTo(1));
    }

    private async Task BeOnTimeAsync()
    {
        for (var second = 0; second < 20; second++)
        {
            _clock.Advance(1000);
            await RunOnceAsync();
        }
    }

    /// <summary>What goes on after a look.</summary>
    private async Task<string[]> RunOnceAsync(long overdueMs = 0)
    {
        _silences.RunOnce([new(Self.Node, IsUp: true), .. _other is null ? [] : new[] { _other }], _cluster.IsUpToDate);
        if (_cluster.IsUpToDate)
            _lateness.RunOnce(overdueMs, lateAtStartMs: 0, mayReportOutage: false);
        else
            _lateness.NoteStale();
        var (lateMs, isUnknown) = _lateness.Verdict;
        var own = _own.Saying(said => (said.OldestOverdueMs, said.LateMs, said.MayBeLate) =
            (overdueMs, lateMs, isUnknown));
        _cluster.Members = _other is null ? [own] :
        [
            own,
            SetCluster.Member(_other.Id, "b:1").Showing(shown => shown with { Up = _other.IsUp || _other.IsReached })
                with { Presence = _silences.Of(_other.Id) },
        ];
        await _cluster.RunOnceAsync(_reconciler);
        return
        [
            .. _log.Tasks.Alerts.Incidents.Where(static incident => incident.Closed == 0 && incident.Kind.IsOfNode())
                .Select(static incident => $"{incident.ToFinding().Kind} {incident.Name}: {incident.Detail}"),
        ];
    }
}
