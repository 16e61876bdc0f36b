using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

using static XCron.Daemon.Tests.State.StateFixture;

namespace XCron.Daemon.Tests.State;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class IncidentTableTests
{
    private const ulong Ops = 77;
    private const ulong Chat = 88;

    private StateFixture _fixture = new();

    private AlertState Alerts => _fixture.State.Alerts;

    [Test]
    public void A_failing_task_is_one_incident_until_it_succeeds_however_often_it_fails()
    {
        Tell(Ops, upTo: 0);
        _fixture.Create(1, name: "settle");

        RunOnce(1, AttemptOutcome.Failed, 1000);
        RunOnce(1, AttemptOutcome.Failed, 2000);
        var failing = Alerts.Incidents.Single();
        RunOnce(1, AttemptOutcome.Succeeded, 3000);
        var over = Alerts.Incidents.Single();
        RunOnce(1, AttemptOutcome.Succeeded, 4000);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((failing.Kind, failing.Name), Is.EqualTo((IncidentKind.TaskFailing, "settle")));
            Assert.That(failing.Subject, Is.EqualTo(1));
            Assert.That((failing.Opened, failing.Closed, failing.Count), Is.EqualTo((1, 0, 2)));
            Assert.That((failing.BeganMs, failing.ScheduledMs, failing.RunSequence), Is.EqualTo((1002, 2000, 2000)));
            Assert.That((failing.Detail, failing.HttpStatus, failing.Attempts), Is.EqualTo(("500", 500, 1)));
            Assert.That((over.Opened, over.Closed, over.EndedMs), Is.EqualTo((1, 2, 3002)));
            Assert.That(Alerts.News, Is.EqualTo(2));
        }
    }

    [Test]
    public void A_task_that_fails_again_before_anybody_was_told_of_its_success_still_has_one_incident()
    {
        Tell(Ops, upTo: 0);
        _fixture.Create(1);
        RunOnce(1, AttemptOutcome.Failed, 1000);
        RunOnce(1, AttemptOutcome.Succeeded, 2000);
        RunOnce(1, AttemptOutcome.Failed, 3000);
        var again = Alerts.Incidents.Single();
        RunOnce(1, AttemptOutcome.Succeeded, 4000);
        Tell(Ops, upTo: 4);

        Assert.That((again.Opened, again.Closed, again.Count, again.BeganMs), Is.EqualTo((3, 0, 2, 1002)));
        Assert.That(Alerts.Incidents, Is.Empty);
    }

    [Test]
    public void A_failure_after_a_success_that_somebody_was_told_of_is_a_new_incident()
    {
        Tell(Ops, upTo: 0);
        Tell(Chat, upTo: 0);
        _fixture.Create(1);
        RunOnce(1, AttemptOutcome.Failed, 1000);
        RunOnce(1, AttemptOutcome.Succeeded, 2000);
        Tell(Ops, upTo: 2);
        RunOnce(1, AttemptOutcome.Failed, 3000);

        var again = Alerts.Incidents.Single();
        Assert.That((again.Opened, again.Closed, again.Count, again.BeganMs), Is.EqualTo((3, 0, 1, 3002)));
    }

    [Test]
    public void A_failed_attempt_that_is_tried_again_is_no_incident()
    {
        _fixture.Create(1);
        _fixture.Start(1);
        _fixture.Finish(Alpha, 1, AttemptOutcome.Failed, retryAtMs: 5000);

        Assert.That(Alerts.Incidents, Is.Empty);
    }

    [Test]
    public void An_incident_that_is_over_stays_until_every_address_was_told()
    {
        Tell(Ops, upTo: 0);
        Tell(Chat, upTo: 0);
        _fixture.Create(1);
        RunOnce(1, AttemptOutcome.Failed, 1000);
        RunOnce(1, AttemptOutcome.Succeeded, 2000);

        Tell(Ops, upTo: 2);
        Assert.That(Alerts.Incidents, Has.Count.EqualTo(1));
        Tell(Chat, upTo: 1);
        Assert.That(Alerts.Incidents, Has.Count.EqualTo(1));
        Tell(Chat, upTo: 2);
        Assert.That(Alerts.Incidents, Is.Empty);
    }

    [Test]
    public void A_task_that_is_deleted_is_no_news_but_that_it_failed_still_is()
    {
        Tell(Ops, upTo: 0);
        _fixture.Create(1);
        RunOnce(1, AttemptOutcome.Failed, 1000);
        _fixture.Apply(TaskCommands.EncodeDelete(new TaskId(1)));

        var incident = Alerts.Incidents.Single();
        Assert.That((incident.Opened, incident.Closed, Alerts.News), Is.EqualTo((1, 1, 1)));
        Tell(Ops, upTo: 1);
        Assert.That(Alerts.Incidents, Is.Empty);
    }

    [Test]
    public void A_task_without_alert_is_no_incident_and_ends_the_one_it_has()
    {
        var silent = new TaskDefinition { Type = TaskType.Periodic, Url = "http://x/", NoAlert = true }.ToByteArray();
        _fixture.Apply(PutCommand(1, silent));
        RunOnce(1, AttemptOutcome.Failed, 1000);
        Assert.That(Alerts.Incidents, Is.Empty);

        _fixture.Create(2);
        RunOnce(2, AttemptOutcome.Failed, 1000);
        Assert.That(Alerts.Incidents, Has.Count.EqualTo(1));
        _fixture.Update(2, silent);
        RunOnce(2, AttemptOutcome.Failed, 2000);
        Assert.That(Alerts.Incidents, Is.Empty);
    }

    [Test]
    public void In_old_logs_tasks_beyond_the_limit_are_counted_and_have_a_place_once_others_were_told_of()
    {
        _fixture = new(ClusterVersion.V011);
        Tell(Ops, upTo: 0);
        Tell(Chat, upTo: 0); // It is down from now on.
        for (var id = 1; id <= IncidentQuota.MaxTasks + 5; id++)
            FailOneShot(id);

        var more = Alerts.Incidents[^1];
        Assert.That(Alerts.Incidents, Has.Count.EqualTo(IncidentQuota.MaxTasks + 1));
        Assert.That((more.Kind, more.Count, more.Closed), Is.EqualTo((IncidentKind.MoreFailing, 5, 0)));

        Tell(Ops, upTo: Alerts.News);
        FailOneShot(5000);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(Alerts.Incidents, Has.Count.EqualTo(IncidentQuota.MaxTasks + 1));
            Assert.That(Alerts.Incidents[^1].Subject, Is.EqualTo(5000));
            Assert.That(Alerts.Incidents.Select(incident => incident.Subject), Has.None.EqualTo(1));
        }
    }

    [Test]
    public void In_old_logs_a_task_that_begins_to_fail_is_news_although_the_table_is_full_of_tasks_that_keep_failing()
    {
        _fixture = new(ClusterVersion.V011);
        Tell(Ops, upTo: 0);
        for (var id = 1; id <= IncidentQuota.MaxTasks + 1; id++)
        {
            _fixture.Create(id);
            RunOnce(id, AttemptOutcome.Failed, 1000);
        }

        var told = Alerts.News;
        Tell(Ops, upTo: told);
        _fixture.Create(5000, name: "settlement");
        RunOnce(5000, AttemptOutcome.Failed, 1000);
        RunOnce(1, AttemptOutcome.Failed, 2000); // It has lost its place, and is not told again.

        Assert.That(Alerts.Incidents.Where(i => i.Opened > told).Select(i => i.Name), Is.EqualTo(["settlement"]));
        FailOneShot(6000);
        Tell(Ops, upTo: told = Alerts.News);
        RunOnce(2, AttemptOutcome.Failed, 2000);
        Assert.That(Alerts.News, Is.EqualTo(told), "nor does it take the place of a single finished task");
    }

    [Test]
    public void In_old_logs_a_second_flood_is_counted_too_and_a_task_that_fails_again_after_it_is_named()
    {
        _fixture = new(ClusterVersion.V011);
        Tell(Ops, upTo: 0);
        _fixture.Create(6000, name: "keeps failing");
        RunOnce(6000, AttemptOutcome.Failed, 1000);
        for (var id = 1; id <= IncidentQuota.MaxTasks + 5; id++)
            FailOneShot(id);
        var first = Alerts.News;
        Tell(Ops, upTo: first);

        for (var id = 2001; id <= 2000 + IncidentQuota.MaxTasks + 2; id++)
            FailOneShot(id);
        _fixture.Create(5000, name: "settlement");
        RunOnce(5000, AttemptOutcome.Failed, 1000);
        var more = Alerts.Incidents.Single(incident => incident.Kind == IncidentKind.MoreFailing);
        var second = Alerts.News;
        Tell(Ops, upTo: second);
        RunOnce(5000, AttemptOutcome.Failed, 2000);
        RunOnce(6000, AttemptOutcome.Failed, 2000);

        Assert.That((more.Opened > first, more.Count), Is.EqualTo((true, 4)));
        Assert.That(Alerts.Incidents.Where(i => i.Opened > second).Select(i => i.Name), Is.EqualTo(["settlement"]));
    }

    [Test]
    public void What_a_node_reports_again_and_again_is_news_once_for_each_change()
    {
        Tell(Ops, upTo: 0);
        Report(IncidentKind.MemberGone, over: true);
        Report(IncidentKind.MemberGone, over: false);
        Report(IncidentKind.MemberGone, over: false);
        Report(IncidentKind.DiskNearlyFull, over: false);
        Report(IncidentKind.MemberGone, over: true);
        Report(IncidentKind.MemberGone, over: true);

        Assert.That(
            Alerts.Incidents.Select(incident => (incident.Kind, incident.Opened, incident.Closed)),
            Is.EqualTo(new[] { (IncidentKind.MemberGone, 1L, 3L), (IncidentKind.DiskNearlyFull, 2, 0) }));
    }

    [Test]
    public void Messages_are_remembered_and_addresses_that_are_not_configured_forgotten()
    {
        for (var i = 1; i <= AlertDeliveries.MaxMessages + 3; i++)
        {
            _fixture.Apply(TaskCommands.EncodeAlert(
                new RecordAlert { Address = Ops, SentMs = i, Title = "t", Error = "refused", Configured = { Ops } }));
        }

        Tell(Chat, upTo: 0, isAlone: true);
        Assert.That(Alerts.Addresses.Select(address => address.Hash), Is.EqualTo(new[] { Chat }));
        Tell(Ops, upTo: 0, isAlone: true);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(Alerts.Messages, Has.Count.EqualTo(AlertDeliveries.MaxMessages));
            Assert.That(Alerts.Messages[0].SentMs, Is.EqualTo(4));
            Assert.That(Alerts.Addresses.Select(address => address.Hash), Is.EqualTo(new[] { Ops }));
        }
    }

    [Test]
    public async Task A_snapshot_holds_all_of_it()
    {
        Tell(Ops, upTo: 0);
        for (var id = 1; id <= IncidentQuota.MaxTasks + 2; id++)
            FailOneShot(id);
        Report(IncidentKind.RunsLate, over: false);
        _fixture.Apply(TaskCommands.EncodeAlert(
            new RecordAlert { Address = Ops, Told = 3, SentMs = 5, Title = "t", Configured = { Ops } }));

        var restored = await Restored(await SnapshotOf(_fixture.State));
        Assert.That(restored.Alerts, Is.EqualTo(Alerts));

        // What is not written down follows from the rest.
        var next = TaskCommands.EncodeDelete(new TaskId(1));
        Apply(restored, 9_999, next);
        Apply(_fixture.State, 9_999, next);
        Assert.That(restored.Alerts, Is.EqualTo(Alerts));
    }

    [Test]
    public void An_incident_of_a_newer_version_stops_this_node() => Assert.That(
        () => _fixture.Apply(TaskCommands.EncodeIncident(new ReportIncident { Kind = (IncidentKind)99 })),
        Throws.TypeOf<InvalidDataException>());

    [Test]
    public void A_family_has_its_share_of_the_table_and_no_open_incident_is_replaced()
    {
        Tell(Ops, upTo: 0);
        for (var id = 1; id <= 12 * 150; id++)
        {
            _fixture.Create(id, name: $"job{(id - 1) / 150}/{id}");
            RunOnce(id, AttemptOutcome.Failed, 1000);
            Tell(Ops, upTo: Alerts.News);
        }

        var families = Alerts.Incidents.CountBy(static incident => incident.Name.Split('/')[0]);
        Assert.That(families, Is.EqualTo(Enumerable.Range(0, 10).Select(n => KeyValuePair.Create($"job{n}", 100))));
    }

    [Test]
    public void An_order_replaces_a_finished_one_only_when_an_address_has_received_that()
    {
        Tell(Ops, upTo: 0);
        for (var id = 1; id <= IncidentQuota.MaxTasks + 5; id++)
            FailOneShot(id);
        Assert.That(Alerts.Incidents[^1].Subject, Is.EqualTo(IncidentQuota.MaxTasks));

        Tell(Ops, upTo: Alerts.News);
        FailOneShot(5000);

        Assert.That((Alerts.Incidents[0].Subject, Alerts.Incidents[^1].Subject), Is.EqualTo((2, 5000)));
    }

    private void RunOnce(long id, AttemptOutcome outcome, long atMs)
    {
        _fixture.Start(id, atMs, atMs + 1000);
        Assert.That(_fixture.Finish(Alpha, id, outcome), Is.EqualTo(1));
    }

    private void FailOneShot(long id)
    {
        _fixture.Create(id, TaskType.OneShot);
        _fixture.Start(id);
        _fixture.Finish(Alpha, id, AttemptOutcome.Failed);
    }

    private void Report(IncidentKind kind, bool over) => _fixture.Apply(TaskCommands.EncodeIncident(
        new ReportIncident { Kind = kind, NodeId = 2, Host = "b:8899", NowMs = 1000, Over = over }));

    private void Tell(ulong address, long upTo, bool isAlone = false)
    {
        var record = new RecordAlert { Address = address, Told = upTo };
        record.Configured.AddRange(isAlone ? [address] : [Ops, Chat]);
        _fixture.Apply(TaskCommands.EncodeAlert(record));
    }
}
