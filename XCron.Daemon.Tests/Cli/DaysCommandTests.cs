using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>backfill, update, and the options that people type for days and pauses.</summary>
internal sealed class DaysCommandTests : CommandFixture
{
    [Test]
    public async Task Backfill_takes_whole_days_in_the_zone_of_the_chain_and_repeats_only_with_again()
    {
        await Pipe.RunAsync(
            "create", "days/night", "30 23 * * *", $"{Receiver.Url}/night", "--timezone", "America/New_York");
        await Pipe.RunAsync("create", "days/export", "@after days/night", $"{Receiver.Url}/export");
        string[] range = ["backfill", "days/night", "--from", "2026-03-01", "--to", "2026-03-02", "--wait"];

        var unasked = await Pipe.RunAsync(range);
        var first = await Pipe.RunAsync([.. range, "--yes"]);
        var second = await Pipe.RunAsync([.. range, "--yes"]);
        var again = await Pipe.RunAsync([.. range, "--yes", "--again"]);
        var day = await Pipe.RunAsync("runs", "days/export", "--since", "2026-03-02", "--until", "2026-03-02");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(unasked.Errors, Does.Contain("Send 4 runs?"));
        Assert.That(
            first.Output,
            Is.EqualTo(
                "2 times: 2026-03-01 23:30:00 -05:00 to 2026-03-02 23:30:00 -05:00\n  days/night: 2 runs\n"
                + "  days/export: 2 runs\nThe backfill is done: 2 of 2 times.\n"), first.Errors);
        Assert.That(second.Output, Is.EqualTo("There is nothing to send.\n"));
        Assert.That(again.Output, Is.EqualTo(first.Output));
        Assert.That(day.Output.Split('\n'), Has.Exactly(2).Contain("succeeded"), "--until includes its day");
    }

    /// <summary>The machine is in UTC+8, and the task's 1 March ends there at 13:00 on 2 March.</summary>
    [Test]
    public async Task A_date_means_that_day_in_the_zone_of_the_task()
    {
        await Pipe.RunAsync(
            "create", "days/zoned", "30 23 * * *", $"{Receiver.Url}/zoned", "--timezone", "America/New_York",
            "--done-within", "1h", "--in-order");

        var until = await Pipe.RunAsync("dismiss", "days/zoned", "--until", "2099-03-01", "--skip", "--dry-run");
        var at = await Pipe.RunAsync("retry", "days/zoned", "--at", "2026-03-01", "--dry-run");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(until.Output, Does.Contain("up to 2099-03-01 23:59:59 -05:00"), until.Errors);
        Assert.That(until.Errors, Does.Contain("in the task's zone, America/New_York"));
        Assert.That(at.Output, Is.EqualTo("Would send days/zoned for 2026-03-01 23:30:00 -05:00.\n"), at.Errors);
    }

    [Test]
    public async Task After_a_rename_and_a_new_hour_only_a_plan_repeats_a_day_and_only_once()
    {
        var file = Path.Join(Directory.CreateTempSubdirectory("xcron-days-").FullName, "days.toml");
        await ApplyAsync("days/old", 4, "");
        await Pipe.RunAsync("backfill", "days/old", "--from", "2026-03-01", "--to", "2026-03-02", "--wait", "--yes");

        var renamed = await ApplyAsync("days/new", 6, "renamed_from = 'days/old'");
        var byHand = await Pipe.RunAsync("run", "days/new", "--at", "2026-03-01 06:00 UTC");
        string[] again = ["backfill", "days/new", "--from", "2026-03-01", "--to", "2026-03-01", "--again"];
        var words = (await Pipe.RunAsync([.. again, "--dry-run"])).Errors.Split(' ');
        for (var typed = 0; typed < 2; typed++)
            await Pipe.RunAsync([.. again, "--plan", words[Array.IndexOf(words, "--plan") + 1], "--wait", "--yes"]);
        var task = await Pipe.RunAsync("get", "days/new", "--json");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(renamed, Does.Contain("+ name = \"days/new\""));
        Assert.That(byHand.Output, Does.StartWith("Nothing was started"), byHand.Errors);
        Assert.That(task.Json.GetProperty("run_count").GetInt32(), Is.EqualTo(3));

        async Task<string> ApplyAsync(string name, int hour, string more)
        {
            await File.WriteAllLinesAsync(
                file,
                [
                    "set = 'days/moved'", "[[tasks]]", $"name = '{name}'", $"format = '0 {hour} * 3 *'", more,
                    "timezone = 'UTC'", "done_within = '5h'", "keep_runs = 1", $"callback.url = '{Receiver.Url}/night'",
                ]);
            return (await Pipe.RunAsync("apply", file, "--yes")).Output;
        }
    }

    [Test]
    public async Task A_backfill_that_stops_says_what_to_do_and_can_be_cancelled()
    {
        await CreateAsync("days/failing", "/fail");

        var stopped = await Pipe.RunAsync(
            "backfill", "days/failing", "--from", "2020-01-01", "--to", "2024-12-31", "--wait", "--yes");
        var shown = await Pipe.RunAsync("get", "days/failing");
        var cancelled = await Pipe.RunAsync("backfill", "days/failing", "--cancel", "--yes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(stopped.Exit, Is.EqualTo(1));
        Assert.That(
            (string[])[stopped.Output, shown.Output], Has.All.Contain("The backfill of days/failing has stopped"));
        Assert.That(cancelled.Output, Is.EqualTo("The backfill is cancelled: 0 of 2 times.\n"));
        Assert.That(cancelled.Errors, Does.Contain("leaves 2 runs"));
    }

    [Test]
    public async Task Update_shows_its_plan_and_keeps_what_it_does_not_name()
    {
        await CreateAsync("days/edit", more: """ "done_within": "5h", "in_order": true, "title": "Old", """);

        var updated = await Pipe.RunAsync(
            "update", "days/edit", "--schedule", "0 2 29 2 *", "--header", "X-Team: pay", "--unset", "title", "--yes");
        var task = (await Pipe.RunAsync("get", "days/edit", "--json")).Output;
        await Pipe.RunAsync(
            "update", "days/edit", "--unset", "callback.headers.authorization", "--body", "[1.0]", "--yes");
        var later = (await Pipe.RunAsync("get", "days/edit", "--json")).Output;
        var wrong = await Pipe.RunAsync("update", "days/edit", "--callback-url", "none", "--dry-run");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            updated.Output,
            Does.Contain("- format = \"0 1 29 2 *\"").And.EndWith("Updated days/edit.\n"),
            updated.Errors);
        Assert.That(
            task,
            Does.Contain("secret-of-it").And.Contain("X-Team").And.Contain("\"in_order\":true").And.Not.Contain("Old"));
        Assert.That(later, Does.Contain("X-Team").And.Contain("[1.0]").And.Not.Contain("secret-of-it"));
        Assert.That(wrong.Errors, Does.StartWith("error: --callback-url \"none\""));
    }

    [Test]
    public async Task The_dry_run_of_a_create_refuses_and_warns_as_the_real_one()
    {
        await CreateAsync("days/replaced", more: """ "done_within": "5h", """);

        var replace =
            await Pipe.RunAsync("create", "days/replaced", "0 2 * * *", Receiver.Url, "--replace", "--dry-run");
        var noUrl = await Pipe.RunAsync("create", "days/new", "0 2 * * *", "none", "--dry-run");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(replace.Output, Does.StartWith("Would replace days/replaced."));
        Assert.That(replace.Errors, Does.Contain("callback.headers").And.Contain("done_within"));
        Assert.That(noUrl.Errors, Does.StartWith("error: URL \"none\""));
    }

    [TestCase("every day 04:00", "'0 4 * * *'")]
    [TestCase("每天 23:30", "'30 23 * * *'")]
    [TestCase("4:15", "'15 4 * * *'")]
    [TestCase("hourly", "'@every 5m'")]
    public async Task A_schedule_in_words_is_told_what_to_write(string schedule, string advice) =>
        Assert.That((await Pipe.RunAsync("create", "days/words", schedule, Receiver.Url)).Errors, Does.Contain(advice));

    [Test]
    public async Task A_pause_can_have_an_end_which_a_plain_pause_removes()
    {
        await CreateAsync("days/paused");

        var past = await Pipe.RunAsync("pause", "days/paused", "--until", "2h");
        var paused = await Pipe.RunAsync("pause", "--prefix", "days/paused", "--for", "2h", "--yes");
        var shown = await Pipe.RunAsync("get", "days/paused");
        await Pipe.RunAsync("pause", "days/paused");
        var endless = await Pipe.RunAsync("pause", "days/paused", "--for", "1h");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(past.Errors, Does.Contain("use --for"));
        Assert.That(paused.Output, Does.Contain("The pause ends at"));
        Assert.That(shown.Output, Does.Contain("paused until"));
        Assert.That(endless.Errors, Does.Contain("already paused without an end"));
    }

    [Test]
    public async Task A_prefix_retries_and_dismisses_many_orders()
    {
        foreach (var number in Enumerable.Range(1, 3))
            await Pipe.RunAsync("create", $"many/{number}", "+0s", $"{Receiver.Url}/fail", "--attempts", "1");
        await Eventually.HoldsAsync(
            async () => (await Pipe.RunAsync("dismiss", "--prefix", "many/", "--dry-run")).Output.Contains("3 tasks"),
            () => "the orders have not failed");

        var retried = await Pipe.RunAsync("retry", "--prefix", "many/1", "--yes");
        var dismissed = await Pipe.RunAsync("dismiss", "--prefix", "many/2", "--yes");
        var again = await Pipe.RunAsync("retry", "--prefix", "many/2", "--yes");

        Assert.That(
            (retried.Output, dismissed.Output, again.Output),
            Is.EqualTo(("Retried 1 run.\n", "Dismissed 1 run.\n", "Retried 0 runs.\n")), retried.Errors);
    }
}
