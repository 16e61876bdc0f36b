using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What the person on call does when scheduled times have not succeeded. Each test has its own node.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class OutstandingStoryTests
{
    private const string EverySecond = "* * * * * *";

    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;
    private ConsolePage _page = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static _ => HttpStatusCode.GatewayTimeout;
        _daemons = new DaemonGroup();
        _daemon = await _daemons.StartOneAsync();
        _page = await Browser.OpenAsync(_daemon.HttpAddress);
    }

    [TearDown]
    public async Task StopAsync()
    {
        try
        {
            if (_page is not null)
                await _page.DisposeAsync();
        }
        finally
        {
            await _daemons.DisposeAsync();
            await _receiver.DisposeAsync();
        }
    }

    [Test]
    public async Task Outstanding_times_come_first_and_end_by_a_retry_under_the_same_id_or_by_a_dismissal()
    {
        var id = await CreateAsync("settle", EverySecond, ""","done_within":1,"max_runs":2""");
        var first = (await _receiver.WaitForAsync(2)).First();
        await _page.GoToAsync("/alerts");
        await _page.SeesAsync("outstanding");
        await _page.GoToAsync("/");
        await Expect(_page.Page.Locator(".headline")).ToContainTextAsync("2 runs are outstanding");
        await Expect(_page.Page.Locator("main section").First).ToContainTextAsync("failed: HTTP 504");
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);

        _receiver.Answer = static _ => HttpStatusCode.OK;
        await _page.ClickAndConfirmAsync("Retry", "The service may have done the work");
        await Expect(_page.Page.Locator(".headline")).ToContainTextAsync("1 run is outstanding");
        Assert.That(_receiver.Callbacks.Last().RunId, Is.EqualTo(first.RunId));

        await _page.GoToAsync($"/tasks/{id}");
        await Expect(_page.Page.Locator(".days button span")).ToHaveTextAsync(["succeeded", "outstanding"]);
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);
        await _page.ClickAsync("Dismiss");
        await _page.FillAsync("Note (optional)", "booked by hand");
        var request = await _page.Page.RunAndWaitForRequestAsync(
            () => _page.Page.Keyboard.PressAsync("Enter"), "**/xcron/dismissRun");

        await Expect(_page.Page.Locator(".days button span")).ToHaveTextAsync(["succeeded", "dismissed"]);
        Assert.That(request.PostData, Does.Contain("booked by hand"));
        Assert.That(_receiver.Callbacks, Has.Count.EqualTo(3));
    }

    [Test]
    public async Task A_pause_is_ended_by_resume_and_a_link_opens_one_of_the_times_that_it_missed()
    {
        _receiver.Answer = static _ => HttpStatusCode.OK;
        var id = await CreateAsync("settle", EverySecond, ""","done_within":1,"paused":true,"max_runs":1""");
        await _page.GoToAsync($"/tasks/{id}");
        await _page.Page.Locator("#outstanding li").Nth(3).WaitForAsync();
        await Expect(_page.Button("Retry")).ToHaveCountAsync(0);

        await _page.Page.Locator("#outstanding").GetByText("Resume").First.ClickAsync();
        await Expect(_page.Page.Locator(".notice")).ToContainTextAsync("runs were skipped. One run starts");
        await _receiver.WaitForAsync(1);
        var row = (await DataAsync($"listRuns?task_id={id}&status=skipped")).GetProperty("runs")[0];
        var second = long.Parse(row.GetProperty("scheduled_time").GetString()!, CultureInfo.InvariantCulture) + 1;
        await _page.GoToAsync($"/tasks/{id}?at={second}");
        await Expect(_page.Page.Locator("#runs [aria-current]"))
            .ToContainTextAsync($"{row.GetProperty("missed")} runs: ");
        await _page.Page.Locator(".chosen").GetByText("Retry").ClickAsync();
        await _page.ConfirmAsync("Send a skipped run of settle?");

        await Expect(_page.Page.Locator(".chosen .status")).ToHaveTextAsync("succeeded");
        Assert.That(_receiver.Callbacks.Last().ScheduledSeconds, Is.EqualTo(second));
        await _page.ClickAndConfirmAsync("Dismiss all", "for all runs up to");
        await _page.SeesAsync("Still outstanding: 0");
    }

    [Test]
    public async Task A_link_opens_its_scheduled_time_and_not_the_newest_chain()
    {
        _receiver.Answer = static call =>
            call.ScheduledSeconds == 1735689600 ? HttpStatusCode.BadRequest : HttpStatusCode.OK;
        var id = await CreateAsync("settle", "@yearly");
        await CreateAsync("report", "@after settle");
        await RunAsync("settle", 1735689600);
        await RunAsync("settle", 1767225600);
        var steps = _page.Page.Locator(".step .end > span");

        await _page.GoToAsync($"/tasks/{id}?at=1735689600");
        await Expect(steps).ToHaveTextAsync(["failed", "not started"]);
        await Expect(_page.Page.Locator(".chosen")).ToContainTextAsync("It may have done a part of the work.");
        await Expect(_page.Page.Locator("#runs [aria-current] .status")).ToHaveTextAsync("failed");

        await _page.GoToAsync($"/tasks/{id}?at=1704067200");
        await _page.SeesAsync("This run was never sent.");
        await _page.GoToAsync($"/tasks/{id}?at=yesterday");
        await Expect(steps).ToHaveTextAsync(["succeeded", "succeeded"]);
    }

    [Test]
    public async Task Retry_all_goes_oldest_first_and_leaves_out_what_is_dismissed_or_in_doubt()
    {
        long[] times = [.. Enumerable.Range(0, 21).Select(static day => 1735689600 + (day * 86400L))];
        _page.ExpectedError = "409";
        _receiver.Answer = call =>
            call.ScheduledSeconds == times[0] ? HttpStatusCode.GatewayTimeout : HttpStatusCode.BadRequest;
        await _daemon.PostAsync("/xcron/setQueue", """{"name":"q"}""");
        var id = await CreateAsync("settle", "@yearly", ""","queue":"q" """);
        foreach (var time in times)
            await RunAsync("settle", time);
        await _page.GoToAsync($"/tasks/{id}");
        await _page.ClickAndConfirmAsync("Dismiss", "21 January 2025");
        await Expect(_page.Page.Locator("#runs .status").First).ToHaveTextAsync("dismissed");
        await _page.ClickAsync("Send anyway");
        await _page.SeesAsync("This run was dismissed");
        await _page.ClickAsync("Cancel");

        _receiver.Answer = static _ => HttpStatusCode.OK;
        await _daemon.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        await _page.ClickAsync("Retry all");
        await _page.SeesAsync("Left out: 1.");
        await _daemon.PostAsync("/xcron/dismissRun", $$"""{"name":"settle","scheduled_time":{{times[1]}} }""");
        await _page.ConfirmAsync("Retry 19 runs?");
        await _page.SeesAsync("Keep this tab open");
        await _daemon.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");

        await _page.SeesAsync("18 started, 1 already retried, done or dismissed, 0 refused");
        var sent = (await _receiver.WaitForAsync(times.Length + 18)).Skip(times.Length);
        Assert.That(sent.Select(static call => call.ScheduledSeconds), Is.EqualTo(times[2..^1]));
        await _page.GoToAsync("/failures");
        await _page.SeesAsync("2 dismissed");
        await Expect(_page.Button("Retry all")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_new_id_is_the_second_choice_and_warns()
    {
        var id = await CreateAsync("settle", "@yearly");
        await RunAsync("settle", 1735689600);
        await _page.GoToAsync($"/tasks/{id}");

        await _page.ClickAsync("Retry");
        await Expect(_page.Page.Locator("dialog")).Not.ToContainTextAsync("twice");
        await _page.ClickAndConfirmAsync("Run with a new id…", "work can be done twice");

        Assert.That((await _receiver.WaitForAsync(2)).Select(static call => call.RunId), Is.Unique);
    }

    [Test]
    public async Task A_run_for_last_year_that_has_just_failed_is_a_failure_of_today_and_not_of_the_new_url()
    {
        await CreateAsync("settle", "@yearly");
        await RunAsync("settle", 1735689600);
        await _daemon.PostAsync(
            "/xcron/updateTask", $$"""{"name":"settle","callback":{"url":"{{_receiver.Url}}/moved"} }""");

        await _page.GoToAsync("/failures");
        await _page.SeesAsync("1 run of 1 task");
        await _page.ClickAsync("settle");

        await Expect(_page.Page.Locator("#runs")).ToContainTextAsync("Earlier URL");
        await Expect(_page.Page.Locator("#runs li.failed")).Not.ToContainTextAsync("/moved");
    }

    [Test]
    public async Task Tasks_that_are_paused_or_stuck_are_named_and_are_not_upcoming()
    {
        _receiver.Answer = static _ => HttpStatusCode.Accepted;
        var id = await CreateAsync("stuck", EverySecond, ""","async":{"timeout":600}""");
        await CreateAsync("forgotten", "@yearly", ""","paused":true""");
        await CreateAsync("watched", "@yearly", ""","paused":true,"done_within":"5h" """);
        await CreateAsync("coming", "@yearly");

        await _page.GoToAsync("/");
        await Expect(_page.Page.Locator("#held .name")).ToHaveTextAsync(["stuck", "forgotten"]);
        await Expect(_page.Page.Locator("#next .name")).ToHaveTextAsync(["coming"]);
        await _page.GoToAsync($"/tasks/{id}");

        await Expect(_page.Page.Locator(".title")).ToContainTextAsync("waits for an earlier run");
    }

    [Test]
    public async Task The_form_sets_keeps_and_removes_done_within()
    {
        await _page.GoToAsync("/new");
        await _page.FillAsync("Schedule", "@yearly");
        await _page.FillAsync("URL to call", _receiver.Url);
        await _page.Page.Locator("#name").FillAsync("sync");
        await _page.Page.GetByText("Alert if it is not done in time").ClickAsync();
        await _page.FillAsync("Done within", "5h");
        await _page.Page.Locator("#only_latest").SelectOptionAsync("true");
        await _page.ClickAsync("Create task");
        await _page.ClickAsync("Edit");
        await _page.FillAsync("Title", "Prices");
        await _page.ClickAsync("Save");

        await Expect(_page.Page.Locator("dl")).ToContainTextAsync("Done within5 h");
        await Expect(_page.Page.Locator(".code pre")).ToContainTextAsync("\"done_within\": 18000");
        await Expect(_page.Page.Locator(".code pre")).ToContainTextAsync("\"only_latest\": true");

        await _page.ClickAsync("Edit");
        await _page.FillAsync("Done within", "");
        await _page.ClickAsync("Save");
        await Expect(_page.Page.Locator("dl")).Not.ToContainTextAsync("Done within");
        Assert.That((await DataAsync("queryTask?name=sync")).TryGetProperty("watched", out _), Is.False);
    }

    private async Task<JsonElement> DataAsync(string call) =>
        (await _daemon.GetAsync($"/xcron/{call}")).GetProperty("data");

    private async Task<string> CreateAsync(string name, string format, string options = "")
    {
        var answer = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"{{format}}","name":"{{name}}","callback":{"url":"{{_receiver.Url}}/{{name}}"},
             "retry":{"max_attempts":1}{{options}} }
            """);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    /// <summary>Returns when the run has ended.</summary>
    private async Task RunAsync(string name, long scheduledSeconds)
    {
        await _daemon.PostAsync("/xcron/runTask", $$"""{"name":"{{name}}","scheduled_time":{{scheduledSeconds}} }""");
        await Eventually.HoldsAsync(
            async () => (await DataAsync($"queryTask?name={name}")).GetProperty("state").GetString() == "scheduled",
            () => $"the run of {name} did not end");
    }
}
