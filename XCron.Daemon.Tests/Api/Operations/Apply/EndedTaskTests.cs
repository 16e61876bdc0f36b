using System.Net;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api.Operations.Apply;

/// <summary>A file stays valid after the end_at of one of its tasks.</summary>
[WithAndWithoutType]
internal sealed class EndedTaskTests
{
    private const string Ended = """ "end_at": "2020-03-01 08:00", "timezone": "Asia/Shanghai" """;
    private const string Calendars = """ "calendars": [{"name": "cn"}] """;

    private JobWorld _world = null!;

    [SetUp]
    public void SetUp() => _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TearDown]
    public void TearDown() => _world.Dispose();

    [Test]
    public async Task An_ended_task_is_accepted_with_its_date_and_never_runs(
        [Values("@every 2s", "* * * * *")] string format,
        [Values("", ", \"paused\": true", ", \"calendar\": \"cn\"", ", \"done_within\": 60, \"in_order\": true")]
        string options,
        [Values] bool exists)
    {
        if (exists)
            await _world.ApplyAsync(Calendars, Item("a", "@daily", "\"end_at\": \"2019-01-01T00:00Z\""));
        var request = Request(Calendars, Item("a", format, Ended + options), Item("b", "@after a", Ended));

        var first = await _world.PostAsync("apply", request);
        Assert.That(first.Code, Is.Zero, first.Text);
        await _world.PassAsync(70);
        var second = await _world.PostAsync("apply", request);

        Assert.That(first.Text, Does.Contain("2020-03-01 08:00 Asia/Shanghai"));
        Assert.That(second.Text, Does.Contain("2020-03-01 08:00 Asia/Shanghai"));
        Assert.That(ChangesOf(second.Data), Is.Empty);
        Assert.That(_world.Calls, Is.Empty);
        Assert.That(_world.Tasks.FindByName("a"), Has.Property("IsFinished").True.And.Property("IsNeverSwept").True);
    }

    [Test]
    public async Task An_end_before_the_next_due_time_is_accepted_too()
    {
        var answer = await _world.PostAsync("apply", Request("", Item("a", "@yearly", "\"end_at\": \"+1h\"")));

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(answer.Text, Does.Contain("leaves no further run"));
    }

    [Test]
    public async Task A_task_that_still_runs_cannot_get_an_end_in_the_past()
    {
        await _world.ApplyAsync("", Item("a", "@daily"));

        var answer = await _world.PostAsync("apply", Request("", Item("a", "@daily", Ended)));

        Assert.That(answer.Message, Does.Contain("has passed; must be later than now"));
    }

    [TestCase("* * * * * *", "@every 2s")]
    [TestCase("@every 2s", "* * * * * *")]
    [TestCase("*/3 * * * * *", "* * * * * *")]
    public async Task A_calendar_gives_no_run_to_a_new_schedule_of_an_ended_task(string first, string second)
    {
        var options = $$""" "calendar": "cn", "end_at": "{{(_world.Clock.NowMs / 1000) + 5}}" """;
        await _world.ApplyAsync(CalendarOfEveryDay("2001-01-01"), Item("a", first, options));
        await _world.PassAsync(10);
        var calls = _world.Calls.Count;

        var changed = await _world.PostAsync("apply", Request("", Item("a", second, options)));
        await _world.ApplyAsync(CalendarOfEveryDay("2001-01-02"), Item("a", first, options));
        await _world.PassAsync(10);

        Assert.That(changed.Message, Does.Contain("has passed; must be later than now"));
        Assert.That(_world.Calls, Has.Count.EqualTo(calls).And.Not.Empty);

        static string CalendarOfEveryDay(string except) => $$"""
            "calendars": [{"name": "cn", "weekdays": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"],
                           "off": ["{{except}}"]}]
            """;
    }

    [Test]
    public async Task A_later_end_makes_the_task_run()
    {
        await _world.ApplyAsync("", Item("a", "@every 2s", Ended));

        await _world.ApplyAsync("", Item("a", "@every 2s", "\"end_at\": \"2090-01-01T00:00Z\""));
        await _world.PassAsync(10);

        Assert.That(_world.Calls, Is.Not.Empty);
    }
}
