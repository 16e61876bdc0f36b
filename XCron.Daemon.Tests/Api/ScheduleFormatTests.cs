namespace XCron.Daemon.Tests.Api;

/// <summary>What the calls that take a format do with dialects, new syntax and intervals.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ScheduleFormatTests
{
    private const string FromAws = "0 10 * * ? *";

    private readonly ApiHost _host = new(state: ApiHost.NewState());

    [Test]
    public async Task An_expression_that_Quartz_reads_differently_is_refused_with_both_readings()
    {
        var answer = await _host.PostAsync("/xcron/createTask", TaskOf("0 0 9 ? * 2-6"));

        Assert.That(answer.Code, Is.EqualTo(1010));
        Assert.That(answer.Message, Does.Contain("spring(0 0 9 ? * 2-6)").And.Contain("quartz(0 0 9 ? * 2-6)"));
    }

    [Test]
    public async Task A_new_schedule_that_looks_like_one_of_AWS_is_refused()
    {
        var single = await _host.PostAsync("/xcron/createTask", TaskOf(FromAws));
        var batch = await _host.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{TaskOf(FromAws)}}]}""");
        await _host.PostAsync("/xcron/createTask", TaskOf("@daily"));
        var update = await _host.PostAsync("/xcron/updateTask", $$"""{"name":"job","format":"{{FromAws}}"}""");

        Assert.That((single.Code, update.Code), Is.EqualTo((1010, 1010)));
        Assert.That(new[] { single.Text, batch.Text, update.Text }, Has.All.Contains($"cron({FromAws})"));
        Assert.That(await DescriptionAsync(), Is.EqualTo("At 00:00, every day."));
    }

    [Test]
    public async Task A_task_that_has_such_a_schedule_keeps_it_with_a_warning()
    {
        var line = $$"""{"task_id":"7","create_time":"1700000000","task":{{TaskOf(FromAws)}} }""";

        var imported = await _host.PostAsync("/xcron/import?paused=false", line);
        var repeated = await _host.PostAsync("/xcron/createTask", TaskOf(FromAws));
        var updated = await _host.PostAsync(
            "/xcron/updateTask", $$"""{"name":"job","format":"{{FromAws}}","timezone":"UTC"}""");

        Assert.That(new[] { WarningOf(imported), WarningOf(repeated), WarningOf(updated) }, Has.All.Contains("cron("));
        Assert.That(await DescriptionAsync(), Is.EqualTo("At 10 minutes past every hour."));
    }

    [TestCase(1_801_443_600, "Every 2 weeks. The first run is at 2027-02-15 09:00, one interval after the start.")]
    [TestCase(1_797_814_800, "Every 2 weeks. The first run is at 2027-01-18 09:00.")]
    public async Task An_interval_with_a_start_names_its_first_run(long startAt, string description)
    {
        await _host.PostAsync("/xcron/createTask", TaskOf("@every 2w", $"\"start_at\":\"{startAt}\","));

        Assert.That(await DescriptionAsync(), Is.EqualTo(description));
    }

    private static string TaskOf(string format, string options = "") =>
        $$"""{"type":1,"name":"job","format":"{{format}}",{{options}}"callback":{"url":"http://127.0.0.1:9/"} }""";

    private static string? WarningOf(ApiAnswer answer)
    {
        Assert.That(answer.Code, Is.Zero, answer.Text);
        return answer.Data.GetProperty("warnings").EnumerateArray().Single().GetString();
    }

    private async Task<string?> DescriptionAsync() =>
        (await _host.GetAsync("/xcron/queryTask?name=job")).Data.GetProperty("description").GetString();
}
