using System.Text.Json;
using XCron.Daemon.State.Machine;

namespace XCron.Daemon.Tests.Api.Operations.Calendars;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CalendarEndpointsTests
{
    private const string Autumn = """
        {"name": "cn", "off": ["2040-10-02", "2040-10-01"], "on": ["2040-09-30"], "through": "2040-10-31"}
        """;

    // Saturday, 2040-09-29, at 00:00 UTC.
    private const string Preview = "/xcron/previewSchedule?timezone=Asia/Shanghai&after=2232489600&calendar=cn";

    private readonly SchedulerState _state = ApiHost.NewState();
    private readonly ApiHost _host;

    public CalendarEndpointsTests() => _host = new ApiHost(state: _state);

    [Test]
    public async Task A_calendar_is_listed_with_its_tasks_and_deleted_when_it_has_none()
    {
        await SetAsync(Autumn);
        Assert.That(_state.IsEmpty, Is.False);
        await CreateAsync("\"calendar\": \"cn\", \"name\": \"pay\"");
        await CreateAsync("\"name\": \"other\"");

        var listed = await _host.GetAsync("/xcron/listCalendars");
        var tasks = await _host.GetAsync("/xcron/listTasks?calendar=cn");
        var inUse = await _host.PostAsync("/xcron/deleteCalendar", """{"name": "cn"}""");
        await _host.PostAsync("/xcron/deleteTask", """{"name": "pay"}""");
        var deleted = await _host.PostAsync("/xcron/deleteCalendar", """{"name": "cn"}""");
        var gone = await _host.PostAsync("/xcron/deleteCalendar", """{"name": "cn"}""");

        AssertIs(listed.Data.GetProperty("calendars")[0], """
            {"name": "cn", "weekdays": ["mon", "tue", "wed", "thu", "fri"], "off": ["2040-10-01", "2040-10-02"],
             "on": ["2040-09-30"], "through": "2040-10-31", "tasks": 1, "used_by": [{"task_id": "1001", "name": "pay"}]}
            """);
        Assert.That(tasks.Data.GetProperty("tasks").GetArrayLength(), Is.EqualTo(1));
        Assert.That((inUse.Code, deleted.Code, gone.Code), Is.EqualTo((1040, 0, 1030)));
    }

    [TestCase("""  "off": ["2040-10-01"], "on": ["2040-10-01"]  """, "2040-10-01 is in both off and on")]
    [TestCase("""  "weekdays": []  """, "no working day")]
    [TestCase("""  "off": ["2020-01-01", "2040-01-01"]  """, "within 20 calendar years")]
    [TestCase("""  "off": ["2040-02-30"]  """, "2040-02-30")]
    [TestCase("""  "on": ["9999-12-31"]  """, "from 1970 to 2999")]
    [TestCase("""  "weekdays": ["monday"]  """, "monday")]
    [TestCase("""  "through": 2040  """, "through is 2040")]
    [TestCase("""  "holiday_cn": {"year": 2040, "days": []}  """, "must be an array")]
    [TestCase("""  "holiday_cn": [{"year": 2040}]  """, "holiday_cn.days")]
    [TestCase("""  "holiday_cn": [{"year": 2040, "days": [{"date": "2040-01-01"}]}]  """, "isOffDay")]
    [TestCase("""  "holiday_cn": [{"year": 2040, "days": []}, {"year": 2040, "days": []}]  """, "two files of 2040")]
    public async Task A_bad_calendar_is_refused_with_the_cause(string fields, string cause)
    {
        var answer = await SetAsync($$"""{"name": "cn", {{fields}} }""");

        Assert.That((answer.Code, _state.Calendars.Count), Is.EqualTo((1000, 0)));
        Assert.That(answer.Text, Does.Contain(cause));
    }

    [Test]
    public async Task There_are_at_most_100_calendars_and_each_can_still_change()
    {
        for (var number = 0; number < 100; number++)
            await SetAsync($$"""{"name": "c{{number}}"}""");

        var another = await SetAsync("""{"name": "c100"}""");
        var changed = await SetAsync("""{"name": "c7", "weekdays": ["sun"]}""");

        Assert.That((another.Code, changed.Code), Is.EqualTo((1040, 0)));
    }

    [Test]
    public async Task A_later_file_changes_the_December_before_it_and_an_empty_one_does_not_extend_through()
    {
        var answer = await SetAsync("""
            {"name": "cn", "weekdays": ["sun"], "on": ["2041-01-01"], "through": "2040-12-31", "dry_run": true,
             "holiday_cn": [
              {"$id": "x", "year": 2042, "papers": [], "days": []},
              {"days": [{"name": "元旦", "date": "2040-12-31", "isOffDay": true},
                        {"date": "2041-01-01", "isOffDay": true}], "year": 2041},
              {"year": 2040, "days": [{"date": "2040-12-31", "isOffDay": false},
                                      {"date": "2040-09-29", "isOffDay": false}]}]}
            """);

        AssertIs(answer.Data, """
            {"name": "cn", "weekdays": ["sun"], "off": ["2040-12-31"], "on": ["2040-09-29", "2041-01-01"],
             "through": "2041-12-31", "tasks": 0, "used_by": []}
            """);
        Assert.That(_state.Calendars.Count, Is.Zero);
    }

    [TestCase("""  "off": ["2041-01-01"], "through": "2040-12-31"  """, "have no effect")]
    [TestCase("""  "through": "2001-12-31"  """, "has passed")]
    [TestCase("""  "holiday_cn": [{"year": 2040, "days": []}]  """, "is published yet")]
    public async Task A_doubtful_calendar_has_a_warning(string fields, string warning)
    {
        var answer = await SetAsync($$"""{"name": "cn", {{fields}} }""");

        Assert.That(answer.Data.GetProperty("warnings")[0].GetString(), Does.Contain(warning));
    }

    [TestCase("0 9 * * *", """  "calendar": "us"  """, "does not exist")]
    [TestCase("0 9 * * *", """  "day_off": "next"  """, "calendar is not")]
    [TestCase("0 9 * * *", """  "working_days": [1]  """, "calendar is not")]
    [TestCase("0 9 * * *", """  "calendar": "cn", "working_days": [0]  """, "working_days is 0")]
    [TestCase("0 9 * * *", """  "calendar": "cn", "working_days": []  """, "is empty")]
    [TestCase("0 9 * * *", """  "calendar": "cn", "working_days": [31]  """, "never fires")]
    [TestCase("0 9 1 * *", """  "calendar": "cn", "working_days": [1]  """, "also limits the days")]
    [TestCase("@every 1h", """  "calendar": "cn", "day_off": "next"  """, "can only skip")]
    [TestCase("@delay 1h", """  "calendar": "cn"  """, "no times of its own")]
    [TestCase("@after pay", """  "calendar": "cn"  """, "no times of its own")]
    [TestCase("2232489600", """  "calendar": "cn"  """, "one-time task")]
    public async Task A_task_that_cannot_follow_a_calendar_is_refused(string format, string fields, string cause)
    {
        await SetAsync(Autumn);

        var answer = await CreateAsync(fields, format);

        Assert.That(answer.Code, Is.Not.Zero);
        Assert.That(answer.Text, Does.Contain(cause));
    }

    [TestCase("""  "calendar": "us"  """, "does not exist")]
    [TestCase("""  "calendar": null  """, "calendar is not")]
    [TestCase("""  "format": "@delay 1h"  """, "no times of its own")]
    public async Task An_update_is_checked_like_a_create(string fields, string cause)
    {
        await SetAsync(Autumn);
        await CreateAsync("""  "calendar": "cn", "working_days": [1], "name": "pay"  """);

        var answer = await _host.PostAsync("/xcron/updateTask", $$"""{"name": "pay", {{fields}} }""");

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Text, Does.Contain(cause));
    }

    [TestCase("skip", "2040-10-03", "null")]
    [TestCase("next", "2040-10-03", "\"2040-10-03\"")]
    [TestCase("previous", "2040-09-30", "\"2040-09-30\"")]
    public async Task A_preview_shows_the_runs_and_the_days_off(string dayOff, string first, string movedTo)
    {
        await SetAsync(Autumn);

        var data = (await _host.GetAsync($"{Preview}&format=0+9+1,3+*+*&count=1&day_off={dayOff}")).Data;

        AssertIs(data.GetProperty("local_times"), $"[\"{first}T09:00:00+08:00\"]");
        AssertIs(data.GetProperty("days_off"), $$"""[{"date": "2040-10-01", "moved_to": {{movedTo}} }]""");
        Assert.That(data.TryGetProperty("warnings", out _), Is.False);
    }

    [Test]
    public async Task A_preview_past_through_has_a_warning_and_the_words_of_the_task()
    {
        await SetAsync(Autumn);
        await CreateAsync("""  "calendar": "cn", "working_days": [1, -1]  """);

        var data = (await _host.GetAsync($"{Preview}&format=0+9+*+*+*&count=4&working_days=1,-1")).Data;

        Assert.That(
            data.GetProperty("local_times").EnumerateArray().Select(static time => time.GetString()![5..10]),
            Is.EqualTo(["09-30", "10-03", "10-31", "11-01"]));
        Assert.That(data.GetProperty("warnings")[0].GetString(), Does.Contain("only through 2040-10-31"));
        var task = (await _host.GetAsync("/xcron/queryTask?task_id=1001")).Data;
        Assert.That(
            task.GetProperty("description").GetString(),
            Is.EqualTo(data.GetProperty("description").GetString()).And.Contains("working day"));
    }

    private static void AssertIs(JsonElement actual, string expected) =>
        Assert.That(JsonElement.DeepEquals(actual, JsonElement.Parse(expected)), actual.GetRawText());

    private async Task<ApiAnswer> SetAsync(string body) => await _host.PostAsync("/xcron/setCalendar", body);

    private async Task<ApiAnswer> CreateAsync(string fields, string format = "0 9 * * *") => await _host.PostAsync(
        "/xcron/createTask",
        $$"""{"type": 1, "format": "{{format}}", "callback": {"url": "http://a.test"}, {{fields}} }""");
}
