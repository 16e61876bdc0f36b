using XCron.Daemon.Cli;

namespace XCron.Daemon.Tests.Cli;

/// <summary>What a person in a hurry types must do no harm, and must get an answer about the real mistake.</summary>
[Category("EndToEnd")]
internal sealed class SlipTests : CommandFixture
{
    [Test]
    public async Task A_service_that_is_named_with_url_does_not_get_the_key()
    {
        await CreateAsync("url");

        var wrong = await Pipe.RunAsync("update", "url", "--url", $"{Receiver.Url}/pay", "--timeout", "5s");
        var right = await Pipe.RunAsync("update", "url", "--url", Pipe.Url, "--timeout", "5s", "--yes");

        var asked = Receiver.Callbacks.Where(static one => one.Path.StartsWith("/pay", StringComparison.Ordinal));
        using var _ = Assert.EnterMultipleScope();
        Assert.That(asked.SelectMany(static one => one.Headers.Values), Is.Not.Empty.And.None.Contains(Key));
        Assert.That(wrong.Errors, Does.Contain("the key was not sent").And.Contain("--callback-url"));
        Assert.That(right.Exit, Is.Zero, right.Errors);
    }

    [Test]
    public async Task A_new_time_is_in_the_zone_of_the_task()
    {
        await Pipe.RunAsync("create", "zone", "2035-04-01 10:00", Receiver.Url, "--timezone", "Europe/Berlin");

        var outcome = await Pipe.RunAsync("update", "zone", "--schedule", "2035-05-01 10:00", "--yes");

        Assert.That(outcome.Errors, Does.Contain("Europe/Berlin").And.Contain("16:00"));
        Assert.That(
            (await Pipe.RunAsync("get", "zone", "--json")).Output,
            Does.Contain("Europe/Berlin").And.Contain("2061619200"));
    }

    [Test]
    public async Task A_backfill_reads_a_time_in_the_same_zone_as_a_date()
    {
        await Pipe.RunAsync("create", "night", "0 23 * * *", Receiver.Url, "--timezone", "America/New_York");

        var dates = await PlanAsync("2026-03-03", "2026-03-03");
        var times = await PlanAsync("2026-03-03 00:00", "2026-03-03 23:00");

        Assert.That(times.Output, Is.Not.Empty.And.EqualTo(dates.Output));
        Assert.That(times.Errors, Does.Contain("in the task's zone, America/New_York"));

        Task<CommandOutcome> PlanAsync(string from, string to) =>
            Pipe.RunAsync("backfill", "night", "--from", from, "--to", to, "--dry-run");
    }

    [Test]
    public async Task No_other_order_is_suggested(
        [Values("order/4500/cancel", "order/450", "order/ab/cancel")] string name)
    {
        await Pipe.RunAsync("create", "order/4501/cancel", "+1h", Receiver.Url);
        await Pipe.RunAsync("create", "order/ac/cancel", "+1h", Receiver.Url);

        Assert.That((await Pipe.RunAsync("get", name)).Errors, Does.Contain(name).And.Not.Contain("did you mean"));
    }

    [TestCase("did you mean \"--from\"", "backfill", "a", "--since", "2026-01-01")]
    [TestCase("did you mean \"--schedule\"", "update", "a", "--cron", "@daily")]
    [TestCase("runs only once", "create", "sync", "24h", "http://a.invalid/")]
    [TestCase("--text-file", "create", "xml", "+1h", "http://a.invalid/", "--text", "@order.xml")]
    [TestCase("command", "create", "a", "0 2 * * * curl -s http://a.invalid/x; echo", "http://a.invalid/")]
    [TestCase("line break", "create", "a", "0 2 * * *\n0 3 * * *", "http://a.invalid/")]
    [TestCase("日结", "create", "日结", "@daily", "http://a.invalid/")]
    public async Task The_mistake_is_named(string words, params string[] arguments) =>
        Assert.That((await Pipe.RunAsync(arguments)).Errors, Does.Contain(words));

    [Test]
    public async Task A_crontab_is_no_file_of_tasks_but_any_file_can_be_a_text()
    {
        const string Crontab = "# nightly\nSHELL=/bin/sh\nMAILTO=ops\n0 2 * * * curl http://a.invalid/\n";
        var path = Path.GetTempFileName();
        await File.WriteAllTextAsync(path, Crontab);

        var applied = await Pipe.RunAsync("apply", path);
        await Pipe.RunAsync("create", "file", "0 1 29 2 *", $"{Receiver.Url}/file", "--text-file", path);
        await Pipe.RunAsync("run", "file", "--wait");

        File.Delete(path);
        var sent = Receiver.Callbacks.Single(static one => one.Path == "/file");
        Assert.That((sent.Body, sent.Headers["Accept"]), Is.EqualTo((Crontab, "*/*")));
        Assert.That(applied.Errors, Does.Contain("crontab"));
    }

    [Test]
    public async Task A_form_from_a_file_is_sent_without_the_last_line_break()
    {
        var path = Path.GetTempFileName();
        await File.WriteAllTextAsync(path, "order=7&sign=a1\r\n");

        await Pipe.RunAsync("create", "form", "0 1 29 2 *", $"{Receiver.Url}/form", "--text-file", path);
        await Pipe.RunAsync("run", "form", "--wait");

        File.Delete(path);
        Assert.That(Receiver.Callbacks.Single(static one => one.Path == "/form").Body, Is.EqualTo("order=7&sign=a1"));
    }

    [Test]
    public void A_renewed_token_is_used_and_a_missing_file_keeps_the_last_one()
    {
        var path = Path.GetTempFileName();
        File.WriteAllText(path, "old");
        var key = KeySource.Find(path, static _ => null, Stream.Null)!;

        File.WriteAllText(path, "new\n");
        var renewed = key.Read();
        File.Delete(path);

        Assert.That((renewed, key.Read()), Is.EqualTo(("new", "new")));
    }

    [Test]
    public async Task Replacements_of_one_name_at_once_all_succeed()
    {
        await Parallel.ForAsync(0, 200, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (number, _) =>
            await PostAsync("createTask", $$"""
                {"type": 2, "name": "debounce", "format": "+1h", "if_exists": "replace",
                 "callback": {"url": "{{Receiver.Url}}/{{number}}"} }
                """));

        Assert.That((await Pipe.RunAsync("get", "debounce")).Exit, Is.Zero);
    }
}
