using System.Globalization;

namespace XCron.Daemon.Tests.Cli;

/// <summary>A reader in Berlin looks at tasks in Shanghai.</summary>
[Category("EndToEnd")]
internal sealed class ZoneOutputTests : CommandFixture
{
    private FakeShell Berlin => Pipe with { Variables = new(Pipe.Variables) { ["TZ"] = "Europe/Berlin" } };

    [Test]
    public async Task A_list_names_the_zone_of_the_reader_and_that_of_each_cron_line([Values(null, 100)] int? width)
    {
        await CreateInShanghaiAsync("lists");
        await Berlin.RunAsync("run", "lists", "--wait");
        var shell = Berlin with { Width = width };

        foreach (var command in (string[])["list", "runs", "changes"])
            Assert.That((await shell.RunAsync(command)).Lines[0], Does.Contain("Europe/Berlin"), command);
        Assert.That((await shell.RunAsync("list")).Output, Does.Match(@"0 1 29 2 \* +Asia/Shanghai"));
    }

    [TestCase("get")]
    [TestCase("runs")]
    [TestCase("changes")]
    [TestCase("run", "--dry-run", "--at", "2024-02-29")]
    [TestCase("pause", "--for", "1h")]
    public async Task One_task_is_shown_in_its_own_zone(string command, params string[] options)
    {
        await CreateInShanghaiAsync($"own/{command}");
        await Berlin.RunAsync("run", $"own/{command}", "--wait");

        var outcome = await Berlin.RunAsync([command, $"own/{command}", .. options]);

        Assert.That(outcome.Output, Does.Contain("+08:00").And.Not.Match(@"\+0[12]:00"), outcome.Errors);
    }

    [Test]
    public async Task A_change_has_its_zone_and_readable_lengths()
    {
        await CreateInShanghaiAsync("diff");

        var update = await Berlin.RunAsync("update", "diff", "--schedule", "0 2 29 2 *", "--timeout", "90", "--yes");
        var changes = await Berlin.RunAsync("changes", "diff");
        var task = await Berlin.RunAsync("get", "diff");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(update.Output, Does.Contain("\"0 2 29 2 *\" (Asia/Shanghai)").And.Contain("timeout = 1m 30s"));
        Assert.That(update.Output, Does.Match(@"02:00:00 \+08:00, your time \S+ 19:00:00 \+01:00"));
        Assert.That(changes.Output, Does.Contain("-> 1m 30s").And.Contain("Asia/Shanghai"));
        Assert.That(task.Output, Does.Match(@"done_within +5h\n"));
    }

    [Test]
    public async Task The_change_of_a_task_without_a_name_has_its_id_and_its_zone()
    {
        var created = await PostAsync(
            "createTask",
            $$"""{"format": "0 1 29 2 *", "timezone": "Asia/Shanghai", "callback": {"url": "{{Receiver.Url}}"} }""");
        var id = created.GetProperty("task_id").GetString()!;

        var update = await Berlin.RunAsync("update", id, "--schedule", "0 2 29 2 *", "--dry-run");

        Assert.That(update.Output, Does.Contain($"update task {id}").And.Contain("\"0 2 29 2 *\" (Asia/Shanghai)"));
    }

    [Test]
    public async Task Today_is_the_day_in_the_zone_of_the_task()
    {
        await CreateInShanghaiAsync("today");
        var before = Midnight();

        var pause = await Berlin.RunAsync("pause", "today", "--until", "tomorrow");

        Assert.That(pause.Output, Does.Contain(before).Or.Contain(Midnight()), pause.Errors);
        Assert.That((await Berlin.RunAsync("runs", "--since", "yesterday", "--until", "today")).Exit, Is.Zero);

        static string Midnight() => TimeProvider.System.GetUtcNow().ToOffset(TimeSpan.FromHours(8)).AddDays(2)
            .ToString("yyyy-MM-dd '00:00:00' zzz", CultureInfo.InvariantCulture);
    }

    [Test]
    public async Task Create_and_update_take_the_rule_for_days_off()
    {
        await PostAsync("setCalendar", """{"name": "week", "weekdays": ["mon", "tue", "wed", "thu", "fri"]}""");

        await Berlin.RunAsync("create", "off", "0 9 25 * *", Receiver.Url, "--calendar", "week", "--day-off", "next");
        var update = await Berlin.RunAsync("update", "off", "--day-off", "previous", "--yes");

        Assert.That(update.Output, Does.Contain("- day_off = \"next\"").And.Contain("+ day_off = \"previous\""));
    }

    private async Task CreateInShanghaiAsync(string name)
    {
        var outcome = await Berlin.RunAsync(
            "create", name, "0 1 29 2 *", Receiver.Url, "--timezone", "Asia/Shanghai", "--done-within", "5h");
        Assert.That(outcome.Exit, Is.Zero, outcome.Errors);
    }
}
