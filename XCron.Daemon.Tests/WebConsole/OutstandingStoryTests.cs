using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What the person on call does when scheduled times have not succeeded. Each test has its own node.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class OutstandingStoryTests() : StoryFixture(HttpStatusCode.GatewayTimeout)
{
    private const string EverySecond = "* * * * * *";

    [Test]
    public async Task Outstanding_times_come_first_and_end_by_a_retry_under_the_same_id_or_by_a_dismissal()
    {
        // Without fire_all, a busy machine skips a second, which is then a third outstanding time.
        var id = await CreateAsync("settle", EverySecond, ""","done_within":1,"misfire":"fire_all","max_runs":2""");
        var latest = (await Receiver.WaitForAsync(2)).MaxBy(static call => call.ScheduledSeconds)!;
        await Tab.GoToAsync("/alerts");
        await Expect(Tab.Page.Locator("#problems")).ToContainTextAsync("2 runs of settle are outstanding");
        await Tab.GoToAsync("/");
        await Expect(Tab.Page.Locator("#problems")).ToContainTextAsync("2 runs of settle are outstanding");
        await Expect(Tab.Page.Locator("#problems li")).ToContainTextAsync("failed: HTTP 504");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Tab.ClickAndConfirmAsync("Retry", "The service may have done the work");
        await Expect(Tab.Page.Locator("#problems")).ToContainTextAsync("1 run of settle is outstanding");
        Assert.That(Receiver.Callbacks.Last().RunId, Is.EqualTo(latest.RunId));

        await Tab.GoToAsync($"/tasks/{id}");
        await Expect(Tab.Page.Locator(".days button span")).ToHaveTextAsync(["failed", "succeeded"]);
        await Expect(Tab.Page.Locator("#attention li")).ToContainTextAsync("outstanding since");
        await Expect(Tab.Page.Locator(".runs li.failed")).ToHaveCountAsync(1);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.ClickAsync("Dismiss");
        await Tab.FillAsync("Note (optional)", "booked by hand");
        var request = await Tab.Page.RunAndWaitForRequestAsync(
            () => Tab.Page.Keyboard.PressAsync("Enter"), "**/xcron/dismissRun");

        await Expect(Tab.Page.Locator(".days button span")).ToHaveTextAsync(["dismissed", "succeeded"]);
        Assert.That(request.PostData, Does.Contain("booked by hand"));
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(3));
    }

    [Test]
    public async Task A_pause_is_ended_by_resume_and_a_link_opens_one_of_the_times_that_it_missed()
    {
        Receiver.Answer = static _ => HttpStatusCode.OK;
        var id = await CreateAsync("settle", EverySecond, ""","done_within":1,"paused":true,"max_runs":1""");
        await Tab.GoToAsync($"/tasks/{id}");
        await Tab.Page.Locator("#attention li").Nth(3).WaitForAsync();
        await Expect(Tab.Button("Retry")).ToHaveCountAsync(0);

        await Tab.Page.Locator("#attention").GetByText("Resume").First.ClickAsync();
        await Expect(Tab.Page.Locator(".notice")).ToContainTextAsync("runs were skipped. One run starts");
        await Receiver.WaitForAsync(1);

        // If a second begins between the resume and the run, one more time is skipped, in a newer row.
        var skipped = await DataAsync($"listRuns?task_id={id}&status=skipped");
        var row = skipped.GetProperty("runs").EnumerateArray().Last();
        var second = long.Parse(row.GetProperty("scheduled_time").GetString()!, CultureInfo.InvariantCulture) + 1;
        await Tab.GoToAsync($"/tasks/{id}?at={second}");
        await Expect(Tab.Page.Locator("#runs [aria-current]"))
            .ToContainTextAsync($"{row.GetProperty("missed")} runs: ");
        await Tab.Page.Locator(".chosen").GetByText("Retry").ClickAsync();
        await Tab.ConfirmAsync("Send a skipped run of settle?");

        await Expect(Tab.Page.Locator(".chosen .status")).ToHaveTextAsync("succeeded");
        Assert.That(Receiver.Callbacks.Last().ScheduledSeconds, Is.EqualTo(second));
        await Tab.ClickAndConfirmAsync("Dismiss all", "for all runs up to");
        await Tab.SeesAsync("Still outstanding: 0");
    }

    [Test]
    public async Task A_link_opens_its_scheduled_time_and_not_the_newest_chain()
    {
        Receiver.Answer = static call =>
            call.ScheduledSeconds == 1735689600 ? HttpStatusCode.BadRequest : HttpStatusCode.OK;
        var id = await CreateAsync("settle", "@yearly");
        await CreateAsync("report", "@after settle");
        await RunAsync("settle", 1735689600);
        await RunAsync("settle", 1767225600);
        var steps = Tab.Page.Locator(".step .end > span");

        await Tab.GoToAsync($"/tasks/{id}?at=1735689600");
        await Expect(steps).ToHaveTextAsync(["failed", "not started"]);
        await Expect(Tab.Page.Locator(".chosen")).ToContainTextAsync("may have partially processed this run.");
        await Expect(Tab.Page.Locator("#runs [aria-current] .status")).ToHaveTextAsync("failed");

        await Tab.GoToAsync($"/tasks/{id}?at=1704067200");
        await Tab.SeesAsync("This run was never sent.");
        await Tab.GoToAsync($"/tasks/{id}?at=yesterday");
        await Expect(steps).ToHaveTextAsync(["succeeded", "succeeded"]);
    }

    [Test]
    public async Task Retry_all_goes_oldest_first_and_leaves_out_what_is_dismissed_or_in_doubt()
    {
        long[] times = [.. Enumerable.Range(0, 21).Select(static day => 1735689600 + (day * 86400L))];
        Tab.ExpectedError = "409";
        Receiver.Answer = call =>
            call.ScheduledSeconds == times[0] ? HttpStatusCode.GatewayTimeout : HttpStatusCode.BadRequest;
        await Server.PostAsync("/xcron/setQueue", """{"name":"q"}""");
        var id = await CreateAsync("settle", "@yearly", ""","queue":"q" """);
        foreach (var time in times)
            await RunAsync("settle", time);
        await Tab.GoToAsync($"/tasks/{id}");
        await Tab.ClickAndConfirmAsync("Dismiss", "21 January 2025");
        await Expect(Tab.Page.Locator("#runs .status").First).ToHaveTextAsync("dismissed");
        await Tab.ClickAsync("Send anyway");
        await Tab.SeesAsync("This time was dismissed");
        await Tab.ClickAsync("Cancel");

        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Server.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        await Tab.ClickAsync("Retry all");
        await Tab.SeesAsync("Left out, because their work may be done: 1 run.");
        await Server.PostAsync("/xcron/dismissRun", $$"""{"name":"settle","scheduled_time":{{times[1]}} }""");
        await Tab.Page.RunAndWaitForRequestAsync(() => Tab.ConfirmAsync("Retry 19 runs?"), "**/xcron/changeTasks");
        await Server.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");

        await Tab.SeesAsync("Retrying 18 runs");
        await Tab.SeesAsync("1 fewer than planned");
        var sent = (await Receiver.WaitForAsync(times.Length + 18)).Skip(times.Length);
        Assert.That(sent.Select(static call => call.ScheduledSeconds), Is.EqualTo(times[2..^1]));
        await Tab.GoToAsync("/failures");
        await Tab.SeesAsync("2 dismissed");
        await Expect(Tab.Button("Retry all")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_new_id_is_the_second_choice_and_warns()
    {
        var id = await CreateAsync("settle", "@yearly");
        await RunAsync("settle", 1735689600);
        await Tab.GoToAsync($"/tasks/{id}");

        await Tab.ClickAsync("Retry");
        await Expect(Tab.Page.Locator("dialog")).Not.ToContainTextAsync("twice");
        await Tab.ClickAndConfirmAsync("Run with a new id…", "may do the work twice");

        Assert.That((await Receiver.WaitForAsync(2)).Select(static call => call.RunId), Is.Unique);
    }

    [Test]
    public async Task A_run_for_last_year_that_has_just_failed_is_a_failure_of_today_and_not_of_the_new_url()
    {
        await CreateAsync("settle", "@yearly");
        await RunAsync("settle", 1735689600);
        await Server.PostAsync(
            "/xcron/updateTask", $$"""{"name":"settle","callback":{"url":"{{Receiver.Url}}/moved"} }""");

        await Tab.GoToAsync("/failures");
        await Tab.SeesAsync("1 run of 1 task");
        await Tab.ClickAsync("settle");

        await Expect(Tab.Page.Locator("#runs")).ToContainTextAsync("Earlier URL");
        await Expect(Tab.Page.Locator("#runs li.failed")).Not.ToContainTextAsync("/moved");
    }

    [Test]
    public async Task A_paused_task_is_named_and_neither_it_nor_a_stuck_one_is_upcoming()
    {
        Receiver.Answer = static _ => HttpStatusCode.Accepted;
        var id = await CreateAsync("stuck", EverySecond, ""","async":{"timeout":600}""");
        await CreateAsync("forgotten", "@yearly", ""","paused":true""");
        await CreateAsync("watched", "@yearly", ""","paused":true,"done_within":"5h" """);
        await CreateAsync("coming", "@yearly");

        await Tab.GoToAsync("/");
        await Expect(Tab.Page.Locator("#problems .name")).ToHaveTextAsync(["forgotten"]);
        await Expect(Tab.Page.Locator("#next .name")).ToHaveTextAsync(["coming"]);
        await Tab.GoToAsync($"/tasks/{id}");

        await Expect(Tab.Page.Locator(".title")).ToContainTextAsync("waits for an earlier run");
    }

    [Test]
    public async Task The_form_sets_keeps_and_removes_done_within()
    {
        await Tab.GoToAsync("/new");
        await Tab.FillAsync("Schedule", "@yearly");
        await Tab.FillAsync("URL to call", Receiver.Url);
        await Tab.Page.Locator("#name").FillAsync("sync");
        await Tab.Page.GetByLabel("let a later success make up for it").CheckAsync();
        await Tab.FillAsync("Done within", "5h");
        await Tab.ClickAsync("Create task");
        await Tab.ClickAsync("Edit");
        await Tab.FillAsync("Title", "Prices");
        await Tab.ClickAsync("Save");

        await Expect(Tab.Page.Locator("dl")).ToContainTextAsync("Done within5 h");
        await Expect(Tab.Page.Locator(".code pre")).ToContainTextAsync("\"done_within\": \"5h\"");
        await Expect(Tab.Page.Locator(".code pre")).ToContainTextAsync("\"only_latest\": true");

        await Tab.ClickAsync("Edit");
        await Tab.Page.GetByLabel("Give up, and go on").CheckAsync();
        await Tab.ClickAsync("Save");
        await Expect(Tab.Page.Locator("dl")).Not.ToContainTextAsync("Done within");
        Assert.That((await DataAsync("queryTask?name=sync")).TryGetProperty("watched", out _), Is.False);
    }

    private async Task<JsonElement> DataAsync(string call) =>
        (await Server.GetAsync($"/xcron/{call}")).GetProperty("data");

    private async Task<string> CreateAsync(string name, string format, string options = "")
    {
        var answer = await Server.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"{{format}}","name":"{{name}}","callback":{"url":"{{Receiver.Url}}/{{name}}"},
             "retry":{"max_attempts":1}{{options}} }
            """);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    /// <summary>Returns when the run has ended.</summary>
    private async Task RunAsync(string name, long scheduledSeconds)
    {
        await Server.PostAsync("/xcron/runTask", $$"""{"name":"{{name}}","scheduled_time":{{scheduledSeconds}} }""");
        await Eventually.HoldsAsync(
            async () => (await DataAsync($"queryTask?name={name}")).GetProperty("state").GetString() == "scheduled",
            () => $"the run of {name} did not end");
    }
}
