namespace XCron.Daemon.Tests.Api;

/// <summary>File names on macOS ignore case, so a node of 0.9 there has stored zones such as asia/tokyo.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ZoneCaseTests
{
    private const int UnknownTimezone = 1011;
    private const string InField = """ "format": "0 1 * * *", "timezone": "asia/tokyo" """;
    private const string InFormat = """ "format": "CRON_TZ=asia/tokyo 0 1 * * *" """;
    private const string OfOneTimeTask = """ "format": "2030-01-01T01:00:00", "timezone": "asia/tokyo" """;

    private readonly ApiHost _host = new(state: ApiHost.NewState());

    [TestCase(InField, "@daily")]
    [TestCase(InFormat, "@daily")]
    [TestCase(OfOneTimeTask, "+1h")]
    public async Task A_new_name_in_the_wrong_case_is_refused_with_the_right_one(string fields, string formerFormat)
    {
        var created = await _host.PostAsync("/xcron/createTask", TaskOf(fields));
        await _host.PostAsync("/xcron/createTask", TaskOf($"\"format\": \"{formerFormat}\""));
        var updated = await _host.PostAsync("/xcron/updateTask", $$"""{"name": "job", {{fields}}}""");

        Assert.That((created.Code, updated.Code), Is.EqualTo((UnknownTimezone, UnknownTimezone)));
        Assert.That(new[] { created.Message, updated.Message }, Has.All.Contains("perhaps Asia/Tokyo"));
    }

    [TestCase("format=@daily&timezone=asia/tokyo")]
    [TestCase("format=TZ%3Dasia/tokyo+@daily")]
    public async Task A_preview_refuses_it_too(string query) =>
        Assert.That((await _host.GetAsync($"/xcron/previewSchedule?{query}")).Code, Is.EqualTo(UnknownTimezone));

    [TestCase(InField)]
    [TestCase(InFormat)]
    [TestCase(OfOneTimeTask)]
    public async Task A_task_that_has_such_a_name_keeps_its_time_on_every_system(string fields)
    {
        const long Day = 86_400, OneInTokyo = 16 * 3600;
        var line = $$"""{"task_id": "7", "create_time": "1700000000", "task": {{TaskOf(fields)}} }""";

        var imported = await _host.PostAsync("/xcron/import?paused=false", line);
        var repeated = await _host.PostAsync("/xcron/createTask", TaskOf(fields));
        var updated = await _host.PostAsync("/xcron/updateTask", $$"""{"name": "job", "deadline": 60, {{fields}}}""");
        var task = (await _host.GetAsync("/xcron/queryTask?name=job")).Data;

        Assert.That(new[] { imported.Text, repeated.Text, updated.Text }, Has.All.Contains("\"code\":0,"));
        Assert.That(long.Parse(task.GetProperty("next_run_time").GetString()!) % Day, Is.EqualTo(OneInTokyo));
    }

    private static string TaskOf(string fields) =>
        $$"""{"name": "job", {{fields}}, "callback": {"url": "http://127.0.0.1:9/"} }""";
}
