using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.Node.Alerts;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Problems;

/// <summary>The clock starts on 2027-01-15.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CalendarFinderTests : IDisposable
{
    private readonly JobWorld _world = new();

    public void Dispose() => _world.Dispose();

    [TestCase(Language.English, "calendar cn has dates only through 2027-02-06", "calendar cn was extended")]
    [TestCase(Language.Chinese, "日历 cn 的日期只到 2027-02-06", "日历 cn 已延长")]
    public async Task A_calendar_in_use_is_an_incident_from_21_days_before_through_until_it_is_extended(
        Language language, string begins, string ends)
    {
        var options = new AlertOptions { Language = language };
        var address = new RecordAlert { Address = 1, Configured = { 1 } };
        await _world.Replica.ProposeAsync(TaskCommands.EncodeAlert(address));
        await _world.DoAsync("setCalendar", """{"name": "unused", "through": "2027-01-20"}""");
        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-02-06"}""");
        await _world.CreateAsync("pay", "0 9 1 * *", """ "calendar": "cn", "day_off": "skip" """);
        Assert.That(await NotificationsAsync(options, told: 0), Is.Null);

        _world.Clock.Advance(86_400_000);
        Assert.That(await NotificationsAsync(options, told: 0), Is.EqualTo(begins));
        Assert.That(await NotificationsAsync(options, told: 1), Is.Null);
        var listed = (await _world.GetAsync("listAlerts")).GetProperty("incidents")[0];
        Assert.That(listed.GetProperty("kind").GetString(), Is.EqualTo("calendar_ending"));

        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-12-31"}""");
        Assert.That(await NotificationsAsync(options, told: 1), Does.StartWith(ends));
    }

    [TestCase(""" "weekdays": [] """, "calendar cn has dates only through 2027-02-01")]
    [TestCase(""" "weekdays": [], "through": "2027-12-31" """, null)]
    [TestCase(""" "weekdays": ["mon"] """, null)]
    public async Task A_calendar_without_weekdays_and_through_ends_with_its_last_working_day(
        string more, string? notification)
    {
        await _world.Replica.ProposeAsync(TaskCommands.EncodeAlert(new() { Address = 1, Configured = { 1 } }));
        await _world.DoAsync("setCalendar", $$"""{"name": "cn", "on": ["2027-02-01", "2027-01-20"], {{more}}}""");
        await _world.CreateAsync("pay", "0 9 * * *", "\"calendar\": \"cn\"");

        Assert.That(await NotificationsAsync(new AlertOptions(), told: 0), Is.EqualTo(notification));
    }

    // The node has UTC. The calendar ends for the task at 16:00 UTC on its last date.
    [TestCase("", "Its tasks now run on holidays too.")]
    [TestCase(""" "weekdays": [], "on": ["2027-01-20"], """, "Its tasks have stopped")]
    public async Task A_calendar_alerts_again_when_it_has_run_out_in_the_zone_of_a_task(string more, string words)
    {
        var options = new AlertOptions();
        await _world.DoAsync("setCalendar", $$"""{"name": "cn", {{more}} "through": "2027-01-20"}""");
        await _world.CreateAsync("pay", "0 9 * * *", """ "calendar": "cn", "timezone": "Asia/Shanghai" """);
        await NotificationsAsync(options, told: 0);
        await DeliverAsync(told: 1);

        var endMs = new DateTimeOffset(2027, 1, 20, 16, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
        _world.Clock.Advance(endMs - 1000 - _world.Clock.NowMs);
        Assert.That(await NotificationsAsync(options, told: 1), Is.Null);
        _world.Clock.Advance(1000);
        Assert.That(await NotificationsAsync(options, told: 1), Is.EqualTo("calendar cn has run out"));
        await DeliverAsync(told: 2);
        Assert.That(await NotificationsAsync(options, told: 2), Is.Null);

        var problem = (await _world.GetAsync("status")).GetProperty("problems").EnumerateArray()
            .Single(static found => found.GetProperty("kind").ValueEquals("calendar_ending"));
        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{problem.GetProperty("message")}", Does.Contain(words));
        Assert.That(problem.GetProperty("expired").GetBoolean());
        Assert.That(_world.Tasks.OpenIncidents.Single().Detail, Is.EqualTo("2027-01-20"), "0.9 would end any other");
    }

    [Test]
    public async Task A_calendar_that_runs_out_while_no_address_answers_keeps_its_one_message()
    {
        await DeliverAsync(told: 0);
        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-01-20"}""");
        await _world.CreateAsync("pay", "0 9 1 * *", """ "calendar": "cn", "day_off": "skip" """);
        await NotificationsAsync(new AlertOptions(), told: 0);

        _world.Clock.Advance(7 * 86_400_000);

        Assert.That(await NotificationsAsync(new AlertOptions(), told: 0), Is.EqualTo("calendar cn has run out"));
        Assert.That(_world.Tasks.Alerts.Incidents, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task An_apply_that_extends_a_calendar_does_not_say_that_its_task_has_finished()
    {
        await _world.DoAsync("apply", Set("\"2027-01-16\""));
        _world.Clock.Advance(3 * 86_400_000);
        await _world.StepAsync();

        var same = await _world.DoAsync("apply", Set("\"2027-01-16\""));
        var extended = await _world.DoAsync("apply", Set("\"2027-01-16\", \"2027-01-25\""));

        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{same}", Does.Contain("does not run"));
        Assert.That($"{extended}", Does.Not.Contain("does not run"));

        static string Set(string days) => $$$"""
            {"set": "pay", "calendars": [{"name": "due", "weekdays": [], "on": [{{{days}}}]}], "tasks": [
              {"name": "pay", "format": "0 9 * * *", "calendar": "due", "callback": {"url": "http://a.test/"}}]}
            """;
    }

    [Test]
    public async Task A_calendar_that_is_extended_too_little_gets_no_all_clear()
    {
        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-01-20"}""");
        await _world.CreateAsync("pay", "0 9 1 * *", """ "calendar": "cn", "day_off": "skip" """);
        await NotificationsAsync(new AlertOptions(), told: 0);
        await DeliverAsync(told: 1);

        await _world.DoAsync("setCalendar", """{"name": "cn", "through": "2027-01-25"}""");

        Assert.That(
            await NotificationsAsync(new AlertOptions(), told: 1),
            Is.EqualTo("calendar cn has dates only through 2027-01-25"));
    }

    private async Task DeliverAsync(long told) => await _world.Replica.ProposeAsync(
        TaskCommands.EncodeAlert(new() { Address = 1, Configured = { 1 }, Told = told }));

    private async Task<string?> NotificationsAsync(AlertOptions options, long told)
    {
        var self = _world.Tasks.Ownership.Of(Notifier.Shard);
        await new SetCluster(self.Node).RunOnceAsync(new(_world.Parts.Problems, _world.Replica, self, options));
        return AlertMessage.Compose(_world.Tasks.Alerts, told, options, _world.Tasks, _world.Clock.NowMs)?.Summary;
    }
}
